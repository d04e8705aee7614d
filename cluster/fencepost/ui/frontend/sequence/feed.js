// Loads the diagrams of one run, and remembers the selected message.

import { canSimulate, explain, includedRun, openSession, request, toQuery } from "../app/backend.js";

/** @typedef {import("./picture.js").Diagram} Diagram */
/** @typedef {import("./picture.js").Row} Row */
/** @typedef {{load(follow: string): Promise<Diagram>, close(): void}} Loader */

/** @param {Source} source @returns {Loader} */
export function sourceLoader({ predict: _, ...source }) {
  if (source.cluster) {
    const path = `api/clusters/${encodeURIComponent(source.cluster)}/sequence`;
    return { load: (follow) => request(`${path}?${new URLSearchParams({ follow })}`), close() {} };
  }
  if (!canSimulate) return { load: async () => includedRun(source)?.diagram, close() {} };
  const worker = openSession("sequence", { query: String(toQuery(source)) }, () => {});
  return { load: (follow) => worker.send({ follow }), close: worker.close };
}

export class SequenceFeed {
  /** @type {Diagram | null} */ diagram = null;
  /** @type {Row | undefined} */ selected;
  error = "";
  /** @type {string | null} */ #follow = null;
  #version = "";
  #isLoading = false;

  /** @param {Loader} loader @param {() => void} update */
  constructor(loader, update) {
    this.loader = loader;
    this.update = update;
  }

  /**
   * Loads a diagram, unless it has that of this `version` of the run. While `isFrozen`, a newer version is requested
   * but not shown, so that a live capture continues.
   * @param {string} follow @param {string} version @param {() => boolean} isFrozen
   */
  async refresh(follow, version, isFrozen) {
    const isSame = follow === this.#follow;
    if (this.#isLoading || (isSame && version === this.#version)) return;
    this.#follow = follow;
    this.#version = version;
    this.#isLoading = true;
    try {
      const diagram = await this.loader.load(follow);
      this.error = "";
      if (!isSame || !isFrozen()) {
        const { id, time_s } = this.selected ?? {};
        this.diagram = diagram;
        this.selected = diagram.rows.find((row) => row.id === id && row.time_s === time_s);
      }
    } catch (error) {
      this.error = explain(error);
    }
    this.#isLoading = false;
    this.update();
  }

  /** Returns the message before or after the selected one. @param {number} direction @returns {Row | undefined} */
  neighbor(direction) {
    const messages = this.diagram?.rows.filter((row) => row.api) ?? [];
    return this.selected ? messages[messages.indexOf(this.selected) + direction] : messages.at(direction > 0 ? 0 : -1);
  }
}
