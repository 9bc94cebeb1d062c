import { call, get } from "../../api/http";
import { useAction, useQuery } from "../../api/query";
import { announce } from "../../components/announcement";
import { Dialog } from "../../components/dialog";
import { Loaded, Notice } from "../../components/states";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { parentOf } from "../../lib/paths";
import { useSession } from "../../session";
import { positionForUndo } from "./undo";
import { type NodeDialogProps, useVersionedWrite } from "./versioned";

export function DeleteDialog({ node, onClose, onDone }: NodeDialogProps) {
  const { path } = node;
  const action = useAction();
  const { newer, write } = useVersionedWrite(node);
  const session = useSession();
  // After a failed attempt the subtree may be another.
  const counted = useQuery([path, newer, action.error], (signal) =>
    get<{ nodes: number }>("count", { path }, signal),
  );
  const nodes = counted.data?.nodes;
  const work = () =>
    write(async (base) => {
      const before = await positionForUndo(session, path);
      const query = { path, version: base.stat.version, recursive: nodes !== 1 };
      const { deleted } = await call<{ deleted: number }>("DELETE", "node", { query });
      announce(t.remove.done(deleted));
      onDone(parentOf(path), { node: base, nodes: deleted, before });
    });
  const label = nodes === undefined ? t.remove.title : t.remove.submit(nodes);
  return (
    <Dialog
      title={t.remove.title}
      onClose={onClose}
      submit={{ label, action, work, danger: true, disabled: nodes === undefined }}
    >
      <p>
        <Name text={path} />
      </p>
      <Loaded query={counted}>{({ nodes }) => <p>{t.remove.effect(nodes)}</p>}</Loaded>
      {node.stat.ephemeral_owner && <Notice tone="warn">{t.remove.ephemeral}</Notice>}
      {newer && <Notice tone="bad">{t.remove.conflict(newer.stat.version)}</Notice>}
      {Boolean(action.error?.done) && (
        <Notice tone="warn">{t.remove.partial(action.error?.done ?? 0)}</Notice>
      )}
    </Dialog>
  );
}
