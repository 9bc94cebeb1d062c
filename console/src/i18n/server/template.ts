/**
 * An English template, worded as in the server's sources, and its Chinese one.
 *
 * The English side says what a placeholder holds, and the Chinese side only names it:
 * - `{path}`: any text, which stays as it is.
 * - `{id:number}`: a text of one of the `SHAPES`, which stays as it is.
 * - `{why:sickness}`: a phrase of that group of the catalog, which is translated.
 * - `{why:sickness?}`: the same, but a text that is no such phrase stays as it is.
 */
export type Pair = readonly [english: string, chinese: string];

/** Groups of phrases by name. */
export type Catalog = Record<string, readonly Pair[]>;

export const SHAPES: Record<string, (text: string) => boolean> = {
  text: () => true,
  number: (text) => /^-?\d+$/.test(text),
  word: (text) => !text.includes(" "),
  /** A part of a list, which must not swallow the next one. */
  item: (text) => !/[,;] /.test(text),
  /** What stands between the quotes of a string that Rust has escaped. */
  escaped: (text) => !text.replace(/\\./g, "").includes('"'),
  /** Names of users, which have no spaces. */
  names: (text) => !/[^,] /.test(text),
  /** Only after so many paths does the server count the others. */
  tenPaths: (text) => text.split(", /").length === 10,
};

export interface Placeholder {
  name: string;
  /** A shape or a group. */
  kind: string;
  admitsUnknown: boolean;
  /** The literal text up to the next placeholder. */
  after: string;
}

export interface Template {
  /** The literal text up to the first placeholder. */
  start: string;
  placeholders: Placeholder[];
}

export function parse(template: string): Template {
  const matches = template.matchAll(/\{(\w+)(?::(\w+)(\?)?)?\}([^{]*)/g);
  return {
    start: template.split("{")[0] ?? "",
    placeholders: Array.from(matches, ([, name = "", kind = "text", mark, after = ""]) => ({
      name,
      kind,
      admitsUnknown: mark !== undefined,
      after,
    })),
  };
}
