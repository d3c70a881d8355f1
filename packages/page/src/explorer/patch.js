// Updating a view in place, so that a reader keeps the focus, the selection and unfolded details while the log grows.

/** @param {Node} node */
const identityOf = (node) => `${node.nodeName}#${node instanceof Element ? node.id : ""}`;

/** Gives an element these children, and reuses its present ones where possible. @param {Element} parent @param {Node[]} wanted */
export function patch(parent, wanted) {
  /** @type {Node[]} */
  const unused = [...parent.childNodes];
  const children = wanted.map((fresh) => {
    const at = unused.findIndex((old) => identityOf(old) === identityOf(fresh));
    return at < 0 ? fresh : update(unused.splice(at, 1)[0], fresh);
  });
  for (const old of unused) parent.removeChild(old);
  for (const [at, child] of children.entries()) {
    if (parent.childNodes[at] !== child) parent.insertBefore(child, parent.childNodes[at] ?? null);
  }
}

/** @param {Node} old @param {Node} fresh */
function update(old, fresh) {
  if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
  if (old instanceof HTMLElement && fresh instanceof HTMLElement) old.onclick = fresh.onclick;
  if (old instanceof Element && fresh instanceof Element) {
    for (const name of old.getAttributeNames()) {
      if (name !== "open" && !fresh.hasAttribute(name)) old.removeAttribute(name);
    }
    for (const { name, value } of fresh.attributes) {
      if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    }
    patch(old, [...fresh.childNodes]);
  }
  return old;
}
