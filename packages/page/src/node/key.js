// The attestor's key in the browser. It is stored and saved only under a passphrase.

import { fingerprint, generateKey, readKey } from "jurat";
import { decodeText } from "../../../js/src/saved.js";
import { byId, code, definitions, field, hint, isolated, paragraph, problem, saveLink } from "../dom.js";
import { onChoice, onDrop } from "../files.js";

/** @import { Key } from "jurat" */
/** @import { Picked } from "../files.js" */

/**
 * @typedef {object} State
 * @property {Key} [key] The key, unless it is locked.
 * @property {string} [sealed] The text of its file, under a passphrase.
 * @property {string} [stored] The text that this browser keeps for it.
 * @property {boolean} [isOnlyCopy] Whether closing the page would lose it.
 */

const STORAGE_NAME = "jurat-key";
const SEALED = /^\s*JURAT\+SEALED\+([^+]+)\+/m;
const MAX_FILE_BYTES = 4096;
const MIN_PASSPHRASE_CHARACTERS = 10;

/** @type {State} */
let state = {};
let onChange = () => {};

/** The key that can sign, if there is one. */
export const ownKey = () => state.key;

export const isKeyLocked = () => !state.key && state.sealed !== undefined;

/** @param {() => void} changed Called whenever the key changes. */
export function showKey(changed) {
  onChange = changed;
  for (const [form, action] of Object.entries({ "no-key": make, "locked-key": unlock, "open-key": protect })) {
    byId(form).addEventListener("submit", (event) => {
      event.preventDefault();
      change(action);
    });
  }
  byId("forget-key").addEventListener("click", () => change(forget));
  onChoice(field("key-file"), (files) => change(() => load(files)));
  onDrop(byId("key"), (files) => change(() => load(files)));
  addEventListener("beforeunload", (event) => {
    if (!state.isOnlyCopy) return;
    event.preventDefault();
    event.returnValue = "unsaved key";
  });

  render();
  const stored = storage();
  if (stored) change(async () => ({ ...(await parse(stored)), stored }), false);
}

/** Changes the stored text, and returns it. A browser that blocks cookies stores nothing. @param {(storage: Storage) => void} [write] */
function storage(write) {
  try {
    write?.(localStorage);
    return localStorage.getItem(STORAGE_NAME) ?? undefined;
  } catch {
    return undefined;
  }
}

/** Stores a sealed key, unless that would overwrite the key of another tab. @param {string} sealed */
function store(sealed) {
  const present = storage();
  const isForeign = present !== undefined && present !== state.stored && SEALED.test(present);
  const stored = isForeign ? present : storage((kept) => kept.setItem(STORAGE_NAME, sealed));
  return stored === sealed ? stored : undefined;
}

/** @param {() => State | Promise<State>} action */
async function change(action, movesFocus = true) {
  const message = byId("key-message");
  field("key").disabled = true;
  message.replaceChildren(hint("One moment\u2026"));
  try {
    // Deriving a key from a passphrase takes seconds, so the message is painted first.
    await new Promise((resolve) => setTimeout(resolve, 20));
    state = await action();
    message.replaceChildren();
  } catch (error) {
    message.replaceChildren(problem(error));
  }

  field("key").disabled = false;
  for (const id of ["key-file", "passphrase", "new-passphrase", "repeated-passphrase"]) field(id).value = "";
  render();
  const controls = /** @type {NodeListOf<HTMLElement>} */ (byId("key").querySelectorAll("input, a"));
  if (movesFocus) [...controls].find((control) => control.offsetParent)?.focus();
}

/** @returns {State} */
function make() {
  // The format of keys has no room for spaces and plus signs in a name.
  const words = field("key-name")
    .value.split(/[\s+]+/)
    .filter(Boolean);
  if (words.length === 0) throw new Error("Enter your name first.");
  return { key: generateKey(words.join("_")), isOnlyCopy: true };
}

/** @param {string} text @returns {Promise<State>} */
const parse = async (text) => (SEALED.test(text) ? { sealed: text } : { key: await readKey(text) });

/** @param {Promise<Picked[]>} files */
async function load(files) {
  const [{ file }] = await files;
  if (state.key || state.sealed) throw new Error("You have a key already. To attest files, drop them on step 2.");
  const bytes = new Uint8Array(await file.slice(0, MAX_FILE_BYTES + 1).arrayBuffer());
  return parse(decodeText(bytes));
}

/** @returns {Promise<State>} */
async function unlock() {
  const { sealed = "" } = state;
  const key = await readKey(sealed, { passphrase: field("passphrase").value });
  return { key, sealed, stored: store(sealed) };
}

/** @returns {Promise<State>} */
async function protect() {
  const { key } = state;
  const passphrase = field("new-passphrase").value;
  if (!key) return state;
  if (passphrase.length < MIN_PASSPHRASE_CHARACTERS) {
    throw new Error(`Choose a passphrase of at least ${MIN_PASSPHRASE_CHARACTERS} characters.`);
  }
  if (passphrase !== field("repeated-passphrase").value) throw new Error("The two passphrases differ.");

  const sealed = await key.export({ passphrase });
  keyLink(sealed).click();
  return { key, sealed, stored: store(sealed) };
}

/** @returns {State} */
function forget() {
  const question = state.isOnlyCopy
    ? "This key was never saved. If you forget it, you can never use it again. Forget it?"
    : "You will need the key's file to use it again. Remove the key from this browser?";
  if (!confirm(question)) return state;

  if (storage() === state.stored) storage((kept) => kept.removeItem(STORAGE_NAME));
  return {};
}

/** @param {string} sealed */
const keyLink = (sealed) => Object.assign(saveLink(sealed, "jurat.key", "Save the key file"), { id: "save-key" });

function render() {
  const { key, sealed } = state;
  byId("no-key").hidden = Boolean(key || sealed);
  byId("locked-key").hidden = Boolean(key || !sealed);
  byId("open-key").hidden = Boolean(!key || sealed);
  byId("has-key").hidden = !key && !sealed;
  byId("key-link").replaceChildren(sealed ? keyLink(sealed) : "");
  byId("own-key").replaceChildren(...describe());
  onChange();
}

function describe() {
  const { key, sealed } = state;
  if (!key) return sealed ? [paragraph("The key ", isolated(SEALED.exec(sealed)?.[1] ?? ""), " is locked.")] : [];
  const facts = definitions([
    ["Public key", code(key.vkey)],
    ["Fingerprint", code(fingerprint(key.vkey))],
  ]);
  return [facts, safety()];
}

function safety() {
  const { sealed, stored, isOnlyCopy } = state;
  if (sealed && stored) {
    const limit = "Safari forgets a stored key after a week without a visit.";
    return hint(`This browser keeps the key under your passphrase. Keep its file as a backup: ${limit}`);
  }
  if (sealed) return problem("This browser doesn't keep the key. You will need its file next time.");
  if (stored) return problem("This browser keeps the key without a passphrase. Protect it.");
  if (isOnlyCopy) return problem("The key is not saved yet. Closing this page would lose it.");
  return hint("This browser will keep the key if you give it a passphrase.");
}
