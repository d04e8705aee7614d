// Partition view: what does each replica hold? It is the Overview's picture of one partition, as a close-up.

import { button, h, partyName } from "../draw/dom.js";
import { count, duration, naturalOrder } from "../format.js";
import { sum } from "../model/arrays.js";
import { duplicatesIn, firstLost, isLostUnnoticed } from "../model/history.js";
import { producerNoun } from "../model/parties.js";
import { placeKey } from "../model/records.js";
import { assignmentOf, finalEnd, holds, partitionNames, partitionOf, progressName, topicOf } from "../model/state.js";
import { problemOf, producerFigures } from "./client-notes.js";
import { drawingHeight, historyPanel, recentEvents } from "./events.js";
import { drawPicture, pictureOf } from "./overview.js";
import { zoomOf } from "./overview-layout.js";
import { detailsShown, isLost, overviewOf } from "./overview-model.js";
import { drawLinks, isSlowMotion } from "./partition-links.js";
import { logsText } from "./replica-notes.js";

/** @typedef {import("./overview-model.js").Overview} Overview */

/** The producers, and the consumers, that get a box. The others get a line of text. */
const CLIENTS_DRAWN = 3;
const CLIENTS_LISTED = 8;

/** In a comparison, tests whether the other run has lost a record by now. @param {Scene} scene @param {string} name A partition. */
function lossInOtherRun({ session, player }, name) {
  const other = player === session.player ? session.other : session.player;
  if (!other?.get(`partition/${name}/lost`)?.length) return () => false;
  const partition = partitionOf(other.get, name);
  /** @param {Place} place */
  const isLostThere = (place) => place.partition === name && isLost(partition, place.offset, place.epoch);
  return (/** @type {string} */ record) => other.records.find(record).places.some(isLostThere);
}

/** A comparison shows all of the first loss, unless other offsets have to stay in view. @param {Partition} partition @param {number[]} keep */
function lossToCompare({ lost }, keep) {
  const loss = lost.at(0);
  return loss && keep.every((offset) => loss.first <= offset && offset < loss.end) ? loss : undefined;
}

/** Makes the records selectable, and marks the duplicates. @param {Scene} scene @param {Partition} partition @param {Place[]} duplicates @returns {import("./overview-logs.js").CloseUp} */
function closeUpOf(scene, partition, duplicates) {
  const { player, session, get } = scene;
  const isLostInOtherRun = lossInOtherRun(scene, partition.name);
  const { records } = player;
  const copies = new Set(duplicates.map(placeKey));
  const newest = duplicates.at(-1);
  const highest = Math.max(...partition.replicas.map((replica) => replica.end));
  const keep = [...records.find(session.selected).places, ...(newest ? [newest, ...records.earlierCopies(newest)] : [])]
    .filter((place) => place.partition === partition.name && place.offset < highest)
    .map((place) => place.offset);
  return {
    keep,
    isCompared: Boolean(session.other),
    whole: session.other ? lossToCompare(partition, keep) : undefined,
    captionLength: newest ? records.labelLength + 1 : 0,
    finalEnd: player.isComplete ? finalEnd(player, partition.name) : Infinity,
    knowsWriteback: get("writeback") !== undefined,
    decorate(place) {
      const record = records.at(place);
      const name = record?.name ?? placeKey(place);
      const isSaved = record && holds(partition.log, place) && isLostInOtherRun(name);
      const loss = isLostUnnoticed(player, partition, place) ? "unnoticed" : isSaved ? "saved" : "";
      return {
        style: `selectable ${loss} ${copies.has(placeKey(place)) ? "duplicate" : ""} ${name === session.selected ? "selected" : ""}`,
        // Only the producer's own number shows that two offsets hold the same record.
        caption: newest && record ? records.labelOf(record) : "",
        props: { onclick: () => session.select(name) },
      };
    },
  };
}

/** @template {{name: string}} T @param {Scene} scene @param {T[]} clients */
function drawnClients({ onlyClient }, clients) {
  const chosen = clients.filter(({ name }) => name === onlyClient);
  return (chosen.length ? chosen : clients).slice(0, CLIENTS_DRAWN);
}

/** A line for each client that has no box. @param {Scene} scene @param {Overview} overview @param {number} drawn */
function clientLines(scene, { producers, consumers }, drawn) {
  /** @param {Client & {label: string}} client @param {string[]} facts */
  const line = (client, ...facts) =>
    h(
      "p.soft",
      {},
      partyName(scene.session, client),
      ` ${[...facts, problemOf(client)].filter(Boolean).join(", ")}`,
      scene.marker?.anchor === client.name && h("span.step-marker", {}, scene.marker.text),
    );
  const lines = [
    ...producers
      .slice(drawn)
      .map((one) => line(one, producerNoun(one), `acks=${one.acks}`, producerFigures(scene, one))),
    ...consumers.slice(drawn).map((one) => {
      const [{ position }] = one.sources;
      const progress = position === undefined ? "" : `${progressName([one])} ${position}`;
      return line(one, one.group ? `consumer in ${one.group}` : "consumer", progress);
    }),
  ];
  const more = lines.length - CLIENTS_LISTED;
  return [lines.slice(0, CLIENTS_LISTED), more > 0 && h("p.soft", {}, `and ${count(more, "more client")}`)];
}

