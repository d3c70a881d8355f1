// What the program has put into this page.

import { fromOctets } from "../../js/src/bytes.js";

/** @import { Federation, Standing } from "jurat" */

/** @typedef {{ key: string, vkey?: string | null, label?: string | null, standing?: Standing | null }} Pin */
/**
 * @typedef {object} Settings
 * @property {string | null} [history] The text of council.json.
 * @property {string} [witnesses] The text of a policy whose outside witnesses are required on top of it.
 * @property {string | null} [made]
 * @property {string | null} [log] The address of a node or a published log.
 * @property {string[]} [spare_logs] The addresses to turn to if that one gives no good answer.
 * @property {string[]} [files_from] Origins besides the page's own from which a link may load files.
 * @property {boolean} [admitted] Whether the page trusts every federation that is seated or admitted.
 * @property {string | null} [language] It goes before the browser's languages.
 * @property {import("./language.js").Table[]} [tables] The texts that the page's maker added.
 * @property {Pin[]} attestors
 * @property {(Omit<Federation, "keys"> & { keys: Standing[] })[]} federations
 */

/** @param {string} selector */
export const embedded = (selector) =>
  Array.from(/** @type {NodeListOf<HTMLMetaElement>} */ (document.querySelectorAll(selector)))
    .filter(({ content }) => content)
    .map(({ content, dataset }) => ({ bytes: fromOctets(atob(content)), dataset }));

/** @type {Settings} */
export const settings = Object.assign(
  { attestors: [], federations: [] },
  ...embedded("meta[name=jurat-page]").map(({ bytes }) => JSON.parse(new TextDecoder().decode(bytes))),
);

/** The sources that the page may ask, in their order. A page that was saved to a disk has no log beside it. */
export const logAddresses = [settings.log, ...(settings.spare_logs ?? [])]
  .flatMap((address) => (address ? new URL(address, location.href) : []))
  .filter(({ protocol }) => protocol.startsWith("http"));

export const logHosts = [...new Set(logAddresses.map(({ host }) => host))];
