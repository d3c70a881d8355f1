// Secret keys and tokens inside a statement, by the rules of `jurat attest`. Merely naming a kind of key doesn't count.

import { fromBase64, toOctets } from "./bytes.js";
import { Failure } from "./failure.js";

/** Number of characters after a mark that are examined. */
const WINDOW = 400;
/** Minimum length of a key in base64, and of a token after its prefix, in characters. */
const KEY_LENGTH = 40;
const TOKEN_LENGTH = 20;

const OWN = /(PRIVATE\+KEY|JURAT\+SEED|JURAT\+SEALED)\+[^ \n"]{40}/;
/** The ends of the first lines of armoured keys: PEM and OpenSSH, OpenPGP, minisign and signify, PuTTY. */
const ARMOUR = /PRIVATE KEY( BLOCK)?-----| secret key|Private-Lines:/g;
/** The starts of secrets that are one word: age, PKCS#8 and OpenSSH without armour, GitHub, GitLab, PyPI. */
const PREFIX =
  /(^|[^A-Za-z0-9+/])(AGE-SECRET-KEY-|MC4CAQAwBQYDK2V|b3BlbnNzaC1rZXktdj|ghp_|ghs_|github_pat_|glpat-|pypi-AgE)/g;
/** 60 characters from `-----BEGIN` or `PRIVATE+KEY+` in base64, in which jobs often store key files. */
const ENCODED = /LS0tLS1CRUdJT[A-Za-z0-9+/]{47}|UFJJVkFURStLRVkr[A-Za-z0-9+/]{44}/g;
const DECODED = /^PRIVATE\+KEY\+|PRIVATE KEY-----/;

/** @param {string} json as `JSON.stringify` writes it */
export function refuseSecrets(json) {
  if (containsSecret(json.replace(/\\[nrt]/g, "\n"))) {
    throw new Failure("attestation", "the statement has a secret key or token in it, so it was not sent");
  }
}

/** @param {string} text */
function containsSecret(text) {
  /** @param {RegExp} marks */
  const after = (marks) =>
    Array.from(text.matchAll(marks), ({ index, 0: mark }) => text.slice(index + mark.length).slice(0, WINDOW));
  return (
    OWN.test(text) ||
    after(ARMOUR).some(startsWithKey) ||
    after(PREFIX).some((rest) => looksRandom(rest.split(/[^\w+/-]/)[0], TOKEN_LENGTH)) ||
    (text.match(ENCODED) ?? []).some((start) => DECODED.test(toOctets(fromBase64(start))))
  );
}

/** @param {string} body */
function startsWithKey(body) {
  const [word = ""] = body.match(/[A-Za-z0-9+/]{3,}/) ?? [];
  return /^\s*(Proc-Type|Version|Comment):/.test(body) || looksRandom(word, KEY_LENGTH);
}

/** @param {string} word @param {number} length */
const looksRandom = (word, length) => word.length >= length && /[A-Z]/.test(word);
