// Numbers, times and lists as they appear in text.

export const SECOND = 1e6;
const grouped = new Intl.NumberFormat("en", { maximumFractionDigits: 2 });

/** @param {number} value */
export const number = (value) => grouped.format(value);
/** @param {number} time */
export const seconds = (time, digits = 3) => (time / SECOND).toFixed(digits);
/** @param {number} time */
export const duration = (time) =>
  time >= SECOND ? `${Number(seconds(time, 1))} s` : `${Number((time / 1000).toFixed(time < 1e4 ? 1 : 0))} ms`;
/** @param {number} n */
export const count = (n, noun = "record") => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;
/** @param {number} n */
export const are = (n) => (n === 1 ? "is" : "are");
/** @param {string} text @param {number} length */
export function shorten(text, length) {
  if (text.length <= length) return text;
  const room = Math.max(1, Math.floor(length) - 1);
  const number = /-(\d+)$/.exec(text)?.[1] ?? ""; // the instances of a client differ only in it
  const end = number.length < room - 1 ? number : "";
  return `${text.slice(0, room - end.length)}…${end}`;
}
/** Keeps the end, where partitions of a topic differ. @param {string} text @param {number} length */
export const shortenStart = (text, length) =>
  text.length > length ? `…${text.slice(-Math.max(1, Math.floor(length) - 1))}` : text;
/** @param {string} text */
export const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);
/** Sorts b2 before b10. */
export const naturalOrder = new Intl.Collator("en", { numeric: true }).compare;

/** "b1, b2 and b3". @param {string[]} names */
export function listed(names, most = 4, conjunction = "and") {
  const items = names.length > most ? [...names.slice(0, most - 1), `${names.length - most + 1} more`] : names;
  return items.length < 2 ? items.join("") : `${items.slice(0, -1).join(", ")} ${conjunction} ${items.at(-1)}`;
}
