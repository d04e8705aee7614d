// The screen of an open run: header, headline, one view (or two in a comparison), lesson guide and timeline.

import { copyButton } from "../console/controls.js";
import { emptyCluster } from "../console/live-controls.js";
import { outcomeNotices } from "../console/outcomes.js";
import { consoleScreen, isConsoleView } from "../console/screen.js";
import { guide, showAllControls, stageLesson } from "../course/guide.js";
import { messagesHeight, withMessages } from "../course/moment-messages.js";
import { canSearch, openSearch } from "../course/search-box.js";
import { button, h } from "../draw/dom.js";
import { Drawing, textWidth } from "../draw/drawing.js";
import { outdatedNotice } from "../experiment/column.js";
import { firstLost } from "../model/history.js";
import { assignmentOf, nodesWith, partitionsOf } from "../model/state.js";
import { downloadPage } from "../result/download.js";
import { NO_REPLAY } from "../result/run.js";
import { rowName } from "../result/table.js";
import { showLostRecords } from "../views/overview-logs.js";
import { canSimulate, downloadScenario, embedded, isReport } from "./backend.js";
import { comparisonHeadline, comparisonLegend, differences, panelTitle } from "./compare.js";
import { openFaultMenu } from "./fault-menu.js";
import { openDialog, openHelp } from "./help.js";
import { navigation, subjectPicker } from "./navigation.js";
import { playbackBar } from "./playback.js";
import { linkTo } from "./url.js";
import { openWhy } from "./why.js";

/** @type {Headline} */ const LOADING = { text: "Loading the run…", detail: "" };
const NARROW = 720;
const HEADLINE_HEIGHT = 84;
const PANEL_TITLE_HEIGHT = 72;
const LEGEND_HEIGHT = 22;
const FIGURES_HEIGHT = 112;
const SETTINGS_HEIGHT = 22;
const SETTINGS_TITLE = "Differs from Kafka's defaults · ";

/** @param {Session} session */
function status({ player, following, source, comparison, row, isOnResult, waiting }) {
  if (comparison && (isOnResult || !(row in comparison.rows))) return comparison.detail;
  if (comparison) return `${rowName(comparison, row)} · seed ${player.head.seed ?? "…"}`;
  if (waiting) return "";
  if (player.disconnected) return "disconnected";
  if (player.isLive) return player.isComplete ? "stopped" : following ? "" : "paused";
  const changes = (source.set?.length ?? 0) + (source.steps?.length ?? 0);
  return [
    player.head.variant,
    player.head.seed !== undefined && `seed ${player.head.seed}`,
    changes && "changed",
    !player.isComplete && "running",
  ]
    .filter(Boolean)
    .join(" · ");
}

/** A lesson opens the views that it needs, so its header has no tabs. @param {Session} session @param {boolean} isOpening */
const lessonHeader = (session, isOpening) => [
  h("div.title.guided", {}, h("a.brand", linkTo({}), "Fencepost"), h("span", {}, "Learn")),
  h(
    "div.actions",
    {},
    !isOpening && button("Show all controls", () => showAllControls(session)),
    canSearch && button("Search", openSearch),
    button("Help", openHelp),
  ),
];

/** @param {Session} session */
const canSave = ({ other, source }) => canSimulate && !other?.error && (!source.predict || Boolean(other));

/** @param {Session} session */
function saveButton(session) {
  const save = async () => {
    const file = `${session.player.head.name}.yaml`;
    const comments = await downloadScenario(session.changed ?? session.source, file);
    const gap = [...comments, ""].indexOf(""); // only a cluster has notes after it
    if (comments.length)
      openDialog(
        `Saved ${file}`,
        h("pre", { id: "outcomes" }, comments.slice(0, gap).join("\n")),
        h(
          "ul.omissions",
          {},
          comments.slice(gap + 1).map((text) => h("li", {}, text)),
        ),
        h("p", {}, "Next: ", h("code", {}, `fencepost run ${file} --why`)),
      );
  };
  const onclick = () => session.report("Running the scenario once to record its outcome…", save());
  return canSave(session) && session.isChangeable && button("Save as scenario", onclick, "outline");
}

