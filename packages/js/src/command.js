#!/usr/bin/env node
// The command `jurat verify`, for those who have Node.js and not the program. `trusted` decides.

// @ts-expect-error: the package is checked without the types of Node.js, which browsers lack
import { existsSync } from "node:fs";
// @ts-expect-error: the package is checked without the types of Node.js
import { readFile, stat } from "node:fs/promises";
// @ts-expect-error: the package is checked without the types of Node.js
import { basename } from "node:path";
// @ts-expect-error: the package is checked without the types of Node.js
import process from "node:process";
// @ts-expect-error: the package is checked without the types of Node.js
import { parseArgs } from "node:util";
import { readAnchor } from "./anchor.js";
import { digest } from "./digest.js";
import { contentAt } from "./disk-file.js";
import { fingerprint } from "./identity.js";
import { receiptsBeside } from "./sidecars.js";
import { bodyOf, Source } from "./source.js";
import { NotTrusted, trusted } from "./trusted.js";

/** @import * as api from "./index.js" */

const HELP = `Check that a signer you trust vouches for files

Usage: jurat verify [OPTIONS] FILE...

FILE can also be - for standard input, sha256:HEX, or an image as NAME@sha256:HEX.

  --attestor VKEY      Trust this vkey, or the one in this file; repeatable
  --federation ID      Trust the attestors of this federation; repeatable
  --at-least N         Demand that this many trusted authors vouch for each file
  --strict             Also demand that each file has its signed name
  --type URI           Demand a statement of this predicate type, in place of a plain one
  --receipt FILE       The receipt, if it is not in FILE.jurat
  -c, --council SOURCE The council's history: a file, or the URL of a node, which is then asked
  -p, --policy FILE    The council's policy, in place of its history
  --network ID         Require this network id, in hex; a URL needs it
  --online             Also ask about files without a receipt; the node learns their digests
  --node URL           Like --online, with this node
  --offline            Send nothing, and so miss withdrawals, findings and thefts

The exit code is 0 if all files are trusted, 3 if one can't be checked, and otherwise 1.`;

const OPTIONS = {
  attestor: { type: "string", multiple: true },
  federation: { type: "string", multiple: true },
  "at-least": { type: "string", default: "1" },
  strict: { type: "boolean" },
  type: { type: "string" },
  receipt: { type: "string" },
  node: { type: "string" },
  network: { type: "string" },
  council: { type: "string", short: "c" },
  policy: { type: "string", short: "p" },
  online: { type: "boolean" },
  offline: { type: "boolean" },
  help: { type: "boolean", short: "h" },
};

/**
 * @typedef {Partial<Record<"type" | "receipt" | "node" | "network" | "council" | "policy", string>
 *   & Record<"attestor" | "federation", string[]> & Record<"strict" | "online" | "offline" | "help", boolean>>
 *   & { "at-least": string }} Flags
 */

const [TRUSTED, NOT_TRUSTED, USAGE, UNCHECKED] = [0, 1, 2, 3];

/** Names and reasons are other people's text. @param {string} text */
const printable = (text) => text.replace(/(?!\u200c|\u200d)[\p{C}\p{Zl}\p{Zp}]/gu, " ");

/** @param {unknown} error */
const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** @param {string} [source] */
const isUrl = (source) => /^https?:\/\//.test(source ?? "");

/** @param {Flags} flags */
const nodeOf = ({ node, council }) => node ?? (isUrl(council) ? council : undefined);

/** Returns what is wrong with a command line, if anything. @param {Flags} flags @param {string[]} words */
function mistakeIn(flags, [command, ...files]) {
  if (command !== "verify" || files.length === 0) return "this package has one command: jurat verify FILE";
  if (!flags.attestor && !flags.federation) return "say whom you trust: --attestor VKEY, or --federation ID";
  if (flags.council && flags.policy) return "give --council or --policy, and not both";
  if (!(flags.council ?? flags.policy) || (isUrl(flags.council) && !flags.network))
    return "say which log you trust: --council FILE, or --council URL with --network ID";
  if (flags.offline && nodeOf(flags)) return "--offline can't be used with a URL";
  if (flags.online && !nodeOf(flags)) return "--online needs a node: give --node URL";
  if (flags.receipt && files.length > 1) return "--receipt takes one file";
  return /^[1-9]\d*$/.test(flags["at-least"]) ? null : "--at-least takes a number above 0";
}

