import { useRef, useState } from "preact/hooks";
import { decode, encode } from "../../api/data";
import { ApiError, call, get } from "../../api/http";
import type { Node } from "../../api/types";
import { t } from "../../i18n";
import type { Deleted } from "./undo";

/** `confirm` accepts that the leader checks only versions. */
type Request = (base: Node, confirm: boolean) => Promise<unknown>;
/** Whether a node is as a request would leave it. */
type Outcome = (node: Node) => boolean;

async function askingIfUnguarded(base: Node, request: Request): Promise<void> {
  try {
    await request(base, false);
  } catch (thrown) {
    if (ApiError.from(thrown).code !== "needs_confirmation") throw thrown;
    if (!window.confirm(t.unguarded)) throw new ApiError("declined", "");
    await request(base, true);
  }
}

/**
 * Writes to the node that the user has seen. After a conflict, `newer` is the node as somebody else has left it,
 * and the next write is checked against that. `write` returns whether the node is now as it was asked for.
 */
export function useVersionedWrite(node: Node | undefined) {
  const [newer, setNewer] = useState<Node>();
  // What a write whose answer was lost has done is no conflict.
  const unanswered = useRef<Outcome[]>([]);
  const writeTo = async (base: Node, request: Request, outcome?: Outcome): Promise<boolean> => {
    try {
      await askingIfUnguarded(base, request);
      return true;
    } catch (thrown) {
      const error = ApiError.from(thrown);
      if (error.outcomeUnknown && outcome) unanswered.current.push(outcome);
      if (error.code !== "version_conflict") throw error;
    }
    const now = await get<Node>("node", { path: base.path });
    const isOwn = now.stat.czxid === base.stat.czxid && unanswered.current.splice(0).some((own) => own(now));
    if (isOwn) return outcome?.(now) || writeTo(now, request, outcome);
    setNewer(now);
    return false;
  };
  const write = async (request: Request, outcome?: Outcome) =>
    node ? writeTo(newer ?? node, request, outcome) : false;
  const setValue = (bytes: Uint8Array | null) => {
    const data = encode(bytes);
    return write(
      ({ path, stat: { version, mzxid } }, confirm) =>
        call("PUT", "node", { query: { path, confirm }, body: { data, version, mzxid } }),
      (now) => JSON.stringify(encode(decode(now.data))) === JSON.stringify(data),
    );
  };
  const isReplaced = Boolean(newer && newer.stat.czxid !== node?.stat.czxid);
  return { newer, isReplaced, write, setValue };
}

export interface NodeDialogProps {
  /** The node as it was when the dialog opened. */
  node: Node;
  onClose: () => void;
  /** The tree has changed; the path is the node to show now. */
  onDone: (path: string) => void;
  /** Nodes were deleted, or may have been. */
  onDeleted: (deleted: Deleted) => void;
}
