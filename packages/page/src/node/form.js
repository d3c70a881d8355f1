// The forms that publish something for ever.

import { element, problem } from "../dom.js";
import { Task } from "../files.js";
import { whyFailed } from "./failure.js";
import { ownKey } from "./key.js";

/** @import { Child } from "../dom.js" */
/** @import { Editor } from "./editor.js" */

/** Lets only a form's button submit it. Browsers also do so for Enter in any field. @param {HTMLElement} form @param {() => void} publish */
export function onPublish(form, publish) {
  form.addEventListener("keydown", (event) => {
    const isField = event.target instanceof HTMLInputElement && event.target.type !== "file";
    if (event.key === "Enter" && isField) event.preventDefault();
  });
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    publish();
  });
}

/**
 * Returns a form that signs with the editor's key, as long as the page has it.
 * @param {Editor} editor
 * @param {HTMLButtonElement} submit
 * @param {(signal: AbortSignal) => Promise<Child[]>} publish Returns the remarks to show with the new verdict.
 * @param {Child[]} fields
 */
export function editorsForm({ key, standing, askAgain, onSend }, submit, publish, ...fields) {
  const busy = element("div", { hidden: true });
  const message = element("div", { role: "status" });
  const form = element("form", {}, ...fields, submit, busy, message);
  const task = new Task(busy);

  /** @param {AbortSignal} signal */
  function work(signal) {
    if (key !== ownKey()) throw new Error("The key was forgotten or changed. Unlock a key, and check the file again.");
    onSend();
    return publish(signal);
  }
  /** @param {unknown} error */
  function failed(error) {
    const why = task.isStopped
      ? "You stopped this, so it may be half done. Repeat it to finish."
      : whyFailed(error, standing);
    message.replaceChildren(problem(why));
    message.scrollIntoView({ block: "nearest" });
  }
  onPublish(form, async () => {
    submit.disabled = true;
    message.replaceChildren();
    await task.runInSight(work, askAgain, failed);
    submit.disabled = false;
    submit.focus({ preventScroll: true });
  });
  return form;
}
