// A chain of services, with the longest wait of a record in parts along it.

import { h } from "../draw/dom.js";

/** @param {ChainPicture["hops"][number]} hop */
const hopItem = ({ topic, reader, wait, parts }) =>
  h(
    "li",
    {},
    h("div.way", {}, h("span.leg", {}, h("span", {}, topic), h("b", {}, wait)), reader && h("b.stop", {}, reader)),
    parts.map((part) => h("p", { style: `--share: ${part.share}` }, h("b", {}, part.wait), " ", part.text)),
  );

/** @param {RunSummary | null | undefined} summary */
export function chainSection(summary) {
  if (!summary?.chain) return null;
  const { title, source, hops, is_endless: isEndless } = summary.chain;
  return h(
    "section",
    { id: "chain" },
    h(`h2.${isEndless ? "loss" : ""}`, {}, title),
    h("ol", {}, h("li", {}, h("div.way", {}, h("b.stop", {}, source))), hops.map(hopItem)),
  );
}
