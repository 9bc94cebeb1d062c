import { useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import type { Measure, ServerEvent } from "../../api/types";
import { t } from "../../i18n";
import { count, dateTime, figure, milliseconds, size, timeOfDay } from "../../lib/format";
import { theme } from "../../preferences";
import { EventMarks } from "./event-marks";
import type { Timeline } from "./timeline";

const HEIGHT = 140;
/** The room around the lines, in pixels. */
const MARGINS = { top: 10, right: 8, bottom: 24, left: 60 };
/** A server may not have completed the last steps yet. */
const RECENT_STEPS = 3;
const COLOURS = 7;

const FORMATS: Record<Measure, (value: number | null | undefined) => string> = {
  requests: figure,
  latency_ms: milliseconds,
  sync_ms: milliseconds,
  connections: count,
  memory_bytes: size,
};

/** The distances between the ticks of an axis that shows whole numbers, or bytes. */
const TICKS: Partial<Record<Measure, number[]>> = {
  connections: [1, 10, 100, 1000, 10_000, 100_000].flatMap((unit) => [unit, 2 * unit, 5 * unit]),
  memory_bytes: Array.from({ length: 42 }, (_, power) => 2 ** power),
};

interface Props {
  measure: Measure;
  /** The servers that do not tell this measure. */
  silent: number[];
  timeline: Timeline;
  events: ServerEvent[];
}

/** One measure over time, with a line for each server. The legend has the latest values, or those under the pointer. */
export function Chart({ measure, silent, timeline, events }: Props) {
  const { servers, times, start, end } = timeline;
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  // uPlot breaks a line at null, where the server was away, but not at undefined, where it had nothing to average.
  const series = servers.map(({ points }) =>
    points.map((point) => (point ? (point[measure] ?? undefined) : null)),
  );
  const shown = (values: (typeof series)[number] = []) =>
    pointed === null ? values.slice(-RECENT_STEPS).findLast((value) => value != null) : values[pointed];

  useLayoutEffect(() => {
    const parent = element.current;
    if (!parent) return undefined;
    const created = new uPlot(
      options(measure, servers.length, parent.clientWidth, setPointed),
      [[], ...servers.map(() => [])],
      parent,
    );
    plot.current = created;
    const observer = new ResizeObserver(() => created.setSize({ width: parent.clientWidth, height: HEIGHT }));
    observer.observe(parent);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [measure, servers.length, theme.value]);

  useLayoutEffect(() => {
    plot.current?.setData([times.map((time) => time / 1000), ...series], false);
    plot.current?.setScale("x", { min: start / 1000, max: end / 1000 });
  }, [timeline, theme.value]);

  const empty = series.every((values) => values.every((value) => value == null));
  return (
    <figure class="card chart">
      <figcaption>
        {t.ensemble.measures[measure]}
        {pointed !== null && <small class="muted">{dateTime(times[pointed])}</small>}
      </figcaption>
      <div class="plot">
        <div ref={element} aria-hidden="true" />
        <div
          class="marks"
          style={{
            inset: Object.values(MARGINS)
              .map((margin) => `${margin}px`)
              .join(" "),
          }}
        >
          <EventMarks events={events} start={start} end={end} />
        </div>
        {empty && <p class="muted small">{t.ensemble.nothingMeasured}</p>}
      </div>
      <ul class="legend">
        {servers.map(({ id }, index) => (
          <li key={id} class={`series-${index % COLOURS}`}>
            <span class="muted" title={t.server(id)}>
              <span class="unseen">{t.server(id)}</span>
              <span aria-hidden="true">#{id}</span>
            </span>{" "}
            <strong>{silent.includes(id) ? t.unknown : FORMATS[measure](shown(series[index]))}</strong>
          </li>
        ))}
      </ul>
    </figure>
  );
}

function options(
  measure: Measure,
  lines: number,
  width: number,
  onPoint: (index: number | null) => void,
): uPlot.Options {
  const style = getComputedStyle(document.documentElement);
  const colour = (name: string) => style.getPropertyValue(`--${name}`);
  const axis = {
    stroke: colour("muted"),
    font: "11px system-ui, sans-serif",
    grid: { stroke: colour("line"), width: 1 },
    ticks: { show: false },
  };
  return {
    width,
    height: HEIGHT,
    padding: [MARGINS.top, MARGINS.right, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [(plot) => onPoint(plot.cursor.idx ?? null)] },
    scales: {
      y: { range: (_, __, max) => [0, max ? max * 1.2 : 1] },
    },
    axes: [
      {
        ...axis,
        size: MARGINS.bottom,
        // The labels of a short period have seconds.
        space: (_, __, min, max) => (max - min < 240 ? 60 : 44),
        grid: { show: false },
        values: timeLabels,
      },
      {
        ...axis,
        size: MARGINS.left,
        space: 20,
        gap: 2,
        incrs: TICKS[measure],
        values: (_, ticks) => ticks.map((tick) => FORMATS[measure](tick)),
      },
    ],
    series: [
      {},
      ...Array.from({ length: lines }, (_, index) => {
        const stroke = colour(`series-${index % COLOURS}`);
        return { stroke, width: 1.5, points: { show: true, size: 4, fill: stroke, filter: isolatedPoints } };
      }),
    ],
  };
}

/** A label at the right edge would be cut off. */
function timeLabels(plot: uPlot, ticks: number[]): string[] {
  const end = plot.valToPos(plot.scales.x?.max ?? 0, "x");
  const length = ticks.every((tick) => tick % 60 === 0) ? "00:00".length : undefined;
  return ticks.map((tick) =>
    end - plot.valToPos(tick, "x") < 20 ? "" : timeOfDay(tick * 1000).slice(0, length),
  );
}

/** A value without neighbours may have no line, so it gets a dot. */
function isolatedPoints(plot: uPlot, series: number): number[] {
  const values = Array.from(plot.data[series] ?? []);
  return values.flatMap((value, at) =>
    value != null && values[at - 1] == null && values[at + 1] == null ? at : [],
  );
}
