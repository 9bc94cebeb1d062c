import { useState } from "preact/hooks";
import { ApiError, get } from "../../api/http";
import type { Node } from "../../api/types";
import type { Deleted } from "./undo";

/**
 * Writes with a version check. After a conflict, `newer` is the node as somebody else has left it, and the next
 * write is checked against that.
 */
export function useVersionedWrite(node: Node | undefined) {
  const [newer, setNewer] = useState<Node>();
  const write = async (request: (base: Node) => Promise<unknown>) => {
    if (!node) return;
    try {
      await request(newer ?? node);
    } catch (error) {
      if (ApiError.from(error).code !== "version_conflict") throw error;
      setNewer(await get<Node>("node", { path: node.path }));
    }
  };
  return { newer, write };
}

export interface NodeDialogProps {
  /** The node as it was when the dialog opened. */
  node: Node;
  onClose: () => void;
  /** The tree has changed; the path is the node to show now. */
  onDone: (path: string, deleted?: Deleted) => void;
}
