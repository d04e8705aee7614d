// Comparison mode: did my change help, and at what cost? It adds a headline and figures to any view.

import { drawChart } from "../draw/chart.js";
import { button, h, table } from "../draw/dom.js";
import { Drawing } from "../draw/drawing.js";
import { count, listed, SECOND, shorten } from "../format.js";
import { canSimulate } from "./backend.js";
import { compareFigures, isReadBack, measure } from "./figures.js";
import { navigate } from "./url.js";

const ROWS_MAX = 4;
let showsAll = false;

/** Both runs' figures, once both have ended. @param {Session} session */
function measurements({ player, other }) {
  const [a, b] = [measure(player), measure(other)];
  return a && b && { a, b, rows: compareFigures(a, b) };
}

/** The scenario's checks that have another outcome. A lesson's checks are for its author. @param {Session} session */
function changedChecks({ source, player, other }) {
  /** @type {Record<string, string>} */ const words = { holds: "true", violated: "false", unknown: "unknown" };
  return (source.predict ? [] : (player.end?.checks ?? [])).flatMap(({ id, kind, statement, outcome }) => {
    const now = other?.end?.checks?.find((check) => check.id === id)?.outcome ?? outcome;
    return now === outcome ? [] : { name: `${kind} ${statement}`, before: words[outcome], after: words[now] };
  });
}

/** Such as "acks=1". @param {string} assignment */
const shortAssignment = (assignment) => assignment.slice(assignment.lastIndexOf("/", assignment.indexOf("=")) + 1);

/** @param {string} assignment */
const pathOf = (assignment) => assignment.split("=")[0];

/** Such as "acks=1", if a run's scenario states that setting of a client. @param {Player} player @param {string} path */
function statedAssignment({ head }, path) {
  const value = path.split("/").reduce((owner, key) => owner?.[key], /** @type {Json} */ ({ clients: head.clients }));
  return value === undefined || typeof value === "object" ? "" : shortAssignment(`${path}=${value}`);
}

/** Each change, with what the original has instead if that is known, and the source that results from undoing it. @param {Session} session */
function changesOf({ source, changed, player, other }) {
  const { variant = "", set = [], steps = [] } = changed ?? {};
  const ofVariant = {
    text: variant ? player.head.changes?.[variant] || variant : "the scenario as written",
    before: source.variant || "as written",
    without: { ...changed, variant: source.variant },
  };
  /** @param {string} assignment */
  function ofSetting(assignment) {
    const replaced = source.set?.find((one) => pathOf(one) === pathOf(assignment));
    return {
      text: shortAssignment(assignment),
      before: replaced ? shortAssignment(replaced) : statedAssignment(player, pathOf(assignment)),
      without: { ...changed, set: set.flatMap((one) => (one === assignment ? (replaced ?? []) : one)) },
    };
  }
  return [
    ...(variant === (source.variant ?? "") ? [] : [ofVariant]),
    ...set.filter((one) => !source.set?.includes(one)).map(ofSetting),
    ...steps
      .map((step, i) => ({
        text: other?.head.added?.[i] ?? step,
        before: "",
        without: { ...changed, steps: steps.toSpliced(i, 1) },
      }))
      .slice(source.steps?.length ?? 0),
  ];
}

/** What the Result page calls the two runs: only what differs between them. @param {Session} session */
export function runNames(session) {
  const changes = changesOf(session);
  const [before, after] = [changes.map((one) => one.before), changes.map((one) => one.text)];
  return [before.filter(Boolean).join(", ") || "original", after.join(", ") || "unchanged"];
}

