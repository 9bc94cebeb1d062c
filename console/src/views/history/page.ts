import { useEffect, useMemo, useState } from "preact/hooks";
import { type FeedState, follow, readChanges } from "../../api/feed";
import { ApiError } from "../../api/http";
import { useQuery } from "../../api/query";
import { visible } from "../../lib/activity";
import { useStore } from "../../lib/store";
import { appendFolded } from "./fold";

const PAGE = 100;
/** More are kept than shown, because a recursive delete shrinks to one row only at its end. */
const KEPT = 2000;
const RENDER_PAUSE_MS = 250;
/** A busy feed skips about every second. After this long without that, what it has left out is read. */
const CALM_MS = 3000;

type Selection = { path: string } & Partial<Record<"type" | "user" | "since" | "until", string>>;

async function readPage(selection: Selection, signal: AbortSignal) {
  const query = { ...selection, last: PAGE, group: true };
  try {
    return { ...(await readChanges(query, signal)), purged: false };
  } catch (error) {
    if (!selection.since || ApiError.from(error).code !== "purged") throw error;
    return { ...(await readChanges({ ...query, since: undefined }, signal)), purged: true };
  }
}

/** The last page of the selected changes, newest first. Without `until` it is live. */
export function usePage(selection: Selection, paused: boolean) {
  const { since, until, ...filter } = selection;
  const past = useQuery([JSON.stringify(selection)], (signal) => readPage(selection, signal));
  const log = useMemo(() => past.data && { ...past.data, skipped: false }, [past.data]);
  const active = useStore(visible) && !paused && !until;
  const [state, setState] = useState<FeedState>("connecting");
  const [, setRenders] = useState(0);

  useEffect(() => {
    if (!log || !active) return undefined;
    let pending = false;
    let catchUp: ReturnType<typeof setTimeout> | undefined;
    const renderSoon = () => {
      if (pending) return;
      pending = true;
      setTimeout(() => {
        pending = false;
        setRenders((count) => count + 1);
      }, RENDER_PAUSE_MS);
    };
    const gap = () => {
      log.skipped = true;
      clearTimeout(catchUp);
      catchUp = setTimeout(past.reload, CALM_MS);
      renderSoon();
    };
    if (log.skipped) gap();
    const stop = follow(filter, log, {
      state: setState,
      gap,
      change: (change) => {
        if (since && change.time < Date.parse(since)) return;
        log.changes = appendFolded(log.changes, change);
        if (log.changes.length > KEPT) log.changes.shift();
        // The first parts of this delete may be among the rows that were dropped.
        if ((log.changes.at(-1)?.nodes ?? 0) > KEPT - PAGE) gap();
        renderSoon();
      },
    });
    return () => {
      clearTimeout(catchUp);
      stop();
    };
  }, [log, active]);

  const changes = log?.changes ?? [];
  const wasFull = (past.data?.changes.length ?? 0) >= PAGE;
  return {
    past,
    changes: changes.slice(-PAGE).reverse(),
    /** The `until` of the next older page, if there is one. */
    older: changes.at(-PAGE - 1)?.position ?? (wasFull ? log?.start : undefined),
    skipped: log?.skipped,
    state: active ? state : "paused",
  };
}
