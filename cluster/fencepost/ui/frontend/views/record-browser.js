// Browses and sends the records of a live cluster, below the Topic view.

import { explain, request } from "../app/backend.js";
import { button, h, onSubmit, table } from "../draw/dom.js";
import { count } from "../format.js";
import { placeKey } from "../model/records.js";
import { numberOf, partitionOf, placeIn } from "../model/state.js";
import { content, notationSwitch } from "./inspector.js";

/** @typedef {{text: string, hex: string, note: string} | null} Field */
/** @typedef {{partition: number, offset: number, timestamp: number, key: Field, value: Field, headers: {name: string, value: Field}[]}} StoredRecord */

const PAGE = 8;
const REFRESH_MS = 1000;
const browser = {
  query: "",
  isLoading: false,
  registry: "",
  problem: "",
  sendStatus: "",
  partition: "",
  /** @type {{topic: string, status: string, records: StoredRecord[]} | null} */ search: null,
  /** @type {StoredRecord[]} */ records: [],
};

/** @param {Session} session */
const endpoint = (session) => `api/clusters/${encodeURIComponent(session.source.cluster ?? "")}/records`;

/** @param {Session} session @param {string} query @param {string} partition */
async function load(session, query, partition) {
  Object.assign(browser, { query, isLoading: true });
  try {
    Object.assign(browser, {
      records: (await request(`${endpoint(session)}?${query}`)).records,
      problem: "",
      partition,
    });
  } catch (error) {
    Object.assign(browser, { records: [], problem: explain(error), query: "" });
  }
  session.update();
  setTimeout(() => {
    browser.isLoading = false;
    session.update();
  }, REFRESH_MS);
}

/** @param {Session} session @param {string} topic @param {Record<string, string>} fields */
async function send(session, topic, { key, value, headers }) {
  browser.sendStatus = "Sending…";
  session.update();
  try {
    const { partition, offset } = await request(endpoint(session), {
      topic,
      key: key || null,
      value,
      headers: headers ? headers.split(",") : [],
    });
    browser.sendStatus = `Stored in partition ${partition} at offset ${offset}.`;
    session.select(placeKey(placeIn(partitionOf(session.player.latest, `${topic}-${partition}`), offset)));
  } catch (error) {
    browser.sendStatus = explain(error);
  }
  session.update();
}

/** @param {Session} session @param {string} topic @param {string} text */
async function find(session, topic, text) {
  const search = { topic, status: "Searching…", records: [] };
  browser.search = text ? search : null;
  session.update();
  if (!text) return;
  try {
    const query = new URLSearchParams({ topic, text, registry: browser.registry });
    const { records, matches, searched } = await request(`${endpoint(session)}/search?${query}`);
    const shown = matches > records.length ? `; ${records.length} are shown` : "";
    Object.assign(search, { records, status: `${matches} of the newest ${count(searched)} match${shown}.` });
  } catch (error) {
    search.status = explain(error);
  }
  session.update();
}

/** @param {Field} field */
const fieldText = (field) =>
  field
    ? [content(field.text, field.hex), field.note && h("span.soft", {}, ` ${field.note}`)]
    : h("span.soft", {}, "null");

/** @param {Scene} scene @param {string[]} partitions @param {Place | undefined} selected */
export function recordBrowser({ session, get, focus }, partitions, selected) {
  const name = selected?.partition ?? partitions.find((one) => partitionOf(get, one).hw) ?? partitions[0];
  if (!name) return null;
  const partition = partitionOf(get, name);
  const end = Math.min(partition.hw, selected ? selected.offset + 1 : Infinity);
  const first = Math.max(partition.log.start, end - PAGE);
  const query = String(
    new URLSearchParams({
      topic: focus,
      partition: String(numberOf(name)),
      first: String(first),
      end: String(end),
      registry: browser.registry,
    }),
  );
  if (query !== browser.query && !browser.isLoading) load(session, query, name);
  /** @param {number} offset */
  const goTo = (offset, within = partition) => {
    browser.search = null;
    session.select(placeKey(placeIn(within, Math.max(0, Math.min(offset, within.hw - 1)))));
  };
  const search = browser.search?.topic === focus ? browser.search : null;
  const rows = (search?.records ?? (browser.partition === name ? browser.records : []))
    .toReversed()
    .map((record) => [
      search ? `${focus}-${record.partition}@${record.offset}` : String(record.offset),
      new Date(record.timestamp).toLocaleTimeString(),
      fieldText(record.key),
      fieldText(record.value),
      record.headers.map((header) => h("div", {}, `${header.name}=`, fieldText(header.value))),
    ]);
  /** @param {string} label @param {string} field @param {Props} props */
  const input = (label, field, props = {}) =>
    h("label", {}, `${label} `, h("input", { name: field, autocomplete: "off", ...props }));
  return h(
    "section.card.browser",
    {},
    h(
      "form.row",
      { onsubmit: onSubmit((fields) => send(session, focus, fields)) },
      input("Key", "key", { size: 10 }),
      input("Value", "value", { size: 28 }),
      input("Headers", "headers", { size: 14, placeholder: "a=1,b=2" }),
      h("button.outline", {}, "Send record"),
      h("span", { role: "status" }, browser.sendStatus),
    ),
    h(
      "div.row",
      {},
      h("h2.grow", { "aria-live": "polite" }, search?.status ?? `Records of ${name}`),
      h(
        "form",
        { role: "search", onsubmit: onSubmit(({ text }) => find(session, focus, text)) },
        input("Find", "text", { type: "search", size: 16 }),
      ),
      button("Older", () => goTo(first - 1), "link", { disabled: first <= partition.log.start }),
      button("Newer", () => goTo(end + PAGE - 1), "link", { disabled: end >= partition.hw }),
      notationSwitch(session),
    ),
    h(
      "div",
      {},
      browser.problem
        ? h("p.loss", {}, browser.problem)
        : rows.length
          ? table(["Offset", "Time", "Key", "Value", "Headers"], rows)
          : h("p.soft", {}, browser.isLoading ? "Loading…" : "No records."),
    ),
    h(
      "form.row",
      {
        onsubmit: onSubmit((fields) => {
          browser.registry = fields.registry.trim();
          goTo(
            fields.offset ? Number(fields.offset) : Infinity,
            fields.partition ? partitionOf(get, `${focus}-${Number(fields.partition)}`) : partition,
          );
        }),
      },
      input("Partition", "partition", { type: "number", min: 0, max: partitions.length - 1 }),
      input("Offset", "offset", { type: "number", min: 0 }),
      input("Schema registry", "registry", { placeholder: "http://localhost:8081" }),
      h("button.outline", {}, "Show"),
    ),
  );
}
