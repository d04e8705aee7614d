// The middle of the Messages view: a topic's title, the search and its filters, and one page of records.

import { button, h, onSubmit } from "../draw/dom.js";
import { count, number } from "../format.js";
import { sum } from "../model/arrays.js";
import { deletionTime, numberOf, partitionOf, partitionsOf } from "../model/state.js";
import {
  anHourAgo,
  FORMATS,
  input,
  numberOrNull,
  partitionOptions,
  positionInput,
  positionOf,
  problemList,
  select,
} from "./controls.js";
import { messageTable } from "./message-table.js";
import { Pager } from "./pager.js";
import { openSend } from "./send-dialog.js";
import { openConfigs, openSchemas } from "./topic-dialogs.js";

const STARTS = ["newest", "oldest", "offset", "time"].map((start) => [start, `From: ${start}`]);
const TYPING_MS = 300;
const DEFAULTS = { text: "", partition: "", start: "newest", offset: "0", follow: "" };

let opened = 0;

export class TopicPage {
  /** A new ID replaces the form's fields, which would otherwise keep what was typed. */ #id = `filters-${++opened}`;
  #form;
  /** The form as of the last pause in typing. */ #applied;
  #timer = 0;
  /** The sum of the high watermarks when the first page was requested. */ #end = 0;

  /** @param {Brokers} brokers @param {string} topic */
  constructor(brokers, topic) {
    this.brokers = brokers;
    this.topic = topic;
    this.pager = new Pager(brokers);
    this.search = brokers.session.search;
    this.#form = { ...DEFAULTS, time: anHourAgo(), ...this.search };
    this.#applied = { ...this.#form };
  }

  get #follows() {
    return Boolean(this.#applied.follow);
  }

