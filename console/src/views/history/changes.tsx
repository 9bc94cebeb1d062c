import { useEffect, useMemo, useState } from "preact/hooks";
import { type FeedState, follow, readChanges } from "../../api/feed";
import { useQuery } from "../../api/query";
import type { Change } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Card } from "../../components/controls";
import { SessionLink } from "../../components/session-link";
import { FeedBadge, Loaded, Notice, Placeholder } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { NodeLink } from "../../components/text";
import { t } from "../../i18n";
import { visible } from "../../lib/activity";
import { dateTime } from "../../lib/format";
import { useStore } from "../../lib/store";
import { href } from "../../router";
import { ChangeBadge } from "./change-badge";

const SHOWN = 200;
const RENDER_PAUSE_MS = 250;

/** The latest changes of a subtree, newest first. */
function useChanges(path: string, paused: boolean) {
  const past = useQuery([path], (signal) => readChanges({ path, last: SHOWN }, signal));
  const log = useMemo(() => past.data && { ...past.data, skipped: false }, [past.data]);
  const active = useStore(visible) && !paused;
  const [state, setState] = useState<FeedState>("connecting");
  const [, setRenders] = useState(0);

  useEffect(() => {
    if (!log || !active) return undefined;
    let pending = false;
    const renderSoon = () => {
      if (pending) return;
      pending = true;
      setTimeout(() => {
        pending = false;
        setRenders((count) => count + 1);
      }, RENDER_PAUSE_MS);
    };
    return follow(path, log, {
      state: setState,
      gap: () => {
        log.skipped = true;
        renderSoon();
      },
      change: (change) => {
        log.changes = [...log.changes.slice(1 - SHOWN), change];
        renderSoon();
      },
    });
  }, [path, log, active]);

  return {
    past,
    changes: log?.changes.toReversed() ?? [],
    skipped: log?.skipped,
    state: active ? state : "paused",
  };
}

export function Changes({ path, onUndelete }: { path: string; onUndelete: (path: string) => void }) {
  const [paused, setPaused] = useState(false);
  const { past, changes, skipped, state } = useChanges(path, paused);
  const columns: Column<Change>[] = [
    { title: t.columns.time, cell: ({ time }) => dateTime(time) },
    { title: t.columns.change, cell: (change) => <ChangeBadge change={change} /> },
    { title: t.columns.path, kind: "wide", cell: (change) => <NodeLink path={change.path} /> },
    { title: t.stat.version, kind: "number", cell: ({ version }) => version ?? "–" },
    { title: t.columns.session, cell: ({ session }) => <SessionLink session={session} /> },
    { title: "Zxid", cell: ({ zxid }) => <span class="mono">{zxid}</span> },
    {
      title: t.columns.actions,
      kind: "actions",
      cell: (change) => (
        <>
          {change.type === "delete" && !change.cause && (
            <ActionButton right="restore" onClick={() => onUndelete(change.path)}>
              {t.undelete.title}
            </ActionButton>
          )}
          <a class="button" href={href("history", { path: change.path, tab: "versions" })}>
            {t.history.versions}
          </a>
        </>
      ),
    },
  ];
  const actions = past.data && (
    <>
      <FeedBadge state={state} />
      <button type="button" onClick={() => setPaused(!paused)}>
        {paused ? t.history.resume : t.history.pause}
      </button>
    </>
  );
  return (
    <Card title={t.history.changes} actions={actions}>
      <Loaded query={past}>
        {() => (
          <>
            {skipped && <Notice tone="warn">{t.history.skipped}</Notice>}
            {changes.length === 0 ? (
              <Placeholder icon="history" title={t.history.noChanges}>
                <p>{t.history.noChangesHint}</p>
              </Placeholder>
            ) : (
              <Table
                label={t.history.changes}
                columns={columns}
                rows={changes}
                rowKey={(change) => `${change.position} ${change.path}`}
              />
            )}
            {changes.length >= SHOWN && <p class="muted small">{t.history.latest(SHOWN)}</p>}
          </>
        )}
      </Loaded>
    </Card>
  );
}
