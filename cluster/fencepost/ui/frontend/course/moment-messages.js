// The messages that a lesson's moment shows below its view.

import { h } from "../draw/dom.js";
import { compactHeight, sequencePicture } from "../sequence/picture.js";

/** What a view leaves free for its own details. */
const DETAILS_HEIGHT = 66;
const HEADER_HEIGHT = 34;
/** In a wider panel, the messages are beside the view's details. */
const SIDE_BY_SIDE = 860;
const WIDTH = 500;

/** @param {Scene} scene */
const excerptOf = ({ session, player }) =>
  player.moments.find((moment) => moment.time_us === player.time && moment.view === session.view.name)?.excerpt;

/** @param {Scene} scene */
const widthOf = ({ width }) => (width >= SIDE_BY_SIDE ? WIDTH : width);

/** The height that the view should leave free, beyond that of its own details. @param {Scene} scene */
export function messagesHeight(scene) {
  const excerpt = excerptOf(scene);
  return excerpt ? HEADER_HEIGHT + Math.max(0, compactHeight(excerpt, widthOf(scene)) - DETAILS_HEIGHT) : 0;
}

/** Returns a view's details together with the current moment's messages. @param {Scene} scene @param {Child} details @returns {Child} */
export function withMessages(scene, details) {
  const excerpt = excerptOf(scene);
  if (!excerpt) return details;
  const isWide = scene.width >= SIDE_BY_SIDE;
  const picture = sequencePicture(excerpt, { width: widthOf(scene), compact: true });
  if (scene.session.other) return picture; // a panel has no room for both
  return h(`div.moment-messages.${isWide ? "wide" : ""}`, {}, picture, h("div", {}, details));
}
