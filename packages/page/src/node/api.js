// Asking the node.

/** A node that says nothing for so many milliseconds is taken for one that doesn't answer. */
const PATIENCE = 20000;

/** The response to a GET, as text or whatever `read` makes of it. */
export async function get(path, read) {
  const given = new AbortController();
  const timer = setTimeout(() => given.abort(), PATIENCE);
  try {
    return await read(await fetch(path, { cache: "no-store", signal: given.signal }));
  } catch (error) {
    throw given.signal.aborted ? new Error("the node doesn't answer") : error;
  } finally {
    clearTimeout(timer);
  }
}

/** An answer's JSON. An error has the node's own explanation. */
export const ask = (path) => get(path, readJson);

async function readJson(response) {
  const answer = await response.json().catch(() => ({}));
  if (!response.ok) throw new Error(answer.detail ?? `the node answers ${response.status}`);
  return answer;
}
