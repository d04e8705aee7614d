// Sends a new record, or an edited copy of a stored one.

import { button, byId, h } from "../draw/dom.js";
import { placeKey } from "../model/records.js";
import { assignmentOf, partitionsOf } from "../model/state.js";
import { openAction } from "./action-dialog.js";
import { FORMATS, input, numberOrNull, partitionOptions, select, writeTo } from "./controls.js";

const ACKS = [
  ["all", "acks=all: wait for all in-sync replicas"],
  ["1", "acks=1: wait for the leader"],
  ["0", "acks=0: do not wait"],
];

/**
 * The state of a key, value or header. `choice` is a format, or the ID of a schema. The text is replaced only when it
 * is edited, because a browser's fields change line endings.
 * @param {WholeField | undefined} stored @param {Subject | undefined} subject @param {string} nullLabel
 */
function fieldOf(stored, subject, nullLabel) {
  const { format, text = "", schema_id: id, message } = stored?.draft ?? {};
  const schemas = new Map();
  if (id) schemas.set(String(id), `${FORMATS[stored?.format ?? ""]}, its own schema ${id}`);
  if (subject)
    schemas.set(String(subject.schema_id), `${FORMATS[subject.format]}, ${subject.subject} v${subject.version}`);
  return {
    text,
    stored,
    subject,
    choice: String(id ?? format ?? subject?.schema_id ?? "text"),
    message: message ?? subject?.message ?? null,
    options: [...schemas, ["text", "Text"], ["hex", "Bytes in hex"], ["null", nullLabel]],
  };
}

/** @typedef {ReturnType<typeof fieldOf>} Field */

/** A field that was not edited keeps its bytes, which for a key decide what compaction replaces. @param {Field} field @returns {Draft} */
function draftOf({ choice, text, message, stored }) {
  if (!Number(choice)) return { format: choice, text };
  const isUnchanged =
    text === stored?.draft.text && Number(choice) === stored.draft.schema_id && message === stored.draft.message;
  return isUnchanged && stored.is_inexact
    ? { format: "hex", text: stored.hex ?? "" }
    : { format: "schema", schema_id: Number(choice), text, message };
}

/** @param {string} name @param {Field} field @param {() => void} edited @param {Props} props */
function fieldEditor(name, field, edited, props) {
  const { choice, subject, text, stored } = field;
  const messages = choice === String(subject?.schema_id) ? (subject?.messages ?? []) : [];
  const template = choice === String(subject?.schema_id) && subject?.templates[field.message ?? ""];
  const insertTemplate = () => {
    field.text = /** @type {HTMLTextAreaElement} */ (byId(`record-${name}`)).value = template || "";
    edited();
  };
  return h(
    "div",
    {},
    h(
      "div.row",
      {},
      h("label.grow", { for: `record-${name}` }, name),
      template && !text && button("Insert a template", insertTemplate, "link", { "aria-description": name }),
      select(field, "choice", field.options, { "aria-label": `${name} format` }),
      messages.length > 1 &&
        select(
          field,
          "message",
          [...(field.message ? [] : [["", "Choose a message type"]]), ...messages.map((one) => [one])],
          { "aria-label": `${name} message type` },
        ),
    ),
    h(
      "textarea",
      {
        id: `record-${name}`,
        spellcheck: "false",
        disabled: choice === "null",
        oninput: writeTo(field, "text"),
        ...props,
      },
      text,
    ),
    stored?.is_inexact &&
      stored.format !== "json" && // JSON differs only in its spacing
      h("p.loss", {}, "This text does not encode to the stored bytes. An edit drops anything that it does not show."),
    stored?.draft.text.includes("\r") && h("p.soft", {}, "An edit changes its line endings to LF."),
    messages.length > 0 &&
      subject?.message &&
      field.message !== subject.message &&
      h("p.loss", {}, `The topic's message type is ${subject.message}, so consumers may fail to read this one.`),
    subject &&
      ["text", "hex"].includes(choice) &&
      h("p.loss", {}, `This bypasses the schema ${subject.subject}, so consumers may fail to read it.`),
  );
}

