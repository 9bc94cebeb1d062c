import { useEffect, useMemo } from "preact/hooks";
import type { Share, Step } from "../../api/types";
import { useWalk } from "../../api/walk";
import { Card } from "../../components/controls";
import { Loaded, Loading, WalkProgress } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { NodeLink } from "../../components/text";
import { t } from "../../i18n";
import { count, size } from "../../lib/format";

const LISTED = 20;

/** The sizes of a subtree and of its children by their paths, as `oxkeeper du` has them. */
export function useSizes(top: string | undefined) {
  const walk = useWalk<Step & { shares: Share[] }>("usage", top ? { path: top } : undefined);
  useEffect(() => {
    if (top && walk.data?.complete === false) walk.proceed();
  }, [walk.data]);
  const shares = useMemo(() => {
    const sums = new Map<string, Share>();
    if (!top || !walk.data?.complete) return sums;
    for (const { path, nodes, bytes } of walk.data.steps.flatMap((step) => step.shares)) {
      for (const counted of new Set([path, top])) {
        const sum = sums.get(counted);
        sums.set(counted, {
          path: counted,
          nodes: (sum?.nodes ?? 0) + nodes,
          bytes: (sum?.bytes ?? 0) + bytes,
        });
      }
    }
    return sums;
  }, [walk.data]);
  return { walk, shares };
}

export function SizesCard({ walk, shares }: ReturnType<typeof useSizes>) {
  const largest = useMemo(
    () => [...shares.values()].sort((one, other) => other.bytes - one.bytes || other.nodes - one.nodes),
    [shares],
  );
  const columns: Column<Share>[] = [
    { title: t.columns.path, kind: "wide", cell: ({ path }) => <NodeLink path={path} /> },
    { title: t.columns.nodes, kind: "number", cell: ({ nodes }) => count(nodes) },
    { title: t.stat.size, kind: "number", cell: ({ bytes }) => size(bytes) },
  ];
  return (
    <Card title={t.tree.sizes}>
      <Loaded query={walk}>
        {(progress) =>
          progress.complete ? (
            <>
              <Table
                scrolls
                label={t.tree.sizes}
                columns={columns}
                rows={largest.slice(0, LISTED)}
                rowKey={({ path }) => path}
              />
              {largest.length > LISTED && <p class="muted small">{t.tree.largest(LISTED)}</p>}
              <WalkProgress walk={progress} loading={walk.loading} proceed={walk.proceed} />
            </>
          ) : (
            <Loading text={t.walk.complete(progress.visited)} />
          )
        }
      </Loaded>
    </Card>
  );
}
