// The menu that injects a fault or changes a setting. Each entry shows the equivalent command.

import { button, byId, h, onSubmit, patch } from "../draw/dom.js";
import { capitalize, SECOND, seconds } from "../format.js";
import { clamp } from "../model/arrays.js";
import { clientsOf, faultsOf, names, partitionNames, topicOf } from "../model/state.js";
import { request } from "./backend.js";
import { faultChoices, settingChoices } from "./choices.js";

/** @typedef {import("./choices.js").FaultChoice} FaultChoice */

/** @param {string} text */
const shellQuote = (text) => (/^[\w.%:,/=@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

/** @param {FaultChoice} choice */
function commandOf({ verb, target, options = {} }) {
  const flags = Object.entries(options).flatMap(([name, value]) =>
    [value].flat().map((one) => `--${Array.isArray(value) ? name.replace(/s$/, "") : name} ${shellQuote(String(one))}`),
  );
  return ["fencepost break", verb, shellQuote(target), ...flags].join(" ");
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
  if (player.isLive) {
    const { for: duration, ...rest } = options;
    const clients = target.split(" -> ").filter((name) => names(player.get, "clients").includes(name));
    command(session, "break", { verb, targets: target, options: rest, for: duration, clients });
    return;
  }
  const fields = Object.entries({ [verb]: target, ...options }).map(
    ([name, value]) => `${name}: ${JSON.stringify(value)}`,
  );
  session.whatIf({ step: `{at: ${Number(seconds(faultTime(player), 6))}s, ${fields.join(", ")}}` });
}

/** A fault after the scenario's duration would never fire, so it moves to the middle of the run. @param {Player} player */
function faultTime(player) {
  const { time, zero, head } = player;
  const healing = player.history("phase").find((change) => change.value === "heal");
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

/** @param {MouseEvent | null} event Null keeps the position. @param {Child[]} content */
function showMenu(event, ...content) {
  const menu = byId("menu");
  const anchor = event?.target instanceof Element ? event.target.getBoundingClientRect() : null;
  patch(menu, content);
  menu.showPopover();
  menu.style.left = `${clamp(anchor ? (event?.clientX || anchor.right) + 12 : menu.offsetLeft, 8, innerWidth - menu.offsetWidth - 8)}px`;
  menu.style.top = `${clamp(anchor ? event?.clientY || anchor.bottom : menu.offsetTop, 8, innerHeight - menu.offsetHeight - 8)}px`;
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
  const nodes = names(player.get, "nodes");
  const targets = [
    ...nodes,
    ...clientsOf(player).map((client) => client.name),
    ...(player.isLive ? [] : topicTargets(player)),
  ];
  const faults = [...faultChoices(player, target, api), ...more];
  const takes = target.includes(" -> ") ? "link" : nodes.includes(target) && "nodes";
  const showMore = async () => {
    /** @type {{faults: Json[]}} */ const catalogue = await request("api/library?only=faults");
    const rest = catalogue.faults.filter(
      (kind) => kind.takes === takes && !faults.some((known) => known.verb === kind.verb),
    );
    openMenu(
      session,
      target,
      null,
      api,
      rest.map((kind) => ({ text: capitalize(kind.text), verb: kind.verb, target, options: kind.defaults })),
    );
  };
  showMenu(
    event,
    h("h2", {}, player.isLive ? target : `${target} at ${seconds(faultTime(session.player))} s`),
    h(
      "div.row",
      {},
      targets.map((name) =>
        button(name, () => openMenu(session, name, null), "tab", { "aria-pressed": String(name === target) }),
      ),
    ),
    settingChoices(player, target).map(({ text, set }) =>
      item(text, `--set ${shellQuote(set)}`, () => session.whatIf({ set })),
    ),
    faults.map((choice) => item(choice.text, commandOf(choice), () => inject(session, choice))),
    takes && !api && !more.length && button("More faults…", () => session.report("Loading…", showMore()), "fault"),
    player.isLive &&
      [...faultsOf(player.latest), { id: "all", text: "all" }].map(({ id, text }) =>
        item(`Heal ${text}`, `fencepost heal ${id}`, () => command(session, "heal", { id })),
      ),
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
    Object.entries(variants).map(([variant, text]) =>
      item(variant ? `Variant ${variant}` : "The scenario as written", text, () => session.whatIf({ variant })),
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
      targets
        .flatMap((target) => settingChoices(player, target))
        .map(({ text, set }) => item(text, `--set ${shellQuote(set)}`, () => session.whatIf({ set }))),
    ],
  );
}
