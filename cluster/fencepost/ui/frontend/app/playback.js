// The playback bar of live clusters, saved runs, the playground, missions and assignments.

import { button, h } from "../draw/dom.js";
import { SECOND, seconds } from "../format.js";
import { slider } from "./timeline.js";

/** How much of a live cluster's past the timeline can show. */
const LIVE_SPANS = { "Last minute": 60 * SECOND, "Last 10 minutes": 600 * SECOND, Everything: Infinity };

/**
 * @param {{isPlaying: boolean, togglePlay(): void, step(direction: number): void, jump(direction: number): void,
 *   jumpNames: string[], clock: string, hint: Child}} state
 * @param {Child[]} more
 */
export function playbackControls({ isPlaying, togglePlay, step, jump, jumpNames, clock, hint }, ...more) {
  /** @param {string} sign @param {number} direction @param {string} title */
  const jumpButton = (sign, direction, title) =>
    button(sign, () => jump(direction), "jump", { title, "aria-label": title });
  return h(
    "div.controls",
    {},
    jumpButton("⇤", -1, jumpNames[0]),
    button("← Step back", () => step(-1)),
    button(isPlaying ? "Pause" : "Play", togglePlay, "outline", { id: "play" }),
    button("Step →", () => step(1)),
    jumpButton("⇥", 1, jumpNames[1]),
    h("b", { id: "clock" }, clock),
    h("p.soft", { id: "step" }, hint),
    more,
  );
}

/** On a phone only the current speed is shown, so selecting it again moves on to the next. @param {Session} session */
function speedButtons(session) {
  const { speeds } = session;
  /** @param {number} speed @param {number} index */
  const speedButton = (speed, index) => {
    const choose = () => {
      session.speed = speed === session.speed ? speeds[(index + 1) % speeds.length] : speed;
      session.update();
    };
    return button(speed ? `${speed}×` : "Auto speed", choose, "tab", {
      "aria-pressed": String(speed === session.speed),
    });
  };
  return h("div.speeds", { role: "group", "aria-label": "Speed" }, speeds.map(speedButton));
}

/** @param {Session} session */
function spanPicker(session) {
  /** @param {Event} event */
  const onchange = (event) => {
    session.liveSpan = Number(/** @type {HTMLSelectElement} */ (event.target).value);
    session.update();
  };
  return h(
    "select",
    { id: "span", "aria-label": "Period of the timeline", onchange },
    Object.entries(LIVE_SPANS).map(([text, span]) =>
      h("option", { value: span, selected: span === session.liveSpan }, text),
    ),
  );
}

/** The controls and the timeline of a session. @param {Scene[]} scenes @param {number} width */
export function playbackBar(scenes, width) {
  const [{ session, player, rate }] = scenes;
  const isConnected = player.isLive && !player.isComplete && !player.disconnected;
  const isFollowing = isConnected && session.following;
  const controls = playbackControls(
    {
      isPlaying: rate > 0,
      togglePlay: () => session.togglePlay(),
      step: (direction) => session.stepEvent(direction),
      jump: (direction) => session.stepMark(direction),
      jumpNames: ["Previous mark", "Next mark"],
      clock: `${seconds(Math.max(0, player.time - player.zero), session.clockDigits)} s`,
      hint: session.playbackHint,
    },
    h("div", {}, !isFollowing && speedButtons(session)),
    player.isLive && spanPicker(session),
    isConnected &&
      button(isFollowing ? "● Live" : "Return to live", () => session.follow(), isFollowing ? "bold" : "outline"),
  );
  return [controls, slider(scenes, width)];
}
