import { sleep } from "../lib/activity";
import { ApiError, type Query, received, send } from "./http";
import { RETRY_MS } from "./query";
import type { Change, FeedLine } from "./types";

/** Above this many changes a second the server skips ahead, which keeps a console cheap for it. */
const MAX_RATE = 100;

async function* lines(query: Query, signal?: AbortSignal): AsyncGenerator<FeedLine> {
  const response = await send("GET", "changes", { query: { ...query, progress: true }, signal });
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let unfinished = "";
  while (reader) {
    const { value, done } = await received(reader.read());
    if (done) return;
    const complete = value.split("\n");
    complete[0] = unfinished + complete[0];
    unfinished = complete.pop() ?? "";
    for (const line of complete) if (line) yield JSON.parse(line);
  }
}

/** Past changes, oldest first, and the positions before and after them. */
export async function readChanges(query: Query, signal?: AbortSignal) {
  const changes: Change[] = [];
  let start: string | undefined;
  let position: string | undefined;
  for await (const line of lines(query, signal)) {
    if (line.type === "error") throw new ApiError("conflict", line.error);
    if (line.type !== "progress" && line.type !== "skipped") changes.push(line);
    start ??= line.position;
    position = line.position;
  }
  return { changes, start, position };
}

export type FeedState = "live" | "connecting" | "paused";

export interface Listener {
  change: (change: Change) => void;
  /** Changes were left out. */
  gap: () => void;
  state: (state: FeedState) => void;
}

/** Where a feed continues; undefined is the present. */
export interface Cursor {
  position?: string;
}

/** Follows a subtree, through failures, until the returned function is called. */
export function follow(query: Query, cursor: Cursor, listener: Listener): () => void {
  const stopped = new AbortController();
  const { signal } = stopped;
  const connect = async () => {
    let first = true;
    for await (const line of lines(
      { ...query, follow: true, rate: MAX_RATE, since: cursor.position },
      signal,
    )) {
      if (line.type === "error" || signal.aborted) return;
      if (first) listener.state("live");
      if (line.type === "skipped" || !cursor.position) listener.gap();
      if (line.type !== "progress" && line.type !== "skipped") listener.change(line);
      cursor.position = line.position;
      first = false;
    }
  };
  const run = async () => {
    while (!signal.aborted) {
      listener.state("connecting");
      let pause = RETRY_MS;
      try {
        await connect();
      } catch (error) {
        if (!ApiError.from(error).transient) {
          // The position may be purged, or belong to another history.
          if (!cursor.position) pause *= 5;
          cursor.position = undefined;
        }
      }
      if (!signal.aborted) listener.state("connecting");
      await sleep(pause, signal);
    }
  };
  run();
  return () => stopped.abort();
}
