// One open run: its player, the changed run of a comparison, the current view, and playback.
// In a sweep, it is the run of the selected row.

import { messagesView, offsetsView } from "../console/screen.js";
import { isEdited } from "../experiment/draft.js";
import { isSweep, sweep } from "../experiment/sweep.js";
import { SECOND } from "../format.js";
import { clamp } from "../model/arrays.js";
import { Player } from "../model/player.js";
import { busySubject, deletionTime, isInternal, partitionNames, topicOf } from "../model/state.js";
import { stepTime } from "../model/steps.js";
import { overtimeOf, timeAxis } from "../model/time-axis.js";
import { watchTime, worstMoment } from "../result/moment.js";
import { SequenceFeed, sourceLoader } from "../sequence/feed.js";
import { BLOCKED_S } from "../sequence/message-panel.js";
import { VIEWS } from "../views/index.js";
import { canSimulate, embedded, explain, request, toQuery, watch } from "./backend.js";
import { openFaultMenu } from "./fault-menu.js";
import { navigate, queryOf, saveFragment } from "./url.js";

/** 0 is automatic: slow near marks, and fast between them. */
const SPEEDS = [0, 0.001, 0.01, 0.1, 1, 10, 100];
/** A live view that has more JSON than this starts again from the server's history, which has at most 12 MiB. */
const LIVE_LENGTH_MAX = 24 * 2 ** 20;
const ANNOUNCED_MS = 8000;
const GLIDE_MS = 1800;
/** A URL with any of these in its fragment opens a view, and any other the Result page. */
const POSITION_FIELDS = ["t", "view", "record", ...VIEWS.map((view) => view.subject)];
const SWEEP_FIELDS = ["vary", "seeds", "variants"];

export class Session {
  player = new Player();
  /** The changed run of a comparison. @type {Player | null} */ other = null;
  /** @type {Source | null} */ changed = null;
  /** The selected record: its name, or the key of its place. */ selected = "";
  /** When it was selected on a live cluster, in milliseconds since 1970. */ #selectedMs = 0;
  /** The step of the lesson guide. */ guideStep = 0;
  /** The learner has asked for the controls that a lesson hides. */ showsAllControls = false;
  /** The number of the lesson's question that is answered beside the run, or 0. */ question = 0;
  /** The search and filters of the Messages view that differ from their defaults. @type {Record<string, string>} */
  search = {};
  internal = false;
  playing = false;
  /** The playhead stays at the newest frame. */ following = true;
  speed = 0;
  /** How much of a live cluster's past the timeline shows. */ liveSpan = 60 * SECOND;
  #timelineEnd = 0;
  /** The length of the JSON of the player's frames. */ #framesLength = 0;
  /** @type {Label | null} */ notice = null;
  /** The playground's controls. @type {import("../playground/editor.js").Editor | null} */ editor = null;
  /** The view that the URL or the user chose, if any. */ viewName = "";
  /** The focus, by kind of subject. @type {Record<string, string>} */ #focus = {};
  /** A position from the URL that has not been streamed yet. @type {{t: number, frame: number} | null} */ #wanted =
    null;
  /** @type {{from: number, to: number, elapsed: number} | null} */ #glide = null;
  /** Those of the run and of the changed run. @type {SequenceFeed[]} */ #feeds = [];
  /** When the newest fault at a message begins, and its step. @type {{at: number, step: string} | null} */
  intervention = null;
  isOnResult = false;
  /** The rows of a sweep, or of a folder with several runs. @type {Comparison | null} */ comparison = null;
  /** The selected row of any comparison. */ row = -1;
  #rowSeed = "";
  isSweeping = false;
  /** Why a sweep has not started. @type {Headline | null} */ waiting = null;
  /** @type {Source | null} */ #origin = null;
  /** Whether the column's Run button opened the source. */ #isAsked = false;
  #stopRow = () => {};
  #stop = () => {};
  #stopOther = () => {};
  /** By their queries. @type {Map<string, {player: Player, stop: () => void}>} */ #backgroundRuns = new Map();

