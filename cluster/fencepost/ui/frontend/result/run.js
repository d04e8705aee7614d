// The parts of the Result page that are about one run: its worst moment, its checks and what was observed.

import { canSimulate, includedRun } from "../app/backend.js";
import { openWhy } from "../app/why.js";
import { button, h } from "../draw/dom.js";
import { Drawing } from "../draw/drawing.js";
import { draftOf } from "../experiment/draft.js";
import { SECOND, seconds } from "../format.js";
import { placeKey } from "../model/records.js";
import { partitionOf } from "../model/state.js";
import { canFollow } from "../sequence/links.js";
import { VIEWS } from "../views/index.js";
import { drawReplicas } from "../views/replica-rows.js";
import { lanes } from "./lanes.js";
import { causeMoment, worstMoment } from "./moment.js";

/** The height that a view may fill, including the room that it leaves for its events. */
const VIEW_HEIGHT = 320;
/** Page caches, controllers and the like are left to Watch. */
const DETAILS = ["isr", "min-isr", "high-watermark", "epochs", "racks"];
/** From this `Condition` of analysis/views/headline on, a partition's headline reports no trouble. */
const FIRST_WORKING_CONDITION = 15;
/** @type {Partial<Record<Harm["kind"], string>>} */
const OCCASIONS = {
  "failed-send": "While sends failed",
  "send-wait": "Halfway through the wait",
  "read-wait": "Halfway through the wait",
  "partition-outage": "Halfway through the outage",
  "quorum-outage": "Halfway through the outage",
  "final-state": "When the run ended",
  "partition-state": "When the check failed",
  "group-state": "When the check failed",
};
const NARROW = 720;
/** @type {Headline} */
export const NO_REPLAY = { text: "This file has no replay of the run.", detail: "Watch it with fencepost ui." };
/** These are stated above the picture. */
export const FIRST_OBSTACLES = 2;

/** @param {Session} session @param {Player} player @param {import("./moment.js").WorstMoment} moment @param {number} width @param {string} [onlyClient] */
export function drawMoment(session, player, moment, width, onlyClient) {
  const view = VIEWS.find(({ name }) => name === moment.view);
  if (!view || !player.frames.length) return null;
  player.seek(moment.at);
  const focus = moment.focus || (view.subjects(player, false)[0] ?? "");
  if (view.empty && !focus) return null;
  if (moment.focus && view.empty && !view.subjects(player, true).includes(focus)) return null;
  const scene = { session, player, get: player.get, focus, width, height: VIEW_HEIGHT, narrow: width < NARROW };
  const look = {
    marker: null,
    rate: 1,
    isStill: true,
    lessonDetails: DETAILS,
    isExcerpt: true,
    onlyClient,
  };
  let d = new Drawing(width);
  let { height, headline } = view.render(d, { ...scene, ...look });
  if (moment.lost) {
    d = new Drawing(width); // a loss is in the logs alone
    height = drawReplicas(d, partitionOf(player.get, focus));
  }
  const isWorking = view.name === "partition" && partitionOf(player.get, focus).condition >= FIRST_WORKING_CONDITION;
  const props = { role: "img", "aria-label": `${view.title} view. ${headline.detail}` };
  return { headline, isWorking, props, picture: h("div", { inert: true }, d.svg(height)) };
}

/** @param {Session} session @param {Player} player @param {number} width */
export function momentPicture(session, player, width, { hasMeasuredHeadline = false } = {}) {
  const cause = causeMoment(player);
  const moment = cause ?? worstMoment(player);
  const view = VIEWS.find(({ name }) => name === moment?.view);
  const harm = cause ? null : player.summary?.harm;
  if (!moment || !view || !player.frames.length) return null;
  player.seek(moment.at);
  if (cause?.focus && !view.subjects(player, true).includes(cause.focus))
    return h("p.warning", {}, `○ incident/picture/focus: the ${view.title} view has no ${cause.focus}.`);
  const drawn = drawMoment(session, player, moment, width, harm?.client);
  if (!drawn) return null;
  const { headline, isWorking, props, picture } = drawn;
  // The page's headline has the harm, so a partition that reports no other trouble is only named.
  const isUntroubled = harm && isWorking && (moment.lost || !headline.tone);
  const repeatsCount = hasMeasuredHeadline && (moment.lost || moment.hasSkipsOrRepeats);
  const subject = view.name === "group" ? `the offsets of group ${moment.focus}` : `the replicas of ${moment.focus}`;
  const caption = moment.caption || (isUntroubled || repeatsCount ? subject : headline.text);
  const occasion = harm ? `${OCCASIONS[harm.kind] ?? "The worst moment"}, at` : "At";
  return [
    h("h2", { id: "moment-title" }, `${occasion} ${seconds(player.time - player.zero, 1)} s: ${caption}`),
    h("div", { ...props, id: "moment" }, picture),
  ];
}

