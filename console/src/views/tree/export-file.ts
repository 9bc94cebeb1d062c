// The paths in an export are relative. The console adds where its root was, which an import ignores.
import { childOf, nameOf } from "../../lib/paths";

/** Enough for the first field of the first line. */
const HEAD_BYTES = 64 * 1024;

export function withOrigin(file: Blob, path: string): Blob {
  return new Blob([`{"origin":${JSON.stringify(path)},`, file.slice("{".length)]);
}

/** Where a file goes unless the user names a path: back to its origin, or else below the selected node. */
export async function usualTarget(file: File, selected: string): Promise<string> {
  const head = await file.slice(0, HEAD_BYTES).text();
  const origin = /^\s*\{\s*"origin":\s*("(?:[^"\\\p{Cc}]|\\["\\])*")/u.exec(head)?.[1];
  if (origin) return JSON.parse(origin);
  const name = file.name.replace(/\.[^.]*$/, "");
  return name === nameOf(selected) ? selected : childOf(selected, name);
}
