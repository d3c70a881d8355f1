// Long computations that leave the page usable: in a worker, or in slices if they need a canvas.

import { ReaderError } from "./language.js";

/** @import { Jobs } from "./worker.js" */

/** The browser gets a turn after this time, so that it handles each tap and paints each frame. */
const SLICE_MS = 12;

/** @type {string | undefined} */
let workerAddress;

/** The content security policy allows this one Trusted Types policy, which can name nothing but the worker. */
function addressOfWorker() {
  const address = URL.createObjectURL(new Blob([WORKER_SCRIPT], { type: "text/javascript" }));
  const policy = Reflect.get(window, "trustedTypes")?.createPolicy("worker", { createScriptURL: () => address });
  return /** @type {string} */ (policy?.createScriptURL("") ?? address);
}

/** A worker that does one job at a time. */
export class Background {
  /** @param {AbortSignal} signal */
  constructor(signal) {
    workerAddress ??= addressOfWorker();
    try {
      this.worker = new Worker(workerAddress);
    } catch {
      throw new ReaderError("picture.noWorker");
    }

    /** @type {Promise<never>} */
    this.ended = new Promise((_, reject) => {
      const cancel = () => reject(new Error("cancelled"));
      if (signal.aborted) cancel();
      signal.addEventListener("abort", cancel);
      this.worker.onerror = () => reject(new ReaderError("picture.noWorker"));
    });
    this.ended.catch(() => this.close());
  }

  /**
   * @template {keyof Jobs} Name
   * @param {Name} name
   * @param {Parameters<Jobs[Name]>} values
   * @returns {Promise<ReturnType<Jobs[Name]>>}
   */
  run(name, ...values) {
    const answer = new Promise((resolve, reject) => {
      this.worker.onmessage = ({ data }) => (data.failure ? reject(new Error(data.failure)) : resolve(data.result));
      this.worker.postMessage([name, values]);
    });
    return Promise.race([this.ended, answer]);
  }

  close() {
    this.worker.terminate();
  }
}

/** Unlike a timer, a message is not delayed in a tab that isn't shown. */
function nextTurn() {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = () => resolve(port1.close());
    port2.postMessage(null);
  });
}

/**
 * Runs a generator to its end and returns its value, or throws if the work is cancelled.
 * @template T
 * @param {Generator<unknown, T>} steps
 * @param {AbortSignal} signal
 * @returns {Promise<T>}
 */
export async function inSlices(steps, signal) {
  for (;;) {
    await nextTurn();
    if (signal.aborted) throw new Error("cancelled");

    const end = performance.now() + SLICE_MS;
    do {
      const step = steps.next();
      if (step.done) return step.value;
    } while (performance.now() < end);
  }
}
