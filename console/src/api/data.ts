import { fromBase64, fromText, toBase64, toText } from "../lib/bytes";
import type { Data } from "./types";

export function decode(data: Data | undefined): Uint8Array | null {
  if (data == null) return null;
  return typeof data === "string" ? fromText(data) : fromBase64(data.base64);
}

export function encode(bytes: Uint8Array | null): Data {
  if (!bytes) return null;
  // Escaped control characters would take six times their size.
  const text = toText(bytes);
  return text === undefined || /(?![\t\r\n])\p{Cc}/u.test(text) ? { base64: toBase64(bytes) } : text;
}
