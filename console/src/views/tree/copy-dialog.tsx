import { useState } from "preact/hooks";
import { call } from "../../api/http";
import { useAction } from "../../api/query";
import type { CopyResult } from "../../api/types";
import { announce } from "../../components/announcement";
import { Field } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { PathList } from "../../components/path-list";
import { Warnings } from "../../components/states";
import { Name } from "../../components/text";
import { WarningsDialog } from "../../components/warnings-dialog";
import { t } from "../../i18n";
import { parentOf, resolve } from "../../lib/paths";
import { usePlan } from "./plan";
import type { NodeDialogProps } from "./versioned";

/** Copies or moves a subtree. The first submit is a dry run. */
export function CopyDialog({ kind, node, onClose, onDone }: NodeDialogProps & { kind: "copy" | "move" }) {
  const { path } = node;
  const texts = t[kind];
  const [target, setTarget] = useState(path);
  const to = resolve(parentOf(path), target.trim());
  const [plan, setPlan] = usePlan<CopyResult>([to]);
  const [warnings, setWarnings] = useState<string[]>();
  const action = useAction();
  const work = async () => {
    const confirm = Boolean(plan?.warnings.length);
    const query = { path, to, czxid: node.stat.czxid, dry_run: !plan, confirm };
    const result = await call<CopyResult>("POST", kind, { query });
    if (!plan) return setPlan(result);
    announce(texts.done(result.nodes));
    if (result.warnings.every((warning) => plan.warnings.includes(warning))) onDone(to);
    else setWarnings(result.warnings);
  };
  if (warnings)
    return <WarningsDialog title={texts.title} path={to} warnings={warnings} onClose={() => onDone(to)} />;
  const label = plan ? texts.submit(plan.nodes) : t.plan.check;
  return (
    <Dialog
      title={texts.title}
      onClose={onClose}
      submit={{ label, action, work, disabled: to === path, danger: plan && kind === "move" }}
    >
      <p>
        <Name text={path} />
      </p>
      <Field label={t.copy.target} value={target} onInput={setTarget} required hint={t.copy.targetHint} />
      {plan && (
        <div class="stack" role="status">
          <p>{texts.effect(plan.nodes)}</p>
          <PathList paths={plan.paths} total={plan.nodes} />
          {plan.ephemerals > 0 && <p>{t.copy.ephemerals(plan.ephemerals)}</p>}
          <Warnings warnings={plan.warnings} />
        </div>
      )}
    </Dialog>
  );
}
