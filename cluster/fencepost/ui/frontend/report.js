// Starts a report, whose modules and styles are compressed. analysis/report/player.py inlines it as a classic script.

/** @param {string} tag @param {Record<string, string>} properties */
const addToHead = (tag, properties) => document.head.append(Object.assign(document.createElement(tag), properties));

/** @param {string} packed */
async function startReport(packed) {
  const bytes = Uint8Array.from(atob(packed), (char) => char.charCodeAt(0));
  const unpacked = new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip")));
  const { entry, modules, style } = await unpacked.json();
  for (const name in modules) modules[name] = `data:text/javascript,${encodeURIComponent(modules[name])}`;
  addToHead("script", { type: "importmap", textContent: JSON.stringify({ imports: modules }) });
  await import(entry);
  addToHead("style", { textContent: style });
  while (!document.querySelector('#stage, #result:not([aria-busy="true"])')) await new Promise(requestAnimationFrame);
}

// Tools that print a page or take its picture wait for its load event, which an open frame postpones.
const openFrame = document.head.appendChild(document.createElement("iframe"));
openFrame.contentDocument?.open();
document.body.style.opacity = "0";
startReport(document.currentScript?.dataset.code ?? "").finally(() => {
  document.body.style.opacity = "";
  openFrame.contentDocument?.close();
  openFrame.remove();
});
