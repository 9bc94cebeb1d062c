// A byte order mark is part of the value.
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function fromText(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** The text, or undefined if the bytes are not UTF-8. */
export function toText(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** The text, or undefined if the bytes look like binary data. */
export function toPlainText(bytes: Uint8Array): string | undefined {
  return bytes.includes(0) ? undefined : toText(bytes);
}

export function fromBase64(base64: string): Uint8Array {
  const binary = atob(base64);
  return new Uint8Array(binary.length).map((_, index) => binary.charCodeAt(index));
}

export function toBase64(bytes: Uint8Array): string {
  return btoa(
    chunks(bytes, 8192)
      .map((chunk) => String.fromCharCode(...chunk))
      .join(""),
  );
}

/** Pairs of hex digits with any white space between them; undefined for anything else. */
export function fromHex(hex: string): Uint8Array | undefined {
  const digits = hex.replace(/\s+/g, "");
  if (digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits)) return undefined;
  return new Uint8Array(digits.length / 2).map((_, at) =>
    Number.parseInt(digits.slice(2 * at, 2 * at + 2), 16),
  );
}

const HEX_ROW = 16;

export function toHex(bytes: Uint8Array): string {
  return chunks(bytes, HEX_ROW).map(hexRow).join("\n");
}

/** Rows of offset, hex digits and printable characters. */
export function hexDump(bytes: Uint8Array): string {
  const rows = chunks(bytes, HEX_ROW).map((row, index) => {
    const offset = (index * HEX_ROW).toString(16).padStart(8, "0");
    const printable = String.fromCharCode(...row).replace(/[^ -~]/g, ".");
    return `${offset}  ${hexRow(row).padEnd(3 * HEX_ROW)} ${printable}`;
  });
  return rows.join("\n");
}

function hexRow(row: Uint8Array): string {
  return Array.from(row, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
}

function chunks(bytes: Uint8Array, size: number): Uint8Array[] {
  const length = Math.ceil(bytes.length / size);
  return Array.from({ length }, (_, index) => bytes.subarray(index * size, (index + 1) * size));
}