/**
 * A copy goes to the original's partition, because client libraries map the same key to different partitions.
 * @param {Brokers} brokers @param {string} topic @param {string} warning @param {WholeRecord & {partition: number}} [original]
 */
export function openSend(brokers, topic, warning, original) {
  const { session } = brokers;
  const schemas = brokers.schemas(topic);
  const key = fieldOf(original?.key, schemas?.key, "No key");
  const value = fieldOf(original?.value, schemas?.value, "Tombstone");
  // While the registry fails, only a deliberate choice sends plain text.
  for (const field of schemas?.problem ? [key, value] : []) {
    field.options.unshift(["auto", "The topic's schema, if it has one"]);
    if (!field.stored) field.choice = "auto";
  }
  const form = { partition: String(original?.partition ?? ""), acks: "all" };
  let serial = 0;
  /** @param {string} name @param {WholeField} [stored] */
  const headerOf = (name, stored) => ({ id: `header-${serial++}`, name, ...fieldOf(stored, undefined, "Null") });
  let headers = original?.headers.map((pair) => headerOf(...pair)) ?? [];
  const hasKey = () => key.text !== "" || original?.key.bytes === 0;

  /** @param {() => void} edited */
  function fields(edited) {
    /** @param {typeof headers} changed */
    const setHeaders = (changed) => {
      headers = changed;
      edited();
    };
    const partitions = partitionOptions(
      partitionsOf(session.player.latest, topic).length,
      "By key, as the Java client",
    );
    return [
      original && h("p.soft", {}, "This appends a new record. The original stays in the topic."),
      schemas?.problem
        ? h("p.loss", {}, `Whether ${topic} has a schema is unknown. ${schemas.problem}`)
        : warning && h("p.loss", {}, warning),
      fieldEditor("Key", key, edited, { rows: Math.min(4, key.text.split("\n").length), placeholder: "none" }),
      fieldEditor("Value", value, edited, { rows: 8, autofocus: true }),
      h(
        "div",
        {},
        headers.map((header, i) =>
          h(
            "div.row",
            { id: header.id },
            input(header, "name", { "aria-label": `Header ${i + 1} name`, placeholder: "name", size: 14 }),
            input(header, "text", {
              "aria-label": `Header ${i + 1} value`,
              placeholder: "value",
              class: "grow",
              disabled: header.choice === "null",
            }),
            select(header, "choice", header.options, { "aria-label": `Header ${i + 1} format` }),
            button("Remove", () => setHeaders(headers.toSpliced(i, 1)), "link"),
          ),
        ),
      ),
      h(
        "div.row",
        {},
        h(
          "div.grow.unbroken",
          {},
          button("Add a header", () => setHeaders([...headers, headerOf("")]), "link"),
        ),
        select(form, "acks", ACKS, { "aria-label": "acks" }),
        select(form, "partition", partitions, { "aria-label": "Partition" }),
      ),
    ];
  }

  openAction(brokers, {
    title: original ? `Resend to ${topic}` : `Send a record to ${topic}`,
    route: "send",
    verb: "Send",
    changesRecords: true,
    fields,
    body: () =>
      Number(value.choice) && !value.text
        ? null
        : {
            topic,
            registry: brokers.registry,
            partition: numberOrNull(form.partition),
            acks: form.acks,
            key: hasKey() ? draftOf(key) : { format: "null" },
            value: draftOf(value),
            headers: headers
              .filter(({ name, text, stored }) => name || text || stored)
              .map((header) => [header.name, draftOf(header)]),
          },
    done({ partition: number, offset }) {
      if (offset === null) return `Sent to partition ${number}. With acks=0, no broker says whether it was stored.`;
      const partition = `${topic}-${number}`;
      session.select(placeKey({ partition, offset, epoch: assignmentOf(session.player.latest, partition).epoch }));
      return `Stored in partition ${number} at offset ${offset}.`;
    },
  });
}
