import { readChanges } from "../../api/feed";
import { ApiError, type Query } from "../../api/http";
import { useQuery } from "../../api/query";
import type { Change } from "../../api/types";

export function readVersions(path: string, range: Query, signal: AbortSignal) {
  return readChanges({ path, recursive: false, data: true, initial: true, ...range }, signal);
}

export function hasValue({ type }: Change): boolean {
  return type !== "delete" && type !== "setACL";
}

/** Names a version in a link. The position of the oldest one moves with each purge, but its zxid does not. */
export function keyOf(change: Change): string {
  return change.type === "initial" ? change.zxid : change.position;
}

function hasKey(change: Change, key: string): boolean {
  const isInitial = change.type === "initial" && change.zxid === key.split(/[:@]/)[0];
  return hasValue(change) && (isInitial || keyOf(change) === key);
}

async function lookUp(path: string, key: string, signal: AbortSignal): Promise<Change | null> {
  for (const range of [{ until: key, last: 1 }, { until: "oldest" }]) {
    const read = await readVersions(path, range, signal).catch((error) => {
      if (!["purged", "conflict", "bad_request"].includes(ApiError.from(error).code)) throw error;
    });
    const found = read?.changes.find((change) => hasKey(change, key));
    if (found) return found;
  }
  return null;
}

/** The version that a link names, also if it is not listed. It is null if the history lacks it. */
export function useVersion(path: string, key: string | undefined, listed: Change[] | undefined) {
  const found = key ? listed?.find((change) => hasKey(change, key)) : undefined;
  const unlisted = listed && !found ? key : undefined;
  const query = useQuery([path, unlisted], async (signal) =>
    unlisted ? lookUp(path, unlisted, signal) : undefined,
  );
  return { version: found ?? query.data, error: query.error };
}
