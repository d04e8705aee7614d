// A group's members and lag, and the dialog that resets its offsets.

import { button, h, table } from "../draw/dom.js";
import { count, listed, number } from "../format.js";
import { isInternal } from "../model/state.js";
import { openAction } from "./action-dialog.js";
import { brokersOf } from "./brokers.js";
import { anHourAgo, labelled, numberOrNull, partitionOptions, positionInput, positionOf, select } from "./controls.js";
import { samplesOf, stopSamplesButton } from "./samples.js";

const TARGETS = [
  ["earliest", "The oldest record"],
  ["latest", "The end"],
  ["offset", "An offset"],
  ["time", "A time"],
];

/** @param {number | null} lag */
export const lagText = (lag) => (lag === null ? "–" : number(lag));

/** @param {{partition: number, from: number | null, to: number}} move */
function moveRow({ partition, from, to }) {
  const offsets = count(Math.abs(to - (from ?? 0)), "offset");
  const effect =
    from === null
      ? "starts there"
      : to < from
        ? `reads ${offsets} again`
        : to > from
          ? h("b.loss", {}, `skips ${offsets}`)
          : "none";
  return [String(partition), String(from ?? "none"), String(to), effect];
}

/** @param {Brokers} brokers @param {{group?: string, topic?: string, partition?: string, to?: string, offset?: string}} given */
export function openReset(brokers, given) {
  const { session } = brokers;
  const { groups, topics: all } = brokers.listing;
  const topics = all.filter(({ name }) => name === given.topic || !isInternal(name));
  const form = {
    partition: "",
    to: "earliest",
    offset: "0",
    time: anHourAgo(),
    ...given,
    group: given.group ?? groups[0]?.name,
    topic: given.topic ?? topics[0]?.name,
  };
  const partitionCount = () => topics.find(({ name }) => name === form.topic)?.partitions ?? 0;
  const scope = () => (form.partition === "" ? form.topic : `${form.topic}-${form.partition}`);
  function otherTopicsText() {
    const read = groups.find(({ name }) => name === form.group)?.offsets.map(({ topic }) => topic);
    const others = [...new Set(read)].filter((topic) => topic !== form.topic);
    return others.length ? `Its offsets in ${listed(others, 4)} stay as they are.` : "";
  }
  openAction(brokers, {
    title: "Reset a group's offsets",
    route: "reset-group",
    verb: "Reset offsets",
    isDestructive: true,
    fields(_, preview) {
      if (Number(form.partition) >= partitionCount()) form.partition = "";
      const position = positionInput(form, form.to, "reset-");
      return [
        h(
          "div.row",
          {},
          labelled(
            "Group",
            select(
              form,
              "group",
              groups.map(({ name }) => [name]),
            ),
          ),
          labelled(
            "Topic",
            select(
              form,
              "topic",
              topics.map(({ name }) => [name]),
            ),
          ),
          labelled("Partition", select(form, "partition", partitionOptions(partitionCount(), "All partitions"))),
          labelled("Move to", select(form, "to", TARGETS)),
          position && labelled(String(position.props["aria-label"]), position),
        ),
        preview?.obstacle &&
          samplesOf(session)?.some(({ group }) => group === form.group) &&
          stopSamplesButton(session),
        preview && table(["Partition", "Now", "Afterwards", "Effect"], preview.moves.map(moveRow), { class: "ruled" }),
        preview && otherTopicsText() && h("p", {}, otherTopicsText()),
      ];
    },
    body() {
      const { group, topic, to } = form;
      const isComplete = topic && (to === "offset" || to === "time" ? form[to] : true);
      return isComplete
        ? { group, topic, to, partition: numberOrNull(form.partition), at: positionOf(form, to) }
        : null;
    },
    confirms: ({ moves }) => ({
      previewed: Object.fromEntries(moves.map((/** @type {Json} */ { partition, to }) => [partition, to])),
    }),
    done: () => `Reset the offsets of ${form.group} in ${scope()}. ${otherTopicsText()}`.trim(),
  });
}

/** @param {Session} session @param {string} group */
export function resetButton(session, group) {
  const brokers = brokersOf(session);
  const listed = brokers.listing.groups.find(({ name }) => name === group);
  const open = () => openReset(brokers, { group, topic: listed?.offsets[0]?.topic });
  return button("Reset offsets…", open, "outline", { disabled: !listed });
}

/** @param {Brokers} brokers @param {string} name */
export function groupPage(brokers, name) {
  const group = brokers.listing.groups.find((one) => one.name === name);
  const headline = h("h1", { id: "headline" }, name);
  if (!group) return [headline, h("p.soft", {}, "No available coordinator has this group.")];
  const { members, offsets, state, protocol, lag } = group;
  const labels = members.map(({ client }, i) => `${i + 1}. ${client || "no client ID"}`);
  const offsetRows = offsets.map(({ topic, partition, committed, end, lag }) => [
    `${topic}-${partition}`,
    String(committed ?? "none"),
    String(end ?? "no leader"),
    lagText(lag),
    listed(labels.filter((_, i) => members[i].partitions.includes(`${topic}-${partition}`))) || "–",
  ]);
  const memberRows = members.map(({ id, host, partitions }, i) => [
    labels[i],
    host,
    listed(partitions, 6) || "none",
    h("code", {}, id),
  ]);
  return [
    h(
      "div.row",
      {},
      headline,
      h("span.soft.grow", {}, `${state}, ${protocol} protocol${lag === null ? "" : `, lag ${number(lag)}`}`),
      resetButton(brokers.session, name),
    ),
    h(
      "div.scrolls",
      { id: "group-tables", tabindex: 0 },
      h("h2", {}, "Offsets"),
      table(["Partition", protocol === "share" ? "Start" : "Committed", "End", "Lag", "Member"], offsetRows, {
        class: "ruled",
      }),
      h("h2", {}, count(members.length, "member")),
      members.length > 0 && table(["Client ID", "Host", "Partitions", "Member ID"], memberRows, { class: "ruled" }),
    ),
  ];
}
