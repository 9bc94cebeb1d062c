const UNKNOWN = "–";

export function count(value: number | null | undefined): string {
  return value == null ? UNKNOWN : value.toLocaleString("en-US");
}

/** A measured figure, with about three significant digits. */
export function figure(value: number | null | undefined): string {
  if (value == null) return UNKNOWN;
  const digits = value >= 100 ? 0 : value >= 1 ? 1 : 2;
  return value.toLocaleString("en-US", { maximumFractionDigits: digits });
}

export function size(bytes: number | null | undefined): string {
  if (bytes == null) return UNKNOWN;
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${figure(bytes / 1024 ** power)} ${units[power]}`;
}

export function milliseconds(value: number | null | undefined): string {
  if (value == null) return UNKNOWN;
  return value < 1000 ? `${figure(value)} ms` : `${figure(value / 1000)} s`;
}

/** The local time as `2026-03-01 09:30:00`. The root and built-in nodes have the time 0. */
export function dateTime(epochMs: number | null | undefined): string {
  if (!epochMs) return UNKNOWN;
  const local = new Date(epochMs - new Date(epochMs).getTimezoneOffset() * 60_000);
  return local.toISOString().slice(0, 19).replace("T", " ");
}

export function timeOfDay(epochMs: number): string {
  return dateTime(epochMs).slice(11);
}
