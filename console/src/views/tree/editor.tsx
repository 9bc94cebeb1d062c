import { useMemo, useRef, useState } from "preact/hooks";
import { Choice, Select } from "../../components/controls";
import { Notice } from "../../components/states";
import { t } from "../../i18n";
import { size } from "../../lib/format";
import { indent, isJsonDocument } from "../../lib/json";
import { guessSyntax, SYNTAXES, type Syntax } from "../../lib/syntax";
import { bytesOf, type Draft, draftOf, hexDraft, textDraft } from "./draft";
import { useEditorModule, ValueField } from "./value-field";

/** Four times a server's default limit. A larger file would stall the page before the server refuses it. */
const MAX_FILE_BYTES = 4 * 1024 * 1024;

export function useDraft(initial: () => Uint8Array | null) {
  const [first] = useState(() => draftOf(initial()));
  const [draft, setDraft] = useState(first);
  const bytes = useMemo(() => bytesOf(draft), [draft]);
  return { draft, setDraft, bytes, touched: draft.text !== first.text };
}

export function Editor({ draft, setDraft, bytes }: ReturnType<typeof useDraft>) {
  const module = useEditorModule();
  const [chosen, setChosen] = useState<Syntax>();
  const syntax = draft.format === "hex" ? "hex" : (chosen ?? guessSyntax(draft.text));
  const picker = useRef<HTMLInputElement>(null);
  const [tooLarge, setTooLarge] = useState(false);
  const asText = useMemo(() => (bytes === undefined ? undefined : textDraft(bytes)), [bytes]);
  const json = useMemo(() => draft.format === "text" && isJsonDocument(draft.text), [draft]);
  const brokenJson = draft.format === "text" && !json && /^\s*(\{\s*"|\[\s*[{"])/.test(draft.text);

  const convert = (format: Draft["format"]) => {
    if (bytes !== undefined && format !== draft.format)
      setDraft((format === "text" && asText) || hexDraft(bytes));
  };
  const read = async (file: File | undefined) => {
    setTooLarge(Boolean(file && file.size > MAX_FILE_BYTES));
    if (file && file.size <= MAX_FILE_BYTES) setDraft(draftOf(new Uint8Array(await file.arrayBuffer())));
  };

  return (
    <div class="field">
      <ValueField
        module={module}
        text={draft.text}
        syntax={syntax}
        invalid={bytes === undefined}
        onInput={(text) => setDraft({ ...draft, text })}
      />
      <div class="row toolbar editor-tools">
        <Choice<Draft["format"]>
          label={t.value.format}
          options={[
            { value: "text", label: t.value.text, disabled: !asText },
            { value: "hex", label: t.value.hex },
          ]}
          value={draft.format}
          onChange={convert}
        />
        <button
          type="button"
          disabled={!json}
          onClick={() => setDraft({ ...draft, text: indent(draft.text) })}
        >
          {t.editor.indent}
        </button>
        <button type="button" onClick={() => picker.current?.click()}>
          {t.editor.loadFile}
        </button>
        <input ref={picker} type="file" hidden onChange={(event) => read(event.currentTarget.files?.[0])} />
        {bytes && <span class="muted small">{size(bytes.length)}</span>}
        {brokenJson && <span class="small warn-text">{t.editor.invalidJson}</span>}
        {module && syntax !== "hex" && (
          <Select
            label={t.editor.syntax}
            options={SYNTAXES.map((value) => ({
              value,
              label: value === "plain" ? t.editor.plain : value.toUpperCase(),
            }))}
            value={syntax}
            onChange={setChosen}
          />
        )}
      </div>
      {bytes === undefined && <Notice tone="warn">{t.editor.invalidHex}</Notice>}
      {tooLarge && <Notice tone="warn">{t.editor.fileTooLarge(size(MAX_FILE_BYTES))}</Notice>}
    </div>
  );
}
