// The unfinished text of an assignment, an exercise or an experiment. A save names the version that it replaces, so an
// outdated tab cannot overwrite newer work. A rejected text is kept in the browser until the user chooses between the two.

import { button, h } from "../draw/dom.js";
import { load, remove, store } from "./browser-storage.js";

/**
 * @typedef {object} DraftStore
 * @property {(name: string) => {text?: string, version?: unknown}} read
 * @property {(name: string, text: string | undefined, replaces: unknown) => void} write It may call `setAside` later.
 * @property {() => Promise<unknown>} refresh Updates what `read` returns.
 */

/** @param {string} name */
const rejectedKey = (name) => `fencepost-rejected/${name}`;

/** Keeps a text whose save was rejected. @param {string} name @param {unknown} text */
export const setAside = (name, text) => store(rejectedKey(name), { text });

/** Drafts in the browser's storage, where a text is its own version. @param {string} key @returns {DraftStore} */
export const browserDrafts = (key) => ({
  read(name) {
    const text = load(key)[name];
    return { text, version: text };
  },
  write: (name, text) => store(key, { ...load(key), [name]: text }),
  refresh: async () => {},
});

export class Draft {
  /** Undefined if there is no draft. @type {string | undefined} */ text;
  /** Counts the changes that did not come from the editor, which must then load `text` again. */ revision = 0;
  /** @type {unknown} */ #version;

  /** @param {DraftStore} drafts @param {string} name @param {() => void} onReplaced Called after `revision` changes. */
  constructor(drafts, name, onReplaced) {
    this.drafts = drafts;
    this.name = name;
    this.onReplaced = onReplaced;
    this.#read();
    if (this.isRejected) this.#dropRejected(); // another tab has saved the same text
  }

  /** @returns {string | undefined} */
  get rejectedText() {
    return load(rejectedKey(this.name)).text;
  }

  /** Whether this tab's text is not saved, because another tab saved first. */
  get isRejected() {
    return this.text !== undefined && this.text === this.rejectedText;
  }

  #read() {
    ({ text: this.text, version: this.#version } = this.drafts.read(this.name));
  }

  #dropRejected() {
    remove(rejectedKey(this.name));
  }

  /** @param {string | undefined} text */
  #write(text) {
    this.drafts.write(this.name, text, this.#version);
    this.#read();
  }

  /** Without a text, it deletes the draft. @param {string} [text] */
  save(text) {
    if (text === this.text) return;
    const { isRejected } = this;
    const { version } = this.drafts.read(this.name);
    const isOutdated = version !== undefined && version !== this.#version;
    if (isRejected) this.#dropRejected();
    if (!isRejected && !isOutdated) return this.#write(text);
    this.text = text;
    if (text !== undefined) setAside(this.name, text);
  }

  /** Saves a text that the user did not type. @param {string} text */
  replace(text) {
    this.save(text);
    this.revision++;
    this.onReplaced();
  }

  /**
   * Whether the editor's text may become the answer to hand in. If another tab has saved newer work, it is rejected.
   * @param {string} shown The editor has a text even before there is a draft.
   */
  async mayHandIn(shown) {
    const { revision } = this;
    let checked;
    do {
      checked = this.text;
      await this.drafts.refresh(); // by then, the store has accepted or rejected that text
    } while (checked !== this.text);
    if (this.revision !== revision) return false; // the editor has loaded another text meanwhile
    const { text: saved } = this.drafts.read(this.name);
    if (saved === undefined || saved === (this.text ?? shown)) return true;
    this.text ??= shown;
    setAside(this.name, this.text);
    return false;
  }

  /** Ends a conflict by saving one text and discarding the other. @param {"saved" | "rejected"} kept */
  async resolve(kept) {
    await this.drafts.refresh();
    const { rejectedText } = this;
    this.#dropRejected();
    this.#read();
    if (kept === "rejected" && rejectedText !== undefined) this.#write(rejectedText);
    this.revision++;
    this.onReplaced();
  }
}

/** Asks which of two conflicting texts to keep. @param {Draft} draft */
export function conflictNotice(draft) {
  if (draft.rejectedText === undefined) return null;
  const [problem, keepSaved, keepRejected] = draft.isRejected
    ? ["Not saved: another tab has saved a newer version.", "Load the newer version", "Replace it with this one"]
    : ["An outdated tab has edits that were not saved.", "Discard those edits", "Use them instead"];
  return h(
    "div",
    { id: "conflict", role: "alert" },
    h("p.bold.loss", {}, problem),
    h(
      "p.row",
      {},
      button(keepSaved, () => draft.resolve("saved"), "link"),
      button(keepRejected, () => draft.resolve("rejected"), "link"),
    ),
  );
}
