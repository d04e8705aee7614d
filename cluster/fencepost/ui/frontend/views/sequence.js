// The Sequence view: the messages of one record, election, failover, rebalance or transaction.

import { canSimulate, includedRun } from "../app/backend.js";
import { openDialog } from "../app/help.js";
import { button, h, onSubmit } from "../draw/dom.js";
import { SECOND } from "../format.js";
import { firstDifference } from "../sequence/difference.js";
import { messagePanel } from "../sequence/message-panel.js";
import { sequencePicture } from "../sequence/picture.js";

/** @typedef {import("../sequence/picture.js").Diagram} Diagram */
/** @typedef {import("../sequence/picture.js").Row} Row */

/** The panel beside the diagram and its gap, as in sequence.css. */
const PANEL_WIDTH = 336;
const SCROLLBAR_WIDTH = 16;
const CHOICES_HEIGHT = 64;
const REM = 14;
/** @type {Record<string, string>} */
const LABELS = {
  harm: "the worst harm",
  record: "record",
  election: "a controller election",
  failover: "a failover of",
  group: "a rebalance of",
  transaction: "a transaction of",
  all: "everything",
};

/** The other views then show the moment of the message. @param {Session} session @param {Player} player @param {Row} row */
function select(session, player, row) {
  const feed = session.sequenceFeed(player);
  feed.selected = row;
  // The default diagram must not change under a selection, as it would after a fault.
  if (!session.chosenFocus && !player.isLive) session.show("sequence", feed.diagram?.query);
  if (player.isLive) session.seek(player.time);
  else session.seek(session.player.zero + Math.max(0, Math.round(row.time_s * SECOND)));
  requestAnimationFrame(() => {
    for (const element of document.querySelectorAll('.sequence-picture [aria-pressed="true"]'))
      element.scrollIntoView({ block: "nearest" });
  });
}

/** Marked rows that have been scrolled to. After that, the user scrolls. @type {WeakSet<Row>} */
const revealed = new WeakSet();

/** In a comparison, returns the row at which this run first differs, and scrolls to it. @param {Scene} scene */
function revealDifference({ session, player }) {
  const { other, intervention, changed } = session;
  if (!other) return undefined;
  const [a, b] = [session.player, other].map((run) => session.sequenceFeed(run).diagram?.rows);
  if (!a || !b) return undefined;
  const isNewestChange = intervention && intervention.step === changed?.steps?.at(-1);
  const row = firstDifference([a, b], isNewestChange ? intervention.at / SECOND : undefined)[player === other ? 1 : 0];
  if (!row || revealed.has(row)) return row;
  revealed.add(row);
  requestAnimationFrame(() => {
    // scrollIntoView would also scroll the page, away from its headline.
    for (const scroller of document.querySelectorAll(".sequence-body > div")) {
      const marked = scroller.querySelector(".difference")?.getBoundingClientRect();
      if (marked) scroller.scrollTop += marked.top - scroller.getBoundingClientRect().top - scroller.clientHeight / 2.5;
    }
  });
  return row;
}

/** @param {Session} session @param {string} text */
async function copyMermaid(session, text) {
  try {
    await navigator.clipboard.writeText(text);
    session.announce("Copied as Mermaid.");
  } catch {
    // The clipboard needs HTTPS and the user's permission.
    openDialog("Copy this diagram", h("textarea", { readonly: true, rows: 12, "aria-label": "Mermaid" }, text));
  }
}

/** @param {Scene} scene @param {Diagram} diagram */
function choices({ session, player }, diagram) {
  const fromPlayhead = () => `all from=${Math.max(0, (player.time - player.zero) / SECOND - 1).toFixed(3)}s`;
  const buttons = diagram.choices.map(({ query, kind, subject }) =>
    button(
      `${LABELS[kind]} ${subject}`.trim(),
      () => session.show("sequence", kind === "all" && !player.isLive ? fromPlayhead() : query),
      "outline",
      { "aria-pressed": String(subject ? diagram.query === query : diagram.query.startsWith(query)) },
    ),
  );
  return h(
    "form.row.sequence-choices",
    { onsubmit: onSubmit(({ follow }) => session.show("sequence", follow)) },
    h("span.soft", {}, "Follow"),
    h("span.row", {}, buttons),
    h("input", { name: "follow", placeholder: "record=orders-0@5", "aria-label": "Follow", autocomplete: "off" }),
    diagram.mermaid && button("Copy as Mermaid", () => copyMermaid(session, diagram.mermaid ?? ""), "link"),
  );
}

/** @param {string} text @param {string} detail */
const withoutDiagram = (text, detail = "") => ({ height: 0, headline: { text, detail } });

/** @type {View} */
export const sequenceView = {
  name: "sequence",
  title: "Sequence",
  subject: "follow",
  subjects: () => [],
  render(_, scene) {
    const { session, player, narrow } = scene;
    if (!canSimulate && !includedRun(session.source)?.diagram)
      return withoutDiagram("This file has no messages.", "Open the run with fencepost ui, or use fencepost trace.");
    const feed = session.sequenceFeed(player);
    feed.refresh(session.chosenFocus, session.sequenceVersion, () => player.isLive && !session.following);
    const { diagram, selected, error } = feed;
    if (error) return withoutDiagram("The messages cannot be shown.", error);
    if (!diagram) return withoutDiagram("Capturing the messages…");
    /** @param {Row} row */
    const onSelect = (row) => select(session, player, row);
    const difference = revealDifference(scene);
    const body = h(
      `div.sequence-body.${narrow ? "" : "beside"}`,
      { style: `--height: ${Math.max(session.other ? 240 : 300, scene.height - CHOICES_HEIGHT) / REM}rem` },
      h(
        "div",
        {},
        sequencePicture(diagram, {
          width: scene.width - SCROLLBAR_WIDTH - (narrow ? 0 : PANEL_WIDTH),
          selected,
          difference,
          onSelect,
        }),
        diagram.next && button("Later messages", () => session.show("sequence", diagram.next), "link"),
      ),
      messagePanel(scene, diagram, selected, onSelect),
    );
    const detail = diagram.limitation || "Time runs down. Solid arrows are requests, and dashed ones are responses.";
    return {
      height: 0,
      headline: { text: diagram.problem ?? diagram.title ?? "", detail },
      details: [canSimulate && choices(scene, diagram), diagram.rows.length > 0 && body],
    };
  },
  step(session, direction) {
    const player = session.other ?? session.player;
    const row = session.sequenceFeed(player).neighbor(direction);
    if (row) select(session, player, row);
  },
  lanes: () => [],
  shows: (mark) => mark.kind === "controller",
};
