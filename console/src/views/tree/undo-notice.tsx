import { useState } from "preact/hooks";
import { useAction } from "../../api/query";
import { announce } from "../../components/announcement";
import { Dialog } from "../../components/dialog";
import { Icon } from "../../components/icon";
import { PathList } from "../../components/path-list";
import { Failure, Notice, Warnings } from "../../components/states";
import { Name } from "../../components/text";
import { WarningsDialog } from "../../components/warnings-dialog";
import { t } from "../../i18n";
import { type Deleted, type Undone, undo } from "./undo";

interface Props {
  deleted: Deleted;
  onRestored: (path: string) => void;
  onClose: () => void;
}

/** It has no time limit, because a mistake can take a while to show. */
export function UndoNotice({ deleted, onRestored, onClose }: Props) {
  const { path } = deleted.node;
  const action = useAction();
  const [undone, setUndone] = useState<Undone>();
  const work = async () => {
    const result = await undo(deleted, undone?.opens ?? []);
    const { restored, kept, warnings, opens } = result;
    if (opens.length === 0) announce(t.undelete.done(restored));
    if (opens.length + kept.length + warnings.length > 0) setUndone(result);
    else onRestored(path);
  };
  if (undone?.opens.length) {
    const submit = { label: t.remove.undo, action, work, danger: true };
    return (
      <Dialog title={t.remove.undo} submit={submit} onClose={() => setUndone(undefined)}>
        <Warnings warnings={undone.opens} />
      </Dialog>
    );
  }
  if (undone) {
    const { kept, warnings } = undone;
    return (
      <WarningsDialog title={t.remove.undo} path={path} warnings={warnings} onClose={() => onRestored(path)}>
        {kept.length > 0 && <p>{t.undelete.kept}</p>}
        <PathList paths={kept} total={kept.length} />
      </WarningsDialog>
    );
  }
  return (
    <>
      <Notice tone="accent">
        <div class="row spread">
          <p>
            {deleted.complete ? t.remove.deleted : t.remove.unfinished} <Name text={path} />
          </p>
          <div class="row">
            <button type="button" aria-busy={action.busy} onClick={() => action.busy || action.run(work)}>
              {action.busy && <span class="spinner" />}
              {t.remove.undo}
            </button>
            <button type="button" aria-label={t.close} onClick={onClose}>
              <Icon name="close" />
            </button>
          </div>
        </div>
      </Notice>
      {action.error && <Failure error={action.error} />}
    </>
  );
}