  render() {
    const { brokers, topic, pager } = this;
    const { session } = brokers;
    const { text, partition, start } = this.#applied;
    const partitions = partitionsOf(session.player.latest, topic);
    const schemas = brokers.schemas(topic);
    const query = { topic, text, start, partition: numberOrNull(partition), at: positionOf(this.#applied, start) };
    const states = partitions.map((name) => partitionOf(session.player.latest, name));
    // Following keeps earlier matches, so it starts again when records are removed.
    const removals = this.#follows && states.map(({ log }) => [log.start, log.compacted?.end]);
    const version = [brokers.recordsRevision, schemas?.registry, removals, deletionTime(session.player, partitions[0])];
    if (schemas) pager.show(query, this.#follows, version.join(" "));
    const end = sum(states.map(({ hw }) => hw));
    const isEmpty = pager.page?.is_done && !pager.page.rows.length && !pager.trail.length && !text;
    if (isEmpty && end > this.#end) pager.turnTo([]); // nothing is being read, so new records disturb nobody
    if (!pager.page && !pager.trail.length) this.#end = end;
    const starts = new Map(states.map(({ name, log }) => [numberOf(name), log.start]));
    const rows = (pager.page?.rows ?? []).filter((row) => row.offset >= (starts.get(row.partition) ?? 0));
    return [
      this.#title(schemas, rows),
      this.#filters(partitions.length),
      problemList([
        pager.problem,
        ...(pager.page?.problems ?? []),
        ...pager.omissions.flat().map((text) => `${text} Refresh to include it.`),
      ]),
      h(
        "div.scrolls",
        {},
        messageTable(session, topic, rows, (place) => session.select(place), text),
      ),
      h("div.row.soft", { id: "paging" }, h("span", { role: "status" }, this.#status()), this.#links(end > this.#end)),
    ];
  }

  #apply() {
    clearTimeout(this.#timer);
    const { session } = this.brokers;
    const form = this.#form;
    if (form.start !== "newest") form.follow = "";
    this.#applied = { ...form };
    if (session.search !== this.search) return; // another page has replaced this one
    /** @type {Record<string, string>} */ const defaults = {
      ...DEFAULTS,
      time: form.start === "time" ? "" : form.time,
    };
    const changed = Object.entries(form).filter(([name, value]) => value !== defaults[name]);
    this.search = session.search = Object.fromEntries(changed);
    session.save();
  }

  /** @param {TopicSchemas | undefined} schemas @param {MessageRow[]} rows */
  #title(schemas, rows) {
    const { brokers, topic } = this;
    const subject = schemas?.value ?? schemas?.key;
    const hasIds = rows.some((row) => row.value?.has_schema_id);
    const needsChoice = schemas && !schemas.registry && (hasIds || schemas.running.length > 0);
    const warning = needsChoice
      ? "This cluster has no schema registry, so the record is stored as typed. To use one, choose it under Schemas."
      : hasIds && !schemas?.value
        ? `Records here have schema IDs, but no subject ${topic}-value was found. To use a record's schema, edit and resend it.`
        : "";
    const label = subject
      ? `${subject.subject} v${subject.version}`
      : schemas?.problem || needsChoice
        ? "Schemas: choose a registry"
        : "Schemas";
    return h(
      "div.row",
      {},
      h("h1", { id: "headline" }, topic),
      h(
        "span.soft.grow",
        {},
        subject && `${FORMATS[subject.format]}, `,
        schemas && button(label, () => openSchemas(brokers, topic, schemas), "link"),
      ),
      button("Configs", () => brokers.session.report("Loading…", openConfigs(brokers, topic)), "plain"),
      button("Send a record", () => openSend(brokers, topic, warning), "primary", { disabled: !schemas }),
    );
  }

  /** @param {number} partitions */
  #filters(partitions) {
    const form = this.#form;
    /** @param {Event} event */
    const oninput = ({ target }) => {
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => this.#apply(), target instanceof HTMLSelectElement ? 0 : TYPING_MS);
    };
    const search = () => {
      this.#apply();
      this.brokers.changed();
    };
    const toggleFollow = () => {
      form.follow = this.#follows ? "" : "1";
      form.start = "newest";
      this.#apply();
    };
    return h(
      "form.row.filters",
      { id: this.#id, role: "search", oninput, onsubmit: onSubmit(search) },
      input(form, "text", { type: "search", "aria-label": "Search", placeholder: "Search keys, values and headers" }),
      h("button", { hidden: true }), // Enter submits a form with several inputs only if it has this
      select(form, "partition", partitionOptions(partitions, "All partitions"), { "aria-label": "Partitions" }),
      select(form, "start", STARTS, { "aria-label": "From" }),
      h("span", {}, positionInput(form, form.start, "from-")),
      button([h("span", { "aria-hidden": "true" }, "● "), "Follow"], toggleFollow, "plain", {
        "aria-pressed": String(this.#follows),
      }),
    );
  }

  #status() {
    const { page, totals, trail, problem, isLoading, isCancelled } = this.pager;
    const { text, partition, start } = this.#applied;
    const { matches = 0, searched = 0, undecoded = 0, problems = [] } = (trail.length ? totals : page) ?? {};
    const found = `${number(matches)} ${matches === 1 ? "match" : "matches"}`;
    if (problem) return "";
    if (isCancelled) return `Cancelled, with ${found} in ${count(searched)}.`;
    if (isLoading) return text ? `Searching: ${found} in ${count(searched)}` : "Loading…";
    if (this.#follows) return `Following new ${text ? "matches" : "records"}.`;
    if (!text)
      return page?.rows.length
        ? `Page ${trail.length + 1}, ${count(page.rows.length)}.`
        : problems.length
          ? ""
          : "No records.";
    const isWhole = !partition && !problems.length && ["newest", "oldest"].includes(start);
    return [
      `${found} in ${isWhole && searched > 1 ? "all " : ""}${count(searched)}.`,
      problems.length > 0 && ` ${count(problems.length, "partition")} could not be searched.`,
      undecoded > 0 && ` ${number(undecoded)} could not be decoded, so only their bytes were searched.`,
    ];
  }

  /** @param {boolean} hasGrown */
  #links(hasGrown) {
    const { pager } = this;
    const { page, trail } = pager;
    if (pager.isLoading)
      return (
        this.#applied.text && [
          h("progress", { value: page?.progress ?? 0, "aria-label": "Search progress" }),
          button("Cancel", () => pager.cancel(), "link", { id: "cancel-search" }),
        ]
      );
    if (this.#follows && !pager.isCancelled) return null;
    const [back, onward] = this.#applied.start === "newest" ? ["Newer", "Older"] : ["Older", "Newer"];
    return [
      trail.length > 0 && button(back, () => pager.turnTo(trail.slice(0, -1)), "link"),
      page && Object.keys(page.rest).length > 0 && button(onward, () => pager.turnTo([...trail, page.rest]), "link"),
      button(
        hasGrown ? "Refresh: the topic has grown" : "Refresh",
        () => pager.turnTo([]),
        hasGrown ? "link.bold" : "link",
      ),
    ];
  }
}
