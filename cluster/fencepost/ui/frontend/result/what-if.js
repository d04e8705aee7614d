// A run and its changed copy, as a comparison for the Result page.

import { canSimulate, embedded, explain, jobResult } from "../app/backend.js";
import { comparisonHeadline, runNames } from "../app/compare.js";

/** By the changed run. It is null while its job runs. @type {WeakMap<Player, Comparison | null>} */
const compared = new WeakMap();

/** Compares two runs that have ended. @param {Session} session @param {Player} other @returns {Promise<Comparison>} */
export function settledComparison(session, other) {
  const names = runNames(session);
  const runs = [session.player, other].map(({ summary }, i) => ({ ...summary?.compared, name: names[i], changes: [] }));
  return jobResult("compare", { runs });
}

/** A download includes its comparison. A course without a simulator has only each run's summary. @param {Session} session @param {Player} other @returns {Comparison} */
export function whatIfComparison(session, other) {
  if (embedded?.changed && embedded.comparison) return embedded.comparison;
  const { player } = session;
  const names = runNames(session);
  const summaries = [player.summary, other.summary];
  if (canSimulate && summaries.every(Boolean) && !compared.has(other)) {
    compared.set(other, null);
    settledComparison(session, other)
      .then((comparison) => compared.set(other, comparison))
      .catch((error) => {
        session.notice = { text: explain(error), tone: "loss" };
      })
      .finally(session.update);
  }
  const title = canSimulate || !other.summary ? "Running…" : `${names[1]}: ${other.summary.sentences[0]}`;
  const { text, detail } = other.error ? comparisonHeadline(session, other) : { text: title, detail: "" };
  const rows = names.map((name, i) => ({
    labels: [name],
    verdict: summaries[i]?.title ?? "",
    cells: [],
    runs: [{ source: {} }],
  }));
  const texts = { name: player.head.name, detail: "", sentences: [text, detail], closing: "", tone: "", legend: "" };
  return compared.get(other) ?? { ...texts, warnings: [], headings: ["variant"], columns: [], rows, worst_row: 1 };
}
