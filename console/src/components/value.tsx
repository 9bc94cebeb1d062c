import { useMemo, useState } from "preact/hooks";
import { t } from "../i18n";
import { hexDump, toPlainText, toText } from "../lib/bytes";
import { size } from "../lib/format";
import { isJsonDocument, layOut } from "../lib/json";
import { Choice } from "./controls";
import { SCROLLABLE } from "./scrollable";
import { Text } from "./text";

type Format = "text" | "json" | "hex";

/** What is shown of a large value until the user asks for all of it. */
const PREVIEW_BYTES = 32 * 1024;
const MAX_HIGHLIGHTED_TOKENS = 10_000;

/** A node's data as text, JSON or hex. */
export function Value({ bytes }: { bytes: Uint8Array | null }) {
  const [chosen, setChosen] = useState<Format>();
  const [whole, setWhole] = useState(false);
  const formats = useMemo(() => (bytes ? formatsOf(bytes) : []), [bytes]);
  const format = formats.find((known) => known === chosen) ?? formats[0] ?? "hex";
  const content = useMemo(() => bytes && render(bytes, format, whole), [bytes, format, whole]);
  if (!bytes?.length) return <p class="muted">{bytes ? t.value.empty : t.value.null}</p>;
  return (
    <div class="stack">
      <div class="row">
        <Choice
          label={t.value.format}
          options={(["text", "json", "hex"] as const).map((value) => ({
            value,
            label: t.value[value],
            disabled: !formats.includes(value),
          }))}
          value={format}
          onChange={setChosen}
        />
        <span class="muted">{size(bytes.length)}</span>
      </div>
      <pre class={`value ${format}`} dir="ltr" data-testid="value" {...SCROLLABLE}>
        {content}
      </pre>
      {!whole && bytes.length > PREVIEW_BYTES && (
        <p class="row muted">
          {t.value.shortened}
          <button type="button" onClick={() => setWhole(true)}>
            {t.value.showAll}
          </button>
        </p>
      )}
    </div>
  );
}

/** The formats that can show the bytes, the best one first. */
function formatsOf(bytes: Uint8Array): Format[] {
  const text = toPlainText(bytes);
  if (text === undefined) return toText(bytes) === undefined ? ["hex"] : ["hex", "text"];
  return isJsonDocument(text) ? ["json", "text", "hex"] : ["text", "hex"];
}

function render(bytes: Uint8Array, format: Format, whole: boolean) {
  const end = whole || bytes.length <= PREVIEW_BYTES ? undefined : PREVIEW_BYTES;
  if (format === "hex") return hexDump(bytes.subarray(0, end));
  const text = toText(bytes) ?? "";
  if (format === "text") return <Text text={text.slice(0, end)} />;
  const tokens = layOut(text);
  if (end || tokens.length > MAX_HIGHLIGHTED_TOKENS) {
    return (
      <Text
        text={tokens
          .map((token) => token.text)
          .join("")
          .slice(0, end)}
      />
    );
  }
  return tokens.map(({ kind, text }, index) => (
    <span key={index} class={kind}>
      <Text text={text} />
    </span>
  ));
}
