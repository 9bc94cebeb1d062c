import { ADMINISTRATION } from "./administration";
import { EVENTS } from "./events";
import { compile, Matcher } from "./matcher";
import { PLANS } from "./plans";
import { REASONS } from "./reasons";

/** The server cuts an event to this length, or up to three bytes less to end with a whole character. */
const EVENT_MAX_BYTES = 400;
/** A plan is never cut, and a path may be as long as a request. */
const MAX_LENGTH = 20_000;

export const CATALOGS = [EVENTS, REASONS, ADMINISTRATION, PLANS];

const GRAMMAR = compile(Object.assign({}, ...CATALOGS));

/** An event, plan or warning in Chinese, unless it is unknown or can be read in several ways. */
export function toChinese(text: string): string | undefined {
  if (text.length > MAX_LENGTH) return undefined;
  const bytes = new TextEncoder().encode(text).length;
  const matcher = new Matcher(GRAMMAR);
  const found = matcher.translations("plan", text, false);
  if (bytes <= EVENT_MAX_BYTES) {
    found.push(...matcher.translations("timeline", text, false));
    const mayBeCut = bytes >= EVENT_MAX_BYTES - 3;
    if (mayBeCut && found.length === 0) found.push(...matcher.translations("timeline", text, true));
  }
  const [chinese] = found;
  // A cut event that fits several templates comes back as it is.
  if (found.length > 1 || matcher.isExhausted || chinese?.startsWith(text)) return undefined;
  return chinese;
}
