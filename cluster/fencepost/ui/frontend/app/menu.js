// The menu that injects a fault or changes a setting. Each entry shows the equivalent command.

import { button, byId, h, onSubmit, patch } from "../draw/dom.js";
import { capitalize, SECOND, seconds } from "../format.js";
import { clamp } from "../model/arrays.js";
import { clientsOf, faultsOf, isUp, names, partitionNames, topicOf } from "../model/state.js";
import { embedded, request } from "./backend.js";
import { catalogueChoices, faultChoices, rackTargets, settingChoices } from "./choices.js";

/** @typedef {import("./choices.js").FaultChoice} FaultChoice */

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

/** One field for each option of the offered faults. @param {FaultChoice[]} faults @param {string} target @param {() => void} redraw */
function optionFields(faults, target, redraw) {
  const options = Map.groupBy(
    faults.flatMap((choice) => Object.entries(editableOf(choice))),
    ([name]) => name,
  );
  return [...options].map(([name, defaults]) => {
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
    return h("label", {}, `${capitalize(name)} `, h("input", props));
  });
}

/** @param {FaultChoice} choice */
function commandOf({ verb, target, options = {} }) {
  const flags = Object.entries(options).flatMap(([name, value]) =>
    [value].flat().map((one) => `--${Array.isArray(value) ? name.replace(/s$/, "") : name} ${shellQuote(String(one))}`),
  );
  return ["fencepost break", verb, shellQuote(target), ...(verb === "partition" ? ["rest"] : []), ...flags].join(" ");
}

/** @param {Session} session @param {string} action @param {unknown} body */
function command(session, action, body) {
  session.follow();
  session.report(
    "Applying…",
    request(`api/clusters/${encodeURIComponent(session.source.cluster ?? "")}/${action}`, body),
  );
}

