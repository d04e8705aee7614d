// The record inspector of the Topic view, for records that the trace describes.

import { button, h } from "../draw/dom.js";
import { count, seconds } from "../format.js";
import { murmur2 } from "../model/murmur2.js";
import { placeKey } from "../model/records.js";
import { numberOf, partitionOf, placeIn } from "../model/state.js";

let showsHex = false;

/** @param {string} text */
const hexOf = (text) => [...new TextEncoder().encode(text)].map((byte) => byte.toString(16).padStart(2, "0")).join("");

/** A key or value in the chosen notation. @param {string} text */
export const content = (text, hex = hexOf(text)) => h("code", {}, showsHex ? hex.replace(/../g, "$& ") : text);

/** @param {Session} session */
export function notationSwitch(session) {
  return [false, true].map((isHex) =>
    button(
      isHex ? "Hex" : "Text",
      () => {
        showsHex = isHex;
        session.update();
      },
      "tab",
      { "aria-pressed": String(showsHex === isHex) },
    ),
  );
}

/** @param {Scene} scene @param {Place} place @param {number} partitions */
export function inspector({ player, session, get }, place, partitions) {
  const record = player.records.at(place);
  const batch = player.records.batchAt(place);
  const preview = batch?.first === place.offset ? batch : undefined;
  const key = record ? record.key : preview?.key;
  const value = record ? record.decoded || record.name : preview?.value;
  const partition = partitionOf(get, place.partition);
  const index = numberOf(place.partition);
  /** @param {string} label @param {number} offset */
  const neighbour = (label, offset) => {
    const next = placeIn(partition, offset);
    return button(label, () => session.select(player.records.at(next)?.name ?? placeKey(next)), "link", {
      disabled: offset < partition.log.start || offset >= partition.log.end,
    });
  };
  const time = record?.sent ?? batch?.t;
  /** @type {Record<string, Child>} */
  const fields = {
    Key: key ? content(key) : value ? "none" : "not traced",
    [record ? "Value" : "Start of the value"]: record?.tombstone
      ? "null (tombstone)"
      : value
        ? content(value, record?.payload || undefined)
        : "not traced",
    Size: record?.size ? count(record.size, "byte") : "",
    Headers: record && (record.headers?.length ? h("code", {}, record.headers.join(", ")) : "none"),
    Offset: String(place.offset),
    Sent: time !== undefined && `${seconds(time - player.zero)} s by ${record?.client ?? batch?.client}`,
    Partition: [
      String(index),
      key &&
        partitions > 1 &&
        murmur2(key) % partitions === index &&
        h("code.soft", {}, ` murmur2(key) = ${murmur2(key)}, % ${partitions} = ${index}`),
    ],
    "Stored bytes":
      !showsHex && record?.decoded && record.payload && h("code", {}, record.payload.replace(/../g, "$& ")),
  };
  return h(
    "section.card.inspector",
    {},
    h(
      "div.row",
      {},
      h("h2", {}, session.selected ? "Selected record" : "Newest record"),
      h("span.soft.grow", {}, "Click any record to inspect it."),
      neighbour("Older", place.offset - 1),
      neighbour("Newer", place.offset + 1),
      notationSwitch(session),
    ),
    h(
      "dl.fields",
      {},
      Object.entries(fields).map(([name, text]) => text && h("div", {}, h("dt", {}, name), h("dd", {}, text))),
    ),
  );
}