  /** @param {Source} source @param {(isUrgent?: boolean) => void} update Schedules a redraw. */
  constructor(source, update) {
    this.source = source;
    this.update = update;
    this.#isAsked = sweep.askedQuery === String(toQuery(source));
    this.connect();
    sweep.askedQuery = "";
  }

  connect() {
    this.#stop = watch(this.source, (message, length = 0) => {
      if (message.head) this.#framesLength = 0;
      if (message.steps) this.#framesLength += length;
      if (message.waiting || message.comparison || this.comparison) this.#receiveRows(message);
      else this.#receive(message);
    });
  }

  /** @param {Json} message */
  #receive(message) {
    if (message.head?.exercise?.is_mission) {
      history.replaceState(null, "", `?${queryOf({ playground: "mission", scenario: this.source.scenario })}`);
      dispatchEvent(new PopStateEvent("popstate"));
      return;
    }
    if (message.head?.opens_on && this.#opensOnTable) {
      history.replaceState(null, "", `?${queryOf({ ...this.source, ...message.head.opens_on })}`);
      dispatchEvent(new PopStateEvent("popstate"));
      return;
    }
    if (message.head) this.player = new Player();
    if (message.head?.exercise) this.#openExercise(message.head);
    const isFirst = this.player.frames.length === 0;
    this.player.receive(message);
    if (this.player.isLive && this.#isSelectionDeleted) {
      this.selected = "";
      this.save();
    }
    if (this.player.isLive && this.following && this.#framesLength > LIVE_LENGTH_MAX) {
      this.#stop();
      this.connect();
    }
    this.#catchUp();
    this.update(this.player.isComplete || isFirst || Boolean(message.moments));
  }

  /** Whether the user opened only a scenario. One that they chose in the column, and ran or edited, stays as it is. */
  get #opensOnTable() {
    return canSimulate && this.isOnResult && !this.changed && !this.#isAsked && !isEdited(this);
  }

  /** Until the run's head arrives, the URL may yet be replaced by that of a table. */
  get mayOpenOnTable() {
    const hasAnswer = this.comparison || this.player.head.name !== undefined || this.player.error;
    return !hasAnswer && !isSweep(this.origin) && this.#opensOnTable;
  }

  /** A new topic of the same name has other records in the same places. */
  get #isSelectionDeleted() {
    const { places } = this.player.records.find(this.selected);
    return places.some(({ partition }) => this.#epochMs(deletionTime(this.player, partition)) > this.#selectedMs);
  }

  /** @param {number} time On a live cluster's timeline. */
  #epochMs(time) {
    return this.player.head.opened_ms + time / 1000;
  }

  // The Result page

  /** What the URL names. In a sweep, `source` is one of its runs. */
  get origin() {
    return this.#origin ?? this.source;
  }

  /** @returns {string | undefined} */
  get name() {
    return this.comparison?.name ?? this.player.head.name;
  }

  /** A lesson must not give its answer away. */
  get hasResult() {
    const { cluster, playground, predict } = this.source;
    return !(cluster || playground || predict);
  }

  /** Whether any run of the page has not arrived in full. */
  get isLoading() {
    const background = [...this.#backgroundRuns.values()].map(({ player }) => player);
    return [this.player, this.other, ...background].some((player) => player && !player.isComplete);
  }

  /** The run that the Result page describes. */
  get resultPlayer() {
    return (this.row === 1 && this.other) || this.player;
  }

  /** @param {Json} message */
  #receiveRows({ waiting, comparison, end, error }) {
    this.waiting = waiting ?? null;
    if (waiting) this.isOnResult = true; // there is no run for a view to show
    this.comparison = comparison ?? this.comparison;
    this.isSweeping = !end && !error;
    if (error) this.notice = { text: `${error.cause} ${error.remedy}`, tone: "loss" };
    if (end) this.#loadRow();
    this.update();
  }

  /** Without a `seed`, it opens the row's worst run. @param {number} row */
  openRow(row, seed = "") {
    this.row = row;
    this.#rowSeed = seed;
    this.#loadRow();
    this.save();
  }

  #loadRow() {
    if (!this.comparison) return;
    const { rows, worst_row: worstRow, recommended_row: recommendedRow } = this.comparison;
    if (!rows[this.row]?.runs.length) this.row = recommendedRow ?? worstRow;
    const { runs } = rows[this.row];
    const run = runs.find(({ source }) => source.seed === this.#rowSeed) ?? runs[0];
    const common = Object.entries(this.origin).filter(([name]) => !SWEEP_FIELDS.includes(name));
    const source = { ...Object.fromEntries(common), ...run?.source };
    if (!run || String(toQuery(source)) === String(toQuery(this.source))) return;
    this.#stopRow();
    for (const feed of this.#feeds.splice(0)) feed?.loader.close();
    this.#origin = this.origin;
    this.source = source;
    this.player = new Player();
    this.#stopRow = watch(source, (message) => this.#receive(message));
  }

  /** A run that only the Result page draws, such as an incident's fix. The first call starts it. @param {Source} source */
  backgroundRun(source) {
    const query = String(toQuery(source));
    const started = this.#backgroundRuns.get(query);
    if (started) return started.player;
    const run = { player: new Player(), stop: () => {} };
    this.#backgroundRuns.set(query, run);
    run.stop = watch(source, (message) => {
      if (message.head) run.player = new Player();
      run.player.receive(message);
      if (!message.steps) this.update();
    });
    return run.player;
  }

  showResult() {
    this.pause();
    this.following = this.isOnResult = true;
    this.selected = "";
    this.save();
  }

  /** The views open where the Result page's picture is, as a new entry of the browser's history. */
  #leaveResult() {
    if (this.isOnResult) history.pushState(null, "", location.href);
    this.isOnResult = false;
    if (!this.#origin) this.#loadRow();
    const moment = worstMoment(this.resultPlayer);
    if (!moment) return;
    this.pause();
    this.viewName = moment.view;
    this.#focus[this.view.subject] = moment.focus;
    this.player.seek(this.player.zero + moment.at - this.resultPlayer.zero);
  }

  /** Opens the view that shows the harm, at a time since the faults began. */
  watch(elapsed = watchTime(this.resultPlayer) - this.resultPlayer.zero) {
    this.#leaveResult();
    this.seek(this.player.zero + elapsed);
  }

  /** Shows the exercise's problem, unless the URL names a time or a view. @param {Json} head */
  #openExercise({ exercise, duration_s }) {
    if (this.#wanted?.t === 0) this.#wanted.t = exercise.at_s ?? duration_s;
    if (this.viewName || !exercise.view) return;
    this.viewName = exercise.view;
    this.#focus[this.view.subject] ||= exercise.focus;
  }

  #catchUp() {
    const { player } = this;
    if (this.#wanted) {
      const time = player.zero + Math.round(this.#wanted.t * SECOND);
      if (player.frames[this.#wanted.frame]?.t === time) player.seekFrame(this.#wanted.frame);
      else player.seek(time);
      if (player.isComplete) this.#wanted = null;
    } else if (this.following) player.seek(player.length);
  }

  close() {
    for (const run of this.#backgroundRuns.values()) run.stop();
    this.#stopRow();
    this.#stop();
    this.#stopOther();
    for (const feed of this.#feeds) feed?.loader.close();
  }

  /** Shows what a URL describes. @param {Source | null} changed @param {URLSearchParams} fragment */
  restore(changed, fragment) {
    if (String(toQuery(changed ?? {})) !== String(toQuery(this.changed ?? {}))) {
      this.#stopOther();
      this.#feeds.splice(1)[0]?.loader.close();
      this.changed = changed;
      this.other = changed && new Player();
      if (changed)
        this.#stopOther = watch(changed, (message) => {
          if (message.head) this.other = new Player();
          this.other?.receive(message);
          this.update(this.other?.isComplete);
        });
    }
    this.viewName = fragment.get("view") ?? (fragment.has("partition") ? "partition" : "");
    for (const { subject } of VIEWS) this.#focus[subject] = fragment.get(subject) ?? "";
    this.selected = fragment.get("record") ?? "";
    this.#selectedMs = Date.now();
    this.guideStep = Number(fragment.get("guide")) || 0;
    this.showsAllControls = fragment.has("controls");
    this.question = Number(fragment.get("question")) || 0;
    this.internal = fragment.has("internal");
    this.search = Object.fromEntries(new URLSearchParams(fragment.get("search") ?? ""));
    this.pause();
    const hasPosition = POSITION_FIELDS.some((name) => fragment.has(name));
    this.isOnResult = this.hasResult && !hasPosition;
    this.row = Number(fragment.get("row") ?? (changed ? 1 : -1));
    this.#rowSeed = fragment.get("seed") ?? "";
    if (!this.isSweeping || this.#origin) this.#loadRow();
    // A live view always opens at the present: its clock restarts when nobody is watching.
    this.following = Boolean(this.source.cluster) || !(fragment.has("t") || embedded || this.source.predict);
    if (!this.following)
      this.#wanted = { t: Number(fragment.get("t")) || 0, frame: Number(fragment.get("step") ?? -1) };
    this.#catchUp();
  }

  get fragment() {
    const { time, zero, at, frames } = this.player;
    const fields = {
      t:
        this.following || this.source.cluster
          ? ""
          : String(this.#wanted?.t ?? Math.round((this.#glide?.to ?? time) - zero) / SECOND),
      step: frames[at + 1]?.t === time ? String(at) : "",
      view: this.viewName,
      ...this.#focus,
      record: this.selected,
      guide: String(this.guideStep || ""),
      controls: this.showsAllControls ? "1" : "",
      question: String(this.question || ""),
      internal: this.internal ? "1" : "",
      search: String(new URLSearchParams(this.search)),
    };
    const selection = { row: this.row < 0 ? "" : String(this.row), seed: this.#rowSeed };
    const entries = Object.entries(this.isOnResult ? selection : { ...fields, ...(this.comparison && selection) });
    return new URLSearchParams(entries.filter(([name, value]) => name && value));
  }

  save() {
    saveFragment(this.fragment);
    this.update();
  }

  /** The views that have a tab. Only a running cluster has brokers to read messages from. */
  get views() {
    return this.source.cluster ? [...VIEWS, messagesView, offsetsView] : VIEWS;
  }

  /** @returns {View} */
  get view() {
    const isSmall = () => partitionNames(this.player.latest).length === 1;
    const name = this.viewName || (this.source.cluster ? "overview" : isSmall() ? "partition" : "cluster");
    return this.views.find((view) => view.name === name) ?? VIEWS[0];
  }

  subjects(player = this.player) {
    return this.view.subjects(player, this.internal || isInternal(this.#focus[this.view.subject] ?? ""));
  }

  /** The focus that the URL or the user gave, even if it is not among the subjects. */
  get chosenFocus() {
    return this.#focus[this.view.subject] ?? "";
  }

  focus(player = this.player) {
    const subjects = this.subjects(player);
    const written = Object.values(player.head.clients ?? {}).find((client) => client.produce)?.produce;
    const chosen = this.#focus[this.view.subject];
    if (subjects.includes(chosen)) return chosen;
    const usual = busySubject(this.player, this.subjects(), [written, `${written}-0`]);
    return subjects.includes(usual) ? usual : (subjects[0] ?? "");
  }

  /** Without a `focus`, a view of a topic or partition stays with the topic that was shown. @param {string} view */
  show(view, focus = "") {
    if (this.isOnResult) this.#leaveResult();
    if (this.source.cluster && view !== this.view.name) history.pushState(null, "", location.href);
    const [subject, shown] = [this.view.subject, this.focus()];
    this.viewName = view;
    const next = this.view.subject;
    if (focus) this.#focus[next] = focus;
    else if (subject === "partition" && next === "topic") this.#focus.topic = topicOf(shown);
    else if (subject === "topic" && next === "partition" && topicOf(this.focus()) !== shown)
      this.#focus.partition = shown && `${shown}-0`;
    this.save();
  }

  /** @param {string} record */
  select(record) {
    this.selected = record;
    this.#selectedMs = this.#epochMs(this.player.length);
    if (this.playing) this.pause();
    this.save();
  }

  toggleInternal() {
    this.internal = !this.internal;
    this.save();
  }

  /** Whether faults and settings can be changed here. */
  get isChangeable() {
    return canSimulate && (this.player.isLive || this.player.head.target === "sim");
  }

  /** The properties that make a node, client or link open the fault menu. @param {string} target @returns {Props} */
  target(target, api = "") {
    if (!canSimulate) return { "data-target": target };
    return {
      "data-target": target,
      role: "button",
      tabindex: api ? undefined : 0,
      "aria-haspopup": "dialog",
      "aria-label": `Break or repair ${target}`,
      onclick: (/** @type {MouseEvent} */ event) => openFaultMenu(this, target, event, api),
    };
  }

  /** Changes the live cluster through a route of ui/web/server.py. @param {string} route @param {unknown} body */
  command(route, body) {
    this.follow();
    const path = `api/clusters/${encodeURIComponent(this.source.cluster ?? "")}/${route}`;
    return this.report("Applying…", request(path, body));
  }

  /** Compares with a run that has one more change. @param {Change} change */
  whatIf({ variant, set, step }) {
    const { predict: _, ...base } = this.changed ?? this.source;
    /** @param {string} assignment */
    const pathOf = (assignment) => assignment.split("=")[0];
    this.compare({
      ...base,
      variant: variant ?? base.variant,
      set: set ? [...(base.set ?? []).filter((old) => pathOf(old) !== pathOf(set)), set] : base.set,
      steps: step ? [...(base.steps ?? []), step] : base.steps,
    });
  }

  /** @param {Source | null} changed */
  compare(changed) {
    const { fragment } = this;
    for (const ofSweep of ["row", "seed"]) fragment.delete(ofSweep);
    navigate(this.source, changed, String(fragment));
  }

  /** Shows the progress of a request, and its error. @param {string} text @param {Promise<unknown>} work */
  async report(text, work) {
    this.notice = { text };
    this.update();
    this.notice = await work.then(
      () => null,
      (error) => ({ text: explain(error), tone: "loss" }),
    );
    this.update();
  }

  /** Shows the result of an action for a moment. @param {string} text */
  announce(text) {
    const notice = { text };
    this.notice = notice;
    this.update();
    setTimeout(() => {
      if (this.notice === notice) this.notice = null;
      this.update();
    }, ANNOUNCED_MS);
  }

  // Messages

  /** @param {Player} player */
  sequenceFeed(player) {
    const changed = player === this.other ? this.changed : null;
    const side = changed ? 1 : 0;
    this.#feeds[side] ??= new SequenceFeed(this.sequenceLoader(changed ?? this.source), this.update);
    return this.#feeds[side];
  }

  /** @param {Source} source */
  sequenceLoader(source) {
    return sourceLoader(source);
  }

  /** Changes whenever a diagram may have become outdated. */
  get sequenceVersion() {
    return this.source.cluster ? String(Math.floor(this.player.length / SECOND)) : "";
  }

  /** Compares with a run that has a fault at a message. @param {import("../sequence/message-panel.js").Intervention} intervention */
  intervene({ at, act: [verb, source, target, nth] }) {
    const fault = target
      ? { [verb]: `${source} -> ${target}`, nth: Number(nth), for: verb === "hold" ? `${BLOCKED_S}s` : "1ms" }
      : { [verb]: source };
    const step = JSON.stringify({ at: `${(at / SECOND).toFixed(6)}s`, ...fault });
    this.intervention = { at, step };
    this.whatIf({ step });
  }

  // Playback

  /** The marks of the current view. */
  get marks() {
    const { view, player } = this;
    const focus = this.focus();
    return player.marks.filter(
      (mark) => mark.t > player.start && (["fault", "heal", "step"].includes(mark.kind) || view.shows(mark, focus)),
    );
  }

  get speeds() {
    return SPEEDS;
  }

  get clockDigits() {
    return this.rate >= 1 ? 1 : 3;
  }

  /** The text beside the clock. */
  get playbackHint() {
    if (this.player.isLive && this.following)
      return this.view.name === "overview" && this.focus() ? "Select a broker to break it" : "";
    return this.rate < 0.05 ? (this.player.frames[this.player.at]?.text ?? "") : "";
  }

  /** The period that the timeline shows. On a live cluster, it moves only as far as it must to include the playhead. */
  get timelineRange() {
    const { isLive, start, length, time } = this.player;
    if (!isLive || this.liveSpan === Infinity) return { start, end: length };
    this.#timelineEnd = this.following ? length : clamp(this.#timelineEnd, time, time + this.liveSpan);
    return { start: this.#timelineEnd - this.liveSpan, end: this.#timelineEnd };
  }

  get rate() {
    if (!this.playing) return this.following && this.player.isLive ? 1 : 0;
    if (this.#glide) return 1;
    if (this.speed) return this.speed;
    const distance = this.marks.reduce((least, mark) => Math.min(least, Math.abs(mark.t - this.player.time)), Infinity);
    const { start, length, time } = this.player;
    const { from, compression } = timeAxis(start, length, overtimeOf(this.player)?.from);
    return clamp((distance / SECOND) * 1.2, 0.02, time > from ? 3 * compression : 3);
  }

  pause() {
    this.playing = this.following = false;
    this.#wanted = this.#glide = null;
  }

  togglePlay() {
    const wasMoving = this.rate > 0;
    this.pause();
    this.playing = !wasMoving;
    if (this.playing && this.player.end && this.player.time >= this.player.length) this.player.seek(this.player.start);
    this.save();
  }

  /** Plays up to a time, slowing down towards it. @param {number} to */
  glideTo(to) {
    if (to <= this.player.time || matchMedia("(prefers-reduced-motion: reduce)").matches) {
      this.seek(to);
      return;
    }
    this.pause();
    this.#glide = { from: this.player.time, to, elapsed: 0 };
    this.playing = true;
    this.save();
  }

  /** Moves the playhead by one animation frame. @param {number} milliseconds */
  advance(milliseconds) {
    const { player } = this;
    const glide = this.#glide;
    if (glide) {
      glide.elapsed += milliseconds;
      if (glide.elapsed >= GLIDE_MS) this.seek(glide.to);
      else player.seek(glide.to - (glide.to - glide.from) * (1 - glide.elapsed / GLIDE_MS) ** 3);
    } else if (this.playing) {
      player.seek(player.time + milliseconds * 1000 * this.rate);
      if (player.time >= player.length && (player.isComplete || player.isLive)) this.follow();
    }
    this.other?.seek(player.time - player.zero + this.other.zero);
  }

  /** @param {number} time */
  seek(time) {
    this.pause();
    this.player.seek(time);
    this.save();
  }

  /** @param {number} index */
  seekFrame(index, run = this.player) {
    this.pause();
    if (run === this.player) run.seekFrame(index);
    else this.player.seek(run.frames[index].t - run.zero + this.player.zero);
    this.save();
  }

  follow() {
    this.pause();
    this.player.seek(this.player.length);
    this.following = !this.player.isComplete;
    this.save();
  }

  /** @param {number} direction */
  stepEvent(direction) {
    if (this.view.step) return this.view.step(this, direction);
    const keys = this.view.pictureKeys?.(this.player, this.focus());
    if (keys) {
      this.seek(clamp(stepTime(this.player, keys, direction), this.player.start, this.player.length));
      return;
    }
    let index = this.player.at + direction;
    while (this.player.frames[index]?.text === "") index += direction;
    this.seekFrame(index);
  }

  /** @param {number} direction */
  stepMark(direction) {
    const { at, start, length } = this.player;
    const mark =
      direction > 0 ? this.marks.find((one) => one.index > at) : this.marks.findLast((one) => one.index < at);
    if (mark) this.seekFrame(mark.index);
    else this.seek(direction > 0 ? length : start);
  }
}