/** @param {Session} session @param {FaultChoice} choice */
function inject(session, { verb, target, options = {} }) {
  const { player } = session;
  const targets = verb === "partition" ? [target, "rest"] : target;
  if (player.isLive) {
    const { for: duration, ...rest } = options;
    const clients = target.split(/ -> |, */).filter((name) => names(player.get, "clients").includes(name));
    command(session, "break", { verb, targets, options: rest, for: duration, clients });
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

/** @param {string} text @param {string} hint @param {() => unknown} act */
const item = (text, hint, act) =>
  button(
    [text, h("code", {}, hint)],
    () => {
      byId("menu").hidePopover();
      act();
    },
    "",
    { role: "menuitem" },
  );

/** An element with the role `menu` may contain nothing but items. @param {Child[]} items */
function itemList(...items) {
  const list = h("div", { role: "menu", "aria-label": "Choices" }, items);
  return list.children.length > 0 && list;
}

/** @param {MouseEvent | null} event Null keeps the position. @param {Child[]} content */
function showMenu(event, ...content) {
  const menu = byId("menu");
  const anchor = event?.target instanceof Element ? event.target.getBoundingClientRect() : null;
  if (event) patch(menu); // discards what was typed
  patch(menu, content);
  menu.showPopover();
  menu.style.left = `${clamp(anchor ? (event?.clientX || anchor.right) + 12 : menu.offsetLeft, 8, innerWidth - menu.offsetWidth - 8)}px`;
  menu.style.top = `${clamp(anchor ? event?.clientY || anchor.bottom : menu.offsetTop, 8, innerHeight - menu.offsetHeight - 8)}px`;
  if (menu.contains(document.activeElement) && document.activeElement instanceof HTMLInputElement) return;
  /** @type {HTMLElement | null} */ (menu.querySelector("[role=menuitem]"))?.focus();
}

/** @param {Session} session */
const newestRun = ({ other, player }) => (other?.frames.length ? other : player);
/** One partition for each topic. @param {Player} player */
const topicTargets = (player) => [...Map.groupBy(partitionNames(player.get), topicOf).values()].map(([first]) => first);

/** @param {Session} session @param {string} target @param {MouseEvent | null} event @param {FaultChoice[]} more */
export function openMenu(session, target, event, api = "", more = []) {
  const player = newestRun(session);
  if (!session.isChangeable) {
    showMenu(
      event,
      h("p", {}, "This run was recorded on real processes. Run its scenario in the simulator to try changes."),
    );
    return;
  }
  if (!player.isLive) session.seek(session.player.time);
  if (event) edited = {};
  const nodes = names(player.get, "nodes");
  const targets = [
    ...nodes,
    ...rackTargets(player),
    ...clientsOf(player).map((client) => client.name),
    ...(player.isLive ? [] : topicTargets(player)),
  ];
  const faults = [...faultChoices(player, target, api), ...more];
  const hasMore = target.includes(" -> ") || (nodes.includes(target) && isUp(player.get, target));
  const showMore = async () => {
    /** @type {{faults?: Json[]}} */ const catalogue = embedded?.library ?? (await request("api/library?only=faults"));
    const rest = (catalogue.faults ?? []).filter((kind) => !faults.some((known) => known.verb === kind.verb));
    openMenu(session, target, null, api, catalogueChoices(player, target, rest));
  };
  /** @param {string} name */
  const changeTarget = (name) => {
    edited = {};
    openMenu(session, name, null);
  };
  const active = player.isLive ? faultsOf(player.latest) : [];
  showMenu(
    event,
    h("h2", {}, player.isLive ? target : `${target} at ${seconds(faultTime(session.player))} s`),
    h(
      "div.row",
      {},
      targets.map((name) => button(name, () => changeTarget(name), "tab", { "aria-pressed": String(name === target) })),
    ),
    h(
      "div.row",
      {},
      optionFields(faults, target, () => openMenu(session, target, null, api, more)),
    ),
    itemList(
      settingChoices(player, target).map(({ text, set }) =>
        item(text, `--set ${shellQuote(set)}`, () => session.whatIf({ set })),
      ),
      faults.map(withEdits).map((choice) => item(choice.text, commandOf(choice), () => inject(session, choice))),
      player.isLive &&
        [...active, { id: "all", text: "all" }].map(({ id, text }) =>
          item(`Heal ${text}`, `fencepost heal ${id}`, () => command(session, "heal", { id })),
        ),
    ),
    hasMore && !api && !more.length && button("More faults…", () => session.report("Loading…", showMore()), "fault"),
    h(
      "p.soft",
      {},
      player.isLive
        ? "The fault takes effect immediately."
        : "The run is repeated with the same seed and shown beside the original. A setting applies from the start.",
    ),
  );
}

/** @param {Session} session @param {MouseEvent} event */
export function openCompareMenu(session, event) {
  const player = newestRun(session);
  /** @type {Record<string, string>} */ const variants = session.player.head.changes ?? {};
  const targets = [...Object.keys(player.head.clients ?? {}), ...topicTargets(player)];
  showMenu(
    event,
    h("h2", {}, "Compare with"),
    itemList(
      Object.entries(variants).map(([variant, text]) =>
        item(variant ? `Variant ${variant}` : "The scenario as written", text, () => session.whatIf({ variant })),
      ),
    ),
    session.isChangeable && [
      h(
        "form.row",
        {
          onsubmit: onSubmit(({ set }) => {
            byId("menu").hidePopover();
            session.whatIf({ set });
          }),
        },
        h("input.grow", {
          name: "set",
          required: true,
          "aria-label": "Any setting",
          placeholder: "clients/p1/acks=all",
        }),
        h("button.outline", {}, "Apply"),
      ),
      itemList(
        targets
          .flatMap((target) => settingChoices(player, target))
          .map(({ text, set }) => item(text, `--set ${shellQuote(set)}`, () => session.whatIf({ set }))),
      ),
    ],
  );
}
