// Comparison mode: did my change help, and at what cost? It adds a headline and figures to any view.

import { drawChart } from "../draw/chart.js";
import { button, h, table } from "../draw/dom.js";
import { Drawing } from "../draw/drawing.js";
import { are, count, duration, listed, number, SECOND } from "../format.js";
import { sum } from "../model/arrays.js";
import { names, partitionNames } from "../model/state.js";
import { embedded } from "./backend.js";
import { navigate } from "./url.js";

let showsIdentical = false;

/** Loss is unknown if the logs could not be read back. @param {Result} result */
const isReadBack = (result) => !result.checks?.some((check) => check.id === "contract" && check.outcome === "unknown");

/** @param {Player} player @param {Result} result */
function measure(player, result) {
  const latencies = [...player.records.byName.values()].flatMap(({ sent, acked }) =>
    acked === undefined ? [] : { t: acked, value: acked - sent },
  );
  /** @param {{value: number}[]} samples @param {number} share */
  const percentile = (samples, share) =>
    samples.map((one) => one.value).sort((a, b) => a - b)[Math.floor(samples.length * share)];
  const partitions = partitionNames(player.latest);
  /** @param {string} kind */
  const groupTotal = (kind) =>
    sum(
      names(player.latest, "groups").flatMap((group) =>
        partitions.map((name) => player.latest(`${kind}/${name}/${group}`)?.total ?? 0),
      ),
    );
  /** @type {Record<string, string>} Most important first. */
  const figures = {
    "Acknowledged records lost": isReadBack(result) ? number(result.lost) : "unknown",
    "Duplicate records": isReadBack(result) ? number(result.duplicates) : "unknown",
    "Records skipped": number(groupTotal("skipped")),
    "Records processed twice": number(groupTotal("repeated")),
    "Failed sends": number(result.failed),
    "Sends with an unknown outcome": number(result.unknown),
    "Time without a leader": duration(result.leaderless_s * SECOND),
    Rebalances: number(player.marks.filter((mark) => mark.kind === "rebalance").length),
    "Records acknowledged": number(result.acked),
    "Records consumed": number(result.consumed),
    "Median produce latency": latencies.length ? duration(percentile(latencies, 0.5)) : "–",
    "99th percentile produce latency": latencies.length ? duration(percentile(latencies, 0.99)) : "–",
    "Batches appended": number(sum(partitions.map((name) => player.records.batches(name).length))),
    ...Object.fromEntries((result.checks ?? []).map((check) => [`Check ${check.id}`, check.outcome])),
  };
  const bySecond = Map.groupBy(latencies, ({ t }) => Math.floor((t - player.zero) / SECOND));
  const perSecond = Array.from(
    { length: Math.ceil((player.length - player.zero) / SECOND) },
    (_, second) => bySecond.get(second) ?? [],
  );
  /** @type {Record<string, (number | null)[]>} */
  const charts = {
    "Acknowledged per second": perSecond.map((samples) => samples.length),
    "Median latency (ms)": perSecond.map((samples) => (samples.length ? percentile(samples, 0.5) / 1000 : null)),
  };
  return { figures, charts };
}

/** @type {WeakMap<Result, ReturnType<typeof measure>>} */
const measured = new WeakMap();

/** Both runs' figures, once both have ended. @param {Session} session */
function measurements({ player, other }) {
  const [a, b] = [player, other].map((run) => {
    if (!run?.end) return undefined;
    if (!measured.has(run.end)) measured.set(run.end, measure(run, run.end));
    return measured.get(run.end);
  });
  if (!a || !b) return null;
  return {
    a,
    b,
    rows: Object.keys({ ...a.figures, ...b.figures }).map((name) => ({
      name,
      before: a.figures[name] ?? "–",
      after: b.figures[name] ?? "–",
    })),
  };
}

