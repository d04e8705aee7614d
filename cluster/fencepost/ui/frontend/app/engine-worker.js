// The web worker of an exported site. Its first message is the manifest of ui/browser_engine.py, and the others are requests.

const START = `
import os, sys
sys.path[:0] = ["/app", "/libraries.zip"]
os.makedirs("/app/own", exist_ok=True)
os.chdir("/app/own")  # the teacher's scenarios are opened by name
from fencepost.ui.worker import execute, warm_up
warm_up()
execute
`;

/** Reports the downloaded share of `total` bytes, including Pyodide's own downloads. @param {number} total */
function countDownloads(total) {
  const plainFetch = fetch;
  let received = 0;
  /** @param {ReadableStream} body */
  const count = async (body) => {
    const reader = body.getReader();
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      received += chunk.value.length;
      postMessage({ downloaded: Math.min(1, received / total) });
    }
  };
  globalThis.fetch = async (resource, options) => {
    const response = await plainFetch(resource, options);
    if (!response.ok) {
      postMessage({ failed: `${response.url} is missing (${response.status})` }); // Pyodide would wait forever
      throw new Error(response.statusText);
    }
    count(/** @type {ReadableStream} */ (response.clone().body)).catch((error) => postMessage({ failed: `${error}` }));
    return response;
  };
}

/** @param {EngineManifest} manifest */
async function start(manifest) {
  countDownloads(manifest.bytes);
  /** @param {string} path */
  const urlOf = (path) => new URL(`../${path}`, location.href).href;
  /** @param {string} path */
  const bytesOf = async (path) => new Uint8Array(await (await fetch(urlOf(path))).arrayBuffer());
  const [python, app, libraries] = await Promise.all([
    import(urlOf("vendor/pyodide/pyodide.mjs")).then(({ loadPyodide }) => loadPyodide()),
    bytesOf(manifest.app),
    bytesOf(manifest.libraries),
  ]);
  python.FS.writeFile("/libraries.zip", libraries);
  python.unpackArchive(app, "zip", { extractDir: "/app" });
  const execute = python.runPython(START);
  self.onmessage = ({ data }) => execute(data, (/** @type {string} */ line) => postMessage(line));
  postMessage({ isReady: true });
}

self.onmessage = ({ data }) =>
  start(data).catch((error) => postMessage({ failed: String(error).trim().split("\n").at(-1) }));
