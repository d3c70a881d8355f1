// The first sentence of a node's page: what this is, and who runs it.

import { byId, isolated, span } from "../dom.js";
import { named } from "../explain.js";
import { council } from "../trust.js";

const MAX_NAMED_MEMBERS = 7;

export function introduce() {
  if (!council.anchor) return;
  const { origins, witnesses } = council.anchor;
  const names = witnesses.slice(0, MAX_NAMED_MEMBERS).map(named);
  if (witnesses.length > names.length) names.push(span(`${witnesses.length - names.length} more`));
  const members = names.flatMap((name, at) => [at > 0 && (at === names.length - 1 ? " and " : ", "), name]);

  byId("log").replaceChildren(isolated(origins[0]));
  byId("about").replaceChildren(
    span(
      "This is a public record of who signed which file",
      names.length > 0 && span(names.length > 1 ? ", run jointly by " : ", run by ", ...members),
      ".",
    ),
  );
}
