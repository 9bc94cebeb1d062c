import { useId, useRef, useState } from "preact/hooks";
import { ApiError, call } from "../../api/http";
import { useAction } from "../../api/query";
import type { ImportResult } from "../../api/types";
import { announce } from "../../components/announcement";
import { Checkbox, Facts, Field } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { PlannedPathLists } from "../../components/path-list";
import { Warnings } from "../../components/states";
import { WarningsDialog } from "../../components/warnings-dialog";
import { t } from "../../i18n";
import { count } from "../../lib/format";
import { resolve } from "../../lib/paths";
import { usualTarget } from "./export-file";
import { usePlan } from "./plan";
import type { NodeDialogProps } from "./versioned";

/** The first submit is a dry run, and the second one does what that has shown. */
export function ImportDialog({ node, onClose, onDone }: NodeDialogProps) {
  const id = useId();
  const [form, setForm] = useState<{ file?: File; target: string; overwrite: boolean }>({
    target: node.path,
    overwrite: false,
  });
  const hasTypedTarget = useRef(false);
  const choose = async (file: File | undefined) => {
    const target = file && !hasTypedTarget.current ? await usualTarget(file, node.path) : undefined;
    setForm((old) => ({ ...old, file, target: target ?? old.target }));
  };
  const setTarget = (target: string) => {
    hasTypedTarget.current = true;
    setForm({ ...form, target });
  };
  const [plan, setPlan] = usePlan<ImportResult>([form]);
  const [warnings, setWarnings] = useState<string[]>();
  const action = useAction();
  const path = resolve(node.path, form.target.trim());

  const work = async () => {
    const confirm = Boolean(plan?.warnings.length);
    const query = { path, overwrite: form.overwrite, dry_run: !plan, confirm, plan: plan?.plan };
    try {
      const result = await call<ImportResult>("POST", "import", { query, body: form.file });
      if (!plan) return setPlan(result);
      announce(t.importing.done(result.created + result.overwritten));
      onDone(path);
    } catch (error) {
      const { code, warnings } = ApiError.from(error);
      if (code === "version_conflict") setPlan(undefined);
      if (warnings.length === 0) throw error;
      setWarnings(warnings);
    }
  };

  if (warnings)
    return (
      <WarningsDialog
        title={t.importing.title}
        path={path}
        warnings={warnings}
        onClose={() => onDone(path)}
      />
    );
  const touched = plan ? plan.created + plan.overwritten : undefined;
  const label = touched === undefined ? t.importing.check : t.importing.submit(touched);
  return (
    <Dialog
      title={t.importing.title}
      onClose={onClose}
      submit={{
        label,
        action,
        work,
        danger: Boolean(plan?.overwritten),
        disabled: !form.file || touched === 0,
      }}
    >
      <div class="field">
        <label for={id}>{t.importing.file}</label>
        <input id={id} type="file" onChange={(event) => choose(event.currentTarget.files?.[0])} />
        <small>{t.importing.fileHint}</small>
      </div>
      <Field
        label={t.importing.target}
        value={form.target}
        onInput={setTarget}
        required
        hint={t.importing.targetHint}
      />
      <Checkbox
        label={t.plan.overwrite}
        checked={form.overwrite}
        onChange={(overwrite) => setForm({ ...form, overwrite })}
      />
      {plan && (
        <>
          <Facts
            facts={(["created", "overwritten", "kept", "ephemerals"] as const).map((name) => [
              t.plan[name],
              count(plan[name]),
            ])}
          />
          <PlannedPathLists plan={plan} />
          <Warnings warnings={plan.warnings} />
        </>
      )}
    </Dialog>
  );
}
