import { useEffect, useMemo, useState } from "preact/hooks";
import { decode } from "../../api/data";
import { useQuery } from "../../api/query";
import { getRevision, REVISION_POLL_MS } from "../../api/revision";
import type { Change } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Card } from "../../components/controls";
import { Diff } from "../../components/diff";
import { Loaded, Notice, Placeholder, Unavailable } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { Value } from "../../components/value";
import { t } from "../../i18n";
import { dateTime } from "../../lib/format";
import { amend, href, navigate, type Parameters } from "../../router";
import { ChangeBadge } from "./change-badge";
import { RestoreDialog } from "./restore-dialog";
import { hasValue, keyOf, readVersions, useVersion } from "./version-query";
import { writerColumn } from "./writer";

/** Each can have a megabyte. */
const SHOWN = 100;

type Side = "from" | "to";

/** The URL names the compared versions as `from` and `to`, at first the last two, and an older page as `until`. */
export function Versions({ path, parameters }: { path: string; parameters: Parameters }) {
  const { until } = parameters;
  const query = useQuery([path, until], (signal) => readVersions(path, { last: SHOWN, until }, signal));
  const present = useQuery([path], (signal) => getRevision(path, signal), REVISION_POLL_MS).data?.mzxid;
  const changes = query.data?.changes ?? [];
  const values = changes.filter(hasValue);
  const latest = values.at(-1);
  const linkedFrom = useVersion(path, parameters.from, query.data?.changes);
  const linkedTo = useVersion(path, parameters.to, query.data?.changes);
  const to = (parameters.to ? linkedTo.version : latest) ?? undefined;
  const from = (parameters.from ? linkedFrom.version : to && values[values.indexOf(to) - 1]) ?? undefined;
  const linkError = linkedFrom.error ?? linkedTo.error;
  // A link must go on showing these versions when newer ones are written.
  useEffect(() => {
    const isNamed = parameters.to && (parameters.from || !from);
    if (to && !isNamed && !query.loading)
      amend({ from: parameters.from ?? (from && keyOf(from)), to: keyOf(to) });
  }, [parameters, to, query.loading]);
  const hasNewer = !until && present && latest && BigInt(present) > BigInt(latest.zxid);
  const before = useMemo(() => decode(from?.data), [from]);
  const after = useMemo(() => decode(to?.data), [to]);
  const [restoring, setRestoring] = useState<Change>();
  const onRestored = () => {
    setRestoring(undefined);
    query.reload();
    navigate("history", { path, tab: "versions" });
  };

  const pageLink = (label: string, until: string | undefined) => (
    <a class="button" href={href("history", { ...parameters, until })}>
      {label}
    </a>
  );

  const chooser = (side: Side, chosen: Change | undefined): Column<Change> => ({
    title: t.history[side],
    cell: (change) =>
      hasValue(change) && (
        <input
          type="radio"
          name={side}
          aria-label={`${t.history[side]}: ${label(change)}`}
          checked={change === chosen}
          onChange={() => navigate("history", { ...parameters, [side]: keyOf(change) })}
        />
      ),
  });
  const columns: Column<Change>[] = [
    chooser("from", from),
    chooser("to", to),
    { title: t.stat.version, kind: "number", cell: (change) => (hasValue(change) ? change.version : "–") },
    { title: t.columns.change, kind: "wide", cell: (change) => <ChangeBadge change={change} /> },
    { title: t.columns.time, cell: ({ time }) => dateTime(time) },
    writerColumn(),
  ];

  return (
    <div class={to ? "halves" : undefined}>
      <Card
        title={t.history.versions}
        actions={
          <button type="button" onClick={query.reload}>
            {t.refresh}
          </button>
        }
      >
        {hasNewer && <Notice>{t.history.hasNewer}</Notice>}
        {(linkedFrom.version === null || linkedTo.version === null) && (
          <Notice tone="warn">{t.history.versionGone}</Notice>
        )}
        {linkError && <Unavailable error={linkError} />}
        <Loaded query={query}>
          {() =>
            changes.length === 0 ? (
              <Placeholder icon="history" title={t.history.noVersions}>
                <p>{t.history.noVersionsHint}</p>
              </Placeholder>
            ) : (
              <>
                <Table
                  scrolls
                  label={t.history.versions}
                  columns={columns}
                  rows={changes.toReversed()}
                  rowKey={keyOf}
                />
                <p class="row">
                  {until && pageLink(t.history.newest, undefined)}
                  {changes.length >= SHOWN && pageLink(t.history.older, query.data?.start)}
                </p>
              </>
            )
          }
        </Loaded>
      </Card>
      {to && (
        <div class="stack">
          {from && (
            <Card title={`${label(from)} → ${label(to)}`}>
              <Diff before={before} after={after} />
            </Card>
          )}
          <Card
            title={t.history.valueOf(to.version ?? 0)}
            actions={
              <ActionButton
                right="write"
                unavailable={to === changes.at(-1) && to.zxid === present && t.restore.latest}
                onClick={() => setRestoring(to)}
              >
                {t.restore.title}
              </ActionButton>
            }
          >
            <Value bytes={after} />
          </Card>
        </div>
      )}
      {restoring && (
        <RestoreDialog change={restoring} onClose={() => setRestoring(undefined)} onDone={onRestored} />
      )}
    </div>
  );
}

function label(change: Change): string {
  return t.version(change.version ?? 0);
}
