import type { Counter, Ensemble } from "../../api/types";

const WINDOW_MS = 5 * 60_000;
/** Answers further apart are from before and after a pause, and are not connected. */
const MAX_GAP_MS = 15_000;

export const MEASURES = ["requests", "latency", "sync", "sessions", "memory"] as const;
export type Measure = (typeof MEASURES)[number];

export interface Sample {
  time: number;
  /** By server id. */
  figures: Map<number, Record<Measure, number | null>>;
}

/** Turns the counters of successive answers into the points of the charts. */
class Samples {
  points: Sample[] = [];
  /** The transactions a second between the last two answers, if there was one leader in both. */
  transactionRate: number | undefined;
  #previous: Ensemble | undefined;

  add(answer: Ensemble): void {
    const last = this.#previous;
    if (last?.time === answer.time) return;
    this.#previous = answer;
    const points = this.points.filter(({ time }) => time >= answer.time - WINDOW_MS && time < answer.time);
    const continuous = last && answer.time > last.time && answer.time - last.time <= MAX_GAP_MS;
    this.transactionRate = continuous ? transactionRate(last, answer) : undefined;
    const end = points.at(-1);
    if (end && !continuous) points.push({ time: end.time + 1, figures: new Map() });
    this.points = [...points, sampleOf(answer, continuous ? last : undefined)];
  }
}

/** It outlives the view, so that the charts keep their past during a look at another one. */
export const samples = new Samples();

function transactionRate(earlier: Ensemble, later: Ensemble): number | undefined {
  const [from, to] = [earlier, later].map(
    ({ members }) => members.find(({ id }) => id === later.leader)?.zxid,
  );
  if (!from || !to || earlier.leader !== later.leader) return undefined;
  return (1000 * Number(BigInt(to) - BigInt(from))) / (later.time - earlier.time);
}

function sampleOf(answer: Ensemble, previous: Ensemble | undefined): Sample {
  const seconds = previous ? (answer.time - previous.time) / 1000 : null;
  const ratio = (amount: number | null, per: number | null) => (amount !== null && per ? amount / per : null);
  const figures: Sample["figures"] = new Map();
  for (const { id, counters } of answer.members) {
    const before = previous?.members.find((member) => member.id === id)?.counters;
    // A counter falls only when its server restarts.
    const growth = (name: Counter) => {
      const [now, then] = [counters?.[name], before?.[name]];
      return now != null && then != null && now >= then ? now - then : null;
    };
    figures.set(id, {
      requests: ratio(growth("requests"), seconds),
      latency: ratio(growth("latency_sum_ms"), growth("latency_count")),
      sync: ratio(growth("sync_sum_ms"), growth("sync_count")),
      sessions: counters?.connections ?? null,
      memory: counters?.memory_bytes ?? null,
    });
  }
  return { time: answer.time, figures };
}