/** @param {Session} session */
export function header(session) {
  const { player } = session;
  /** @param {string} partition */
  const leaderOf = (partition) => assignmentOf(player.get, partition).leader;
  const [firstBroker = ""] = nodesWith(player.get, "broker");
  /** @type {string | undefined} */ const bootstrap = player.head.bootstrap;
  /** @param {MouseEvent} event */
  const openFaults = (event) =>
    openFaultMenu(session, leaderOf(session.focus()) ?? leaderOf(`${session.focus()}-0`) ?? firstBroker, event);
  return [
    h(
      "div.title",
      {},
      isReport ? h("b", {}, "Fencepost") : h("a.brand", linkTo({}), "Fencepost"),
      h("span", { id: "run" }, session.name),
      h("span.soft", { id: "status" }, status(session)),
      bootstrap && [
        h("span.soft.address", { title: bootstrap }, bootstrap.split(",")[0]),
        copyButton(session, bootstrap, "link.soft.address"),
      ],
      !session.isOnResult && !isConsoleView(session.view) && subjectPicker(session),
    ),
    navigation(session),
    h(
      "div.actions",
      {},
      session.isOnResult && canSearch && button("Search", openSearch),
      button("Help", openHelp),
      canSimulate && !session.isOnResult && button("Break something", openFaults, "fault.bold", { id: "break" }),
      !session.isOnResult && saveButton(session),
    ),
  ];
}

/** @param {Session} session */
export function runLinks(session) {
  const { player, other, source, changed } = session;
  const { name } = player.head;
  return [
    other && button("Close comparison", () => session.compare(null), "link"),
    canSave(session) &&
      session.isChangeable &&
      player.end &&
      !player.isLive &&
      !player.head.exercise &&
      !session.isOnResult &&
      button("Why?", () => openWhy(session, changed ?? source, name), "link"),
    canSave(session) &&
      !embedded &&
      player.end &&
      (!other || other.end) &&
      !player.isLive &&
      button("Download as HTML", () => session.report("Packing the run…", downloadPage(session)), "link"),
  ];
}

/** @param {Scene} scene @param {Drawing} d @param {boolean} hasDetails @returns {{headline: Headline, content: Child}} */
function renderView(scene, d, hasDetails) {
  const { session, player, focus, marker } = scene;
  const { view } = session;
  if (player.error && !player.frames.length)
    return { headline: { text: player.error.cause, detail: player.error.remedy, tone: "loss" }, content: null };
  if (isReport && player.end && !player.frames.length) return { headline: NO_REPLAY, content: null };
  if (!player.frames.length)
    return {
      headline: session.source.cluster ? { text: "Connecting to the cluster…", detail: "" } : LOADING,
      content: null,
    };
  if (view.empty && !focus && session.source.cluster && view.name === "overview") return emptyCluster(session);
  if (view.empty && !focus) return { headline: view.empty, content: null };
  const { height, headline, details } = view.render(d, { ...scene, height: scene.height - messagesHeight(scene) });

  if (marker) d.callout(marker.anchor, marker.text);
  return {
    headline,
    content: [
      height > 0 && d.svg(height, { role: "group", "aria-label": `${view.title} view` }),
      hasDetails && h("div.details", {}, withMessages(scene, details)),
    ],
  };
}

/** @param {Session} session @param {Headline} ofView @returns {Headline} */
function headlineOf(session, ofView) {
  const { player, other } = session;
  if (player.error) return { text: player.error.cause, detail: player.error.remedy, tone: "loss" };
  if (player.disconnected)
    return {
      text: "The connection to Fencepost is lost.",
      detail: "This is the last known state. Reconnecting…",
      tone: "loss",
    };
  if (player.isLive && player.end) return { text: "The cluster was restarted.", detail: "Reconnecting…", tone: "loss" };
  return other ? comparisonHeadline(session, other) : ofView;
}

/** @param {Session} session */
export const noticeOf = (session) => h("div.notices", {}, outcomeNotices(session), latestNotice(session));

/** @param {Session} session */
function latestNotice(session) {
  const { notice } = session;
  return (
    notice &&
    h(
      `p.notice.${notice.tone ?? ""}`,
      { role: "alert" },
      notice.text,
      button(
        "Dismiss",
        () => {
          session.notice = null;
          session.update();
        },
        "link",
      ),
    )
  );
}

/** Comparisons that have had their first lost record selected. @type {WeakSet<Player>} */
const followed = new WeakSet();

/** A comparison traces one lost record through both runs. @param {Session} session */
function followLostRecord(session) {
  const { player, other } = session;
  if (!player.end || !other?.end || followed.has(other)) return;
  followed.add(other);
  for (const run of [player, other]) {
    const lost = firstLost(run.latest, [session.focus()]);
    session.selected ||= (lost && run.records.at(lost)?.name) ?? "";
  }
}

