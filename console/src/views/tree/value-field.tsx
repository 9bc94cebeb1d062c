import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { CodeEditor } from "../../code-editor/main";
import { t } from "../../i18n";
import type { Syntax } from "../../lib/syntax";

type EditorModule = { CodeEditor: typeof CodeEditor };

/** Undefined while editor.js loads, and if that fails. */
export function useEditorModule(): EditorModule | undefined {
  const [module, setModule] = useState<EditorModule>();
  useLayoutEffect(() => {
    import(new URL("editor.js", import.meta.url).href).then(setModule, console.warn);
  }, []);
  return module;
}

interface Props {
  module: EditorModule | undefined;
  text: string;
  syntax: Syntax | "hex";
  invalid: boolean;
  onInput: (text: string) => void;
}

/** A text area, which the code editor replaces once it is loaded. */
export function ValueField({ module, text, syntax, invalid, onInput }: Props) {
  const id = useId();
  const area = useRef<HTMLTextAreaElement>(null);
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<CodeEditor>(null);
  const report = useRef(onInput);
  report.current = onInput;
  const Editor = syntax === "hex" ? undefined : module?.CodeEditor;
  // The user may be typing in the text area at the moment when it is replaced.
  const focused = area.current === document.activeElement ? area.current : null;
  const selection = focused && ([focused.selectionStart, focused.selectionEnd] as const);

  useLayoutEffect(() => {
    if (!Editor || !host.current) return undefined;
    editor.current = new Editor(host.current, t.value.title, text, (typed) => report.current(typed));
    if (selection) editor.current.focus(...selection);
    return () => {
      editor.current?.destroy();
      editor.current = null;
    };
  }, [Editor]);
  useLayoutEffect(() => editor.current?.setText(text), [text]);
  useLayoutEffect(() => {
    if (syntax !== "hex") editor.current?.setSyntax(syntax);
  }, [Editor, syntax]);

  return Editor ? (
    <>
      <strong>{t.value.title}</strong>
      <div ref={host} class="value-field mono" dir="ltr" />
    </>
  ) : (
    <>
      <label for={id}>{t.value.title}</label>
      <textarea
        ref={area}
        id={id}
        class="value-field"
        dir="ltr"
        wrap={syntax === "hex" ? "off" : "soft"}
        spellcheck={false}
        autocapitalize="off"
        aria-invalid={invalid}
        value={text}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </>
  );
}
