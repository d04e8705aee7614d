// The findings of an imported cluster in its report, and the effect of each failure on each topic.

import { button, h } from "../draw/dom.js";

const PAGE_ROWS = 200;
/** The mark and the meaning of each effect. @type {Record<string, [string, string]>} */
const EFFECTS = {
  "loses-records": ["lost", "loses acknowledged records"],
  unreadable: ["RW", "no reads or writes until the failure ends"],
  unwritable: ["W", "no writes with acks=all"],
  recovers: ["↻", "interrupted (9 s: no writes with acks=all for that long)"],
  unknown: ["?", "unknown"],
  unaffected: ["", "empty: lost no replica, or no interruption was measured"],
};
const EFFECT_CHOICES = [
  ["", "any"],
  ["unwritable unreadable", "stays down"],
  ["unreadable", "becomes unreadable"],
  ["unwritable", "rejects writes"],
  ["loses-records", "loses records"],
  ["recovers", "interrupted"],
  ["unknown", "unknown"],
];
const filter = { topic: "", failure: "", effect: "", limit: PAGE_ROWS };

/** @param {string[]} failures @param {() => void} update */
function filters(failures, update) {
  /** @param {{target: HTMLInputElement}} event */
  const oninput = ({ target }) => {
    Object.assign(filter, { [target.name]: target.value.trim(), limit: PAGE_ROWS });
    update();
  };
  /** @param {"failure" | "effect"} name @param {string[][]} choices */
  const select = (name, choices) => {
    const options = choices.map(([value, text]) => h("option", { value, selected: value === filter[name] }, text));
    return h("select", { name }, options);
  };
  return h(
    "div.row.spaced",
    { oninput },
    h("label", {}, "Topic ", h("input", { type: "search", name: "topic", value: filter.topic })),
    h("label", {}, "Failure ", select("failure", [["", "all"], ...failures.map((name, i) => [String(i), name])])),
    h("label", {}, "Effect ", select("effect", EFFECT_CHOICES)),
  );
}

/** @param {ImportFindings["matrix"]} matrix @param {() => void} update */
function matrixSection({ failures, cells, rows }, update) {
  const columns = filter.failure ? [Number(filter.failure)] : [...failures.keys()];
  /** @param {number[]} own */
  const hasEffect = (own) =>
    !filter.effect || columns.some((i) => filter.effect.split(" ").includes(cells[own[i]].effect));
  const matching = rows.filter(
    ([name, own]) => name.toLowerCase().includes(filter.topic.toLowerCase()) && hasEffect(own),
  );
  const body = matching.slice(0, filter.limit).map(([name, own]) => {
    const marks = columns.map((i) => {
      const { effect, seconds } = cells[own[i]];
      const [mark, meaning] = EFFECTS[effect];
      const text = effect === "recovers" && seconds ? `${seconds} s` : mark;
      return h("td", { "data-effect": effect, title: `${failures[i]}: ${meaning}` }, text);
    });
    return h("tr", {}, h("th", { scope: "row" }, name), marks);
  });
  const headings = ["Topic", ...columns.map((i) => failures[i])].map((name) => h("th", { scope: "col" }, name));
  const legend = Object.entries(EFFECTS).map(([effect, [mark, meaning]]) =>
    h("span", {}, mark && h("span", { "data-effect": effect }, mark), ` ${meaning}`),
  );
  const showMore = () => {
    filter.limit += PAGE_ROWS;
    update();
  };
  return h(
    "section",
    { id: "matrix" },
    h("h2", {}, "Topics and failures"),
    filters(failures, update),
    h("p.row.footnote", {}, legend),
    h("div.scrolls", { tabindex: 0 }, h("table", {}, h("thead", {}, h("tr", {}, headings)), h("tbody", {}, body))),
    h("p.soft", { role: "status" }, `Showing ${body.length} of ${matching.length} matching topics.`),
    body.length < matching.length && button("Show more", showMore, "link"),
  );
}

/** @param {ImportFindings} findings @param {() => void} update */
export function importFindings({ headline, commands, paragraphs, remarks, caveats, matrix }, update) {
  const [title = "Findings", ...detail] = headline;
  /** @param {string} text */
  const code = (text) => h("code", {}, text);
  const lists = Object.entries({ "Other results": remarks, ...caveats });
  return [
    h(
      "section",
      { id: "findings" },
      h(`h1.${paragraphs.length ? "loss" : ""}`, {}, title),
      h("p.soft", {}, detail.join(" ")),
      commands.length > 0 && h("p.soft", {}, "To settle what is unknown, run:"),
      commands.map((command) => h("p", {}, code(command))),
      paragraphs.map(({ heading, topics, fix }) =>
        h("div.finding", {}, h("h2", {}, heading), h("p.row.spaced", {}, topics.map(code)), h("p.soft", {}, fix)),
      ),
      lists.map(
        ([heading, items]) => items.length > 0 && [h("h2", {}, heading), items.map((item) => h("p", {}, item))],
      ),
    ),
    matrixSection(matrix, update),
  ];
}
