import { useMemo } from "preact/hooks";
import { decode } from "../../api/data";
import { useAction } from "../../api/query";
import { announce } from "../../components/announcement";
import { Dialog } from "../../components/dialog";
import { Diff } from "../../components/diff";
import { Notice } from "../../components/states";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { Editor, useDraft } from "./editor";
import { type NodeDialogProps, useVersionedWrite } from "./versioned";

export function EditDialog({ node, onClose, onDone }: NodeDialogProps) {
  const { path } = node;
  const original = useMemo(() => decode(node.data), [node]);
  const value = useDraft(() => original);
  const action = useAction();
  const { newer, isReplaced, setValue } = useVersionedWrite(node);
  const theirs = useMemo(() => decode(newer?.data), [newer]);
  const work = async () => {
    if (!(await setValue(value.bytes ?? null))) return;
    announce(t.editor.saved);
    onDone(path);
  };
  const label = newer ? t.editor.overwrite(newer.stat.version) : t.save;
  return (
    <Dialog
      wide
      title={t.editor.title}
      unsaved={value.touched}
      onClose={onClose}
      submit={{ label, action, work, danger: Boolean(newer), disabled: value.bytes === undefined }}
    >
      <p>
        <Name text={path} /> <span class="muted">· {t.version(node.stat.version)}</span>
      </p>
      <Editor {...value} />
      {newer && (
        <>
          {isReplaced && <p>{t.tree.replaced}</p>}
          <Notice tone="bad">{t.editor.conflict(newer.stat.version)}</Notice>
          <Diff before={original} after={theirs} />
        </>
      )}
    </Dialog>
  );
}
