// Where runs come from: the server, or the HTML file itself in a report, a download or an exported course.
// A course that was exported with --playground also simulates, in a web worker.

import { isSweep, watchSweep } from "../experiment/sweep.js";
import { engineChannel, preload } from "./engine.js";
import { LostRequest, retrying } from "./retry.js";

/** @type {Embedded | null} */
export const embedded = JSON.parse(document.getElementById("embedded")?.textContent ?? "null");
/** Whether the page is a report or a download, which has only its own runs. */
export const isReport = Boolean(embedded?.source);
/** The `run` of a report's table, as in analysis/report/html/page.py. */
export const ALL_RUNS = "*";
export const token = new URLSearchParams(location.search).get("token") ?? "";

const SINGLE = /** @type {const} */ ([
  "run",
  "scenario",
  "variant",
  "seed",
  "cluster",
  "predict",
  "answer",
  "grade",
  "playground",
  "text",
  "seeds",
]);
/** The field of a source for each parameter that can be repeated. */
const LISTS = /** @type {const} */ ([
  ["set", "set"],
  ["then", "steps"],
  ["vary", "vary"],
  ["variants", "variants"],
]);

/** @param {Source} source */
export function toQuery(source, prefix = "", query = new URLSearchParams()) {
  for (const name of SINGLE) if (source[name]) query.set(prefix + name, source[name]);
  for (const [name, field] of LISTS) for (const value of source[field] ?? []) query.append(prefix + name, value);
  return query;
}

/** @param {URLSearchParams} query @returns {Source | null} */
export function fromQuery(query, prefix = "") {
  /** @type {Source} */ const source = {};
  for (const [name, field] of LISTS) source[field] = query.getAll(prefix + name);
  for (const name of SINGLE) source[name] = query.get(prefix + name) ?? undefined;
  return source.run || source.scenario || source.text || source.cluster || source.playground ? source : null;
}

/** @param {unknown} error */
export const explain = (error) => (error instanceof Error ? error.message : String(error));

const LOST = "The connection to Fencepost was lost.";

/** A browser reports a network failure as a TypeError. @param {unknown} error @returns {never} */
function throwAsLost(error) {
  throw error instanceof TypeError ? new LostRequest(`${LOST} Check that it is running, and try again.`) : error;
}

/** @param {string} path @param {unknown} [body] @param {AbortSignal} [signal] */
async function checkedFetch(path, body, signal) {
  const headers = { "X-Fencepost-Token": token, "Content-Type": "application/json" };
  const response = await fetch(
    path,
    body === undefined ? { headers } : { headers, method: "POST", body: JSON.stringify(body), signal },
  ).catch(throwAsLost);
  if (response.ok) return response;
  if (!response.headers.get("content-type")?.includes("json")) throw new Error(await response.text());
  const problem = await response.json();
  const fullStop = /[.?!]\W*$/.test(problem.cause) ? "" : "."; // a broker's message may have none
  throw new Error(`${problem.cause}${fullStop} ${problem.remedy}`, { cause: problem });
}

/** @param {string} path @param {"json" | "text"} format @returns {Promise<Json>} */
const get = (path, format) => retrying(async () => (await checkedFetch(path))[format]().catch(throwAsLost));

/** A request with a body may change something, so it is not repeated here. @param {string} path @param {unknown} [body] @returns {Promise<Json>} */
export async function request(path, body, { isRepeatable = false } = {}) {
  if (body === undefined) return get(path, "json");
  try {
    return await (await checkedFetch(path, body)).json().catch(throwAsLost);
  } catch (error) {
    if (isRepeatable || !(error instanceof LostRequest)) throw error;
    throw new Error(`${LOST} Check whether the request took effect before you repeat it.`);
  }
}

