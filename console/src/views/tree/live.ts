import { useEffect, useRef, useState } from "preact/hooks";
import { type FeedState, follow } from "../../api/feed";
import { useQuery } from "../../api/query";
import { getRevision, REVISION_POLL_MS } from "../../api/revision";
import type { Revision } from "../../api/types";
import { visible } from "../../lib/activity";
import { lineage, parentOf } from "../../lib/paths";
import { useStore } from "../../lib/store";
import { useSession } from "../../session";
import type { TreeModel } from "./model";

/** The shortest pauses between two refreshes of what has changed, and of everything. */
const PAUSE_MS = 1000;
const FULL_PAUSE_MS = 5000;

/** Keeps the tree and the selected node current: by the change feed, or by polling if that is disabled. */
export function useLiveTree(
  model: TreeModel,
  selected: string,
  reloadSelected: () => void,
): FeedState | undefined {
  useStore(model);
  const { history } = useSession();
  const shown = useStore(visible);
  const [state, setState] = useState<FeedState>("connecting");
  const latest = useRef({ selected, reloadSelected });
  latest.current = { selected, reloadSelected };

  // A feed hides what is below a node that the user cannot list, unless it starts below that node.
  const paths = lineage(selected);
  const denied = paths.findLastIndex((path) => model.listing(path)?.value.error?.code === "no_permission");
  const root = paths[denied + 1] ?? paths[0] ?? "/";

  // The feed covers one subtree, and leaves out a change that takes the user's access away.
  const revisions = useRef(new Map<string, Revision>());
  const compareRevisions = async (signal: AbortSignal) => {
    const now = new Map<string, Revision>();
    for (const path of new Set([latest.current.selected, ...model.expanded])) {
      const before = revisions.current.get(path);
      // A path that the server refuses must not stop the comparison of the others.
      const revision = await getRevision(path, signal).catch(() => before);
      signal.throwIfAborted();
      if (!revision) continue;
      now.set(path, revision);
      if (JSON.stringify(revision) === JSON.stringify(before)) continue;
      const listingOf = (it?: Revision) => JSON.stringify({ ...it, mzxid: null });
      if (listingOf(revision) !== listingOf(before)) model.refresh([path]);
      // The node's row is part of its parent's listing.
      if (before && `${before.readable}` !== `${revision.readable}`)
        model.refresh(lineage(path).slice(-2, -1));
      if (path === latest.current.selected) latest.current.reloadSelected();
    }
    revisions.current = now;
  };
  useQuery([model], compareRevisions, REVISION_POLL_MS);

  useEffect(() => {
    if (!shown) return undefined;
    let due = { everything: false, node: false, listings: new Set<string>() };
    let timer: ReturnType<typeof setTimeout> | undefined;
    let started = false;

    const refresh = () => {
      const { everything, node, listings } = due;
      timer = undefined;
      if (!everything && !node && listings.size === 0) return;
      due = { everything: !history, node: false, listings: new Set() };
      model.refresh(everything ? model.expanded : listings);
      if (everything || node) latest.current.reloadSelected();
      timer = setTimeout(refresh, everything && (started || !history) ? FULL_PAUSE_MS : PAUSE_MS);
      started = true;
    };
    const gap = () => {
      due.everything = true;
      if (!timer) refresh();
    };

    if (!history) gap();
    const stop =
      history &&
      follow(
        { path: root },
        {},
        {
          gap,
          state: setState,
          change: (change) => {
            for (const path of model.affectedBy(change)) due.listings.add(path);
            const { selected } = latest.current;
            due.node ||=
              change.path === selected || (change.type !== "setData" && parentOf(change.path) === selected);
            if (!timer) refresh();
          },
        },
      );
    return () => {
      clearTimeout(timer);
      if (stop) stop();
    };
  }, [model, root, history, shown]);

  return history ? state : undefined;
}
