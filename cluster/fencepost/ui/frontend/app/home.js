// The home screen: the ways in, and the chapters of the course.

import { assignmentLink } from "../assignments/screen.js";
import { openHandIn } from "../course/hand-in.js";
import { course, courseOrder, entryOf, isDone, isMissionSolved, resultOf } from "../course/progress.js";
import { homeSearch } from "../course/search-box.js";
import { button, h } from "../draw/dom.js";
import { Drawing } from "../draw/drawing.js";
import { count } from "../format.js";
import { FIRST_MISSION, missionLink } from "../playground/mission.js";
import { canSimulate, embedded, explain, request } from "./backend.js";
import { openDialog, openHelp } from "./help.js";
import { browseIncidents } from "./incidents.js";
import { linkTo, navigate } from "./url.js";

/** @param {LibraryEntry} entry */
const lessonLink = (entry) => linkTo({ scenario: entry.name, predict: "1" });
/** @param {LibraryEntry} entry */
const titleOf = (entry) =>
  [entry.kind === "exercise" ? "Exercise:" : entry.position, entry.title].filter(Boolean).join(" ");
/** @param {LibraryEntry} entry */
const signOf = (entry) => (isDone(entry) ? (resultOf(entry) ? "✓" : "✕") : "");
/** @param {string[]} names */
const entriesOf = (names) => names.flatMap((name) => entryOf(name) ?? []);

/** @param {string} title @param {string} text @param {Child} picture @param {Child[]} actions */
const entrance = (title, text, picture, ...actions) =>
  h(
    "section.entrance",
    {},
    h("h2", {}, title),
    h("p.soft", {}, text),
    h("div.picture", {}, picture),
    h("div.row", {}, actions),
  );

/** @param {LibraryEntry | undefined} next @param {boolean} hasStarted */
function learnEntrance(next, hasStarted) {
  const d = new Drawing(360);
  d.client({ x: 0, y: 48 }, "p1", true);
  for (const [row, keys] of ["ABABAABAB", "DFFDDDF", "CECEC"].entries()) {
    d.curve({ x: 40, y: 48 }, { x: 98, y: 16 + row * 32 }, "strong");
    for (const [i, key] of [...keys].entries())
      d.cell({ x: 102 + i * 28, y: 2 + row * 32, width: 28, height: 28 }, "e0", key);
  }
  return entrance(
    "Learn",
    "Five-minute guided lessons. No Kafka experience needed.",
    d.svg(96, { "aria-hidden": "true" }),
    next
      ? h("a.primary", lessonLink(next), `${hasStarted ? "Continue" : "Start"}: ${next.title}`)
      : h("b", {}, "✓ You have completed the course."),
  );
}

/** @param {Library} library */
function browseScenarios({ scenarios }) {
  openDialog(
    "Scenarios",
    scenarios
      .filter((entry) => entry.kind === "scenario" && !entry.is_incident)
      .map(({ name, teaches, variants }) => [
        h("h2", {}, h("a", linkTo({ scenario: name }), name)),
        teaches && h("p.soft", {}, teaches),
        variants.length > 0 &&
          h(
            "p.row",
            {},
            "Variants:",
            variants.map((variant) => h("a", linkTo({ scenario: name, variant }), variant)),
          ),
      ]),
  );
}

/** @param {Library} library */
function missionsLink({ missions = [] }) {
  const solved = missions.filter(isMissionSolved).length;
  const next = missions.find((name) => !isMissionSolved(name)) ?? FIRST_MISSION;
  return h("a", missionLink(next), solved ? `Missions: ${solved} of ${missions.length} solved` : "Start the missions");
}

/** @param {Library} library */
function playgroundEntrance(library) {
  const d = new Drawing(360);
  for (const [row, style] of ["down", "leads", ""].entries()) {
    d.node({ x: 15, y: 16 + row * 32 }, 13, `b${row + 1}`, style);
    for (let i = 0; i < (row ? 8 : 11); i++)
      d.cell({ x: 38 + i * 22, y: 2 + row * 32, width: 22, height: 28 }, i > 7 ? "danger" : row ? "e0" : "e0 dim");
  }
  d.text(290, 21, "killed", "bold fault");
  d.text(224, 52, "3 records lost", "bold loss");
  return entrance(
    "Playground",
    "Break a running cluster by hand, or solve ten short missions.",
    d.svg(96, { "aria-hidden": "true" }),
    h("a.primary", linkTo({ playground: "new" }), "Open the playground"),
    missionsLink(library),
  );
}

