// The entry of editor.js. The rest of the console imports only its types, so that it is loaded on demand.
import { history, historyKeymap, insertNewline, standardKeymap } from "@codemirror/commands";
import { LRLanguage } from "@codemirror/language";
import { Compartment } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { parser as json } from "@lezer/json";
import { parser as xml } from "@lezer/xml";
import { parser as yaml } from "@lezer/yaml";
import type { Syntax } from "../lib/syntax";
import { theme } from "./theme";

const LANGUAGES = {
  plain: [],
  json: LRLanguage.define({ parser: json }),
  yaml: LRLanguage.define({ parser: yaml }),
  xml: LRLanguage.define({ parser: xml }),
};

/** Chrome would give the text an inline style with the colour of what it replaces, and violate the CSP. */
function typeOverSelection(event: InputEvent, view: EditorView): boolean {
  if (event.inputType !== "insertText" || !event.data || view.state.selection.main.empty) return false;
  view.dispatch(view.state.replaceSelection(event.data), { userEvent: "input.type", scrollIntoView: true });
  return true;
}

export class CodeEditor {
  readonly #view: EditorView;
  readonly #language = new Compartment();
  #text: string;

  constructor(host: HTMLElement, label: string, text: string, onInput: (text: string) => void) {
    this.#text = text;
    // In a shadow root CodeMirror adopts its style sheet. The Content-Security-Policy forbids a style element.
    const root = host.attachShadow({ mode: "open" });
    this.#view = new EditorView({
      root,
      parent: root,
      doc: text,
      extensions: [
        theme,
        history(),
        lineNumbers(),
        highlightSpecialChars(),
        this.#language.of([]),
        // The standard Enter adds and removes white space.
        keymap.of([
          { key: "Enter", run: insertNewline, shift: insertNewline },
          ...standardKeymap,
          ...historyKeymap,
        ]),
        EditorView.domEventHandlers({ beforeinput: typeOverSelection }),
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
        EditorView.updateListener.of(({ docChanged, state }) => {
          const typed = docChanged ? state.doc.toString() : this.#text;
          if (typed === this.#text) return;
          this.#text = typed;
          onInput(typed);
        }),
      ],
    });
  }

  setText(text: string): void {
    if (text === this.#text) return;
    this.#text = text;
    this.#view.dispatch({ changes: { from: 0, to: this.#view.state.doc.length, insert: text } });
  }

  setSyntax(syntax: Syntax): void {
    this.#view.dispatch({ effects: this.#language.reconfigure(LANGUAGES[syntax]) });
  }

  focus(anchor: number, head: number): void {
    this.#view.dispatch({ selection: { anchor, head }, scrollIntoView: true });
    this.#view.focus();
  }

  destroy(): void {
    this.#view.destroy();
  }
}
