import type { Counter, Ensemble, Point } from "../../api/types";

const WINDOW_MS = 60 * 60_000;
/** Answers further apart are from before and after a pause, and are not connected. */
const MAX_GAP_MS = 15_000;

export interface Sample {
  /** It stands for the period between these times. */
  from: number;
  time: number;
  /** By server id. */
  figures: Map<number, Point>;
}

/** Turns the counters of successive answers into figures, for the members that keep none. */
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
    if (!counters) continue;
    const before = previous?.members.find((member) => member.id === id)?.counters;
    // A counter falls only when its server restarts.
    const growth = (name: Counter) => {
      const [now, then] = [counters[name], before?.[name]];
      return now != null && then != null && now >= then ? now - then : null;
    };
    figures.set(id, {
      time: answer.time,
      requests: ratio(growth("requests"), seconds),
      latency_ms: ratio(growth("latency_sum_ms"), growth("latency_count")),
      sync_ms: ratio(growth("sync_sum_ms"), growth("sync_count")),
      connections: counters.connections,
      memory_bytes: counters.memory_bytes,
    });
  }
  return { from: (previous ?? answer).time, time: answer.time, figures };
}
