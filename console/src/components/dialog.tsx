import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Action } from "../api/query";
import { t } from "../i18n";
import { mayLeave } from "../router";
import { Failure, Notice } from "./states";

interface Submit {
  label: string;
  action: Action;
  work: () => Promise<unknown>;
  disabled?: boolean;
  danger?: boolean;
}

interface Props {
  title: string;
  onClose: () => void;
  submit?: Submit;
  /** It holds typed text, which neither Escape nor leaving the page may discard silently. */
  unsaved?: boolean;
  wide?: boolean;
  children: ComponentChildren;
}

/** A modal form. The focus starts on its first field, or else on Cancel, and returns to where it was. */
export function Dialog({ title, onClose, submit, unsaved, wide, children }: Props) {
  const element = useRef<HTMLDialogElement>(null);
  const id = useId();
  const [escaped, setEscaped] = useState(false);
  const busy = submit?.action.busy;

  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    element.current?.showModal();
    element.current?.querySelector<HTMLElement>("input, textarea, select, footer button")?.focus();
    return () =>
      queueMicrotask(() => (opener?.isConnected ? opener : document.querySelector("main"))?.focus());
  }, []);

  // The question must end with the dialog, before the address that follows a save is shown.
  useLayoutEffect(() => {
    if (!unsaved) return undefined;
    const ask = (event: Event) => event.preventDefault();
    addEventListener("beforeunload", ask);
    mayLeave.set(() => {
      const discards = confirm(t.discard);
      if (discards) onClose();
      return discards;
    });
    return () => {
      removeEventListener("beforeunload", ask);
      mayLeave.set(undefined);
    };
  }, [unsaved]);

  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Escape" || !(unsaved || busy)) return;
    event.preventDefault();
    setEscaped(true);
  };
  const onSubmit = (event: Event) => {
    event.preventDefault();
    if (submit && !submit.disabled && !busy) submit.action.run(submit.work);
  };

  return (
    <dialog
      ref={element}
      class={wide ? "wide" : undefined}
      aria-labelledby={id}
      onClose={onClose}
      onKeyDown={onKeyDown}
    >
      <form class="stack" onSubmit={onSubmit}>
        <h2 id={id}>{title}</h2>
        {children}
        {submit?.action.error && <Failure error={submit.action.error} />}
        {escaped && unsaved && <Notice tone="warn">{t.unsaved}</Notice>}
        <footer>
          <button type="button" disabled={busy} onClick={onClose}>
            {submit ? t.cancel : t.close}
          </button>
          {submit && (
            <button
              type="submit"
              class={submit.danger ? "primary danger" : "primary"}
              disabled={submit.disabled}
              aria-busy={busy}
              // A double click must not confirm the plan that its first click has asked for.
              onClick={(event) => event.detail > 1 && event.preventDefault()}
            >
              {busy && <span class="spinner" />}
              {submit.label}
            </button>
          )}
        </footer>
      </form>
    </dialog>
  );
}
