import { useMemo } from "preact/hooks";
import { get, type Query } from "./http";
import { useQuery } from "./query";
import type { Step } from "./types";

/** A walk pauses after this many requests, and waits for the user. */
const STEPS_PER_ROUND = 10;

export interface Walk<S> {
  steps: S[];
  visited: number;
  unreadable: number;
  complete: boolean;
}

interface Options<S> {
  /** Whether the steps of this round have found enough to pause early. */
  enough?: (steps: S[]) => boolean;
}

/**
 * Goes through a subtree with a route that answers in steps, once there is a query. `proceed` continues a paused
 * walk.
 */
export function useWalk<S extends Step>(
  route: string,
  query: Query | undefined,
  { enough }: Options<S> = {},
) {
  const key = [route, JSON.stringify(query)];
  const state = useMemo(() => ({ steps: [] as S[], proceeding: false }), key);
  const load = async (signal: AbortSignal): Promise<Walk<S>> => {
    if (!query) return { steps: [], visited: 0, unreadable: 0, complete: false };
    const earlier = state.proceeding ? state.steps : [];
    const round: S[] = [];
    let cursor = earlier.at(-1)?.next;
    do {
      const step = await get<S>(route, { ...query, cursor }, signal);
      round.push(step);
      cursor = step.next;
    } while (cursor && round.length < STEPS_PER_ROUND && !enough?.(round));
    const steps = [...earlier, ...round];
    Object.assign(state, { steps, proceeding: false });
    const sum = (field: "visited" | "unreadable") => steps.reduce((total, step) => total + step[field], 0);
    return { steps, visited: sum("visited"), unreadable: sum("unreadable"), complete: !cursor };
  };
  const result = useQuery(key, load);
  const proceed = () => {
    state.proceeding = true;
    result.reload();
  };
  return { ...result, proceed };
}
