// Changes whose requests timed out. Each has a notice until it is dismissed, which is updated once the change is visible.

import { button, h } from "../draw/dom.js";
import { brokersOf } from "./brokers.js";

/** As in ui/console/outcomes.py. @typedef {{cause: string, remedy: string, change: string, confirmation: string, isConfirmed?: boolean}} Outcome */

/** A later cluster can have the same name. @param {Brokers} brokers */
const storageKey = (brokers) => `${brokers.path("outcome")}/${brokers.session.player.head.cluster_id}`;

/** @param {Brokers} brokers @returns {Outcome[]} */
const outcomesOf = (brokers) => JSON.parse(sessionStorage.getItem(storageKey(brokers)) ?? "[]");

/** The cluster that each notice first appeared on, and whether it had stopped. @type {WeakMap<Label, string>} */
const noticeOrigins = new WeakMap();

/** A notice ends when its cluster stops or is replaced. @param {Session} session */
function dropOutdatedNotice(session) {
  const { notice, player } = session;
  if (!notice) return;
  const origin = `${player.head.cluster_id} ${player.isComplete}`;
  if (!noticeOrigins.has(notice)) noticeOrigins.set(notice, origin);
  else if (noticeOrigins.get(notice) !== origin) session.notice = null;
}

/** Replaces what is stored about a change, or without `outcome` removes it. @param {Brokers} brokers @param {string} change @param {Outcome} [outcome] */
export function storeOutcome(brokers, change, outcome) {
  const others = outcomesOf(brokers).filter((one) => one.change !== change);
  sessionStorage.setItem(storageKey(brokers), JSON.stringify(outcome ? [...others, outcome] : others));
  brokers.changed();
}

/** @param {Session} session */
export function outcomeNotices(session) {
  if (!session.source.cluster) return [];
  dropOutdatedNotice(session);
  if (session.player.isComplete) return [];
  const brokers = brokersOf(session);
  return outcomesOf(brokers).map((outcome) => {
    const { cause, remedy, change, confirmation, isConfirmed } = outcome;
    if (!isConfirmed && brokers.poll("outcome", { change }, change).value?.is_visible) {
      brokers.forget(change);
      storeOutcome(brokers, change, { ...outcome, isConfirmed: true });
    }
    return h(
      `p.notice.${isConfirmed ? "" : "fault"}`,
      { role: "alert" },
      isConfirmed ? confirmation : `${cause} ${remedy} This page keeps checking.`,
      button("Dismiss", () => storeOutcome(brokers, change), "link"),
    );
  });
}
