// The simulator of an exported site: web workers that run Python, and the bar that shows their loading.

/** A cancelled job may finish within this time, which is cheaper than loading another worker. */
const GRACE_MS = 3000;
const IDLE_WORKERS_MAX = 2;

/** @type {Engine[]} */ const idle = [];

function loadingBar() {
  const bar = Object.assign(document.createElement("label"), { id: "engine", textContent: "Loading the simulator " });
  bar.append(Object.assign(document.createElement("progress"), { value: 0 }));
  document.getElementById("engine")?.remove();
  document.body.append(bar);
  return bar;
}

class Engine {
  /** @type {Receiver} */ #receive = () => {};
  #ready = Promise.withResolvers();
  #bar = loadingBar();
  /** @type {Problem | null} */ problem = null;
  isBusy = false;

  /** @param {EngineManifest} manifest */
  constructor(manifest) {
    this.worker = new Worker(manifest.worker, { type: "module" });
    this.worker.onerror = (event) => this.#fail(event.message ?? `${manifest.worker} is missing`);
    this.worker.onmessage = ({ data }) => {
      if (typeof data === "string") this.#deliver(JSON.parse(data));
      else if (data.failed) this.#fail(data.failed);
      else if (data.isReady) {
        this.#bar.remove();
        this.#ready.resolve(null);
      } else if (data.downloaded < 1) this.#bar.lastElementChild?.setAttribute("value", data.downloaded);
      else this.#bar.lastElementChild?.removeAttribute("value"); // Python starts, for an unknown time
    };
    this.worker.postMessage(manifest);
  }

  /** @param {Json} message */
  #deliver(message) {
    if ("end" in message || "error" in message) this.isBusy = false;
    this.#receive(message);
  }

  /** @param {string} reason */
  #fail(reason) {
    this.problem ??= { cause: `The simulator stopped: ${reason}.`, remedy: "Reload the page." };
    this.worker.terminate();
    this.#bar.textContent = `${this.problem.cause} Recorded runs still play.`;
    this.#deliver({ error: this.problem });
  }

  /** @param {Json} request @param {Receiver} receive */
  post(request, receive) {
    this.#receive = receive;
    this.isBusy = true;
    if (this.problem) queueMicrotask(() => this.#deliver({ error: this.problem }));
    else this.#ready.promise.then(() => this.worker.postMessage(JSON.stringify(request)));
  }

  terminate() {
    this.worker.terminate();
    this.#bar.remove();
  }
}

/** Starts loading a worker, unless one is idle. @param {EngineManifest} manifest */
export function preload(manifest) {
  if (!idle.length) idle.push(new Engine(manifest));
}

/** A worker that is reused after a job, but not after a session. @param {EngineManifest} manifest @returns {Channel} */
export function engineChannel(manifest) {
  const engine = idle.shift() ?? new Engine(manifest);
  let isJob = false;
  let timer = 0;
  const release = () => {
    clearTimeout(timer);
    if (engine.problem || idle.length >= IDLE_WORKERS_MAX) engine.terminate();
    else idle.unshift(engine);
  };
  return {
    post(request, receive) {
      isJob = "job" in request;
      engine.post(request, (message) => {
        if (isJob && !engine.isBusy) release();
        receive(message);
      });
    },
    close() {
      const end = () => {
        engine.terminate();
        preload(manifest);
      };
      if (isJob) timer = setTimeout(end, GRACE_MS);
      else end();
    },
  };
}
