// The dialog in which a student downloads the progress file for the teacher.

import { explain } from "../app/backend.js";
import { dialog, openDialog } from "../app/help.js";
import { h, onSubmit } from "../draw/dom.js";
import { submission } from "./progress.js";

/** @param {string} student */
async function download(student) {
  if (!student) throw new Error("Enter your name, so that your teacher knows whose answers these are.");
  const text = JSON.stringify(await submission(student), null, 2);
  const href = URL.createObjectURL(new Blob([text], { type: "application/json" }));
  const name = `progress-${student.replace(/[^\p{L}\p{N}]+/gu, "-")}.json`;
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
  dialog().close();
}

export function openHandIn(problem = "") {
  const onsubmit = onSubmit(({ student }) => download(student.trim()).catch((error) => openHandIn(explain(error))));
  openDialog(
    "Export progress",
    h("p", {}, "The file has your first prediction in each lesson, and your answers. Send it to your teacher."),
    h(
      "form.row",
      { onsubmit },
      h("label", {}, "Your name ", h("input", { name: "student", required: "", autocomplete: "name" })),
      h("button.primary", {}, "Download"),
    ),
    problem && h("p.loss", { role: "alert" }, problem),
  );
}
