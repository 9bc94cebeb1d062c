import { get } from "./http";
import { useQuery } from "./query";
import type { Revision } from "./types";

const POLL_MS = 3000;

/** The feed leaves out a change that takes the user's access away, so only polling shows it. */
export function useRevision(path: string): Revision | undefined {
  return useQuery([path], (signal) => get<Revision>("revision", { path }, signal), POLL_MS).data;
}
