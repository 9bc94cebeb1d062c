import { syntaxHighlighting } from "@codemirror/language";
import { EditorView } from "@codemirror/view";
import { tagHighlighter, tags } from "@lezer/highlight";

/** The page's colours are inherited by the shadow root, so this serves both themes. */
export const theme = [
  syntaxHighlighting(
    tagHighlighter([
      { tag: [tags.propertyName, tags.tagName], class: "key" },
      { tag: [tags.string, tags.attributeValue], class: "string" },
      { tag: [tags.literal, tags.keyword, tags.attributeName, tags.labelName], class: "literal" },
      { tag: [tags.comment, tags.meta], class: "comment" },
    ]),
  ),
  EditorView.theme({
    "&": { height: "100%" },
    "&.cm-focused": { outline: "none" },
    ".cm-scroller": { fontFamily: "inherit", lineHeight: "inherit" },
    ".cm-content": { caretColor: "var(--text)" },
    ".cm-gutters": { background: "var(--inset)", color: "var(--muted)", borderColor: "var(--line)" },
    ".key": { color: "var(--accent)" },
    ".string": { color: "var(--good)" },
    ".literal, .cm-specialChar": { color: "var(--warn)" },
    ".comment": { color: "var(--muted)" },
  }),
];
