import type { Member } from "../../api/types";
import type { Tone } from "../../components/controls";

import { samples } from "./samples";

export type Health = "healthy" | "lagging" | "troubled" | "down" | "unknown";

/** A busy follower is always behind. It lags if that is by this many transactions, and by a second's worth. */
const NOTABLE_LAG = 1000;

export const TONE_OF_HEALTH: Record<Health, Tone> = {
  healthy: "good",
  lagging: "warn",
  troubled: "warn",
  down: "bad",
  unknown: "neutral",
};

export function isServing({ role }: Member): boolean {
  return role !== "looking" && role !== "unreachable" && role !== "unknown";
}

export function healthOf(member: Member): Health {
  if (member.role === "unknown") return "unknown";
  if (!isServing(member)) return "down";
  if (member.problem) return "troubled";
  return (member.lag ?? 0) >= Math.max(NOTABLE_LAG, samples.transactionRate ?? Infinity)
    ? "lagging"
    : "healthy";
}
