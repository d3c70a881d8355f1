// The BagIt bags (RFC 8493) of unpacked packs: where they lie among the chosen files, and whether they are as written.

import { Failure, Unreadable } from "../../../js/src/failure.js";

/**
 * @typedef {object} Member
 * @property {string} path
 * @property {Blob} file
 * @property {Uint8Array} [bytes] Its whole content, if that was kept.
 * @property {string | null} [sha256] `null` if it can't be read.
 */
/**
 * @typedef {object} Bag
 * @property {string} path The folder that stands for it, with a final slash.
 * @property {string} data The payload's folder.
 * @property {Map<string, Member>} payload By their paths below `data/`.
 * @property {Map<string, Member> | null} tags The other files, unless only the payload's folder was chosen.
 */

export const FILES = "files/";
export const HISTORY = "council.json";
export const INFO = "bag-info.txt";
const DECLARATION = "bagit.txt";
const CHECKSUMS = "manifest-sha256.txt";
const PAYLOAD = "data/";
/** An archive may add such a list for any algorithm (RFC 8493, sections 2.1.3 and 2.2.1). */
const CHECKSUM_LIST = /^(tag)?manifest-[\w-]*\.txt$/;
const LITTER =
  /(^|\/)(\.DS_Store|\._[^/]*|Thumbs\.db|desktop\.ini|System Volume Information|\.fseventsd|\.Spotlight-V100|\.Trashes)$/;
const MAX_LIST_BYTES = 32 << 20;

/** @param {string} reason */
export const damaged = (reason) => new Failure("pack", reason);

/** Some packed files are not as they were packed. */
export class Changed extends Failure {
  /** @param {string[]} names Their paths below `data/files/`. */
  constructor(names) {
    super("subject", "the file is not the one that was packed");
    this.names = names;
  }
}

/** Whether a file manager may have added a file. @param {string} name */
export const isLitter = (name) => LITTER.test(name);

/** @param {Member} member @param {number} limit */
export async function bytesOf({ path, file, bytes }, limit) {
  if ((bytes?.length ?? file.size) > limit) throw damaged(`${path} has more than ${limit} bytes`);
  if (bytes) return bytes;
  const buffer = await file.arrayBuffer().catch(() => null);
  if (!buffer) throw unreadable(path);
  return new Uint8Array(buffer);
}

/** @param {Member | undefined} member */
export const textIn = async (member, limit = MAX_LIST_BYTES) =>
  member ? new TextDecoder().decode(await bytesOf(member, limit)) : "";

/** @param {string} path */
const unreadable = (path) => new Unreadable("pack", `${path} can't be read`);

/** Returns the packs among some files. One that lies inside another is only a part of that. @param {Member[]} chosen */
export function bagsAmong(chosen) {
  const paths = new Set(chosen.map(({ path }) => path));
  /** @param {RegExp} pattern */
  const foldersWith = (pattern) =>
    new Set([...paths].flatMap((path) => Array.from(path.matchAll(pattern), ({ index }) => path.slice(0, index + 1))));
  const withFiles = foldersWith(/\/files(?=\/)/g);
  const withProofs = foldersWith(/\/proofs\/[0-9a-f]{64}\.proof$/g);

  /** @type {Bag[]} */
  const bags = [];
  for (const data of [...new Set([...withFiles, ...withProofs])].sort()) {
    const root = data.endsWith(`/${PAYLOAD}`) ? data.slice(0, -PAYLOAD.length) : null;
    /** @param {string} tag */
    const hasTag = (tag) => root !== null && paths.has(root + tag);
    // A pack that has lost a part must not pass for loose files, whose verdicts would lack its bad news.
    const marks = [withFiles.has(data), withProofs.has(data), paths.has(data + HISTORY), hasTag(DECLARATION)];
    if (marks.filter(Boolean).length < 3 || bags.some(({ path }) => data.startsWith(path))) continue;

    const path = root !== null && [DECLARATION, INFO, CHECKSUMS].some(hasTag) ? root : data;
    const others = chosen.filter((one) => !one.path.startsWith(data));
    bags.push({ path, data, payload: below(data, chosen), tags: path === data ? null : below(path, others) });
  }
  return bags;
}

/** macOS may decompose the names that it stores. @param {string} folder @param {Member[]} members */
function below(folder, members) {
  const inside = members.filter(({ path }) => path.startsWith(folder));
  return new Map(inside.map((member) => [member.path.slice(folder.length).normalize(), member]));
}

/** Compares a hashed bag with its list of checksums, and returns the listed payload. @param {Bag} bag */
export async function checkedPayload({ payload, tags }) {
  for (const { path, sha256 } of payload.values()) if (!sha256) throw unreadable(path);
  if (!tags) return new Map([...payload].filter(([name]) => !isLitter(name)));

  if (!tags.has(DECLARATION)) throw damaged(`it has no ${DECLARATION}`);
  for (const name of tags.keys()) {
    const belongs = name === DECLARATION || name === INFO || CHECKSUM_LIST.test(name) || isLitter(name);
    if (!belongs) throw damaged(`${name} is not part of the bag`);
  }

  const lines = (await textIn(tags.get(CHECKSUMS))).matchAll(/^(\S*) +([^\r\n]*)/gm);
  const listed = new Map(Array.from(lines, ([, sha256, path]) => [path.normalize(), sha256]));
  const kept = new Map([...payload].filter(([name]) => listed.has(PAYLOAD + name) || !isLitter(name)));
  const differing = [...kept]
    .filter(([name, { sha256 }]) => listed.get(PAYLOAD + name) !== sha256)
    .map(([name]) => name);
  const changed = differing.filter((name) => name.startsWith(FILES) && listed.has(PAYLOAD + name));
  if (changed.length > 0) throw new Changed(changed.map((name) => name.slice(FILES.length)));

  const gone = [...listed.keys()].find((path) => !path.startsWith(PAYLOAD) || !kept.has(path.slice(PAYLOAD.length)));
  if (gone) throw damaged(`${gone} was taken out`);
  if (differing.length > 0) throw damaged(`${PAYLOAD}${differing[0]} was changed or added`);
  return kept;
}
