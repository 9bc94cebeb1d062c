import { structuredPatch } from "diff";
import { useMemo } from "preact/hooks";
import { t } from "../i18n";
import { toHex, toPlainText } from "../lib/bytes";
import { indent, isJsonDocument } from "../lib/json";
import { SCROLLABLE } from "./scrollable";
import { Text } from "./text";

const MAX_CHANGED_LINES = 2000;
const MAX_LINE_LENGTH = 20_000;
const CONTEXT_LENGTH = 80;
const OPPOSITES: Record<string, string> = { "+": "-", "-": "+" };
const LINE_CLASSES: Record<string, string> = { "+": "added", "-": "removed", "@": "muted", "\\": "muted" };

type Data = Uint8Array | null;

/** The lines that differ between two values. */
export function Diff({ before, after }: { before: Data; after: Data }) {
  const lines = useMemo(
    () => differences(before ?? new Uint8Array(), after ?? new Uint8Array()),
    [before, after],
  );
  if (!lines) return <p class="muted">{t.value.tooDifferent}</p>;
  if (lines.length === 0) return <p class="muted">{t.value.same}</p>;
  return (
    <pre class="value diff" dir="ltr" data-testid="diff" {...SCROLLABLE}>
      {lines.map((line, index) => (
        <div key={index} class={LINE_CLASSES[line.charAt(0)]}>
          <Text text={line} />
        </div>
      ))}
    </pre>
  );
}

function differences(before: Uint8Array, after: Uint8Array): string[] | undefined {
  const [old, current] = comparable(before, after);
  // The same last line on both sides keeps notes about a missing final line break out of the result.
  const ended = (text: string) => (text ? `${text}\n` : "");
  const options = { context: 3, maxEditLength: MAX_CHANGED_LINES };
  const patch = structuredPatch("", "", ended(old), ended(current), "", "", options);
  return patch?.hunks.flatMap((hunk) => [
    `@@ -${hunk.oldStart},${hunk.oldLines} +${hunk.newStart},${hunk.newLines} @@`,
    ...withLongLinesCut(hunk.lines),
  ]);
}

/** A long line is shown from shortly before where it differs from the most similar line of the other value. */
function withLongLinesCut(lines: string[]): string[] {
  return lines.map((line) => {
    if (line.length <= MAX_LINE_LENGTH) return line;
    const others = lines.filter((other) => other.charAt(0) === OPPOSITES[line.charAt(0)]);
    const column = Math.max(1, ...others.map((other) => firstDifference(line, other)));
    const start = Math.max(1, column - CONTEXT_LENGTH);
    const end = start + MAX_LINE_LENGTH;
    const skipped = start > 1 ? `…[${start - 1}]…` : "";
    return `${line.charAt(0)}${skipped}${line.slice(start, end)}${end < line.length ? "…" : ""}`;
  });
}

/** The column, behind the sign with which each line begins. */
function firstDifference(line: string, other: string): number {
  let column = 1;
  while (column < line.length && line[column] === other[column]) column++;
  return column;
}

/** Both values as lines: hex if one is binary, and indented if both are JSON that differs in more than layout. */
function comparable(before: Uint8Array, after: Uint8Array): [string, string] {
  const [old, current] = [toPlainText(before), toPlainText(after)];
  if (old === undefined || current === undefined) return [toHex(before), toHex(after)];
  if (!isJsonDocument(old) || !isJsonDocument(current)) return [old, current];
  const indented: [string, string] = [indent(old), indent(current)];
  return indented[0] === indented[1] ? [old, current] : indented;
}
