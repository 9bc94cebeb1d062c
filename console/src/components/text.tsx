import { href } from "../router";

/** Characters that are invisible or reorder their neighbours, except tabs, line ends and the joiner of emoji. */
const INVISIBLE = /((?![\t\n\u200d]|\r\n)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/u;

/** Above this, marking each escape as an element would stall the page. */
const MAX_MARKED_PIECES = 2000;

/** A name may be as long as a request. */
const MAX_NAME_LENGTH = 300;

function codePoint(character: string): string {
  return `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0")}`;
}

/** The text with invisible characters spelled out, for places that take no elements. */
export function spelledOut(text: string): string {
  return text
    .split(INVISIBLE)
    .map((piece, index) => (index % 2 ? `<${codePoint(piece)}>` : piece))
    .join("");
}

/** Users' text, with invisible characters spelled out. */
export function Text({ text }: { text: string }) {
  const pieces = text.split(INVISIBLE);
  if (pieces.length > MAX_MARKED_PIECES) return <>{spelledOut(text)}</>;
  return (
    <>
      {pieces.map((piece, index) =>
        index % 2 ? (
          <span key={index} class="escape">
            {codePoint(piece)}
          </span>
        ) : (
          piece
        ),
      )}
    </>
  );
}

export function shortened(text: string): string {
  const half = MAX_NAME_LENGTH / 2;
  return text.length > MAX_NAME_LENGTH ? `${text.slice(0, half)}…${text.slice(-half)}` : text;
}

/** A name, path or identity, which cannot affect the direction of the text around it. */
export function Name({ text }: { text: string }) {
  return (
    <bdi dir="ltr" class="name">
      <Text text={shortened(text)} />
    </bdi>
  );
}

export function NodeLink({ path, text = path }: { path: string; text?: string }) {
  return (
    <a href={href("tree", { path })}>
      <Name text={text} />
    </a>
  );
}
