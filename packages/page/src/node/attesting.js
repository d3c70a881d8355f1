// Attesting a file: what becomes public is shown before anything is sent.

import { concat, utf8 } from "../../../js/src/bytes.js";
import { byId, definitions, element, onChoice, readDigest } from "../dom.js";
import { showVerdict } from "../explain.js";
import { builtIn, check } from "../policies.js";
import { send } from "./api.js";
import { receiptLink } from "./entries.js";
import { makeKey, readKey } from "./key.js";

const STORED = "jurat-key";
const PAYLOAD_TYPE = "application/vnd.in-toto+json";

let key = null;
/** The file with its digest, once it is hashed. */
let chosen = null;
let reading = new AbortController();

/** Changes what this browser keeps of the key, and returns it. Where it blocks cookies, it keeps nothing. */
function kept(change = () => {}) {
  try {
    change(localStorage);
    return localStorage.getItem(STORED);
  } catch {
    return null;
  }
}

export function showAttesting() {
  const guard = (action) => async (event) => {
    event.preventDefault();
    byId("attested-result").replaceChildren();
    try {
      await action();
    } catch (error) {
      byId("attested-result").replaceChildren(element("p", { className: "verdict unsure" }, error.message));
    }
  };
  // The focus goes on to what takes the place of the button that was pressed.
  const change = (taken) => {
    useKey(taken);
    byId(taken ? "save-key" : "key-name").focus();
  };
  const make = () => change(makeKey(byId("key-name").value.trim()));
  byId("make-key").addEventListener("click", guard(make));
  onChoice(byId("key-file"), guard(async () => change(readKey(await byId("key-file").files[0].text()))));
  byId("forget-key").addEventListener("click", guard(() => change(null)));
  onChoice(byId("attested"), guard(choose));
  byId("with-name").addEventListener("change", preview);
  // The Enter key in the field for the name submits the form, too.
  byId("attest-form").addEventListener("submit", guard(() => (key ? attest() : make())));
  showKey();
  const stored = kept();
  if (stored) guard(() => useKey(readKey(stored)))(new Event("load"));
}

/** Takes a key, and keeps it in this browser until it is forgotten. */
function useKey(taken) {
  key = taken;
  // Else a reload would take the file once more.
  byId("key-file").value = "";
  const isKept = kept((storage) => (key ? storage.setItem(STORED, key.line) : storage.removeItem(STORED))) !== null;
  showKey(isKept);
}

function showKey(isKept = false) {
  byId("no-key").hidden = key !== null;
  byId("has-key").hidden = key === null;
  byId("own-key").replaceChildren(
    key ? element("code", {}, key.vkey) : "You sign with a key of your own. This browser keeps it; save its file, too.",
    key && !isKept ? " This browser doesn't keep the key: save its file before you leave this page." : "",
  );
  if (key) byId("save-key").href = URL.createObjectURL(new Blob([key.line]));
  preview();
}

/** Reads the chosen file. Nothing can be attested until it is read, least of all the file that was chosen before. */
async function choose() {
  reading.abort();
  reading = new AbortController();
  const { signal } = reading;
  chosen = null;
  preview();
  const [file] = byId("attested").files;
  try {
    const sha256 = file && (await readDigest(file, byId("attested-busy"), signal));
    if (file && !signal.aborted) chosen = { file, sha256 };
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  preview();
}

function preview() {
  byId("preview").hidden = !key || !chosen;
  if (!key || !chosen) return;
  const facts = [
    ["Your name and public key", key.vkey],
    ["The file's digest", chosen.sha256],
    ["The file's name", byId("with-name").checked ? chosen.file.name : "stays private"],
    ["The time", "when the council orders it"],
  ];
  byId("public").replaceChildren(definitions(facts));
}

/** The envelope of a statement about the chosen file. */
function envelope() {
  const name = byId("with-name").checked ? { name: chosen.file.name } : {};
  const statement = JSON.stringify({
    _type: "https://in-toto.io/Statement/v1",
    subject: [{ ...name, digest: { sha256: chosen.sha256 } }],
    predicateType: "urn:jurat:attestation:v1",
    predicate: { attestor: key.vkey },
  });
  const payload = utf8(statement);
  const message = concat(utf8(`DSSEv1 ${PAYLOAD_TYPE.length} ${PAYLOAD_TYPE} ${payload.length} `), payload);
  const base64 = btoa(Array.from(payload, (byte) => String.fromCharCode(byte)).join(""));
  return { payload: base64, payloadType: PAYLOAD_TYPE, signatures: [{ keyid: key.vkey, sig: key.sign(message) }] };
}

async function attest() {
  if (!chosen) throw new Error("Choose the file first.");
  const { file, sha256 } = chosen;
  byId("submit").disabled = true;
  try {
    const { receipt } = await send("api/v1/attestations?wait=receipt", envelope());
    const place = element("div");
    showVerdict(place, await check({ sha256 }, receipt, builtIn), file.name);
    const advice = element("p", {}, "Keep the receipt beside the file. Whoever gets both can check them without this node.");
    byId("attested-result").replaceChildren(place, receiptLink(receipt, file.name), advice);
  } finally {
    byId("submit").disabled = false;
    // A button that is disabled loses the focus.
    if (document.activeElement === document.body) byId("submit").focus();
  }
}
