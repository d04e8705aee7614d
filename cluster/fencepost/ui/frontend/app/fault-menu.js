// The fault menu of live clusters, simulated runs, the playground and missions.
// It opens on the common faults. "More faults" adds other targets, options, the whole catalogue and each command.

import { samplesOf } from "../console/samples.js";
import { button, h } from "../draw/dom.js";
import { capitalize, SECOND, seconds } from "../format.js";
import { listedClients } from "../model/parties.js";
import { faultsOf, isUp, names, partitionNames, topicOf } from "../model/state.js";
import { embedded, request } from "./backend.js";
import { catalogueChoices, faultChoices, rackTargets, settingChoices } from "./choices.js";
import { itemList, showMenu } from "./menu.js";

/** @typedef {import("./choices.js").FaultChoice} FaultChoice */
/** @typedef {import("./menu.js").MenuItem} MenuItem */

/** @param {string} text */
const shellQuote = (text) => (/^[\w.%:,/=@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

/** The values that the user has typed into the open menu. @type {Record<string, string>} */
let edited = {};

/** The options of a fault that can be typed, with their defaults. @param {FaultChoice} choice */
function editableOf({ verb, target, options = {}, isInstant }) {
  const scalars = Object.entries(options).filter(([, value]) => !Array.isArray(value));
  return {
    ...(verb === "partition" && { side: target }),
    ...(!isInstant && { for: "" }),
    ...Object.fromEntries(scalars),
  };
}

/** @param {FaultChoice} choice @returns {FaultChoice} */
function withEdits(choice) {
  const typed = Object.keys(editableOf(choice)).filter((name) => edited[name]);
  const values = typed.map((name) => [name, name === "count" ? Number(edited[name]) || edited[name] : edited[name]]);
  const { side = choice.target, ...options } = Object.fromEntries(values);
  return { ...choice, target: side, options: { ...choice.options, ...options } };
}

/** One field for each option of the offered faults. All but the duration are folded. @param {FaultChoice[]} faults @param {string} target @param {() => void} redraw */
function optionFields(faults, target, redraw) {
  const options = Map.groupBy(
    faults.flatMap((choice) => Object.entries(editableOf(choice))),
    ([name]) => name,
  );
  const fields = [...options].map(([name, defaults]) => {
    const values = new Set(defaults.map(([, value]) => String(value || "until healed")));
    const oninput = (/** @type {Event} */ event) => {
      edited[name] = /** @type {HTMLInputElement} */ (event.target).value.trim();
      redraw();
    };
    const placeholder = values.size > 1 ? "as shown" : [...values][0];
    const props = {
      id: `option ${name} ${target}`.replaceAll(" ", "-"),
      size: 9,
      autocomplete: "off",
      placeholder,
      oninput,
    };
    return { name, field: h("label", {}, `${capitalize(name).replaceAll("-", " ")} `, h("input", props)) };
  });
  const folded = fields.flatMap(({ name, field }) => (name === "for" ? [] : field));
  return [
    fields.find(({ name }) => name === "for")?.field,
    folded.length > 0 && h("details", {}, h("summary", {}, "Other options"), h("div.folded", {}, folded)),
  ];
}

/** Selects a live cluster in a command, with a leading space. @param {Session} session */
const nameFlag = ({ player }) => (player.isLive && player.head.name !== "default" ? ` --name ${player.head.name}` : "");

/** @param {FaultChoice} choice */
function commandOf({ verb, target, options = {} }) {
  const flags = Object.entries(options).flatMap(([name, value]) =>
    [value].flat().map((one) => `--${Array.isArray(value) ? name.replace(/s$/, "") : name} ${shellQuote(String(one))}`),
  );
  return ["fencepost break", verb, shellQuote(target), ...(verb === "partition" ? ["rest"] : []), ...flags].join(" ");
}

/** @param {Session} session @param {FaultChoice} choice */
function inject(session, { verb, target, options = {} }) {
  const { player } = session;
  const targets = verb === "partition" ? [target, "rest"] : target;
  if (player.isLive) {
    const { for: duration, ...rest } = options;
    const known = [...names(player.get, "clients"), ...listedClients(player)];
    const clients = target.split(/ -> |, */).filter((name) => known.includes(name) && !isSample(session, name));
    session.command("break", { verb, targets, options: rest, for: duration, clients });
    return;
  }
  const fields = Object.entries({ [verb]: targets, ...options }).map(
    ([name, value]) => `${name}: ${JSON.stringify(value)}`,
  );
  session.whatIf({ step: `{at: ${Number(seconds(faultTime(player), 6))}s, ${fields.join(", ")}}` });
}

/** A fault after the scenario's duration would never fire, so it moves to the middle of the run. @param {Player} player */
function faultTime(player) {
  const { time, zero, head } = player;
  const healing = player.history("phase").find((change) => ["heal", "recover"].includes(change.value));
  const end = head.duration_s ? head.duration_s * SECOND : (healing?.t ?? Infinity) - zero;
  return time - zero < end ? Math.max(0, time - zero) : end / 2;
}

/** @param {Session} session */
const newestRun = ({ other, player }) => (other?.frames.length ? other : player);
/** Whether a live cluster runs a client itself, and so can stop it. @param {Session} session @param {string} client */
const isSample = (session, client) => session.player.isLive && samplesOf(session)?.some(({ name }) => name === client);
/** One partition for each topic. @param {Player} player */
const topicTargets = (player) => [...Map.groupBy(partitionNames(player.get), topicOf).values()].map(([first]) => first);

/** @param {Session} session @param {string} target @returns {MenuItem[]} */
const settingItems = (session, target) =>
  settingChoices(newestRun(session), target).map(({ text, set }) => ({
    text,
    command: `--set ${shellQuote(set)}`,
    run: () => session.whatIf({ set }),
  }));

/** @param {Session} session @param {FaultChoice} choice @returns {MenuItem} */
const faultItem = (session, choice) => ({
  text: choice.text,
  hint: choice.hint,
  style: choice.isRepair ? "" : "fault",
  command: commandOf(choice) + nameFlag(session),
  run: () => inject(session, choice),
});

/** @param {Session} session @returns {MenuItem[]} */
function healItems(session) {
  const active = session.player.isLive ? faultsOf(session.player.latest) : [];
  /** @param {string} id @param {string} text @param {string} hint */
  const heal = (id, text, hint) => ({
    text,
    hint,
    command: `fencepost heal ${id}${nameFlag(session)}`,
    run: () => session.command("heal", { id }),
  });
  return [
    ...active.map(({ id, text }) => heal(id, "Heal", text)),
    ...(active.length ? [heal("all", "Heal all", "end every fault")] : []),
  ];
}

/** @param {Session} session @param {string} target */
const titleOf = ({ player }, target) => `Break ${target}${player.isLive ? "" : ` at ${seconds(faultTime(player))} s`}`;

/** @param {Session} session @param {string} target @param {string} api @param {Json[]} catalogue */
function showAllFaults(session, target, api, catalogue) {
  const player = newestRun(session);
  const nodes = names(player.get, "nodes");
  const targets = [
    ...nodes,
    ...rackTargets(player),
    ...listedClients(player),
    ...(player.isLive ? [] : topicTargets(player)),
  ];
  const common = faultChoices(player, target, api, isSample(session, target));
  const hasMore = !api && (target.includes(" -> ") || (nodes.includes(target) && isUp(player.get, target)));
  const others = hasMore ? catalogue.filter((kind) => !common.some((known) => known.verb === kind.verb)) : [];
  const faults = [...common, ...catalogueChoices(player, target, others)];
  /** @param {string} name */
  const changeTarget = (name) => {
    edited = {};
    showAllFaults(session, name, "", catalogue);
  };
  showMenu(
    null,
    titleOf(session, target),
    h(
      "div.row.targets",
      {},
      targets.map((name) => button(name, () => changeTarget(name), "tab", { "aria-pressed": String(name === target) })),
    ),
    h(
      "div.options",
      {},
      optionFields(faults, target, () => showAllFaults(session, target, api, catalogue)),
    ),
    itemList([
      ...settingItems(session, target),
      ...healItems(session),
      ...faults.map((choice) => faultItem(session, withEdits(choice))),
    ]),
  );
}

/** @param {Session} session @param {string} target A node, client, link or partition. @param {MouseEvent} event */
export function openFaultMenu(session, target, event, api = "") {
  if (session.editor) {
    showMenu(event, `Break ${target}`, itemList(session.editor.faultItems(target)));
    return;
  }
  if (!session.isChangeable) {
    const text = "This run was recorded on real processes. Run its scenario in the simulator to try changes.";
    showMenu(event, target, h("p", {}, text));
    return;
  }
  const player = newestRun(session);
  if (!player.isLive) session.seek(session.player.time);
  edited = {};
  const showMore = async () => {
    /** @type {{faults?: Json[]}} */ const library = embedded?.library ?? (await request("api/library?only=faults"));
    showAllFaults(session, target, api, library.faults ?? []);
  };
  const faults = faultChoices(player, target, api, isSample(session, target)).map((choice) =>
    faultItem(session, choice),
  );
  showMenu(
    event,
    titleOf(session, target),
    itemList([...settingItems(session, target), ...faults, ...healItems(session)], false),
    h(
      "p",
      {},
      button("More faults", () => session.report("Loading…", showMore()), "link"),
    ),
    !player.isLive && h("p.soft", {}, "The run is repeated beside the original. A setting applies from the start."),
  );
}
