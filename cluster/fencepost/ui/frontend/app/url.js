// The URL holds everything that is shown. Its query names the runs, and its fragment the view and the time.

import { embedded, fromQuery, token, toQuery } from "./backend.js";

/** Parameters of the changed run in a comparison have this prefix. */
const CHANGED = "b-";

export function readUrl() {
  const query = new URLSearchParams(location.search);
  const fragment = new URLSearchParams(location.hash.slice(1) || embedded?.fragment);
  const source = fromQuery(query);
  if (source) return { source, changed: fromQuery(query, CHANGED), fragment };
  // Earlier exports linked to a lesson as index.html#NAME.
  const lesson = embedded?.library?.scenarios.find(({ name }) => fragment.has(name) || fragment.get("watch") === name);
  return {
    source: lesson ? { scenario: lesson.name, predict: "1" } : (embedded?.source ?? null),
    changed: embedded?.changed ?? null,
    fragment,
  };
}

/** @param {Source} source @param {Source | null} changed */
export const queryOf = (source, changed = null) =>
  toQuery(changed ?? {}, CHANGED, toQuery(source, "", new URLSearchParams(token ? { token } : {})));

/** A link to a local server works only on its computer, and only with its secret token. */
export const canShareLinks = Boolean(embedded);

/** A URL of this site for other people. @param {string | URLSearchParams} query */
export function sharedLink(query, fragment = "") {
  const url = new URL(`?${query}${fragment && `#${fragment}`}`, location.href);
  if (url.searchParams.has("token")) url.searchParams.delete("token");
  return url.href;
}

/** Opens a run, or the home screen for an empty source, as a new history entry. @param {Source} source @param {Source | null} changed */
export function navigate(source, changed = null, fragment = "") {
  history.pushState(null, "", `?${queryOf(source, changed)}${fragment && `#${fragment}`}`);
  dispatchEvent(new PopStateEvent("popstate"));
}

/** Like `navigate`, but a source that is already open runs again. @param {Source} source */
export function reopen(source) {
  history.pushState(null, "", `?${queryOf(source)}`);
  dispatchEvent(new PopStateEvent("popstate", { state: { isFresh: true } }));
}

/** The properties of a link to a run. @param {Source} source */
export const linkTo = (source, fragment = "") => ({
  href: `?${queryOf(source)}${fragment && `#${fragment}`}`,
  /** @param {MouseEvent} event */
  onclick(event) {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    navigate(source, null, fragment);
  },
});

/** @param {URLSearchParams} fragment */
export function saveFragment(fragment) {
  const before = new URLSearchParams(location.hash.slice(1));
  for (const name of ["watch", "theme"]) if (before.has(name)) fragment.set(name, before.get(name) ?? "");
  history.replaceState(null, "", `${location.href.split("#")[0]}#${fragment}`);
}
