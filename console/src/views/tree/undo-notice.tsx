import { useState } from "preact/hooks";
import { useAction } from "../../api/query";
import { announce } from "../../components/announcement";
import { Icon } from "../../components/icon";
import { Failure, Notice } from "../../components/states";
import { Name } from "../../components/text";
import { WarningsDialog } from "../../components/warnings-dialog";
import { t } from "../../i18n";
import { type Deleted, undo } from "./undo";

interface Props {
  deleted: Deleted;
  onRestored: (path: string) => void;
  onClose: () => void;
}

/** It has no time limit, because a mistake can take a while to show. */
export function UndoNotice({ deleted, onRestored, onClose }: Props) {
  const { path } = deleted.node;
  const action = useAction();
  const [warnings, setWarnings] = useState<string[]>();
  const work = async () => {
    const { created, kept, warnings } = await undo(deleted);
    announce(t.undelete.done(created) + (kept > 0 ? t.sentenceGap + t.undelete.kept(kept) : ""));
    if (warnings.length > 0) setWarnings(warnings);
    else onRestored(path);
  };
  if (warnings)
    return (
      <WarningsDialog
        title={t.remove.undo}
        path={path}
        warnings={warnings}
        onClose={() => onRestored(path)}
      />
    );
  return (
    <>
      <Notice tone="accent">
        <div class="row spread">
          <p>
            {t.remove.deleted} <Name text={path} />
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
