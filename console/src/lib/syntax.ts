export const SYNTAXES = ["plain", "json", "yaml", "xml"] as const;
export type Syntax = (typeof SYNTAXES)[number];

/** Guesses from the beginning, because a text that is being typed is seldom valid. */
export function guessSyntax(text: string): Syntax {
  const start = text.slice(0, 4096).replace(/^#.*/gm, "").trimStart();
  if (/^[[{]/.test(start)) return "json";
  if (start.startsWith("<")) return "xml";
  return /^(---|-|%YAML|[^\s=:]+:)(\s|$)/.test(start) ? "yaml" : "plain";
}
