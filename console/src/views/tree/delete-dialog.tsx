import { useState } from "preact/hooks";
import { ApiError, call, get } from "../../api/http";
import { useAction, useQuery } from "../../api/query";
import type { Listed, Node } from "../../api/types";
import { announce } from "../../components/announcement";
import { Checkbox } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { PathList } from "../../components/path-list";
import { Loaded, Notice } from "../../components/states";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { parentOf } from "../../lib/paths";
import { useSession } from "../../session";
import { positionForUndo } from "./undo";
import { type NodeDialogProps, useVersionedWrite } from "./versioned";

export function DeleteDialog({ node, onClose, onDone, onDeleted }: NodeDialogProps) {
  const { path } = node;
  const action = useAction();
  const { newer, isReplaced, write } = useVersionedWrite(node);
  const session = useSession();
  const [failures, setFailures] = useState(0);
  const [takesNewNodes, setTakesNewNodes] = useState(false);
  // After a failed attempt the subtree may be another.
  const preview = useQuery([path, failures], (signal) => get<Listed>("count", { path, list: true }, signal));
  const { nodes, zxid } = preview.data ?? {};
  const remove = async (base: Node, confirm: boolean) => {
    const before = await positionForUndo(session, path);
    const attempt = { node: base, nodes: nodes ?? 1, positions: before ? [before] : [] };
    const { version, mzxid } = base.stat;
    const scope = takesNewNodes ? { recursive: true } : { recursive: nodes !== 1, listed: zxid, nodes };
    try {
      const query = { path, version, mzxid, confirm, ...scope };
      const { deleted } = await call<{ deleted: number }>("DELETE", "node", { query });
      announce(t.remove.done(deleted));
      onDeleted({ ...attempt, complete: true });
      onDone(parentOf(path));
    } catch (thrown) {
      const error = ApiError.from(thrown);
      if (error.done > 0 || error.outcomeUnknown) onDeleted({ ...attempt, complete: false });
      setFailures(failures + 1);
      throw error;
    }
  };
  const label = nodes === undefined ? t.remove.title : t.remove.submit(nodes);
  return (
    <Dialog
      title={t.remove.title}
      onClose={onClose}
      submit={{ label, action, work: () => write(remove), danger: true, disabled: nodes === undefined }}
    >
      <p>
        <Name text={path} />
      </p>
      <Loaded query={preview}>
        {({ nodes, paths }) => (
          <>
            <p>{t.remove.effect(nodes)}</p>
            {nodes > 1 && <PathList paths={paths} total={nodes} />}
          </>
        )}
      </Loaded>
      {(takesNewNodes || action.error?.code === "not_empty") && (
        <Checkbox label={t.remove.takeNew} checked={takesNewNodes} onChange={setTakesNewNodes} />
      )}
      {node.stat.ephemeral_owner && <Notice tone="warn">{t.remove.ephemeral}</Notice>}
      {isReplaced && <p>{t.tree.replaced}</p>}
      {newer && <Notice tone="bad">{t.remove.conflict(newer.stat.version)}</Notice>}
      {Boolean(action.error?.done) && (
        <Notice tone="warn">{t.remove.partial(action.error?.done ?? 0)}</Notice>
      )}
    </Dialog>
  );
}
