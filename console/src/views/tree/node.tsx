import { useMemo } from "preact/hooks";
import { decode } from "../../api/data";
import { ApiError, send } from "../../api/http";
import { type QueryResult, useAction } from "../../api/query";
import type { Node, Stat } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Badge, Card, Facts } from "../../components/controls";
import { SessionLink } from "../../components/session-link";
import { explain, Loaded, Notice, Placeholder, ServerText, Unavailable } from "../../components/states";
import { NodeLink } from "../../components/text";
import { Value } from "../../components/value";
import { t } from "../../i18n";
import { download, fileName } from "../../lib/download";
import { count, dateTime } from "../../lib/format";
import { isWithin, lineage, nameOf } from "../../lib/paths";
import { href } from "../../router";
import { useRestriction } from "../../session";
import { AclList } from "./acl";
import { withOrigin } from "./export-file";

export type Task = "create" | "edit" | "acl" | "delete" | "import" | "copy" | "move";

interface Props {
  path: string;
  query: QueryResult<Node>;
  onTask: (task: Task, node: Node) => void;
}

export function NodePanel({ path, query, onTask }: Props) {
  return (
    <div class="stack">
      <nav class="breadcrumbs" aria-label={t.tree.ancestors}>
        {lineage(path).map((ancestor, index) => (
          <span key={ancestor}>
            {index > 1 && "/"}
            <NodeLink path={ancestor} text={nameOf(ancestor)} />
          </span>
        ))}
        {query.data?.stat.ephemeral_owner && <Badge tone="accent">{t.tree.ephemeral}</Badge>}
      </nav>
      {query.error?.code === "no_node" ? (
        <div class="card">
          <Placeholder title={t.errors.no_node[0]}>
            <p>{t.errors.no_node[1]}</p>
            <a href={href("history", { path })}>{t.tree.seeHistory}</a>
          </Placeholder>
        </div>
      ) : (
        <Loaded query={query}>
          {(node) => <Details key={node.path} node={node} onTask={(task) => onTask(task, node)} />}
        </Loaded>
      )}
    </div>
  );
}

function Details({ node, onTask }: { node: Node; onTask: (task: Task) => void }) {
  const { path, stat } = node;
  const bytes = useMemo(() => decode(node.data), [stat.mzxid, node.readable]);
  const restriction = useRestriction("write");
  const exporting = useAction();
  const name = fileName(nameOf(path));
  const exportSubtree = async () => {
    const response = await send("GET", "export", { query: { path } });
    const file = await response.blob().catch(() => Promise.reject(new ApiError("incomplete", "")));
    download(withOrigin(file, path), `${name}.jsonl`);
  };
  const builtIn = path === "/" || (isWithin(path, "/zookeeper") && stat.czxid === "0x0");
  const childless = Boolean(stat.ephemeral_owner) && t.tree.noChildren;
  const owned = Boolean(stat.ephemeral_owner) && t.copy.ephemeral;
  const valueActions = node.readable && (
    <>
      {Boolean(bytes?.length) && (
        <button type="button" onClick={() => bytes && download(bytes, name)}>
          {t.value.download}
        </button>
      )}
      <ActionButton right="write" class="primary" onClick={() => onTask("edit")}>
        {t.editor.title}
      </ActionButton>
    </>
  );
  return (
    <>
      <div class="row">
        <ActionButton right="write" unavailable={childless} onClick={() => onTask("create")}>
          {t.create.title}
        </ActionButton>
        <ActionButton
          right="write"
          unavailable={owned || (path === "/" && t.copy.root)}
          onClick={() => onTask("copy")}
        >
          {t.copy.title}
        </ActionButton>
        <ActionButton
          right="write"
          unavailable={owned || (builtIn && t.move.builtIn)}
          onClick={() => onTask("move")}
        >
          {t.move.title}
        </ActionButton>
        <ActionButton right="write" unavailable={childless} onClick={() => onTask("import")}>
          {t.importing.title}
        </ActionButton>
        <button
          type="button"
          aria-busy={exporting.busy}
          onClick={() => exporting.busy || exporting.run(exportSubtree)}
        >
          {exporting.busy && <span class="spinner" />}
          {t.tree.export}
        </button>
        <a class="button" href={href("history", { path, tab: "versions" })}>
          {t.history.versions}
        </a>
        <ActionButton
          right="write"
          class="danger"
          unavailable={builtIn && t.remove.builtIn}
          onClick={() => onTask("delete")}
        >
          {t.remove.title}
        </ActionButton>
      </div>
      {restriction && <Notice>{restriction}</Notice>}
      {exporting.error && (
        <Notice tone="bad">
          <p>{explain(exporting.error).join(t.sentenceGap)}</p>
          <ServerText text={exporting.error.message} />
        </Notice>
      )}
      <Card title={t.value.title} actions={valueActions}>
        {node.readable ? <Value bytes={bytes} /> : <Unavailable error={new ApiError("no_permission", "")} />}
      </Card>
      <Card title={t.stat.title}>
        <StatFacts stat={stat} />
      </Card>
      <Card
        title={t.acl.title}
        actions={
          <ActionButton right="write" onClick={() => onTask("acl")}>
            {t.acl.edit}
          </ActionButton>
        }
      >
        <AclList acl={node.acl} />
      </Card>
    </>
  );
}

function StatFacts({ stat }: { stat: Stat }) {
  const zxid = (value: string) => <span class="mono">{value}</span>;
  return (
    <Facts
      facts={[
        [t.stat.version, stat.version],
        [t.stat.mtime, dateTime(stat.mtime)],
        [t.stat.ctime, dateTime(stat.ctime)],
        [t.stat.size, count(stat.size)],
        [t.stat.children, count(stat.children)],
        [t.stat.cversion, stat.cversion],
        [t.stat.aversion, stat.aversion],
        ["mzxid", zxid(stat.mzxid)],
        ["czxid", zxid(stat.czxid)],
        ["pzxid", zxid(stat.pzxid)],
        [t.stat.owner, <SessionLink key="owner" session={stat.ephemeral_owner} />],
      ]}
    />
  );
}
