import { readChanges } from "../../api/feed";
import { ApiError, call, type Query } from "../../api/http";
import type { Node, Session, UndeleteResult } from "../../api/types";
import { isMasked } from "./acl";

/** A delete that this page has made. */
export interface Deleted {
  node: Node;
  nodes: number;
  /** The position just before each attempt, the last one first. There is none unless the user may undelete. */
  positions: string[];
  /** False after a failure or a lost answer. */
  complete: boolean;
}

/** A delete that finishes an earlier attempt is undone together with that. */
export function continuing(earlier: Deleted | undefined, next: Deleted): Deleted {
  if (!earlier || earlier.complete || earlier.node.path !== next.node.path) return next;
  return { ...earlier, positions: [...next.positions, ...earlier.positions], complete: next.complete };
}

const REFUSALS = ["disabled", "no_permission", "not_administrator"];

/** The id of a deletion would not do: it includes what the session deleted below the path in the minute before. */
export async function positionForUndo(session: Session, path: string): Promise<string | undefined> {
  if (!session.history || !session.capabilities.includes("restore")) return undefined;
  // The delete must not depend on the feed.
  const feed = await readChanges({ path, since: "now", recursive: false }).catch(() => undefined);
  return feed?.start;
}

function canCreateAgain({ node, nodes }: Deleted): boolean {
  return nodes === 1 && node.readable && !isMasked(node.acl);
}

export function canUndo(deleted: Deleted): boolean {
  return !deleted.node.stat.ephemeral_owner && (deleted.positions.length > 0 || canCreateAgain(deleted));
}

export interface Undone {
  restored: number;
  /** The nodes that others have written, and that stay as they are. */
  kept: string[];
  warnings: string[];
  /** If there are any, it has stopped until the user agrees to them. */
  opens: string[];
}

/** `agreed` has the `opens` that the user has accepted. */
export async function undo(deleted: Deleted, agreed: string[]): Promise<Undone> {
  const { path, data, acl } = deleted.node;
  try {
    if (deleted.positions.length > 0) return await undelete(path, deleted.positions, agreed);
  } catch (error) {
    if (!canCreateAgain(deleted) || !REFUSALS.includes(ApiError.from(error).code)) throw error;
  }
  await call("POST", "node", { query: { path }, body: { data, acl } });
  return { restored: 1, kept: [], warnings: [], opens: [] };
}

/** The latest position comes first, so that each node returns as it was last. */
async function undelete(path: string, positions: string[], agreed: string[]): Promise<Undone> {
  const undone: Undone = { restored: 0, kept: [], warnings: [], opens: [] };
  for (const at of positions) {
    const request = (more: Query) =>
      call<UndeleteResult>("POST", "undelete", { query: { path, at, ...more } });
    const planned = await request({ dry_run: true }).catch((error) => {
      // An earlier attempt, whose answer was lost, may have left nothing.
      if (ApiError.from(error).code !== "conflict" || at === positions.at(-1)) throw error;
    });
    if (!planned) continue;
    if (planned.opens.some((opening) => !agreed.includes(opening)))
      return { ...undone, opens: planned.opens };
    const result = await request({ plan: planned.plan, partial: true, confirm: true });
    undone.restored += result.created + result.overwritten;
    undone.kept = [...new Set([...undone.kept, ...(result.paths.kept ?? [])])];
    undone.warnings = [...new Set([...undone.warnings, ...result.warnings])];
  }
  return undone;
}
