import { ApiError, call, get } from "../../api/http";
import type { AccessChange, Explanation } from "../../api/types";

/** Elsewhere these codes mean a route or a node, and the console's advice for them would mislead. */
const EXPLAINED_BY_SERVER = ["not_found", "not_empty", "unsupported"];

function rethrow(thrown: unknown): never {
  const error = ApiError.from(thrown);
  if (error.code === "no_permission") throw new ApiError("not_administrator", "");
  throw EXPLAINED_BY_SERVER.includes(error.code) ? new ApiError("conflict", error.message) : error;
}

/** Makes the change, or returns the server's plan if the user has not agreed to that one. */
export async function requestChange(body: AccessChange, agreed?: string): Promise<string | undefined> {
  // `confirm` accepts any plan, so it is sent only while the plan is still the one that was shown.
  try {
    await call("POST", "access", { body });
  } catch (thrown) {
    const { code, message } = ApiError.from(thrown);
    if (code !== "needs_confirmation") rethrow(thrown);
    if (message !== agreed) return message;
    await call("POST", "access", { body, query: { confirm: true } }).catch(rethrow);
  }
  return undefined;
}

export function getExplanation(
  user: string | undefined,
  path: string,
  signal: AbortSignal,
): Promise<Explanation> {
  return get<Explanation>("access/explain", { user, path }, signal).catch(rethrow);
}
