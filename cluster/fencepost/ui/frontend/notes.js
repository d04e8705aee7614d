// The entry point of the teacher's notes: draws each lesson's deciding moment as students see it.

import { Session } from "./app/session.js";
import { withMessages } from "./course/moment-messages.js";
import { patch } from "./draw/dom.js";
import { Drawing } from "./draw/drawing.js";

const WIDTH = 900;
const HEIGHT = 440;

/** @param {string | undefined} scenario @returns {Promise<Session>} */
const loadRun = (scenario) =>
  new Promise((resolve) => {
    /** @type {Session} */
    const session = new Session({ scenario }, () => session.player.isComplete && resolve(session));
  });

/** @param {Session} session @param {Moment} moment @returns {Child} */
function pictureOf(session, moment) {
  const { player } = session;
  session.viewName = moment.view;
  session.restore(null, new URLSearchParams({ view: moment.view, [session.view.subject]: moment.focus }));
  player.seek(moment.time_us);
  /** @type {Scene} */
  const scene = {
    session,
    player,
    get: player.get,
    focus: session.focus(),
    width: WIDTH,
    height: HEIGHT,
    narrow: false,
    lessonFocus: moment.focus,
    lessonDetails: moment.details,
    isExcerpt: true,
    isStill: true,
    marker: moment.point ? { anchor: moment.point, text: "Here" } : null,
    rate: 0,
  };
  const d = new Drawing(WIDTH);
  const { height } = session.view.render(d, scene);
  if (scene.marker) d.callout(scene.marker.anchor, scene.marker.text);
  return [d.svg(height), withMessages(scene, null)];
}

for (const element of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("[data-lesson]"))) {
  const session = await loadRun(element.dataset.lesson);
  const { error, moments } = session.player;
  patch(element, error ? error.cause : pictureOf(session, moments[Number(element.dataset.moment)]));
}
