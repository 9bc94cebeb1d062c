import { type Catalog, type Placeholder, parse, SHAPES, type Template } from "./template";

/** The work for one text, in characters looked at. A text that needs more stays English. */
const MAX_WORK = 2_000_000;
/** What a step costs besides its characters. */
const STEP_WORK = 100;
/** Stands for what the server has cut off. */
const ELLIPSIS = "…";

type Grammar = Map<string, { english: Template; chinese: Template }[]>;
type Values = Record<string, string>;

export function compile(catalog: Catalog): Grammar {
  return new Map(
    Object.entries(catalog).map(([group, pairs]) => [
      group,
      pairs.map(([english, chinese]) => ({ english: parse(english), chinese: parse(chinese) })),
    ]),
  );
}

/**
 * Finds every way to read a text. Users' text may imitate a template, so the first way need not be the
 * true one. In all methods, `isCut` says that the end of `text` is missing.
 */
export class Matcher {
  readonly #grammar: Grammar;
  /** Without it, the time for a list would double with each item. */
  readonly #known = new Map<string, string[]>();
  #work = 0;

  constructor(grammar: Grammar) {
    this.#grammar = grammar;
  }

  /** Whether the search was given up, so that readings may be missing. */
  get isExhausted(): boolean {
    return this.#work > MAX_WORK;
  }

  /** The different translations of `text` as a phrase of `group`. */
  translations(group: string, text: string, isCut: boolean): string[] {
    const key = `${group} ${isCut} ${text}`;
    const translations = this.#known.get(key) ?? this.#search(group, text, isCut);
    this.#known.set(key, translations);
    return translations;
  }

  #search(group: string, text: string, isCut: boolean): string[] {
    const found = new Set<string>();
    for (const { english, chinese } of this.#grammar.get(group) ?? []) {
      // Only its end identifies such a template, and every cut text would fit it.
      if (isCut && english.start === "" && english.placeholders[0]?.kind === "text") continue;
      for (const values of this.#readings(english.start, english.placeholders, text, isCut)) {
        const filled = chinese.placeholders.map(({ name, after }) => (values[name] ?? ELLIPSIS) + after);
        found.add(chinese.start + filled.join(""));
      }
    }
    return [...found];
  }

  /** The ways to read `text` as `literal` and then `placeholders`. */
  #readings(literal: string, placeholders: Placeholder[], text: string, isCut: boolean): Values[] {
    if (isCut && literal.startsWith(text)) return [{}];
    if (!text.startsWith(literal)) return [];
    const rest = text.slice(literal.length);
    const [first, ...others] = placeholders;
    if (!first) return rest === "" ? [{}] : [];

    const isLast = others.length === 0 && first.after === "";
    const readings: Values[] = [];
    for (const end of isLast ? [] : occurrences(first.after, rest, isCut)) {
      if (!this.#spend(rest.length - end)) return [];
      const tails = this.#readings(first.after, others, rest.slice(end), isCut);
      if (tails.length === 0) continue;
      for (const value of this.#values(first, rest.slice(0, end), false)) {
        if (!this.#spend(tails.length * rest.length)) return [];
        for (const tail of tails) readings.push({ ...tail, [first.name]: value });
      }
    }
    // The cut lies inside this placeholder only if nothing shows that the template goes on.
    if (isLast || (isCut && readings.length === 0)) {
      return this.#values(first, rest, isCut).map((value) => ({ [first.name]: value }));
    }
    return readings;
  }

  /** What may stand for `text` in the Chinese template. */
  #values({ kind, admitsUnknown }: Placeholder, text: string, isCut: boolean): string[] {
    if (!this.#spend(text.length)) return [];
    const unchanged = isCut ? text + ELLIPSIS : text;
    const hasShape = SHAPES[kind];
    if (hasShape) return text !== "" && hasShape(text) ? [unchanged] : [];
    const translations = this.translations(kind, text, isCut);
    if (translations.length === 0 && admitsUnknown) return [unchanged];
    // Too little is left of the phrase to tell which one it was.
    if (translations.length > 1 && isCut) return [unchanged];
    return translations;
  }

  #spend(characters: number): boolean {
    this.#work += STEP_WORK + characters;
    return !this.isExhausted;
  }
}

/** Where `literal` begins in `text`, also if the cut has taken its end. */
function* occurrences(literal: string, text: string, isCut: boolean): Generator<number> {
  for (let at = 0; at <= text.length; at++) {
    const isBegun = isCut && at < text.length && literal.startsWith(text.slice(at));
    if (isBegun || text.startsWith(literal, at)) yield at;
  }
}