/** @param {Session} session @param {Player} player @param {Child} links */
export function runButtons(session, player, links, hasWatch = true) {
  if (!player.frames.length) return h("p.next-steps", {}, NO_REPLAY.text, " ", NO_REPLAY.detail);
  const { harm } = player.summary ?? {};
  const lost = worstMoment(player)?.lost;
  const source = (player === session.other && session.changed) || session.source;
  /** @param {Place} place */
  const follow = (place) => {
    session.show("partition", place.partition);
    session.select(player.records.at(place)?.name ?? placeKey(place));
  };
  return h(
    "div.row.next-steps",
    {},
    hasWatch && button(harm ? "Watch from just before" : "Watch", () => session.watch(), "primary", { id: "watch" }),
    lost && button("Follow a lost record", () => follow(lost), "outline"),
    !lost &&
      harm &&
      (canFollow(session) || includedRun(source)?.diagram) &&
      button("Follow the messages", () => session.show("sequence", "harm"), "outline"),
    session.isChangeable &&
      !player.head.exercise &&
      button("Why?", () => openWhy(session, source, player.head.name), "outline"),
    h("span.grow"),
    links,
  );
}

/** @param {CheckText} check */
const checkLine = ({ statement, outcome }) => `${statement} ${outcome}`.trim();

/** Summaries that earlier releases saved have no short lines. @param {RunSummary} summary */
export const unexpectedLines = ({ short_checks: lines, checks }) =>
  lines ?? checks.filter((check) => !check.is_as_expected).map(checkLine);

/** @param {CheckText} check */
const checkItem = (check) =>
  h(
    `li.${check.is_as_expected ? "" : "loss"}`,
    {},
    checkLine(check),
    check.details.map((detail) => h("p.soft", {}, detail)),
  );

/** @param {Session} session @param {ObservedEvent[]} events */
const eventList = (session, events) =>
  h(
    "ol.events",
    {},
    events.map(({ at_s: at, kind, text, wait }) => {
      const label = [h("time", {}, `${at.toFixed(1)} s`), h("span", {}, text), wait && h("b.wait", {}, wait)];
      return h(
        "li",
        {},
        button(label, () => session.watch(Math.round(at * SECOND)), kind === "fault" ? "fault" : ""),
      );
    }),
  );

/** The account of the headline's harm, with the others folded. @param {Session} session @param {RunSummary} summary */
export function accountSection(session, { accounts = [] }) {
  if (!accounts.length) return null;
  const [[title, rows], ...others] = accounts;
  return h(
    "section",
    { id: "account" },
    h("h2", {}, title),
    eventList(session, rows),
    others.map(([heading, other]) => h("details", {}, h("summary", {}, heading), eventList(session, other))),
  );
}

/** A page that can simulate has buttons instead. @param {Session} session @param {RunSummary} summary */
function commandSection({ resultPlayer: { end } }, { why_command: why }) {
  const commands = [
    ["With", end?.changes?.join("  ")],
    ["To repeat the run:", end?.replay],
    ["To find the cause by experiment:", why],
  ];
  const lines = commands.flatMap(([label, text]) => (text ? h("p.replay", {}, `${label} `, h("code", {}, text)) : []));
  return !canSimulate && lines.length > 0 && h("section", { id: "commands" }, h("h2", {}, "This run"), lines);
}

/** @param {Session} session @param {string} suggested An item of a YAML list. */
function suggestedCheck(session, suggested) {
  const canAdd = session.isChangeable && !session.origin.answer;
  return h(
    "p.footnote",
    {},
    canAdd ? "This check would fail on such an outage: " : "To fail on such an outage, add this under expect: ",
    h("code", {}, suggested),
    canAdd && [" ", button("Add this check", () => draftOf(session)?.addCheck({ suggested }), "link")],
  );
}

/** @param {Session} session @param {RunSummary} summary */
export function runDetails(session, summary, { hasAccount = true } = {}) {
  const { checks, stories, events, outcomes, counts, suggested_check: suggested } = summary;
  const byImportance = checks.toSorted((a, b) => Number(b.is_notable) - Number(a.is_notable));
  return [
    lanes(summary.lanes),
    hasAccount && accountSection(session, summary),
    h(
      "section",
      {},
      h("h2", {}, "What was observed"),
      [...counts, ...outcomes, ...summary.obstacles.slice(FIRST_OBSTACLES)].map((line) => h("p", {}, line)),
      events && eventList(session, events),
      stories.map(([heading, story]) => [h("p.story", {}, heading), eventList(session, story)]),
    ),
    h(
      "section",
      { id: "checks" },
      h("h2", {}, "Checks"),
      h("ul.stated-checks", {}, byImportance.map(checkItem)),
      suggested && suggestedCheck(session, suggested),
    ),
    commandSection(session, summary),
  ];
}
