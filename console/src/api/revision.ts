import { get } from "./http";
import type { Revision } from "./types";

export const REVISION_POLL_MS = 3000;

export function getRevision(path: string, signal: AbortSignal): Promise<Revision> {
  return get<Revision>("revision", { path }, signal);
}
