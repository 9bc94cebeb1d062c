import type { ServerEvent } from "../../api/types";
import { shortened, spelledOut } from "../../components/text";
import { t } from "../../i18n";
import { inLanguage } from "../../i18n/server";
import { count, timeOfDay } from "../../lib/format";
import { TONE_OF_LEVEL } from "./events";

/** Events that are closer than this share of the width have one mark. */
const MIN_DISTANCE = 0.025;
const MAX_TITLE_LINES = 8;

/** Lines across a chart. The list of events has the same for the keyboard and for screen readers. */
export function EventMarks({ events, start, end }: { events: ServerEvent[]; start: number; end: number }) {
  const marks: { at: number; events: ServerEvent[] }[] = [];
  for (const event of events) {
    if (event.time < start) continue;
    const at = Math.min((event.time - start) / (end - start), 1);
    const last = marks.at(-1);
    if (last && at - last.at < MIN_DISTANCE) last.events.push(event);
    else marks.push({ at, events: [event] });
  }
  return (
    <>
      {marks.map(({ at, events }) => (
        <span
          key={events[0]?.time}
          aria-hidden="true"
          class={TONE_OF_LEVEL[worstLevel(events)]}
          style={{ left: `${100 * at}%` }}
          title={titleOf(events)}
        />
      ))}
    </>
  );
}

function worstLevel(events: ServerEvent[]): ServerEvent["level"] {
  return (
    (["error", "warning"] as const).find((level) => events.some((event) => event.level === level)) ?? "info"
  );
}

function titleOf(events: ServerEvent[]): string {
  const lines = events
    .slice(0, MAX_TITLE_LINES)
    .map(
      ({ time, server, message }) =>
        `${timeOfDay(time)} #${server} ${spelledOut(shortened(inLanguage(message).text))}`,
    );
  if (events.length > lines.length) lines.push(t.andMore(count(events.length - lines.length)));
  return lines.join("\n");
}
