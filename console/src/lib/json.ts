// JSON is laid out token by token. Parsing and printing it would round large numbers, drop repeated keys
// and rewrite escapes.

export interface Token {
  kind: "key" | "string" | "literal" | "layout";
  text: string;
}

/** Deeper levels are not indented further, or the output would grow with the square of the input. */
const MAX_INDENT = 16;

/** Whether the text is a JSON object or array. */
export function isJsonDocument(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** The tokens of valid JSON, with line breaks and indentation. */
export function layOut(json: string): Token[] {
  const words = split(json);
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(depth, MAX_INDENT))}`;
  const opens = (word?: string) => word === "{" || word === "[";
  const closes = (word?: string) => word === "}" || word === "]";
  return words.map((word, index): Token => {
    const next = words[index + 1];
    if (opens(word)) {
      depth++;
      return { kind: "layout", text: closes(next) ? word : word + newLine() };
    }
    if (closes(word)) {
      depth--;
      return { kind: "layout", text: opens(words[index - 1]) ? word : newLine() + word };
    }
    if (word === ",") return { kind: "layout", text: word + newLine() };
    if (word === ":") return { kind: "layout", text: ": " };
    if (word.startsWith('"')) return { kind: next === ":" ? "key" : "string", text: word };
    return { kind: "literal", text: word };
  });
}

export function indent(json: string): string {
  return layOut(json)
    .map((token) => token.text)
    .join("");
}

function split(json: string): string[] {
  const words: string[] = [];
  const start = /["{}[\],:]|[^\s"{}[\],:]+/g;
  for (let match = start.exec(json); match; match = start.exec(json)) {
    if (match[0] === '"') {
      let end = match.index + 1;
      while (end < json.length && json[end] !== '"') end += json[end] === "\\" ? 2 : 1;
      start.lastIndex = end + 1;
    }
    words.push(json.slice(match.index, start.lastIndex));
  }
  return words;
}
