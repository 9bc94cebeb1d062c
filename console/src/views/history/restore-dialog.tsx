import { useMemo } from "preact/hooks";
import { decode } from "../../api/data";
import { get } from "../../api/http";
import { useAction, useQuery } from "../../api/query";
import type { Change, Node } from "../../api/types";
import { announce } from "../../components/announcement";
import { Dialog } from "../../components/dialog";
import { Diff } from "../../components/diff";
import { Loaded, Notice } from "../../components/states";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { useVersionedWrite } from "../tree/versioned";

/** Writes an earlier value over the version that it shows the differences to. */
export function RestoreDialog({
  change,
  onClose,
  onDone,
}: {
  change: Change;
  onClose: () => void;
  onDone: () => void;
}) {
  const { path, version = 0 } = change;
  const node = useQuery([path], (signal) => get<Node>("node", { path }, signal));
  const action = useAction();
  const { newer, setValue } = useVersionedWrite(node.data);
  const current = newer ?? node.data;
  const before = useMemo(() => decode(current?.data), [current]);
  const after = useMemo(() => decode(change.data), [change]);
  const work = async () => {
    if (!(await setValue(after))) return;
    announce(t.restore.done(version));
    onDone();
  };
  const label = newer ? t.editor.overwrite(newer.stat.version) : t.restore.submit(version);
  return (
    <Dialog
      wide
      title={t.restore.title}
      onClose={onClose}
      submit={{ label, action, work, danger: Boolean(newer), disabled: !current }}
    >
      <p>
        <Name text={path} />
      </p>
      {newer && <Notice tone="bad">{t.restore.conflict(newer.stat.version)}</Notice>}
      {node.error?.code === "no_node" ? (
        <Notice tone="warn">{t.restore.deleted}</Notice>
      ) : (
        <Loaded query={{ ...node, data: current }}>
          {({ stat }) => (
            <>
              <p>{t.restore.effect(version, stat.version)}</p>
              <Diff before={before} after={after} />
            </>
          )}
        </Loaded>
      )}
    </Dialog>
  );
}
