// Long computations let other tasks run, so that a page or a server stays responsive.

export const TURN_MS = 50;

/** Unlike a timer, a message is not slowed down in a hidden tab. */
export async function nextTurn() {
  const { port1, port2 } = new MessageChannel();
  await new Promise((done) => {
    port1.onmessage = done;
    port2.postMessage(null);
  });
  port1.close();
}

/** `throwIfAborted` is younger than the browsers that this has to work in. @param {AbortSignal} [signal] */
export function refuseStopped(signal) {
  if (signal?.aborted) throw signal.reason ?? new DOMException("the request was stopped", "AbortError");
}

/** Returns a function to await in each step of a loop. @param {AbortSignal} [signal] */
export function takingTurns(signal) {
  let end = performance.now() + TURN_MS;
  return async () => {
    if (performance.now() >= end) {
      await nextTurn();
      end = performance.now() + TURN_MS;
    }
    refuseStopped(signal);
  };
}
