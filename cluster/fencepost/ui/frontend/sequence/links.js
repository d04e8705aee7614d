// Links from other views to the Sequence view.

import { canSimulate } from "../app/backend.js";
import { button } from "../draw/dom.js";
import { SECOND } from "../format.js";

/**
 * Lessons and missions have no tabs to come back with. A cluster captures messages only while the Sequence view is open.
 * @param {Session} session
 */
export const canFollow = ({ editor, source }) => canSimulate && !editor?.mission && !source.predict && !source.cluster;

/** The query for all messages among some nodes. @param {Player} player @param {string[]} nodes @param {number} from @param {number} to */
export function periodQuery(player, nodes, from, to) {
  const [first, last] = [from, to].map((time) => ((time - player.zero) / SECOND).toFixed(6));
  return `all nodes=${nodes.join()} from=${first}s to=${last}s`;
}

/** @param {Session} session @param {string} label @param {string} follow A query of analysis/sequence/query.py. */
export const sequenceLink = (session, label, follow) =>
  canFollow(session) && button(label, () => session.show("sequence", follow), "link");

/** @param {Session} session @param {number | undefined} term */
export const electionLink = (session, term) =>
  term !== undefined && sequenceLink(session, `Follow the election of term ${term}`, `election=${term}`);

/** @param {Session} session @param {Place} place */
export const recordLink = (session, { partition, offset }) =>
  sequenceLink(session, "Follow its messages", `record=${partition}@${offset}`);
