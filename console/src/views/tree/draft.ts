import { fromHex, fromText, toHex, toPlainText } from "../../lib/bytes";

/** A value as it is being edited. */
export interface Draft {
  format: "text" | "hex";
  text: string;
  /** A text area knows only line feeds, so Windows line ends are put back when saving. */
  crlf: boolean;
  /** The value is null rather than empty, until something is typed. */
  absent: boolean;
}

/** Undefined if a text area would change the bytes. */
export function textDraft(bytes: Uint8Array | null): Draft | undefined {
  const original = bytes ? toPlainText(bytes) : "";
  if (original === undefined) return undefined;
  const text = original.replace(/\r\n?/g, "\n");
  const crlf = text !== original;
  if (crlf && text.replaceAll("\n", "\r\n") !== original) return undefined;
  return { format: "text", text, crlf, absent: !bytes };
}

export function hexDraft(bytes: Uint8Array | null): Draft {
  return { format: "hex", text: bytes ? toHex(bytes) : "", crlf: false, absent: !bytes };
}

export function draftOf(bytes: Uint8Array | null): Draft {
  return textDraft(bytes) ?? hexDraft(bytes);
}

/** Undefined for invalid hex. */
export function bytesOf({ format, text, crlf, absent }: Draft): Uint8Array | null | undefined {
  if (absent && !text) return null;
  if (format === "hex") return fromHex(text);
  return fromText(crlf ? text.replaceAll("\n", "\r\n") : text);
}
