// The command, the link and the downloads of an experiment.

import { explain, jobResult, saveFile, toQuery } from "../app/backend.js";
import { runNames } from "../app/compare.js";
import { dialog, openDialog } from "../app/help.js";
import { canShareLinks, sharedLink } from "../app/url.js";
import { button, h } from "../draw/dom.js";
import { drawnCounterpart } from "../result/incident.js";
import { isSweep, sweep } from "./sweep.js";

/** @param {Session} session @param {ExperimentDraft} draft */
async function copyLink(session, draft) {
  const form = await draft.settled();
  if (!form) return;
  if (!form.link) throw new Error("The scenario is too long for a link. Download it instead.");
  const href = sharedLink(form.link);
  // A site that is served without HTTPS has no clipboard.
  if (!navigator.clipboard) return openDialog("Copy this link", h("pre.card", {}, href));
  await navigator.clipboard.writeText(href);
  session.announce("The link is copied.");
}

/** Text that the form did not accept is downloaded as typed. @param {ExperimentDraft} draft */
async function downloadScenario(draft) {
  await draft.settled();
  if (draft.form) saveFile(new Blob([draft.typedText ?? draft.form.download]), draft.form.file);
}

/** The runs on the page, under the names that it gives them. @param {Session} session @param {ExperimentForm} form */
function shownRuns(session, form) {
  const { source, changed } = session;
  const second = changed ?? drawnCounterpart(session);
  if (!second) return [{ query: form.query }];
  const names = changed ? runNames(session) : [];
  return [source, second].map((run, i) => ({ query: String(toQuery(run)), name: names[i] }));
}

/** Single runs are repeated, which gives the same figures. @param {Session} session @param {ExperimentForm} form */
async function downloadCsv(session, form) {
  let csv = form.csv || sweep.progress?.csv || "";
  if (!csv) {
    const { identity } = await jobResult("experiment", { query: form.query });
    if (identity !== form.identity) throw new Error("The scenario's file has changed. Select Run first.");
    csv = await jobResult("csv", { runs: shownRuns(session, form) });
  }
  saveFile(new Blob([csv]), form.file.replace("-edited.yaml", ".csv"));
}

/** @param {Session} session @param {ExperimentDraft} draft @param {ExperimentForm} form */
export function sharing(session, draft, form) {
  const { origin, player } = session;
  const ran = draft.ran ?? form;
  const hasRows = isSweep(origin) ? sweep.progress?.done : origin.run ? ran.csv : player.end;
  /** @param {string} label @param {() => Promise<void>} act @param {Props} props */
  const action = (label, act, props = {}) => {
    const onclick = () =>
      act().catch((error) => {
        draft.error = explain(error);
        draft.update();
      });
    return button(label, onclick, "link", props);
  };
  const showCommand = () =>
    openDialog(
      "The same in a terminal",
      form.needs_file &&
        h(
          "p",
          {},
          "First ",
          action(`download ${form.file}`, () => downloadScenario(draft)),
          ".",
        ),
      h("pre.card", {}, form.command),
      navigator.clipboard &&
        action("Copy", () => navigator.clipboard.writeText(form.command).then(() => dialog().close())),
    );
  return [
    button(h("code", { id: "command" }, form.command), showCommand, "command", {
      title: "Show and copy the command",
      disabled: !form.command,
    }),
    h(
      "div.row.soft",
      {},
      canShareLinks && action("Copy link", () => copyLink(session, draft)),
      h("span.grow"),
      "Download",
      action("scenario", () => downloadScenario(draft), { "aria-label": "Download scenario" }),
      action("CSV", () => downloadCsv(session, ran), {
        "aria-label": "Download CSV",
        disabled: !hasRows || draft.isChanged,
      }),
    ),
  ];
}
