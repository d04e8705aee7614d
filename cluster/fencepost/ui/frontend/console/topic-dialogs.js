// Dialogs that create, configure, empty and delete a topic, and the one that shows its schemas.

import { explain, request } from "../app/backend.js";
import { dialog, openDialog } from "../app/help.js";
import { button, h, onSubmit } from "../draw/dom.js";
import { partitionsOf } from "../model/state.js";
import { openAction } from "./action-dialog.js";
import { FORMATS, input, labelled, problemList, select } from "./controls.js";
import { stopSamplesButton } from "./samples.js";

/** Listed first, after those that are set. */
const COMMON_CONFIGS = [
  "cleanup.policy",
  "max.message.bytes",
  "min.insync.replicas",
  "retention.bytes",
  "retention.ms",
];
const COUNT = { type: "number", min: 1, max: 10_000, required: true };
const POLICIES = [
  ["", "Default"],
  ["delete", "Delete old records"],
  ["compact", "Keep the newest of each key"],
];

/** @param {Brokers} brokers @param {(topic: string) => void} show */
export function openCreate(brokers, show) {
  const form = {
    name: "",
    partitions: "3",
    replicas: String(Math.min(3, brokers.listing.brokers)),
    minIsr: "",
    policy: "",
  };
  const topic = () => form.name.trim();
  openAction(brokers, {
    title: "New topic",
    route: "create-topic",
    verb: "Create",
    fields: () => [
      labelled("Name", input(form, "name", { required: true })),
      h(
        "div.row.spaced",
        {},
        labelled("Partitions", input(form, "partitions", COUNT)),
        labelled("Replicas", input(form, "replicas", COUNT)),
        labelled(
          "min.insync.replicas",
          input(form, "minIsr", { type: "number", min: 1, max: form.replicas, placeholder: "default" }),
        ),
        labelled("Cleanup", select(form, "policy", POLICIES)),
      ),
    ],
    body() {
      const { partitions, replicas, minIsr, policy } = form;
      const configs = { ...(minIsr && { "min.insync.replicas": minIsr }), ...(policy && { "cleanup.policy": policy }) };
      return topic() && partitions && replicas ? { topic: topic(), partitions, replicas, configs } : null;
    },
    done() {
      show(topic());
      return `Created ${topic()}.`;
    },
  });
}

/** @param {Brokers} brokers @param {string} topic @param {"Empty" | "Delete"} verb */
function openRemoval(brokers, topic, verb) {
  const [effect, result] = {
    Empty: ["All of its records are deleted. Its configs stay, and its offsets continue.", "Emptied"],
    Delete: ["Its records, its configs and the groups' offsets in it are deleted.", "Deleted"],
  }[verb];
  openAction(brokers, {
    title: `${verb} ${topic}?`,
    route: `${verb.toLowerCase()}-topic`,
    verb: `${verb} the topic`,
    isDestructive: true,
    changesRecords: true,
    fields: (_, preview) => [
      h("p", {}, `${effect} This cannot be undone.`),
      preview?.obstacle && stopSamplesButton(brokers.session),
    ],
    body: () => ({ topic }),
    done() {
      brokers.session.select("");
      return `${result} ${topic}.`;
    },
  });
}

/** @param {Brokers} brokers @param {string} topic */
export async function openConfigs(brokers, topic) {
  /** @type {{configs: {name: string, value: string, is_set: boolean}[]}} */
  const { configs } = await request(`${brokers.path("configs")}?${new URLSearchParams({ topic })}`);
  const rows = configs
    .map(({ name, value, is_set: isSet }) => {
      const before = isSet ? value : "";
      const rank = isSet ? 0 : COMMON_CONFIGS.includes(name) ? 1 : 2;
      return { name, before, text: before, rank, placeholder: isSet ? "default" : value };
    })
    .sort((a, b) => a.rank - b.rank);
  const existing = String(partitionsOf(brokers.session.player.latest, topic).length);
  const form = { partitions: existing };
  openAction(brokers, {
    title: `Configs of ${topic}`,
    route: "configure-topic",
    verb: "Apply",
    isDestructive: true,
    fields: () => [
      h("p.soft", {}, "Gray values are the cluster's defaults. Clear a field to return to its default."),
      h(
        "div.configs",
        {},
        labelled("Partitions", input(form, "partitions", { ...COUNT, min: existing })),
        rows.map((row) => labelled(row.name, input(row, "text", { placeholder: row.placeholder }))),
      ),
      h(
        "div.row",
        {},
        button("Empty the topic…", () => openRemoval(brokers, topic, "Empty"), "plain.loss"),
        button("Delete the topic…", () => openRemoval(brokers, topic, "Delete"), "plain.loss"),
      ),
    ],
    body() {
      const changes = rows
        .filter((row) => row.text.trim() !== row.before)
        .map((row) => [row.name, row.text.trim() || null]);
      const partitions = (form.partitions !== existing && form.partitions) || null;
      return changes.length || partitions ? { topic, partitions, configs: Object.fromEntries(changes) } : null;
    },
    done: () => `Changed ${topic}.`,
  });
}

/** @param {Brokers} brokers @param {string} topic @param {TopicSchemas} schemas */
export function openSchemas(brokers, topic, { key, value, registry, running, problem }, address = brokers.registry) {
  /** An address that does not work is not used. @param {string} typed */
  const use = async (typed) => {
    const query = new URLSearchParams({ topic, registry: typed.trim() });
    const tried = await request(`${brokers.path("schemas")}?${query}`).catch((error) => ({ problem: explain(error) }));
    if (typed.trim() && tried.problem)
      return openSchemas(brokers, topic, { key, value, registry, running, problem: tried.problem }, typed);
    brokers.registry = typed.trim();
    dialog().close();
  };
  const absence = registry
    ? `The registry has no subject ${topic}-value or ${topic}-key. Records are decoded by their schema IDs anyway.`
    : "This cluster has no schema registry. Start it with the option --schema-registry, or choose one here.";
  openDialog(
    `Schemas of ${topic}`,
    h(
      "form.action",
      { id: "schemas", onsubmit: onSubmit(({ url }) => use(url)) },
      problemList([problem]),
      !key && !value && !problem && h("p", {}, absence),
      [value, key].map(
        (one) =>
          one && [
            h(
              "h2",
              {},
              `${one.subject} v${one.version}`,
              h("span.soft", {}, ` ${FORMATS[one.format]}, ID ${one.schema_id}`),
            ),
            h("pre.card.schema", { tabindex: 0 }, one.text),
          ],
      ),
      h(
        "div.row",
        {},
        running.filter((url) => url !== registry).map((url) => button(`Use ${url}`, () => use(url), "plain")),
      ),
      h(
        "div.row",
        {},
        h("label", { for: "registry" }, "Schema registry"),
        h("input.grow", {
          id: "registry",
          name: "url",
          value: address,
          placeholder: registry || "http://localhost:PORT",
        }),
        h("button.plain", {}, "Use"),
      ),
    ),
  );
}