/** @param {Blob} content @param {string} name */
export function saveFile(content, name) {
  const href = URL.createObjectURL(content);
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** A page opened from disk cannot start a worker. */
const engine = location.protocol === "file:" ? undefined : embedded?.engine;
if (engine) preload(engine);

/** Whether jobs and sessions are available. */
export const canSimulate = !embedded || Boolean(engine);
const openChannel = () => (engine ? engineChannel(engine) : serverChannel());

/** Posts a request, and passes each line of the response to `receive`. @param {string} path @param {unknown} body @param {Receiver} receive @param {AbortSignal} signal */
export async function postStreaming(path, body, receive, signal) {
  const response = await checkedFetch(path, body, signal);
  const reader = /** @type {ReadableStream} */ (response.body).pipeThrough(new TextDecoderStream()).getReader();
  const read = () => reader.read().catch(throwAsLost);
  let partial = "";
  for (let chunk = await read(); !chunk.done; chunk = await read()) {
    const lines = (partial + chunk.value).split("\n");
    partial = lines.pop() ?? "";
    for (const line of lines) receive(JSON.parse(line));
  }
}

/** These jobs change nothing, and each of their messages replaces the previous one. */
const REPEATABLE_JOBS = ["compare", "experiment", "sweep", "why"];

/** A worker process of the server. @returns {Channel} */
function serverChannel() {
  const closing = new AbortController();
  let sessionId = "";
  return {
    post(request, receive) {
      const path = request.job ? "api/jobs" : request.session ? "api/sessions" : `api/sessions/${sessionId}`;
      /** @type {Receiver} */
      const route = (message) => {
        if (message.sessionId) sessionId = message.sessionId;
        else receive(message);
      };
      const mayRepeat = () => (request.session ? !sessionId : REPEATABLE_JOBS.includes(request.job));
      retrying(() => postStreaming(path, request, route, closing.signal), mayRepeat).then(
        () => receive({ error: { cause: "The simulator has stopped.", remedy: "Reload the page." } }),
        (error) => receive({ error: { cause: explain(error), remedy: "" } }),
      );
    },
    close: () => closing.abort(),
  };
}

/**
 * Sends one request, and passes on its messages up to the first `end` or `error`. Returns a function that cancels it.
 * @param {Channel} channel @param {Json} request @param {Receiver} receive @param {number} timeoutMs
 */
function exchange(channel, request, receive, timeoutMs) {
  let isOver = false;
  let timer = 0;
  const stop = () => {
    if (!isOver) channel.close();
    isOver = true;
    clearTimeout(timer);
  };
  const expire = () => {
    stop();
    const cause = `There was no progress for ${timeoutMs / 1000} s.`;
    receive({ error: { cause, remedy: "Look for an endless loop.", isTimeout: true } });
  };
  channel.post(request, (message) => {
    if (isOver) return;
    isOver = "end" in message || "error" in message;
    clearTimeout(timer);
    if (timeoutMs && !isOver) timer = setTimeout(expire, timeoutMs);
    receive(message);
  });
  return stop;
}

/**
 * Runs a job of ui/workers/job_table.py. Its last message is `{end}` or `{error}`. Returns a function that cancels it.
 * After its first message, a job that sends nothing for `timeoutMs` is cancelled, with `error.isTimeout`.
 * @param {string} name @param {Json} parameters @param {Receiver} receive
 */
export function startJob(name, parameters, receive, { timeoutMs = 0 } = {}) {
  return exchange(openChannel(), { job: name, arguments: parameters }, receive, timeoutMs);
}

/** Runs a job, and returns the value of its `end`. @param {string} name @param {Json} parameters @param {Receiver} [receive] @returns {Promise<Json>} */
export const jobResult = (name, parameters, receive) =>
  new Promise((resolve, reject) =>
    startJob(name, parameters, (message) => {
      if (message.error) reject(new Error(`${message.error.cause} ${message.error.remedy}`));
      else if ("end" in message) resolve(message.end);
      else receive?.(message);
    }),
  );

/**
 * Starts a session of ui/workers/job_table.py in a worker of its own. Commands run in order, after the session has started.
 * `started` and `send` resolve to the value of `end`, and reject on an error or `close`. Other messages go to `receive`.
 * @param {string} name @param {Json} parameters @param {Receiver} receive
 */
export function openSession(name, parameters, receive) {
  const channel = openChannel();
  let cancel = () => {};
  let isClosed = false;
  /** @param {Json} request @returns {Promise<Json>} */
  const call = (request) =>
    new Promise((resolve, reject) => {
      const abort = () => reject(new DOMException("The session is closed.", "AbortError"));
      if (isClosed) return abort();
      /** @type {Receiver} */
      const route = (message) => {
        if (message.error) reject(new Error(`${message.error.cause} ${message.error.remedy}`.trim()));
        else if ("end" in message) resolve(message.end);
        else receive(message);
      };
      const stop = exchange(channel, request, route, 0);
      cancel = () => {
        stop();
        abort();
      };
    });
  const started = call({ session: name, arguments: parameters });
  /** @type {Promise<unknown>} */ let previous = Promise.allSettled([started]);
  return {
    started,
    /** @param {Json} command @returns {Promise<Json>} */
    send(command) {
      const result = previous.then(() => started).then(() => call({ command }));
      previous = Promise.allSettled([result]);
      return result;
    },
    close() {
      isClosed = true;
      cancel();
      channel.close();
    },
  };
}

/** Downloads a changed run, or a cluster's faults, as a scenario file. Returns its opening comments. @param {Source} source @param {string} name */
export async function downloadScenario(source, name) {
  const query = String(toQuery(source));
  /** @type {string} */ const text = await (engine
    ? jobResult("save", { query })
    : get(`api/scenario?${query}`, "text"));
  saveFile(new Blob([text]), name);
  return Array.from(text.matchAll(/# ?(.*)\n/gy), ([, comment]) => comment);
}

/** Whether an exported course has a recording of a source. @param {Source} source */
export function isRecorded({ scenario, variant, seed, set, steps, answer, grade }) {
  const entry = embedded?.library?.scenarios.find(({ name }) => name === scenario);
  const isChanged = seed || set?.length || steps?.length || answer || grade;
  return entry && !isChanged && (!variant || entry.variants.includes(variant));
}

/** The messages of recent simulations in the browser, by query. @type {Map<string, Json[]>} */
const simulated = new Map();
const SIMULATED_MAX = 4;

/** @param {Source} source @param {Receiver} receive */
function simulate({ predict: _, ...source }, receive) {
  const query = String(toQuery(source));
  const cached = simulated.get(query);
  if (cached) {
    const timer = setTimeout(() => cached.forEach(receive));
    return () => clearTimeout(timer);
  }
  /** @type {Json[]} */ const messages = [];
  return startJob(source.grade ? "grade" : "run", { query }, (message) => {
    messages.push(message);
    if (message.end) simulated.set(query, messages);
    for (const old of [...simulated.keys()].slice(0, -SIMULATED_MAX)) simulated.delete(old);
    receive(message);
  });
}

/** A page opened from disk cannot fetch files, so each run of an exported course is a script. @param {Source} source @returns {Promise<string>} */
function loadScript({ scenario, variant }) {
  const src = `runs/${encodeURIComponent([scenario, variant].filter(Boolean).join("-"))}.js`;
  return new Promise((resolve, reject) => {
    const script = Object.assign(document.createElement("script"), { src });
    script.onload = () => {
      resolve(script.dataset.packed ?? "");
      script.remove();
    };
    script.onerror = () => reject(new LostRequest(`${src} is missing.`));
    document.head.append(script);
  });
}

/** @param {Source} source */
export const includedRun = (source) =>
  embedded?.runs?.find((run) => String(toQuery(run.source)) === String(toQuery(source)));

/** @param {Source} source @returns {Promise<Json[]>} */
async function unpack(source) {
  const included = includedRun(source);
  if (source.run === ALL_RUNS) return [{ comparison: embedded?.comparison }, { end: {} }];
  if (isReport && !included) return [{ end: {} }];
  const isServed = () => location.protocol !== "file:";
  const packed = included?.packed ?? (await retrying(() => loadScript(source), isServed));
  const bytes = Uint8Array.from(atob(packed), (char) => char.charCodeAt(0));
  const text = await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).text();
  return text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
}

/** Passes each message of a source to `receive`. Returns a function that stops. A message from the server comes with the length of its JSON. @param {Source} source @param {(message: Json, length?: number) => void} receive */
export function watch(source, receive) {
  if (canSimulate && isSweep(source)) return watchSweep(String(toQuery(source)), receive, startJob);
  if (engine && !isRecorded(source)) return simulate(source, receive);
  if (embedded) {
    let isStopped = false;
    unpack(source)
      .catch((error) => [{ error: { cause: explain(error), remedy: "Export it again, and copy all of its files." } }])
      .then((messages) => {
        if (!isStopped) for (const message of messages) receive(message);
      });
    return () => {
      isStopped = true;
    };
  }
  return watchServer(source, receive);
}

/** An EventSource reconnects by itself, unless its request was rejected or cancelled. It does not say which. */
const REOPEN_DELAYS_MS = [250, 500];
/** A cluster that has stopped may start again. */
const RESTART_POLL_MS = 1000;

/** @param {Source} source @param {(message: Json, length?: number) => void} receive */
function watchServer(source, receive) {
  /** @type {EventSource} */ let stream;
  let failures = 0;
  let timer = 0;
  const open = () => {
    stream = new EventSource(`api/watch?${toQuery(source, "", new URLSearchParams({ token }))}`);
    /** A cluster's past is passed on at once, so that none of it is drawn as the present. @type {[Json, number][]} */
    const pending = [];
    stream.onmessage = (event) => {
      failures = 0;
      const message = JSON.parse(event.data);
      const isLast = message.end || message.error;
      if (isLast) stream.close();
      if (isLast && source.cluster) timer = setTimeout(open, RESTART_POLL_MS);
      pending.push([message, event.data.length]);
      if (event.lastEventId !== "past") for (const received of pending.splice(0)) receive(...received);
    };
    stream.onerror = () => {
      const error = { cause: "The server rejected this URL.", remedy: "Open the URL that fencepost ui printed." };
      if (stream.readyState !== EventSource.CLOSED) receive({ disconnected: true });
      else if (failures < REOPEN_DELAYS_MS.length) timer = setTimeout(open, REOPEN_DELAYS_MS[failures++]);
      else receive({ error });
    };
  };
  open();
  return () => {
    clearTimeout(timer);
    stream.close();
  };
}