/** @param {Library} library */
function experimentEntrance(library) {
  const d = new Drawing(360);
  for (const [row, [acks, lost]] of Object.entries({ 0: 7, 1: 3, all: 0 }).entries()) {
    d.text(0, 21 + row * 32, `acks=${acks}`, "bold");
    for (let i = 0; i < lost; i++) d.cell({ x: 80 + i * 22, y: 2 + row * 32, width: 22, height: 28 }, "danger");
    d.text(88 + lost * 22, 21 + row * 32, `${lost} lost`, lost ? "bold loss" : "bold");
  }
  return entrance(
    "Experiment",
    "Find what breaks your limits, or compare settings.",
    d.svg(96, { "aria-hidden": "true" }),
    h("a.outline", linkTo({ scenario: "starter" }), "New experiment"),
    h("a", linkTo({ scenario: "game-day" }), "Test my limits"),
    !embedded && button("Incidents", () => browseIncidents(library), "link"),
    !embedded && button("Browse scenarios", () => browseScenarios(library), "link"),
  );
}

const OWN_SHOWN_MAX = 4;

/** A line of links, with a dialog for those that do not fit. @param {string} title @param {VNode[]} links */
function ownLinks(title, links) {
  const showAll = () =>
    openDialog(
      title,
      links.map((link) => h("p", {}, link)),
    );
  return (
    links.length > 0 &&
    h(
      "div.row.spaced.contents",
      {},
      h("h2", {}, title),
      links.slice(0, OWN_SHOWN_MAX),
      links.length > OWN_SHOWN_MAX && button(`All ${links.length}`, showAll, "link"),
    )
  );
}

/** @param {NonNullable<Library["sweeps"]>[number]} sweep */
const sweepLink = ({ run, scenario, detail }) => h("a", { ...linkTo({ run }), title: run }, `${scenario}: ${detail}`);

/** @param {Library} library */
const ownWork = ({ files = [], sweeps = [] }) => [
  ownLinks(
    "Your scenarios",
    files.map((scenario) => h("a", linkTo({ scenario }), scenario)),
  ),
  ownLinks("Saved sweeps", sweeps.map(sweepLink)),
];

const starting = { isPending: false, problem: "" };

/** @param {() => void} update */
async function startCluster(update) {
  Object.assign(starting, { isPending: true, problem: "" });
  update();
  try {
    navigate({ cluster: (await request("api/clusters", {})).name });
  } catch (error) {
    starting.problem = explain(error);
  }
  starting.isPending = false;
  update();
}

/** @param {Library} library @param {() => void} update */
function clusterEntrance({ running = [] }, update) {
  const [first] = running;
  const down = first?.brokers.filter((broker) => broker.state !== "running").length;
  const line = first ? `bootstrap.servers=${first.bootstrap}` : "fencepost up";
  const state = !first
    ? "No cluster is running. Start one here, or in a terminal:"
    : down
      ? `✕ ${down} of ${count(first.brokers.length, "broker")} down`
      : `✓ Running, with ${count(first.brokers.length, "broker")}`;
  const explainTests = () =>
    openDialog(
      "Test my service",
      h(
        "p",
        {},
        "fencepost test starts a cluster, runs your program against it under faults, and checks for lost and duplicated records. Its runs are listed under “Open a run”.",
      ),
      h("pre", {}, "fencepost test --help"),
    );
  return entrance(
    "My cluster",
    "Connect your own clients to a local cluster and test them under faults.",
    [
      h(`p.bold.${down ? "loss" : ""}`, {}, state),
      h(
        "p.card.row",
        {},
        h("code.grow", {}, line),
        button("Copy", () => navigator.clipboard.writeText(line), "link"),
      ),
      starting.problem && h("p.loss", { role: "alert" }, starting.problem),
    ],
    running.map(({ name }) =>
      h("a.outline", linkTo({ cluster: name }), `Open ${running.length > 1 ? name : "cluster"}`),
    ),
    !first &&
      button(starting.isPending ? "Starting…" : "Start a cluster", () => startCluster(update), "outline", {
        disabled: starting.isPending,
      }),
    button("Test my service", explainTests, "link"),
  );
}

