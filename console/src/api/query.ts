import { useEffect, useMemo, useState } from "preact/hooks";
import { visible } from "../lib/activity";
import { Store, useStore } from "../lib/store";
import { ApiError } from "./http";

export const RETRY_MS = 2000;

export interface Result<T> {
  /** The last answer. It stays through a transient error. */
  data?: T;
  error?: ApiError;
  loading: boolean;
}

type Load<T> = (signal: AbortSignal) => Promise<T>;

/** A request that is repeated at an interval, on demand and after transient errors, while the tab is visible. */
export class Resource<T> extends Store<Result<T>> {
  readonly #stopped = new AbortController();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #running = false;
  #due = false;

  constructor(
    private readonly load: Load<T>,
    private readonly intervalMs?: number,
  ) {
    super({ loading: true });
  }

  /** Returns what stops it. */
  start(): () => void {
    const unsubscribe = visible.subscribe(() => this.#runIfDue());
    this.reload();
    return () => {
      unsubscribe();
      clearTimeout(this.#timer);
      this.#stopped.abort();
    };
  }

  /** A running request is completed first, so that frequent calls cannot starve the view. */
  readonly reload = (): void => {
    this.#due = true;
    this.#runIfDue();
  };

  async #runIfDue(): Promise<void> {
    const { signal } = this.#stopped;
    if (!this.#due || this.#running || !visible.value || signal.aborted) return;
    clearTimeout(this.#timer);
    this.#due = false;
    this.#running = true;
    this.set({ ...this.value, loading: true });
    let pause = this.intervalMs;
    try {
      const data = await this.load(signal);
      this.set({ data, loading: false });
    } catch (thrown) {
      const error = ApiError.from(thrown);
      if (error.transient) pause = RETRY_MS;
      this.set({ data: error.transient ? this.value.data : undefined, error, loading: false });
    }
    this.#running = false;
    if (pause !== undefined) this.#timer = setTimeout(this.reload, pause);
    this.#runIfDue();
  }
}

export interface QueryResult<T> extends Result<T> {
  reload: () => void;
}

/** Loads anew, without the old answer, whenever a part of the key changes. */
export function useQuery<T>(key: unknown[], load: Load<T>, intervalMs?: number): QueryResult<T> {
  const resource = useMemo(() => new Resource(load, intervalMs), key);
  useEffect(() => resource.start(), [resource]);
  return { ...useStore(resource), reload: resource.reload };
}

export interface Action {
  busy: boolean;
  error?: ApiError;
  run: (work: () => Promise<unknown>) => Promise<void>;
}

/** The state of a request that the user starts. */
export function useAction(): Action {
  const [state, setState] = useState<Omit<Action, "run">>({ busy: false });
  const run = async (work: () => Promise<unknown>) => {
    setState({ busy: true });
    try {
      await work();
      setState({ busy: false });
    } catch (error) {
      setState({ busy: false, error: ApiError.from(error) });
    }
  };
  return { ...state, run };
}
