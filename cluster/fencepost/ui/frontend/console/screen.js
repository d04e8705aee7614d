// The Messages and Offsets views. They show the present of a live cluster, read from its brokers, so they have no playhead.

import { button, h } from "../draw/dom.js";
import { isInternal, topicOf } from "../model/state.js";
import { groupView } from "../views/group.js";
import { topicView } from "../views/topic.js";
import { brokersOf, perSession } from "./brokers.js";
import { problemList } from "./controls.js";
import { groupPage, lagText } from "./groups.js";
import { recordPanel } from "./record-panel.js";
import { openCreate } from "./topic-dialogs.js";
import { TopicPage } from "./topic-page.js";

/** It shares its selected topic with the Topic view. `consoleScreen` takes the place of a drawing. @type {View} */
export const messagesView = { ...topicView, name: "messages", title: "Messages" };
/** @type {View} */
export const offsetsView = { ...groupView, name: "offsets", title: "Offsets and members" };

/** @param {View} view */
export const isConsoleView = (view) => view === messagesView || view === offsetsView;

const shownIn = perSession(() => ({ page: /** @type {TopicPage | null} */ (null) }));

/** A long name wraps after its separators. @param {string} name */
const breakable = (name) => name.split(/(?<=[._-])/).map((part) => [part, h("wbr", {})]);

/** @param {Session} session @param {string} name @param {Child} figure @param {Child} remark */
const listItem = (session, name, figure, remark = null) =>
  h(
    "li",
    {},
    button([h("span.grow", {}, breakable(name), remark), figure], () => session.show(session.view.name, name), "", {
      "aria-current": name === session.focus() && "true",
    }),
  );

/** @param {string} title @param {Child} corner @param {Child} items @param {string[]} problems */
const sidebar = (title, corner, items, problems) =>
  h(
    "section.lists",
    { "aria-label": `List of ${title.toLowerCase()}` },
    h("div", {}, h("div.row", {}, h("h2.grow", {}, title), corner), h("ul", {}, items), problemList(problems)),
  );

/** @param {string} text @param {string} detail */
const emptyPage = (text, detail) => [h("h1", { id: "headline" }, text), h("p.soft", {}, detail)];

/** @param {Session} session */
function messagesScreen(session) {
  const brokers = brokersOf(session);
  const { topics, problems, brokers: brokerCount } = brokers.listing;
  const shown = shownIn(session);
  const topic = session.focus();
  if (topic && !session.fragment.has("topic")) session.show("messages", topic); // or it would follow the busiest
  const isRestored = shown.page && shown.page.search !== session.search;
  if (isRestored || topic !== (shown.page?.topic ?? "")) {
    shown.page?.pager.cancel();
    if (shown.page && !isRestored) {
      session.search = {};
      session.save();
    }
    shown.page = topic ? new TopicPage(brokers, topic) : null;
  }
  const place = session.player.records
    .find(session.selected)
    .places.findLast((one) => topicOf(one.partition) === topic);
  const create = () => openCreate(brokers, (name) => session.show("messages", name));
  return [
    sidebar(
      "Topics",
      button("New", create, "link", { "aria-label": "New topic", disabled: !brokerCount }),
      topics
        .filter(({ name }) => session.internal || !isInternal(name))
        .map(({ name, partitions, replicas }) =>
          listItem(session, name, h("span.soft", { title: "partitions × replicas" }, `${partitions} × ${replicas}`)),
        ),
      brokerCount ? [] : problems,
    ),
    h("section.subject", {}, shown.page?.render() ?? emptyPage("There are no topics yet.", "Create one with New.")),
    place && h("section.card.selected-record", { "aria-label": "Selected record" }, recordPanel(brokers, place)),
  ];
}

/** @param {Session} session */
function offsetsScreen(session) {
  const brokers = brokersOf(session);
  const { groups, problems } = brokers.listing;
  const group = session.focus();
  return [
    sidebar(
      "Groups",
      h("span.soft", {}, groups.length > 0 && "lag"),
      groups.map(({ name, members, lag }) =>
        listItem(session, name, h("span", {}, lagText(lag)), !members.length && h("span.soft", {}, " empty")),
      ),
      problems,
    ),
    h(
      "section.subject",
      {},
      group
        ? groupPage(brokers, group)
        : emptyPage("There are no groups yet.", "A consumer with a group.id creates one."),
    ),
  ];
}

/** @param {Session} session */
export const consoleScreen = (session) =>
  h("div.console", { id: "console" }, session.view === messagesView ? messagesScreen(session) : offsetsScreen(session));