/** Duplicates make the headline until something else happens to the partition. @param {Scene} scene @param {Partition} partition @param {Place[]} duplicates @returns {Headline} */
function headlineOf({ player, get }, { name, headline, health, replicas }, duplicates) {
  const newest = duplicates.at(-1);
  if (!newest) return headline;
  // Of a user's batch that was built again, only the first record is known to be a copy.
  const isLowerBound = duplicates.some((place) => player.records.batchAt(place)?.repeats);
  const held = `${isLowerBound ? "at least " : ""}${count(duplicates.length, "duplicate record")}`;
  const isTroubled =
    headline.tone || health !== "healthy" || get(`partition/${name}/stalled`) || replicas.some((one) => !one.up);
  const isOld = (player.records.batchAt(newest)?.t ?? Infinity) < (player.change(`partition/${name}/isr`)?.t ?? 0);
  // An exercise is graded on its duplicates, so only a worse harm comes before them.
  const isSecondary = player.head.exercise ? headline.tone : isTroubled || isOld;
  if (isSecondary) return { ...headline, detail: `${headline.detail} The log has ${held}.` };
  return {
    text: `${name} holds ${held}.`,
    detail: "The producer sent records that the leader had already appended, and the leader appended them again.",
    tone: "loss",
    earlier: headline.earlier,
  };
}

/** The partition's own headline counts only acknowledged records. @param {Scene} scene @param {Partition} partition @returns {Headline | undefined} */
function unnoticedLossHeadline({ player, session }, partition) {
  const place = player.records.find(session.selected).places.find((one) => one.partition === partition.name);
  const isAppended = place && (player.records.batchAt(place)?.t ?? Infinity) <= player.time;
  if (!isAppended || !isLostUnnoticed(player, partition, place)) return undefined;
  return {
    text: `Record ${session.selected} is lost: the leader, ${partition.log.node}, does not have it.`,
    detail: "With acks=0, its producer counted it as sent without waiting for a broker.",
    tone: "loss",
  };
}

/** @type {View} */
export const partitionView = {
  name: "partition",
  title: "Partition",
  subject: "partition",
  subjects: (player, internal) => partitionNames(player.latest, internal),
  empty: { text: "There are no partitions yet.", detail: "They appear here when a topic is created." },
  render(d, scene) {
    const { player, session, get, focus } = scene;
    const partition = partitionOf(get, focus);
    const duplicates = duplicatesIn(player, focus);
    const overview = overviewOf({ ...scene, focus: topicOf(focus) }, partition);
    const { producers, consumers } = overview;
    producers.sort((a, b) => naturalOrder(a.label, b.label));
    const picture = pictureOf(
      d,
      // In slow motion, the real messages replace the Overview's animation.
      { ...scene, height: drawingHeight(scene), isStill: scene.isStill || isSlowMotion(scene) },
      {
        ...overview,
        producers: drawnClients(scene, producers),
        consumers: drawnClients(scene, consumers),
      },
      closeUpOf(scene, partition, duplicates),
    );
    const height = drawPicture(picture);
    drawLinks(picture, partition);

    const lost = firstLost(get, [focus]);
    const lostName = lost && (player.records.at(lost)?.name ?? placeKey(lost));
    const details = [
      h("p.unseen", {}, logsText(partition, overview.shows)),
      !(session.other && session.selected) &&
        clientLines(scene, overview, picture.layout.isCompact ? 0 : CLIENTS_DRAWN),
      lostName &&
        !session.selected &&
        !session.other &&
        h(
          "p",
          {},
          button(`Follow the first lost record, ${lostName}`, () => session.select(lostName), "link.loss"),
        ),
      h(
        "div.columns",
        {},
        session.selected
          ? historyPanel(scene)
          : !session.other &&
              recentEvents(scene, [focus, ...[...producers, ...consumers].map(({ name }) => `client:${name}`)]),
      ),
    ];
    return {
      height,
      headline: unnoticedLossHeadline(scene, partition) ?? headlineOf(scene, partition, duplicates),
      details,
    };
  },
  zoom: zoomOf,
  lanes(scene) {
    const { player, focus } = scene;
    const shows = detailsShown(scene);
    const isrKeys = ["isr", "min-isr", "replicas"].map((key) => `partition/${focus}/${key}`);
    const leaders = player.segments([`partition/${focus}/leader`], (get) => {
      const { leader } = assignmentOf(get, focus);
      return leader ? { text: leader } : { text: "no leader", tone: "loss" };
    });
    return [
      {
        name: "Leader",
        segments: leaders.map((one) => {
          const length = duration(one.to - one.from);
          return one.tone ? { ...one, text: `no leader, ${length}`, short: `none, ${length}` } : one;
        }),
      },
      {
        name: shows("isr") ? "ISR" : "In sync",
        segments: player.segments(isrKeys, (get) => {
          const { isr, nodes, minIsr } = assignmentOf(get, focus);
          return {
            text: `${isr.length} of ${nodes.length}${shows("min-isr") ? ` (minimum ${minIsr})` : ""}`,
            tone: isr.length < minIsr ? "loss" : isr.length < nodes.length ? "open" : "",
          };
        }),
      },
      {
        name: "Records",
        segments: player.segments([`partition/${focus}/alone`, `partition/${focus}/lost`], (get) => {
          if (get(`partition/${focus}/lost`)?.length)
            return { text: `✕ ${sum(partitionOf(get, focus).lost.map((one) => one.records))} lost`, tone: "loss" };
          return get(`partition/${focus}/alone`) ? { text: "acknowledged, on one replica only", tone: "loss" } : null;
        }),
      },
    ];
  },
  shows: (mark, focus) => mark.subject === focus && ["election", "isr", "cut", "loss", "cleanup"].includes(mark.kind),
};
