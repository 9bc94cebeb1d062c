import { useState } from "preact/hooks";
import { encode } from "../../api/data";
import { call } from "../../api/http";
import { useAction } from "../../api/query";
import type { CreateMode } from "../../api/types";
import { announce } from "../../components/announcement";
import { Field, Select } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { childOf } from "../../lib/paths";
import { AclField, entriesOf } from "./acl";
import { Editor, useDraft } from "./editor";
import type { NodeDialogProps } from "./versioned";

const MODES: CreateMode[] = ["persistent", "sequential", "container"];

export function CreateDialog({ node, onClose, onDone }: NodeDialogProps) {
  const [name, setName] = useState("");
  const [mode, setMode] = useState<CreateMode>("persistent");
  // ZooKeeper does not inherit ACLs, so an open default would expose a child of a protected node.
  const [acl, setAcl] = useState(node.acl.join("\n").replace(/^digest:[^:]*:x:/gm, "auth::"));
  const value = useDraft(() => new Uint8Array());
  const action = useAction();
  const work = async () => {
    // A sequential node may have no name but its number.
    const relative = name.replace(mode === "sequential" ? /^\/+/ : /^\/+|\/+$/g, "");
    const body = {
      data: encode(value.bytes ?? null),
      acl: entriesOf(acl),
      mode,
      parents: relative.includes("/"),
    };
    const query = { path: childOf(node.path, relative) };
    const created = await call<{ path: string }>("POST", "node", { query, body });
    announce(t.create.done);
    onDone(created.path);
  };
  return (
    <Dialog
      wide
      title={t.create.title}
      unsaved={value.touched || name !== ""}
      onClose={onClose}
      submit={{ label: t.create.submit, action, work, disabled: value.bytes === undefined }}
    >
      <p>
        <span class="muted">{t.create.below}</span> <Name text={node.path} />
      </p>
      <div class="pair">
        <Field label={t.create.name} value={name} onInput={setName} required hint={t.create.nameHint} />
        <Select
          label={t.create.mode}
          options={MODES.map((value) => ({ value, label: t.create.modes[value] }))}
          value={mode}
          onChange={setMode}
        />
      </div>
      <Editor {...value} />
      <AclField text={acl} onInput={setAcl} />
    </Dialog>
  );
}
