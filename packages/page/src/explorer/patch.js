// Updating a view in place, so that a reader keeps the focus, the selection and unfolded details while the log grows.

/** @param {Node} node */
const identityOf = (node) => `${node.nodeName}#${node instanceof Element ? node.id : ""}`;

/** The values from which elements were made, and the functions that fill them. @type {WeakMap<Node, { value: object, make: () => Node }>} */
const recipes = new WeakMap();

/** Returns a place that is filled again only when a value changes. Making its content may be costly. @param {object} value @param {() => Node} make */
export function kept(value, make) {
  const place = document.createElement("div");
  place.id = "kept";
  recipes.set(place, { value, make });
  return place;
}

/** Fills the places in a new part of the view. @param {Node} fresh */
function filled(fresh) {
  const places = fresh instanceof Element ? [fresh, ...fresh.querySelectorAll("#kept")] : [];
  for (const place of places) {
    const recipe = recipes.get(place);
    if (recipe) place.append(recipe.make());
  }
  return fresh;
}

/** Gives an element these children, and reuses its present ones where possible. @param {Element} parent @param {Node[]} wanted */
export function patch(parent, wanted) {
  /** @type {Node[]} */
  const unused = [...parent.childNodes];
  const children = wanted.map((fresh) => {
    const at = unused.findIndex((old) => identityOf(old) === identityOf(fresh));
    return at < 0 ? filled(fresh) : update(unused.splice(at, 1)[0], fresh);
  });
  for (const old of unused) parent.removeChild(old);
  for (const [at, child] of children.entries()) {
    if (parent.childNodes[at] !== child) parent.insertBefore(child, parent.childNodes[at] ?? null);
  }
}

/** @param {Node} old @param {Node} fresh */
function update(old, fresh) {
  const recipe = recipes.get(fresh);
  if (recipe && old instanceof Element) {
    if (recipes.get(old)?.value !== recipe.value) patch(old, [recipe.make()]);
    recipes.set(old, recipe);
    return old;
  }

  if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
  if (old instanceof HTMLElement && fresh instanceof HTMLElement) old.onclick = fresh.onclick;
  if (old instanceof Element && fresh instanceof Element) {
    for (const name of old.getAttributeNames()) {
      if (name !== "open" && !fresh.hasAttribute(name)) old.removeAttribute(name);
    }
    for (const { name, value } of fresh.attributes) {
      if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    }
    if (old instanceof HTMLSelectElement && fresh instanceof HTMLSelectElement) patchOptions(old, fresh);
    else patch(old, [...fresh.childNodes]);
  }
  return old;
}

/** A browser selects another option whenever options move. @param {HTMLSelectElement} old @param {HTMLSelectElement} fresh */
function patchOptions(old, fresh) {
  const isChanged = old.selectedOptions[0]?.defaultSelected === false;
  const { value } = isChanged ? old : fresh;
  patch(old, [...fresh.childNodes]);
  if (old.value !== value) old.value = value;
}
