// The selected record: its content, the replicas that hold it, and where each group stands.

import { button, h } from "../draw/dom.js";
import { count } from "../format.js";
import { holds, numberOf, partitionOf, topicOf } from "../model/state.js";
import { copyButton, FORMATS, problemList, timeText } from "./controls.js";
import { openReset } from "./groups.js";
import { openSend } from "./send-dialog.js";

/** @type {Record<string, string>} */
const REMARKS = {
  deleted: "It was deleted from the start of the log.",
  beyond: "The leader serves no record at this offset: it is not replicated yet, or it was lost.",
  uncommitted:
    "The leader has stored it, but it is not committed. It can be read once enough replicas are in sync and have it.",
  replaced: "It was lost. The leader has another record at this offset.",
  compacted: "Compaction has removed it.",
  marker: "This offset holds the marker that ends a transaction. Consumers never receive it.",
  aborted: "Its transaction was aborted, so read_committed consumers skip it.",
  open: "Its transaction is still open, so read_committed consumers wait for it.",
};
/** @type {Record<string, string>} */
const COPIES = { stored: "✔ stored", replaced: "has another record there", compacted: "removed by compaction" };

let showsHex = false;

/**
 * A replica serves nothing while it is down, and nothing above its high watermark. Its last report decides then.
 * @param {Replica} replica @param {Place} place @param {string | undefined} served @param {boolean} isLost
 */
function copyText(replica, place, served, isLost) {
  if (replica.up && !served) return "…";
  if (replica.up && served && served in COPIES) return COPIES[served];
  if (Number.isNaN(replica.epoch)) return "unknown";
  if (place.offset < replica.start) return "deleted";
  if (holds(replica, place)) return replica.up && served === "absent" ? COPIES.stored : "stored when last seen";
  return place.offset < replica.end ? COPIES.replaced : isLost ? "does not have it" : "not copied yet";
}

/** @param {ListedGroup} group @param {Place} place */
function standing({ offsets, protocol }, { partition, offset }) {
  const committed = offsets.find((one) => `${one.topic}-${one.partition}` === partition)?.committed ?? null;
  if (committed === null) return "no committed offset";
  if (protocol === "share") return committed > offset ? "is past it" : `has finished all before offset ${committed}`;
  if (committed === offset) return "resumes at it";
  return committed > offset ? "committed past it" : `${count(offset - committed, "offset")} before it`;
}

/** @param {Child[][]} rows */
const pairs = (rows) =>
  h(
    "table.ruled.pairs",
    {},
    rows.map(([name, value]) => h("tr", {}, h("th", { scope: "row" }, name), h("td", {}, value))),
  );

/** @param {WholeField} field */
const shown = (field) => (showsHex ? field.hex : field.text) ?? "";

/** @param {WholeField} field */
const isBinary = ({ format, draft }) => !format && draft.format === "hex";

/** @param {WholeField} field */
function kindOf(field) {
  const { format, message, draft } = field;
  if (!format) return isBinary(field) ? "Binary" : "Text";
  const schema = draft.schema_id ? `schema ${draft.schema_id}` : "schema named in a header";
  return `${FORMATS[format]}${message ? ` ${message}` : ""}, ${schema}`;
}

/** @param {WholeField} field */
const inline = (field) =>
  field.bytes
    ? [isBinary(field) && h("i", {}, "binary "), h("bdi.verbatim", {}, shown(field))]
    : h("i", {}, field.bytes === 0 ? "empty" : "null");

/** @param {Session} session @param {WholeRecord} record */
function content(session, { key, value, headers, timestamp, transaction }) {
  const toggleHex = () => {
    showsHex = !showsHex;
    session.update();
  };
  return [
    transaction in REMARKS && h("p.bold", {}, REMARKS[transaction]),
    value.bytes === undefined
      ? h("p", {}, h("b", {}, "Tombstone."), " Its value is null. In a compacted topic, it deletes its key.")
      : [
          h("pre", { tabindex: 0 }, shown(value)),
          h(
            "p.soft",
            {},
            `${kindOf(value)}, ${count(value.bytes, "byte")}. `,
            button(showsHex ? "Hide bytes" : "Show bytes", toggleHex, "link"),
          ),
        ],
    [value, key].map(({ problem }) => problem && h("p", {}, problem)),
    h("p.soft", {}, "Key ", inline(key)),
    headers.map(([name, field]) => h("p.soft", {}, `Header ${name}: `, inline(field))),
    h("p.soft", {}, `Time ${timeText(timestamp, true)}`),
  ];
}

/** @param {Brokers} brokers @param {Place} place */
export function recordPanel(brokers, place) {
  const { session, registry, listing } = brokers;
  const [topic, partition] = [topicOf(place.partition), numberOf(place.partition)];
  /** @type {{value: WholeRecord | undefined, problem: string}} */
  const { value: found, problem } = brokers.poll("record", { ...place, topic, partition, registry });
  const served = brokers.poll("copies", { ...place, topic, partition });
  const record = found?.absence ? undefined : found;
  const { replicas, leader } = partitionOf(session.player.latest, place.partition);
  const isOnLeader = replicas.some((replica) => replica.node === leader && holds(replica, place));
  const absence = found?.absence === "beyond" && isOnLeader ? "uncommitted" : found?.absence;
  const isLost = Boolean(absence) && absence !== "uncommitted";
  const readers = listing.groups.filter((group) => group.offsets.some((one) => one.topic === topic));
  const move = {
    group: readers[0]?.name,
    topic,
    partition: String(partition),
    to: "offset",
    offset: String(place.offset),
  };
  return [
    h(
      "div.row",
      {},
      h("h2.grow", {}, `${place.partition}@${place.offset}`),
      button("Close", () => session.select(""), "link.soft"),
    ),
    problemList([problem]),
    h("div", {}, record ? content(session, record) : h("p", {}, absence ? REMARKS[absence] : !problem && "Loading…")),
    h("h3", {}, "Where it is"),
    pairs(
      replicas.map((replica) => [
        [
          h("span.link", session.target(replica.node), replica.node),
          replica.node === leader && ", leader",
          !replica.up && h("span.fault", {}, ` ${replica.state}`),
        ],
        copyText(replica, place, served.problem ? "unknown" : served.value?.copies[replica.node], isLost),
      ]),
    ),
    h("h3", {}, "Groups"),
    readers.length
      ? pairs(readers.map((group) => [group.name, standing(group, place)]))
      : h("p.soft", {}, listing.brokers && !listing.problems.length ? `No group reads ${topic}.` : "Not known now."),
    h(
      "div.row.record-actions",
      {},
      record && [
        button("Edit and resend", () => openSend(brokers, topic, "", { ...record, partition }), "plain", {
          disabled: !brokers.schemas(topic),
        }),
        copyButton(
          session,
          showsHex || record.value.draft.format === "hex" ? shown(record.value) : record.value.draft.text,
        ),
        button("Move a group to here…", () => openReset(brokers, move), "plain", { disabled: !listing.groups.length }),
      ],
    ),
  ];
}
