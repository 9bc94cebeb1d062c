import type { Figures, Point } from "../../api/types";
import type { Sample } from "./samples";

const SHORTEST_SPAN_MS = 60_000;
const FEWEST_STEPS = 5;

/** The figures of all servers at the same times. A point is missing where a server has none. */
export interface Timeline {
  start: number;
  end: number;
  times: number[];
  servers: { id: number; points: (Point | undefined)[] }[];
}

/** It begins with the oldest figure of the period, so that a young ensemble fills the charts too. */
export function timelineOf(figures: Figures, periodMs: number, samples: Sample[]): Timeline {
  const step = figures.step_ms;
  const servers = figures.servers.map(({ id, points }) => ({
    id,
    byTime:
      points.length > 0 ? new Map(points.map((point) => [point.time, point])) : sampled(id, step, samples),
  }));
  const end = figures.time;
  const oldest = Math.min(
    end - SHORTEST_SPAN_MS,
    end - FEWEST_STEPS * step,
    ...servers.map(({ byTime }) => Math.min(...byTime.keys())),
  );
  const start = Math.max(oldest, end - periodMs);
  const times = multiples(step, start, end);
  return {
    start,
    end,
    times,
    servers: servers.map(({ id, byTime }) => ({ id, points: times.map((time) => byTime.get(time)) })),
  };
}

function sampled(id: number, step: number, samples: Sample[]): Map<number, Point> {
  const byTime = new Map<number, Point>();
  for (const { from, time, figures } of samples) {
    const point = figures.get(id);
    if (point) for (const covered of multiples(step, from, time)) byTime.set(covered, point);
  }
  return byTime;
}

/** The multiples of the step whose intervals overlap the period. */
function multiples(step: number, from: number, to: number): number[] {
  const first = Math.floor(from / step);
  return Array.from({ length: Math.floor(to / step) - first + 1 }, (_, index) => (first + index) * step);
}
