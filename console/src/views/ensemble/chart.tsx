import { useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { t } from "../../i18n";
import { count, figure, milliseconds, size, timeOfDay } from "../../lib/format";
import { theme } from "../../preferences";
import type { Measure, Sample } from "./samples";

const HEIGHT = 140;
const SHORTEST_SPAN_S = 60;
const COLOURS = 7;

const FORMATS: Record<Measure, (value: number | null | undefined) => string> = {
  requests: figure,
  latency: milliseconds,
  sync: milliseconds,
  sessions: count,
  memory: size,
};

/** The distances between the ticks of an axis that shows whole numbers, or bytes. */
const TICKS: Partial<Record<Measure, number[]>> = {
  sessions: [1, 10, 100, 1000, 10_000, 100_000].flatMap((unit) => [unit, 2 * unit, 5 * unit]),
  memory: Array.from({ length: 42 }, (_, power) => 2 ** power),
};

interface Props {
  measure: Measure;
  servers: number[];
  /** The servers that do not tell this measure. */
  silent: number[];
  points: Sample[];
}

/** One measure over time, with a line for each server. The legend has the latest values, or those under the pointer. */
export function Chart({ measure, servers, silent, points }: Props) {
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const series = servers.map((id) => points.map((point) => point.figures.get(id)?.[measure] ?? null));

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

  useLayoutEffect(() => plot.current?.setData([points.map((point) => point.time / 1000), ...series]));

  const empty = series.every((values) => values.every((value) => value === null));
  return (
    <figure class="card chart">
      <figcaption>{t.ensemble.measures[measure]}</figcaption>
      <div class="plot">
        <div ref={element} aria-hidden="true" />
        {empty && (
          <p class="muted small">{points.length < 2 ? t.ensemble.collecting : t.ensemble.nothingMeasured}</p>
        )}
      </div>
      <ul class="legend">
        {servers.map((id, index) => (
          <li key={id} class={`series-${index % COLOURS}`}>
            <span class="muted" title={t.server(id)}>
              <span class="unseen">{t.server(id)}</span>
              <span aria-hidden="true">#{id}</span>
            </span>{" "}
            <strong>
              {silent.includes(id) ? t.unknown : FORMATS[measure](series[index]?.at(pointed ?? -1))}
            </strong>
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
    padding: [8, 8, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [(plot) => onPoint(plot.cursor.idx ?? null)] },
    scales: {
      x: { range: timeSpan },
      y: { range: (_, __, max) => [0, max ? max * 1.2 : 1] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 70,
        grid: { show: false },
        values: timeLabels,
      },
      {
        ...axis,
        size: 60,
        space: 24,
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
  return ticks.map((tick) => (end - plot.valToPos(tick, "x") < 20 ? "" : timeOfDay(tick * 1000)));
}

function timeSpan(plot: uPlot): [number, number] {
  const times = plot.data[0] ?? [];
  const end = times[times.length - 1] ?? Date.now() / 1000;
  return [Math.min(times[0] ?? end, end - SHORTEST_SPAN_S), end];
}

/** A value between two gaps has no line, so it gets a dot. */
function isolatedPoints(plot: uPlot, series: number): number[] {
  const values = Array.from(plot.data[series] ?? []);
  return values.flatMap((value, at) =>
    value != null && values[at - 1] == null && values[at + 1] == null ? at : [],
  );
}