/** @param {Library["chapters"][number]} chapter @param {number} index @param {LibraryEntry | undefined} next */
function chapterRow({ title, question, lessons }, index, next) {
  const entries = entriesOf(lessons);
  const done = entries.filter(isDone).length;
  const open = entries.find((entry) => !isDone(entry));
  return h(
    `li.${next && open === next ? "current" : ""}`,
    {},
    h("span.ordinal", {}, String(index + 1)),
    h("div.grow", {}, h("b", {}, title), h("p.soft", {}, question)),
    h(
      "div.cells",
      {},
      entries.map((entry) =>
        h(
          `a.${entry.kind}.${isDone(entry) ? "done" : ""}`,
          { ...lessonLink(entry), title: titleOf(entry), "aria-label": titleOf(entry) },
          entry === next ? "▸" : signOf(entry),
        ),
      ),
    ),
    h("span.soft", {}, `${done} of ${entries.length}`),
    h("a", lessonLink(open ?? entries[0]), open ? (done ? "Continue" : "Start") : "Review"),
  );
}

/** @param {Library} library */
function browseLessons({ chapters }) {
  openDialog(
    "All lessons",
    chapters.map(({ title, lessons }) => [
      h("h2", {}, title),
      entriesOf(lessons).map((entry) => h("p", {}, h("a", lessonLink(entry), titleOf(entry)), ` ${signOf(entry)}`)),
    ]),
  );
}

/** @type {Record<string, string>} */
const VERDICT_LABELS = { "as-expected": "passed", different: "failed" };

/** @param {Library} library */
function browseRuns({ runs = [], sweeps = [] }) {
  openDialog(
    "Saved runs",
    runs.length + sweeps.length === 0 &&
      h("p", {}, "There are none under runs/ in this directory. fencepost run saves them there."),
    sweeps.map((sweep) => h("p", {}, sweepLink(sweep), " sweep")),
    runs.map((run) =>
      h(
        "p",
        {},
        h("a", linkTo({ run: run.run }), [run.scenario, run.variant, `seed ${run.seed}`].filter(Boolean).join(" · ")),
        ` ${VERDICT_LABELS[run.verdict] ?? run.verdict}${run.lost ? `, ${run.lost} lost` : ""}`,
        run.lost && run.verdict === "as-expected" ? " (loss permitted)" : "",
      ),
    ),
  );
}

/** @param {() => void} update */
export function homeScreen(update) {
  const { library, problem } = course;
  const lessons = courseOrder().filter((entry) => canSimulate || entry.kind !== "exercise");
  const done = lessons.filter(isDone);
  const next = lessons.find((entry) => !isDone(entry));
  const header = [
    h("b.title", {}, "Fencepost"),
    h(
      "div.actions",
      {},
      homeSearch.input(update),
      library && !embedded && button("Open a run", () => browseRuns(library)),
      button("Help", openHelp),
    ),
  ];
  const main = [
    h(
      "div.top",
      {},
      h(
        "div",
        {},
        h("h1", {}, "See how Kafka works, then break it."),
        h(
          problem ? "p.loss" : "p.soft",
          {},
          problem || "Everything runs on your machine. Pause any run, step back and change one setting.",
        ),
      ),
    ),
    library && [
      h(
        "div.entrances",
        {},
        lessons.length > 0 && learnEntrance(next, done.length > 0),
        canSimulate && playgroundEntrance(library),
        canSimulate && experimentEntrance(library),
        !embedded && clusterEntrance(library, update),
      ),
      ownWork(library),
      h(
        "div.row.contents",
        {},
        h("h2", {}, "Chapters"),
        h(
          "span.soft.grow",
          { id: "progress" },
          `${done.length} of ${lessons.length} completed${done.length ? `, ${done.filter(resultOf).length} correct` : ""}`,
        ),
        library.assignments && h("a", assignmentLink(), "Programming assignments"),
        button("Export progress", () => openHandIn(), "link"),
        button("All lessons", () => browseLessons(library), "link"),
      ),
      h(
        "ol.chapters",
        {},
        library.chapters.map((chapter, i) => chapterRow(chapter, i, next)),
      ),
    ],
  ];
  return { header, main: homeSearch.results(update) ?? main, guide: null, footer: null };
}
