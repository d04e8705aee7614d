// The code editor: CodeMirror in a custom element. Its shadow root keeps it out of the page's redraws, and lets it add
// styles under a content security policy.

const BUNDLE = "static/vendor/codemirror.mjs";

/** @typedef {{source: string, edit(source: string): void, run(): void}} Editable */

/** @param {Json} cm The exports of tests/frontend/editor/entry.js. */
function appearance(cm) {
  const theme = cm.EditorView.theme({
    "&": { height: "100%", fontSize: "0.95rem" },
    "&.cm-focused": { outline: "none" },
    ".cm-scroller": { fontFamily: 'ui-monospace, Menlo, Consolas, "DejaVu Sans Mono", monospace', lineHeight: "1.6" },
    ".cm-content": { caretColor: "var(--ink)" },
    ".cm-line": { paddingLeft: "8.5ch", textIndent: "-8ch" }, // a wrapped line must not look like a dedent
    ".cm-gutters": { border: "0", background: "var(--paper)", color: "var(--soft)" },
    ".decisive": { background: "var(--loss-wash)" },
  });
  const { tags } = cm;
  const colors = cm.HighlightStyle.define([
    { tag: tags.keyword, fontWeight: "700" },
    { tag: tags.comment, color: "var(--soft)", fontStyle: "italic" },
    { tag: [tags.string, tags.number, tags.bool, tags.null], color: "light-dark(#24549c, #9cc0f5)" },
  ]);
  return [theme, cm.syntaxHighlighting(colors), cm.lineNumbers(), cm.EditorView.lineWrapping];
}

/**
 * Chromium would give text that is typed over a selection that selection's style, in a style attribute, which the
 * content security policy forbids. So the editor makes that edit itself.
 * @param {InputEvent} event @param {Json} view
 */
function typeOverSelection({ inputType, data }, view) {
  if (inputType !== "insertText" || data === null || view.state.selection.main.empty) return false;
  view.dispatch(view.state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
  return true;
}

/** Its `line` attribute marks a line, and a change of `revision` loads the model's source again. */
export class RuleEditor extends HTMLElement {
  static observedAttributes = ["line", "revision"];
  /** @type {Editable | null} */ static model = null;
  /** @type {Json} */ #cm;
  /** @type {Json} */ #view;
  /** @type {Json} */ #marked;

  async connectedCallback() {
    const { model } = RuleEditor;
    if (this.shadowRoot || !model) return;
    const root = this.attachShadow({ mode: "open" });
    this.addEventListener("keydown", (event) => event.stopPropagation()); // the page has single-key shortcuts
    try {
      this.#cm = await import(new URL(BUNDLE, location.href).href);
    } catch {
      root.append(`The editor could not be loaded from ${BUNDLE}. Serve the whole site from a web server.`);
      return;
    }
    const cm = this.#cm;
    this.#marked = new cm.Compartment();
    const run = () => {
      model.run();
      return true;
    };
    const extensions = [
      cm.keymap.of([
        { key: "Ctrl-Enter", run },
        { key: "Cmd-Enter", run },
        cm.indentWithTab,
        ...cm.defaultKeymap,
        ...cm.historyKeymap,
      ]),
      cm.pythonLanguage,
      cm.indentUnit.of("    "),
      cm.indentOnInput(),
      cm.bracketMatching(),
      cm.history(),
      cm.EditorView.domEventHandlers({ beforeinput: typeOverSelection }),
      appearance(cm),
      this.#marked.of([]),
      cm.EditorView.contentAttributes.of({ "aria-label": "Your Python code. To leave, press Escape and then Tab." }),
      cm.EditorView.updateListener.of((/** @type {Json} */ update) => {
        if (update.docChanged) model.edit(update.state.doc.toString());
      }),
    ];
    this.#view = new cm.EditorView({ doc: model.source, extensions, parent: root, root });
    this.#mark();
  }

  disconnectedCallback() {
    this.#view?.destroy();
  }

  /** @param {string} name */
  attributeChangedCallback(name) {
    if (!this.#view) return;
    const changes = { from: 0, to: this.#view.state.doc.length, insert: RuleEditor.model?.source };
    if (name === "revision")
      this.#view.dispatch({ changes }); // as an edit, so that it can be undone
    else this.#mark();
  }

  #mark() {
    const { Decoration, EditorView } = this.#cm;
    const { doc } = this.#view.state;
    const line = Number(this.getAttribute("line"));
    if (line < 1 || line > doc.lines) return this.#view.dispatch({ effects: this.#marked.reconfigure([]) });
    const { from } = doc.line(line);
    const decorations = Decoration.set(Decoration.line({ class: "decisive" }).range(from));
    // An edit is drawn before the `line` attribute changes, and the marked position may no longer exist.
    const mark = EditorView.decorations.compute(["doc"], (/** @type {Json} */ state) =>
      state.doc === doc ? decorations : Decoration.none,
    );
    this.#view.dispatch({ effects: [this.#marked.reconfigure(mark), EditorView.scrollIntoView(from)] });
  }
}

customElements.define("rule-editor", RuleEditor);
