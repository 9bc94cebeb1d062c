import { useMemo, useState } from "preact/hooks";
import { decode } from "../../api/data";
import { readChanges } from "../../api/feed";
import { useQuery } from "../../api/query";
import type { Change } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Card } from "../../components/controls";
import { Diff } from "../../components/diff";
import { Loaded, Placeholder } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { Value } from "../../components/value";
import { t } from "../../i18n";
import { dateTime } from "../../lib/format";
import { navigate, type Parameters } from "../../router";
import { ChangeBadge } from "./change-badge";
import { RestoreDialog } from "./restore-dialog";
import { writerColumn } from "./writer";

/** Each can have a megabyte. */
const SHOWN = 100;

type Side = "from" | "to";

function hasValue({ type }: Change): boolean {
  return type !== "delete" && type !== "setACL";
}

/** The URL has the positions of the compared versions as `from` and `to`; the default is the last two. */
export function Versions({ path, parameters }: { path: string; parameters: Parameters }) {
  const query = useQuery([path], (signal) =>
    readChanges({ path, recursive: false, data: true, initial: true, last: SHOWN }, signal),
  );
  const changes = query.data?.changes ?? [];
  const values = changes.filter(hasValue);
  const find = (side: Side) => values.find((change) => keyOf(change) === parameters[side]);
  const to = find("to") ?? values.at(-1);
  const from = find("from") ?? (to && values[values.indexOf(to) - 1]);
  const before = useMemo(() => decode(from?.data), [from]);
  const after = useMemo(() => decode(to?.data), [to]);
  const [restoring, setRestoring] = useState<Change>();
  const onRestored = () => {
    setRestoring(undefined);
    query.reload();
    navigate("history", { path, tab: "versions" });
  };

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
                {changes.length >= SHOWN && <p class="muted small">{t.history.latest(SHOWN)}</p>}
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
                unavailable={to === changes.at(-1) && t.restore.latest}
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

function keyOf(change: Change): string {
  return change.type === "initial" ? "initial" : change.position;
}

function label(change: Change): string {
  return t.version(change.version ?? 0);
}
