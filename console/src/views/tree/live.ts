import { useEffect, useRef, useState } from "preact/hooks";
import { type FeedState, follow } from "../../api/feed";
import { useRevision } from "../../api/revision";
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

  // The feed tells of a new value, but not of a lost permission.
  const revision = useRevision(selected);
  const access = revision && `${revision.mzxid === null} ${revision.aversion} ${revision.readable}`;
  useEffect(() => {
    if (!access) return;
    latest.current.reloadSelected();
    model.refresh(lineage(selected));
  }, [access]);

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
