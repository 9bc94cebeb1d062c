import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../../api/query";
import type { AccessChange } from "../../api/types";
import { announce } from "../../components/announcement";
import { Dialog } from "../../components/dialog";
import { Notice } from "../../components/states";
import { Name, Text } from "../../components/text";
import { t } from "../../i18n";
import { inLanguage } from "../../i18n/server";
import { requestChange } from "./requests";

/** Opens a dialog. The view holds it, so that a failed poll does not take typed text away. */
export type Open = (dialog: (onClose: () => void) => ComponentChildren) => void;

interface Props {
  title: string;
  /** The user or role. */
  subject?: string;
  label: string;
  change: AccessChange;
  /** Asks for the plan at once. Only for a change that always has one: any other would be made. */
  startsWithPlan?: boolean;
  disabled?: boolean;
  danger?: boolean;
  /** Takes the place of the usual announcement. */
  onDone?: () => void;
  onClose: () => void;
  children?: ComponentChildren;
}

/** A form for one change, which shows the server's plan if that needs a confirmation. */
export function ChangeDialog(props: Props) {
  const { change, startsWithPlan, onClose, onDone = () => announce(t.access.done) } = props;
  const [plan, setPlan] = useState<string>();
  const action = useAction();
  const work = async () => {
    const next = await requestChange(change, plan);
    if (next !== undefined) return setPlan(next);
    onClose();
    onDone();
  };
  useLayoutEffect(() => setPlan(undefined), [JSON.stringify(change)]);
  useLayoutEffect(() => void (startsWithPlan && action.run(work)), []);
  const label = plan === undefined || startsWithPlan ? props.label : t.access.confirm;
  return (
    <Dialog
      title={props.title}
      onClose={onClose}
      submit={{ label, action, work, disabled: props.disabled, danger: props.danger }}
    >
      {props.subject !== undefined && (
        <p>
          <Name text={props.subject} />
        </p>
      )}
      {!startsWithPlan && props.children}
      {plan !== undefined && <Plan text={plan} />}
      {startsWithPlan && plan !== undefined && props.children}
    </Dialog>
  );
}

/** It takes the focus, so that it is read out and a repeated Enter does not confirm it. */
function Plan({ text }: { text: string }) {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => element.current?.focus(), [text]);
  const { text: translated, lang } = inLanguage(text);
  return (
    <div ref={element} class="plan" tabIndex={-1}>
      <Notice tone="warn">
        <strong>{t.access.plan}</strong>
        <p lang={lang}>
          <Text text={lang === "en" ? `${text.charAt(0).toUpperCase()}${text.slice(1)}.` : translated} />
        </p>
      </Notice>
    </div>
  );
}

export function RemoveDialog(props: { kind: "user" | "role"; name: string; onClose: () => void }) {
  const { kind, name, onClose } = props;
  return (
    <ChangeDialog
      title={t[`${kind}s`].remove}
      subject={name}
      label={t.access.remove}
      change={{ action: `remove_${kind}`, name }}
      startsWithPlan
      danger
      onClose={onClose}
    />
  );
}
