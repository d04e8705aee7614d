// The sweep that the page shows: its job, its progress, and the user's consent to start it.

/** @type {{progress: SweepProgress | null, cancel: (() => void) | null, askedQuery: string, against: string, isCatchingUp: boolean}} */
export const sweep = { progress: null, cancel: null, askedQuery: "", against: "", isCatchingUp: false };

/** @param {Source} source */
export const isSweep = ({ vary, seeds, variants }) => Boolean(vary?.length || seeds || variants?.length);

const KEY_PREFIX = "sweep ";
/** @type {Headline} */
const BEFORE_FAILURES = {
  text: "Which failures break your limits?",
  detail: "Describe your cluster and clients, and set your limits under Checks. Then select Run.",
};

/** Keeps a sweep's results until the tab is closed. Uncompressed, a large one would not fit. @param {string} query @param {Json} results */
async function keep(query, results) {
  const stream = new Blob([JSON.stringify(results)]).stream().pipeThrough(new CompressionStream("gzip"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  const packed = Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
  const others = Object.keys(sessionStorage).filter((key) => key.startsWith(KEY_PREFIX));
  for (;;) {
    try {
      return sessionStorage.setItem(KEY_PREFIX + query, packed);
    } catch (error) {
      const other = others.pop(); // the storage is full
      if (!other) throw error;
      sessionStorage.removeItem(other);
    }
  }
}

/** @param {string} query @returns {Promise<Json>} */
async function kept(query) {
  const packed = sessionStorage.getItem(KEY_PREFIX + query);
  if (!packed) return null;
  const bytes = Uint8Array.from(packed, (char) => char.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).json();
}

/** @param {unknown} error */
const warnOfStorage = (error) => console.warn("The sweep will not survive a reload:", error);

/**
 * Runs a sweep, or shows its kept results, and returns a function that stops it.
 * Only the Run button sets `askedQuery`, so no link can start a large one.
 * @param {string} query @param {Receiver} receive @param {typeof import("../app/backend.js").startJob} startJob
 */
export function watchSweep(query, receive, startJob) {
  const asked = sweep.askedQuery === query;
  const against = asked ? sweep.against : "";
  /** The scenario as it was when the sweep began. @type {Source} */ let scenario = {};
  /** The identity, progress and comparison. @type {Json} */ const results = {};
  let stopJob = () => {};
  let isStopped = false;
  let keeping = Promise.resolve();
  let isQueued = false;

  /** A reload leaves no time to compress, so each new table is kept. One write follows another. */
  function keepResults() {
    if (isQueued) return;
    isQueued = true;
    keeping = keeping.then(() => {
      isQueued = false;
      return keep(query, results).catch(warnOfStorage);
    });
  }

  /** @param {Json} message */
  function onMessage(message) {
    scenario = message.scenario ?? scenario;
    // After a lost request the job starts again. The page keeps its rows until the job has as many.
    const { done = 0, total = 0 } = message.progress ?? {};
    sweep.isCatchingUp = done < Math.min(total, sweep.progress?.done ?? 0);
    if (sweep.isCatchingUp) return receive({});
    for (const { runs } of message.comparison?.rows ?? []) for (const run of runs) Object.assign(run.source, scenario);
    for (const name of ["identity", "comparison"]) results[name] = message[name] ?? results[name];
    if (message.progress) results.progress = { csv: "", ...results.progress, ...message.progress };
    sweep.progress = results.progress ?? null;
    if (message.comparison) keepResults();
    if (message.end || message.error) sweep.cancel = null;
    receive(message);
  }

  /** The job did not run. Its identity differs from the kept one if the user's file has changed. @param {{identity: string, obstacle?: string, has_kinds?: boolean}} end @param {Json} earlier */
  function onUnasked({ identity, obstacle, has_kinds: hasKinds }, earlier) {
    const isKept = earlier?.identity === identity;
    Object.assign(sweep, { progress: isKept ? earlier.progress : null, cancel: null });
    const detail = obstacle ?? "A link does not start a large experiment by itself. Select Run to start it.";
    const waiting = hasKinds ? BEFORE_FAILURES : { text: "This experiment has not run yet.", detail };
    receive(isKept ? { comparison: earlier.comparison, end: {} } : { waiting });
  }

  async function start() {
    const earlier = await kept(query).catch(warnOfStorage);
    if (isStopped) return;
    const finished = earlier && earlier.progress.done === earlier.progress.total ? earlier.identity : "";
    stopJob = startJob("sweep", { query, asked, finished, against }, (message) =>
      message.end?.unasked ? onUnasked(message.end, earlier) : onMessage(message),
    );
  }

  function stop() {
    isStopped = true;
    stopJob();
    sweep.cancel = null;
  }

  function cancel() {
    stop();
    const waiting = { text: "You cancelled the experiment.", detail: "No run had finished." };
    receive(sweep.progress?.done ? { end: {} } : { waiting });
  }

  Object.assign(sweep, { progress: null, cancel, askedQuery: "", isCatchingUp: false });
  start();
  return () => {
    stop();
    sweep.progress = null;
  };
}
