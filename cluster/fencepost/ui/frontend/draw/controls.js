// Buttons that are drawn into a picture.

import { sum } from "../model/arrays.js";
import { h } from "./dom.js";
import { textWidth } from "./drawing.js";

/** A rounded button. @param {Drawing} d @param {string} id @param {Box} box @param {Child} content @param {Props} props */
export function control(d, id, { x, y, width, height }, content, props, style = "") {
  const shape = h("rect", { x, y, width, height, rx: width > 400 || height > 28 ? 7 : height / 2 });
  const text = h("text.small.middle", { x: x + width / 2, y: y + height / 2 + 4 }, content);
  d.add("top", "g", { id, class: `control ${style}`, role: "button", tabindex: 0, ...props }, shape, text);
}

/**
 * A row of buttons that chooses one value of a client's setting.
 * @param {Drawing} d @param {Box} track
 * @param {{verb: string, client: string, value: string, options: {value: string, text: string, meaning?: string}[]}} setting
 * @param {(...act: string[]) => void} act
 */
export function segments(d, track, { verb, client, value, options }, act) {
  d.rect(track.x, track.y, track.width, track.height, "hollow outlined role", { rx: track.height / 2 });
  const weights = options.map(({ text }) => textWidth(text, 12) + 30);
  let { x } = track;
  for (const [i, option] of options.entries()) {
    const width = (track.width * weights[i]) / sum(weights);
    const props = {
      "aria-label": `${client} ${verb} ${option.text}`,
      "aria-description": option.meaning,
      "aria-pressed": String(option.value === value),
      onclick: () => option.value !== value && act(verb, client, option.value),
    };
    control(d, `${verb}-${client}-${option.value}`, { ...track, x, width }, option.text, props, "bare");
    x += width;
  }
}