/** @param {string} given a vkey, or a file with one @returns {Promise<string>} */
async function keyIn(given) {
  const key = existsSync(given) ? await readFile(given, "utf8") : given;
  fingerprint(key);
  return key;
}

/** A history proves itself to whoever knows the network's id, so any node can supply it. @param {Flags} flags */
async function anchorOf({ council, policy, network }) {
  const source = council ?? policy ?? "";
  const text = isUrl(council) ? bodyOf(await new Source(source).request("api/v1/council")) : await readFile(source);
  return readAnchor(text, { network });
}

/**
 * Returns the content that an argument stands for, its name, and the path beside which its receipts lie.
 * @param {string} given
 * @returns {Promise<{ content: api.Content, name: string | null, path: string }>}
 */
async function subjectOf(given) {
  if (given === "-") {
    const sha256 = await digest(process.stdin);
    if (sha256 === (await digest("")))
      throw new Error("standard input is empty: the command before the pipe may have failed");
    return { content: { sha256 }, name: null, path: sha256 };
  }
  const typed = existsSync(given) ? null : /^(.+@)?sha256:([0-9a-fA-F]{64})$/s.exec(given);
  if (typed) {
    const sha256 = typed[2].toLowerCase();
    return { content: { sha256 }, name: typed[1] ? given : null, path: sha256 };
  }
  if (!(await stat(given)).isFile()) throw new Error("this command checks only files");
  return { content: await contentAt(given), name: basename(given), path: given };
}

/** @param {string} path @param {string} [receipt] @returns {Promise<api.Evidence[]>} */
async function evidenceOf(path, receipt) {
  const places = receipt ? [{ place: receipt, manifest: null }] : await receiptsBeside(path);
  return Promise.all(
    places.map(async ({ place, manifest }) => ({
      receipt: await readFile(place),
      manifest: manifest ? await readFile(manifest) : undefined,
    })),
  );
}

/**
 * Returns a file's exit code, and the words for it.
 * @param {string} given
 * @param {Flags} flags
 * @param {api.Anchor} anchor
 * @param {string[] | undefined} attestors
 * @returns {Promise<[number, string]>}
 */
async function check(given, flags, anchor, attestors) {
  const { federation: federations, type, strict, receipt } = flags;
  const node = nodeOf(flags);
  try {
    const subject = await subjectOf(given);
    const evidence = await evidenceOf(subject.path, receipt);
    if (evidence.length === 0 && !flags.online && !flags.node)
      return [UNCHECKED, "unchecked: it has no receipt; add --online to ask the log"];

    const name = strict ? subject.name : null;
    const options = { attestors, federations, type, node, name, atLeast: Number(flags["at-least"]) };
    const statement = await trusted(subject.content, evidence, anchor, options);
    const date = statement.no_later_than ? `, logged no later than ${statement.no_later_than}` : "";
    const scope = node ? "" : "; offline, so withdrawals, findings and thefts are not checked";
    return [TRUSTED, `trusted: signed by ${statement.attestor}${date}${scope}`];
  } catch (error) {
    if (!(error instanceof NotTrusted)) return [UNCHECKED, `unchecked: ${messageOf(error)}`];
    const reasons = error.account?.authors.flatMap(({ withdrawals }) => withdrawals.map(({ reason }) => reason));
    const findings = error.account?.findings.map(({ finding }) => finding);
    const words = [error.message, ...(reasons ?? []), ...(findings ?? [])].filter(Boolean).join("; ");
    return [error.outcome === "unchecked" ? UNCHECKED : NOT_TRUSTED, words];
  }
}

/** @param {string[]} args @returns {Promise<number>} */
async function main(args) {
  let failure = USAGE;
  try {
    /** @type {{ values: Flags, positionals: string[] }} */
    const { values: flags, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
    if (flags.help) {
      console.log(HELP);
      return TRUSTED;
    }
    const mistake = mistakeIn(flags, positionals);
    if (mistake) throw new Error(mistake);
    const attestors = flags.attestor && (await Promise.all(flags.attestor.map(keyIn)));

    failure = UNCHECKED;
    const anchor = await anchorOf(flags);
    const codes = [];
    for (const path of positionals.slice(1)) {
      const [code, words] = await check(path, flags, anchor, attestors);
      console.log(printable(`${path}: ${words}`));
      codes.push(code);
    }
    return codes.includes(NOT_TRUSTED) ? NOT_TRUSTED : Math.max(...codes);
  } catch (error) {
    console.error(printable(`jurat: ${messageOf(error)}`));
    return failure;
  }
}

process.exitCode = await main(process.argv.slice(2));
