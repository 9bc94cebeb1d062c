import { readChanges } from "../../api/feed";
import { ApiError, call } from "../../api/http";
import type { Node, Session, UndeleteResult } from "../../api/types";
import { isMasked } from "./acl";

/** A delete that this page has made. */
export interface Deleted {
  node: Node;
  nodes: number;
  /** The position just before it, if the user may undelete. */
  before: string | undefined;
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
  return !deleted.node.stat.ephemeral_owner && (deleted.before !== undefined || canCreateAgain(deleted));
}

export async function undo(deleted: Deleted): Promise<Pick<UndeleteResult, "created" | "kept" | "warnings">> {
  const { path, data, acl } = deleted.node;
  try {
    if (deleted.before) return await call("POST", "undelete", { query: { path, at: deleted.before } });
  } catch (error) {
    if (!canCreateAgain(deleted) || !REFUSALS.includes(ApiError.from(error).code)) throw error;
  }
  await call("POST", "node", { query: { path }, body: { data, acl } });
  return { created: 1, kept: 0, warnings: [] };
}
