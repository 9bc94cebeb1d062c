import type { Change } from "../../api/types";

/** Deletes that are further apart do not belong together. The server has the same limit. */
const MAX_PAUSE_MS = 10_000;

function isRequestedDelete({ type, cause }: Change): boolean {
  return type === "delete" && !cause;
}

/**
 * Appends a live change. A delete takes the place of those that its session has just made below it, as with the
 * feed's `group`, which a live feed does not have.
 */
export function appendFolded(changes: Change[], change: Change): Change[] {
  if (!isRequestedDelete(change)) return [...changes, change];
  const folded = new Set<Change>();
  let { time } = change;
  let nodes = 1;
  for (const earlier of changes.toReversed()) {
    if (earlier.session !== change.session) continue;
    const below = earlier.path.startsWith(`${change.path}/`);
    if (!below || !isRequestedDelete(earlier) || time - earlier.time > MAX_PAUSE_MS) break;
    time = earlier.time;
    folded.add(earlier);
    nodes += earlier.nodes ?? 1;
  }
  return [...changes.filter((earlier) => !folded.has(earlier)), { ...change, nodes }];
}
