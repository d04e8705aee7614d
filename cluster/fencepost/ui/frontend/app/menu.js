// The page's one popup menu. It lists choices beside the control that opened it.

import { button, byId, h, patch } from "../draw/dom.js";
import { clamp } from "../model/arrays.js";

/** @typedef {{text: string, hint?: string, style?: string, command?: string, run(): unknown}} MenuItem */

const ITEMS = "[role=menuitem]";

/** @param {KeyboardEvent} event */
function moveFocus(event) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step) return;
  event.preventDefault();
  const items = /** @type {HTMLElement[]} */ ([...byId("menu").querySelectorAll(ITEMS)]);
  items.at((items.indexOf(/** @type {HTMLElement} */ (event.target)) + step) % items.length)?.focus();
}

/** An element with the role `menu` may contain nothing but items. @param {MenuItem[]} items */
export function itemList(items, showsCommands = true) {
  /** @param {MenuItem} item */
  const row = ({ text, hint, style = "", command, run }) =>
    button(
      [
        h(`b.${style}.${hint ? "" : "whole"}`, {}, text),
        " ",
        hint && h("span.soft", {}, hint),
        showsCommands && command && [" ", h("code", {}, command)],
      ],
      () => {
        byId("menu").hidePopover();
        run();
      },
      "",
      { role: "menuitem", title: showsCommands ? undefined : command },
    );
  return items.length > 0 && h("div", { role: "menu", "aria-label": "Choices", onkeydown: moveFocus }, items.map(row));
}

/** @param {MouseEvent | null} event Null keeps the position. @param {string} title @param {Child[]} content */
export function showMenu(event, title, ...content) {
  const menu = byId("menu");
  const anchor = event?.currentTarget instanceof Element ? event.currentTarget.getBoundingClientRect() : null;
  if (event) patch(menu); // discards what was typed
  patch(
    menu,
    h(
      "div.row.menu-title",
      {},
      h("h2.grow", { id: "menu-title" }, title),
      button("×", () => menu.hidePopover(), "soft", { "aria-label": "Close" }),
    ),
    content,
  );
  menu.showPopover();
  // Left of a broker, the menu covers none of its logs.
  const fitsLeft = anchor && anchor.height > 30 && anchor.left > menu.offsetWidth + 30;
  const left = !anchor ? menu.offsetLeft : fitsLeft ? anchor.left - menu.offsetWidth - 22 : anchor.left;
  const top = !anchor ? menu.offsetTop : fitsLeft ? anchor.top : anchor.bottom + 6;
  // In CSS, the limit also holds after the window is narrowed.
  menu.style.left = `clamp(8px, ${left}px, 100vw - ${menu.offsetWidth + 8}px)`;
  menu.style.top = `${clamp(top, 8, innerHeight - menu.offsetHeight - 8)}px`;
  if (menu.contains(document.activeElement) && document.activeElement instanceof HTMLInputElement) return;
  /** @type {HTMLElement | null} */ (menu.querySelector(ITEMS))?.focus();
}
