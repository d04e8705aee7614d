// The table of records, in the Messages view and below the Topic view.

import { button, h } from "../draw/dom.js";
import { count } from "../format.js";
import { placeKey } from "../model/records.js";
import { deletionTime, numberOf } from "../model/state.js";
import { brokersOf, perSession } from "./brokers.js";
import { problemList, timeText } from "./controls.js";
import { Pager } from "./pager.js";

const COLUMNS = ["Time", "Partition", "Offset", "Key", "Value"];
/** @type {Record<string, string>} */ const TRANSACTIONS = { aborted: "aborted", open: "uncommitted" };
const PREVIEW_ROWS = 6;

/** @param {string} text @param {string} wanted */
function highlighted(text, wanted) {
  if (!wanted) return text;
  const pattern = new RegExp(`(${wanted.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")})`, "iu");
  return text.split(pattern).map((part, i) => (i % 2 ? h("mark", {}, part) : part));
}

/** @param {Excerpt} field @param {string} wanted @param {Child} ifNull */
function fieldCell(field, wanted, ifNull) {
  if (!field) return ifNull;
  if (!field.bytes) return h("i.soft", {}, "empty");
  return [
    field.is_binary && h("b.tag", { title: field.problem || undefined }, `binary, ${count(field.bytes, "byte")} `),
    highlighted(field.text, wanted),
  ];
}

/** @param {Session} session @param {string} topic @param {MessageRow[]} rows @param {(place: string) => void} select */
export function messageTable(session, topic, rows, select, wanted = "") {
  /** @param {MessageRow} row */
  const rowOf = ({ partition, offset, epoch, timestamp, transaction, key, value }) => {
    const place = placeKey({ partition: `${topic}-${partition}`, offset, epoch });
    const remark = TRANSACTIONS[transaction];
    return h(
      `tr.${remark ? "soft" : ""}`,
      { onclick: () => select(place), "aria-current": place === session.selected && "true" },
      h("td", {}, timeText(timestamp)),
      h("td", {}, String(partition)),
      h(
        "td",
        {},
        h("button", { type: "button", "aria-label": `Offset ${offset} of ${topic}-${partition}` }, String(offset)),
      ),
      h("td", {}, h("div", {}, fieldCell(key, wanted, h("i.soft", {}, "null")))),
      h(
        "td",
        {},
        h("code", {}, remark && h("b.tag", {}, `${remark} `), fieldCell(value, wanted, h("b.tag", {}, "tombstone"))),
      ),
    );
  };
  return h(
    "table.ruled.messages",
    { "aria-label": `Records of ${topic}` },
    h(
      "thead",
      {},
      h(
        "tr",
        {},
        COLUMNS.map((name) => h("th", { scope: "col" }, name)),
      ),
    ),
    h("tbody", {}, rows.map(rowOf)),
  );
}

const previewOf = perSession((session) => new Pager(brokersOf(session)));

/** A topic's newest records, or those up to the one selected in the drawing. @param {Scene} scene @param {Place | undefined} selected */
export function newestRecords({ session, focus: topic }, selected) {
  const pager = previewOf(session);
  const within = selected && { [numberOf(selected.partition)]: [0, selected.offset + 1] };
  pager.show({ topic, size: PREVIEW_ROWS, within }, true, String(deletionTime(session.player, `${topic}-0`)));
  const open = (place = session.selected) => {
    session.select(place);
    session.show("messages", topic);
  };
  return h(
    "section.card",
    {},
    h(
      "div.row",
      {},
      h("h2.grow", {}, selected ? `${selected.partition} up to offset ${selected.offset}` : "Newest records"),
      button("Search and send records", () => open(), "link"),
    ),
    problemList([pager.problem, ...(pager.page?.problems ?? [])]),
    messageTable(session, topic, pager.page?.rows ?? [], open),
  );
}