/** Describes the changed run by its most important difference. @param {Session} session @param {Player} other @returns {Headline} */
export function comparisonHeadline(session, other) {
  if (other.error)
    return { text: "This change was rejected.", detail: `${other.error.cause} ${other.error.remedy}`, tone: "loss" };
  const texts = changesOf(session).map((one) => one.text);
  const change = texts.join().length > 60 ? count(texts.length, "change") : listed(texts, 3) || "no change";
  const both = measurements(session);
  if (!both) return { text: `Running again with ${change}…`, detail: "Same seed, same faults." };
  const [before, after] = [both.a.result, both.b.result];
  const [first, ...rest] = both.rows.filter((row) => row.differs);
  const detail = rest
    .slice(0, 2)
    .map((row) => `${row.name}: ${row.before} → ${row.after}.`)
    .join(" ");
  /** @param {string} outcome */
  const headline = (outcome, tone = "") => ({ text: `With ${change}, ${outcome}.`, detail, tone });
  const [lost] = both.rows;
  if (after.lost && !lost.differs) return headline(`records are still lost: ${lost.after}`, "loss");
  if (!after.lost && (!isReadBack(after) || after.verdict === "inconclusive"))
    return {
      ...headline("the result is inconclusive", "loss"),
      detail: after.checks?.find((check) => check.outcome === "unknown")?.detail ?? detail,
    };
  if (before.acked && !after.acked) return headline("no record is acknowledged", "loss");
  if (first) return headline(first.sentence, first.tone);
  const checks = changedChecks(session).length;
  return headline(checks ? `the outcome of ${count(checks, "check")} changes` : "the results are about the same");
}

/** The heading of one side. @param {Scene} scene @param {boolean} isGuided */
export function panelTitle({ session, player }, isGuided) {
  const { changed } = session;
  if (player === session.player)
    return h(
      "div.row",
      {},
      h("h2", {}, "A"),
      h("span.soft", {}, ["original", player.head.variant].filter(Boolean).join(": ")),
    );
  const changes = changesOf(session);
  return h(
    "div.row",
    {},
    h("h2", {}, "B"),
    changes.map(({ text, without }) =>
      !canSimulate || isGuided
        ? h("span.chip", { title: text }, shorten(text, 50))
        : button(`${text} ✕`, () => session.compare(changes.length > 1 ? without : null), "chip", {
            "aria-label": `Undo ${text}`,
          }),
    ),
    h("span.grow"),
    changed &&
      !player.error &&
      !isGuided &&
      button("Open this run", () => navigate(changed, null, String(session.fragment)), "link"),
  );
}

/** @param {Record<string, string>} entries @param {number} width */
export function comparisonLegend(entries, width) {
  const texts = Object.keys(entries);
  if (!texts.length) return null;
  const d = new Drawing(width);
  return d.svg(d.legend(2, entries), { id: "legend", role: "img", "aria-label": `Legend: ${texts.join("; ")}` });
}

/** The most important differences, or every figure on request. @param {Session} session */
export function figuresTable(session) {
  const both = measurements(session);
  if (!both) return null;
  const checks = changedChecks(session);
  const rows = showsAll
    ? [...both.rows, ...checks]
    : [...both.rows.filter((row) => row.differs), ...checks].slice(0, ROWS_MAX);
  const toggle = () => {
    showsAll = !showsAll;
    session.update();
  };
  return h(
    "section",
    { id: "figures" },
    rows.length > 0 &&
      table(
        ["In the whole run", "A", "B"],
        rows.map((row) => [row.name, row.before, h("b", {}, row.after)]),
      ),
    button(showsAll ? "Show only the main differences" : "Show all figures", toggle, "link.soft"),
  );
}

/** The figures and charts below the panels. @param {Session} session @param {number} width */
export function differences(session, width) {
  const both = measurements(session);
  if (!both) return null;
  const { player } = session;
  const charts = Object.keys(both.a.charts).map((title) => {
    const d = new Drawing(width < 720 ? width : (width - 48) / 3);
    const series = [both.a, both.b].map((run, i) => ({
      name: "AB"[i],
      style: i ? "" : "dashed soft",
      points: [...run.charts[title], null].map((value, second) => ({ t: player.zero + second * SECOND, value })),
    }));
    drawChart(d, player, { x: 0, y: 0, width: d.width, height: 100 }, title, series);
    return h("section", {}, d.svg(100, { role: "img", "aria-label": title }));
  });
  return h("div.columns", { id: "differences" }, figuresTable(session), charts);
}
