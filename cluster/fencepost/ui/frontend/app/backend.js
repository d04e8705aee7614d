// Where runs come from: the server, or the HTML file itself in a report, a download or an exported course.

/** @type {{runs?: {source: Source, packed: string}[], library?: Library, fragment?: string} | null} */
export const embedded = JSON.parse(document.getElementById("embedded")?.textContent ?? "null");
export const token = new URLSearchParams(location.search).get("token") ?? "";

const SINGLE = /** @type {const} */ (["run", "scenario", "variant", "seed", "cluster", "predict", "answer", "grade"]);

/** @param {Source} source */
export function toQuery(source, prefix = "", query = new URLSearchParams()) {
  for (const name of SINGLE) if (source[name]) query.set(prefix + name, source[name]);
  for (const change of source.set ?? []) query.append(`${prefix}set`, change);
  for (const step of source.steps ?? []) query.append(`${prefix}then`, step);
  return query;
}

/** @param {URLSearchParams} query @returns {Source | null} */
export function fromQuery(query, prefix = "") {
  /** @type {Source} */ const source = { set: query.getAll(`${prefix}set`), steps: query.getAll(`${prefix}then`) };
  for (const name of SINGLE) source[name] = query.get(prefix + name) ?? undefined;
  return source.run || source.scenario || source.cluster ? source : null;
}

/** @param {unknown} error */
export const explain = (error) => (error instanceof Error ? error.message : String(error));

/** @param {string} path @param {unknown} [body] */
async function checkedFetch(path, body) {
  const headers = { "X-Fencepost-Token": token, "Content-Type": "application/json" };
  const response = await fetch(
    path,
    body === undefined ? { headers } : { headers, method: "POST", body: JSON.stringify(body) },
  );
  if (response.ok) return response;
  if (!response.headers.get("content-type")?.includes("json")) throw new Error(await response.text());
  const { cause, remedy } = await response.json();
  throw new Error(`${cause} ${remedy}`);
}

/** @param {string} path @param {unknown} [body] @returns {Promise<Json>} */
export const request = async (path, body) => (await checkedFetch(path, body)).json();

/** @param {string} path @param {string} name */
export async function download(path, name) {
  const href = URL.createObjectURL(await (await checkedFetch(path)).blob());
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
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
    script.onerror = () => reject(new Error(`${src} is missing.`));
    document.head.append(script);
  });
}

/** @param {Source} source @returns {Promise<Json[]>} */
async function unpack(source) {
  const included = embedded?.runs?.find((run) => String(toQuery(run.source)) === String(toQuery(source)));
  const bytes = Uint8Array.from(atob(included?.packed ?? (await loadScript(source))), (char) => char.charCodeAt(0));
  const text = await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).text();
  return text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
}

/** Passes each message of a source to `receive`. Returns a function that stops. @param {Source} source @param {(message: Json) => void} receive */
export function watch(source, receive) {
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
  const stream = new EventSource(`api/watch?${toQuery(source, "", new URLSearchParams({ token }))}`);
  stream.onmessage = (event) => {
    const message = JSON.parse(event.data);
    if (message.end || message.error) stream.close();
    receive(message);
  };
  stream.onerror = () => {
    const error = { cause: "The server rejected this URL.", remedy: "Open the URL that fencepost ui printed." };
    receive(stream.readyState === EventSource.CLOSED ? { error } : { disconnected: true });
  };
  return () => stream.close();
}