/** Each change, with the source that results from undoing it. @param {Session} session */
function changesOf({ source, changed, other }) {
  const { variant = "", set = [], steps = [] } = changed ?? {};
  return [
    ...(variant === (source.variant ?? "")
      ? []
      : [
          {
            text: variant ? `variant ${variant}` : "the scenario as written",
            without: { ...changed, variant: source.variant },
          },
        ]),
    ...set
      .filter((one) => !source.set?.includes(one))
      .map((one) => ({
        text: one.slice(one.lastIndexOf("/", one.indexOf("=")) + 1),
        without: { ...changed, set: set.filter((kept) => kept !== one) },
      })),
    ...steps
      .map((step, i) => ({
        text: other?.head.added?.[i] ?? step,
        without: { ...changed, steps: steps.toSpliced(i, 1) },
      }))
      .slice(source.steps?.length ?? 0),
  ];
}

/** Describes the changed run. @param {Session} session @param {Player} other @returns {Headline} */
export function comparisonHeadline(session, other) {
  if (other.error)
    return { text: "This change was rejected.", detail: `${other.error.cause} ${other.error.remedy}`, tone: "loss" };
  const change =
    listed(
      changesOf(session).map((one) => one.text),
      3,
    ) || "no change";
  const [before, after, rows] = [session.player.end, other.end, measurements(session)?.rows];
  if (!before || !after || !rows) return { text: `Running again with ${change}…`, detail: "Same seed, same faults." };
  const differing = rows.filter((row) => row.before !== row.after);
  const detail = differing
    .slice(0, 3)
    .map((row) => `${row.name}: ${row.before} → ${row.after}.`)
    .join(" ");
  /** @param {string} outcome */
  const headline = (outcome, tone = "") => ({ text: `With ${change}, ${outcome}.`, detail, tone });
  if (after.lost)
    return headline(
      `${count(after.lost, "acknowledged record")} ${are(after.lost)} ${before.lost ? "still " : ""}lost`,
      "loss",
    );
  if (!isReadBack(after) || after.verdict === "inconclusive")
    return {
      ...headline("the result is inconclusive", "loss"),
      detail: after.checks?.find((check) => check.outcome === "unknown")?.detail ?? detail,
    };
  if (before.acked && !after.acked) return headline("no record is acknowledged", "loss");
  if (before.lost) return headline("no acknowledged record is lost");
  if (before.duplicates !== after.duplicates)
    return after.duplicates
      ? headline(`${count(after.duplicates)} ${are(after.duplicates)} duplicated`, "loss")
      : headline("no record is duplicated");
  const [first] = differing;
  return headline(
    first ? `${first.name.toLowerCase()}: ${first.after} instead of ${first.before}` : "the figures are the same",
  );
}

/** The heading of one side. @param {Scene} scene */
export function panelTitle({ session, player }) {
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
      embedded
        ? h("span.chip", {}, text)
        : button(`${text} ✕`, () => session.compare(changes.length > 1 ? without : null), "chip", {
            "aria-label": `Undo ${text}`,
          }),
    ),
    h("span.grow"),
    changed &&
      !player.error &&
      button("Open this run", () => navigate(changed, null, String(session.fragment)), "link"),
  );
}

/** @param {Session} session @param {number} width */
export function differences(session, width) {
  const both = measurements(session);
  if (!both) return null;
  const { player } = session;
  const rows = both.rows.filter((row) => showsIdentical || row.before !== row.after);
  const charts = Object.keys(both.a.charts).map((title) => {
    const d = new Drawing(width < 720 ? width : (width - 48) / 3);
    const series = [both.a, both.b].map((run, i) => ({
      name: "AB"[i],
      style: i ? "" : "dashed soft",
      points: run.charts[title].map((value, second) => ({ t: player.zero + second * SECOND, value })),
    }));
    drawChart(d, player, { x: 0, y: 0, width: d.width, height: 100 }, title, series);
    return h("section", {}, d.svg(100, { role: "img", "aria-label": title }));
  });
  return h(
    "div.columns",
    {},
    h(
      "section",
      {},
      table(
        ["At the end of the run", "A", "B"],
        rows.map((row) => [row.name, row.before, h("b", {}, row.after)]),
        { id: "figures" },
      ),
      button(
        `${showsIdentical ? "Hide" : "Show"} identical figures`,
        () => {
          showsIdentical = !showsIdentical;
          session.update();
        },
        "link.soft",
      ),
    ),
    charts,
  );
}