/** The Overview only counts lost records. A mission has no other view. @param {Scene} scene */
function lostRecordsLink(scene) {
  const { session, get, focus } = scene;
  if (session.view.name !== "overview" || session.other || session.editor?.mission) return null;
  const partitions = partitionsOf(get, focus);
  if (!firstLost(get, partitions)) return null;
  return button("Show the lost records", () => showLostRecords(scene, partitions), "link.loss");
}

/**
 * `actions` are the links beside the headline.
 * @param {Session} session @param {{width: number, height: number}} space @param {Child} actions
 */
export function runScreen(session, space, actions = runLinks(session)) {
  const { player, other, rate } = session;
  if (isConsoleView(session.view) && player.frames.length && !player.isComplete && !player.disconnected) {
    if (!session.following) session.follow();
    return { header: header(session), main: [consoleScreen(session), noticeOf(session)], guide: null, footer: null };
  }
  const lesson = stageLesson(session);
  const isGuided = Boolean(lesson?.isGuided);
  if (!lesson) followLostRecord(session); // beside a lesson's guide, its panel would not fit above the figures
  const hasFigures = other && !lesson?.hasFigures;
  const settings = other ? "" : lesson?.settings.join(" · "); // they are those of one run
  const width = other && space.width >= NARROW ? (space.width - 24) / 2 : space.width;
  const height =
    space.height -
    HEADLINE_HEIGHT -
    (other ? PANEL_TITLE_HEIGHT + LEGEND_HEIGHT : 0) -
    (hasFigures ? FIGURES_HEIGHT : 0) -
    Math.ceil(textWidth(settings ? SETTINGS_TITLE + settings : "", 12) / space.width) * SETTINGS_HEIGHT;
  const runs = other ? [player, other] : [player];
  const scenes = runs.map((run) => ({
    session,
    player: run,
    get: run.get,
    focus: session.focus(run),
    width,
    height,
    rate,
    lessonDetails: lesson?.details,
    lessonFocus: lesson?.focus,
    isGuided,
    marker: (run === runs.at(-1) && lesson?.marker) || null,
    narrow: width < NARROW,
  }));
  const pool = new Map();
  const legend = other ? {} : null;
  /** @param {Scene} scene @param {number} side */
  const render = (scene, side) => {
    const zoom = (!other && session.view.zoom?.(scene)) || 1;
    const d = new Drawing(width / zoom, pool, side);
    d.sharedLegend = legend;
    // A view's details can give away the answer to a lesson's question.
    return renderView({ ...scene, width: d.width, height: height / zoom }, d, !lesson?.isOpening);
  };
  if (other) render(scenes[1], 1); // fills the pool, so that A's axes cover B
  const panels = lesson?.isLoading ? [{ headline: LOADING, content: null }] : scenes.map(render);
  const ofRun = headlineOf(session, panels[0].headline);
  const isConnected = !player.error && !player.disconnected;
  const headline = lesson?.headline && isConnected ? { text: lesson.headline, detail: "", tone: "" } : ofRun;
  const main = [
    outdatedNotice(session),
    h(
      "div.top",
      {},
      h(
        "div.grow",
        { "aria-live": rate ? "off" : "polite" },
        h(`h1.${headline.tone ?? ""}`, { id: "headline", tabindex: 0, "aria-describedby": "term" }, headline.text),
        h("p.soft", { id: "detail", tabindex: 0 }, !(lesson?.isOpening && isConnected) && headline.detail),
        !lesson?.isOpening && headline.earlier && h("p.loss", { id: "earlier" }, headline.earlier),
      ),
      !isGuided && h("div.saves", {}, actions, lostRecordsLink(scenes[0])),
    ),
    h(
      `div.columns.${other ? "compared" : lesson?.isOpening ? "opening" : ""}`,
      { id: "stage" },
      panels.map((panel, i) =>
        h(
          "section.panel",
          {},
          other && [
            panelTitle(scenes[i], isGuided),
            h(`p.caption.${panel.headline.tone ?? ""}`, {}, panel.headline.text),
          ],
          panel.content,
        ),
      ),
    ),
    legend && comparisonLegend(legend, space.width),
    hasFigures && differences(session, space.width),
    settings && h("p.soft", { id: "settings" }, h("b", {}, SETTINGS_TITLE), settings),
    noticeOf(session),
  ];
  return {
    header: lesson && isGuided ? lessonHeader(session, lesson.isOpening) : header(session),
    main,
    guide: guide(session),
    footer: player.frames.length > 0 && !lesson?.isOpening && playbackBar(scenes, space.width),
  };
}
