// The screen of an open run: header, headline, one view (or two in a comparison), lesson guide and timeline.

import { guide, pointer, question } from "../course/guide.js";
import { button, h } from "../draw/dom.js";
import { Drawing } from "../draw/drawing.js";
import { firstLost } from "../model/history.js";
import { assignmentOf, nodesWith } from "../model/state.js";
import { VIEWS } from "../views/index.js";
import { download, embedded, toQuery } from "./backend.js";
import { comparisonHeadline, differences, panelTitle } from "./compare.js";
import { openHelp } from "./help.js";
import { openCompareMenu, openMenu } from "./menu.js";
import { footer } from "./timeline.js";
import { isFramed, linkTo, queryOf } from "./url.js";

const NARROW = 720;
const HEADLINE_HEIGHT = 84;

/** @param {Session} session */
function status({ player, following, source }) {
  if (player.disconnected) return "disconnected";
  if (player.isLive) return player.isComplete ? "stopped" : following ? "live" : "paused";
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

/** @param {Session} session */
function subjectPicker(session) {
  const subjects = session.subjects();
  const focus = session.focus();
  const { name, subject } = session.view;
  /** @param {Event} event */
  const onchange = (event) => session.show(name, /** @type {HTMLSelectElement} */ (event.target).value);
  // A list of a thousand partitions is too costly to rebuild in each frame of playback.
  const options = session.playing ? [focus] : subjects;
  return (
    subjects.length > 1 &&
    h(
      "select",
      { id: "subject", "aria-label": subject, onchange, onfocus: () => session.playing && session.togglePlay() },
      options.map((value) => h("option", { value, selected: value === focus }, value)),
    )
  );
}

/** @param {Session} session @param {boolean} isAsking */
function header(session, isAsking) {
  const { player, other } = session;
  const canCompare =
    !player.isLive &&
    (session.isChangeable || (embedded?.library && Object.keys(player.head.changes ?? {}).length > 0));
  /** @param {MouseEvent} event */
  const openFaults = (event) =>
    openMenu(
      session,
      assignmentOf(player.get, session.focus()).leader ?? nodesWith(player.get, "broker")[0] ?? "",
      event,
    );
  return [
    h(
      "div.title",
      {},
      isFramed ? h("b", {}, "Fencepost") : h("a.brand", linkTo({}), "Fencepost"),
      h("span", { id: "run" }, player.head.name),
      h("span.soft", { id: "status" }, status(session)),
      !isAsking && subjectPicker(session),
    ),
    h(
      "nav",
      { "aria-label": "Views" },
      !isAsking &&
        VIEWS.map((view) =>
          button(view.title, () => session.show(view.name), "tab", { "aria-pressed": String(view === session.view) }),
        ),
    ),
    h(
      "div.actions",
      {},
      isFramed &&
        button("Back to the report", () => {
          parent.location.hash = `run-${frameElement?.getAttribute("data-run")}`;
        }),
      !isAsking && canCompare && button(other ? "Add a change" : "Compare", (event) => openCompareMenu(session, event)),
      button("Help", openHelp),
      !isAsking && !embedded && button("Break something", openFaults, "fault.bold", { id: "break" }),
    ),
  ];
}

/** @param {Session} session */
function runActions(session) {
  const { player, other, source, changed } = session;
  const { name } = player.head;
  const isValid = !embedded && !other?.error && (!source.predict || Boolean(other));
  return h(
    "div.saves",
    {},
    other && button("Close comparison", () => session.compare(null), "link"),
    isValid &&
      player.end &&
      !player.isLive &&
      button(
        "Download as HTML",
        () =>
          session.report(
            "Packing the run…",
            download(
              `api/html?${queryOf(source, changed)}&${new URLSearchParams({ fragment: String(session.fragment) })}`,
              `${name}.html`,
            ),
          ),
        "link",
      ),
    isValid &&
      session.isChangeable &&
      button(
        "Save as scenario",
        () =>
          session.report(
            "Running the scenario once to record its outcome…",
            download(`api/scenario?${toQuery(changed ?? source)}`, `${name}.yaml`),
          ),
        "link",
      ),
  );
}

/** @param {Scene} scene @returns {{headline: Headline, content: Child}} */
function renderView(scene) {
  const { session, player, width, focus, marker } = scene;
  const { view } = session;
  if (player.error && !player.frames.length)
    return { headline: { text: player.error.cause, detail: player.error.remedy, tone: "loss" }, content: null };
  if (!player.frames.length)
    return {
      headline: { text: session.source.cluster ? "Connecting to the cluster…" : "Loading the run…", detail: "" },
      content: null,
    };
  if (view.empty && !focus) return { headline: view.empty, content: null };
  const d = new Drawing(width);
  const { height, headline, details } = view.render(d, scene);

  if (marker) d.callout(marker.anchor, marker.text);
  return {
    headline,
    content: [d.svg(height, { role: "group", "aria-label": `${view.title} view` }), h("div.details", {}, details)],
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
  if (player.isLive && player.end)
    return { text: "The cluster was restarted.", detail: "Reload the page to watch it again.", tone: "loss" };
  return other ? comparisonHeadline(session, other) : ofView;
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

/** @param {Session} session @param {{width: number, height: number, footer: number}} space */
export function runScreen(session, space) {
  const { player, other, notice, rate } = session;
  const asked = question(session);
  if (asked) return { header: header(session, true), main: asked, guide: guide(session), footer: null };
  followLostRecord(session);
  const width = other && space.width >= NARROW ? (space.width - 24) / 2 : space.width;
  const height = space.height - HEADLINE_HEIGHT - (other ? 160 : 0);
  const scenes = (other ? [player, other] : [player]).map((run) => ({
    session,
    player: run,
    get: run.get,
    focus: session.focus(run),
    width,
    height,
    rate,
    marker: pointer(session),
    narrow: width < NARROW,
  }));
  const panels = scenes.map(renderView);
  const headline = headlineOf(session, panels[0].headline);
  const main = [
    h(
      "div.top",
      {},
      h(
        "div.grow",
        { "aria-live": rate ? "off" : "polite" },
        h(`h1.${headline.tone ?? ""}`, { id: "headline", tabindex: 0, "aria-describedby": "term" }, headline.text),
        h("p.soft", { id: "detail", tabindex: 0 }, headline.detail),
      ),
      runActions(session),
    ),
    h(
      "div.columns",
      { id: "stage" },
      panels.map((panel, i) =>
        h(
          "section.panel",
          {},
          other && [panelTitle(scenes[i]), h(`p.caption.${panel.headline.tone ?? ""}`, {}, panel.headline.text)],
          panel.content,
        ),
      ),
    ),
    differences(session, space.width),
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
      ),
  ];
  return {
    header: header(session, false),
    main,
    guide: guide(session),
    footer: player.frames.length > 0 && footer(scenes, space.footer),
  };
}
