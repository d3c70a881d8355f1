// Loading the file and the receipt that a link names. Anyone can write a link, so it never decides whom the page trusts.

import { parseManifest, unedited } from "../../../js/src/manifest.js";
import { sentences } from "../dom.js";
import { baseName, MIB } from "../files.js";
import { ReaderError, say } from "../language.js";
import { settings } from "../settings.js";
import { beginning, classify, MANIFEST_SUFFIX, RECEIPT_SUFFIX } from "./selection.js";

/** @import { Picked, Task } from "../files.js" */
/** @import { Chosen } from "./selection.js" */
/** @typedef {(url: URL) => Promise<Picked>} Load */

/** A download is kept in memory, which a phone has little of. */
const MAX_DOWNLOAD_BYTES = 256 * MIB;
const MAX_SILENCE_MS = 30_000;

class Missing extends ReaderError {}

/**
 * @param {URLSearchParams} link
 * @param {Task} task
 * @param {AbortSignal} signal
 * @returns {Promise<{ chosen: Chosen[], remark?: Node, absence?: ReaderError, meant: Chosen[] | null }>} If the site gave no
 * file or another one, `meant` has the receipt with the digest that it names.
 */
export async function loadLinked(link, task, signal) {
  const address = allowed(link.get("file") ?? "");
  const receipt = link.get("receipt");
  const receiptAddress = receipt ? allowed(receipt) : null;
  /** @type {Load} */
  const load = (url) =>
    download(url, MAX_DOWNLOAD_BYTES, signal, (share) =>
      task.report(signal, say("progress.loading", { host: url.host }), share),
    );

  const beside = withPath(address, `${address.pathname}.jurat`);
  const loaded = await load(address).catch((error) => {
    if (error instanceof ReaderError) return error;
    throw error;
  });
  /** @param {(URL | null)[]} urls */
  async function meantBy(...urls) {
    for (const url of urls) {
      const meant = url && (await loadWithoutFile(address, url, load).catch(() => null));
      if (meant) return meant;
    }
    return null;
  }
  if (loaded instanceof ReaderError)
    return { chosen: [], absence: loaded, meant: await meantBy(beside, receiptAddress) };

  const [hashed] = await task.hash([loaded], signal);
  const { picture } = await classify(hashed, "document");
  /** @type {Chosen} */
  const file = { ...hashed, picture, kind: "document" };

  const sha256 = hashed.sha256 ?? "";
  /** @type {Node | undefined} */
  let remark;
  const own = await loadReceipt(beside, load).catch((error) => {
    if (!(error instanceof Missing)) {
      remark = sentences(say("link.receiptFailed"), error instanceof ReaderError && error.said);
    }
    return null;
  });

  const isOwn = own?.receipt?.digests.includes(sha256);
  const chosen = own && isOwn ? [file, own] : [file];
  // Many sites send a page in place of a missing receipt, and a query can make an image server change the file.
  const meant = !isOwn && own?.receipt?.type ? await meantBy(beside) : null;
  if (own?.receipt?.type && !isOwn && !address.search) return { chosen: [file, own], meant };
  if (!receiptAddress || receiptAddress.href === beside.href) return { chosen, remark, meant };

  const named = await loadEvidence(receiptAddress, sha256, load).catch(() => []);
  if (named.length > 0) return { chosen: [...chosen, ...named], meant };
  // Anyone can pair a genuine photo with another's receipt, but not make the site send a page in its place.
  const isReplaced = !isOwn && !picture;
  return {
    chosen,
    remark: say("link.receiptUnused"),
    meant: meant ?? (isReplaced ? await meantBy(receiptAddress) : null),
  };
}

/** @param {URL} url @param {Load} load */
const loadReceipt = async (url, load) => classify(await load(url), "receipt");

/** @param {URL} url @param {string} pathname */
const withPath = (url, pathname) => Object.assign(new URL(url), { pathname });

/**
 * Loads a receipt, with its manifest if it has one. Returns nothing if they are about other content: a link that
 * pairs a genuine photo with another's receipt must not get it called changed.
 * @param {URL} url
 * @param {string} sha256
 * @param {Load} load
 */
async function loadEvidence(url, sha256, load) {
  const chosen = await loadReceipt(url, load);
  if (chosen.receipt?.digests.includes(sha256)) return [chosen];

  const listing = await loadManifest(url, chosen, load);
  return listing?.subjects.some((subject) => subject.sha256 === sha256) ? [listing.manifest, chosen] : [];
}

/** Loads the public manifest that a receipt is named after. @param {URL} url @param {Chosen} chosen @param {Load} load */
async function loadManifest(url, { receipt }, load) {
  const path = url.pathname.replace(RECEIPT_SUFFIX, "");
  if (!receipt?.type || !MANIFEST_SUFFIX.test(path)) return null;
  const manifest = await classify(await load(withPath(url, path)), "manifest");
  const { subjects, summary } = parseManifest(unedited(await beginning(manifest.file, MAX_DOWNLOAD_BYTES)));
  // A private manifest would keep the page from asking for findings about the file.
  return summary.private ? null : { manifest, subjects };
}

/**
 * Loads the evidence for a file that can't be loaded, and takes the file's digest from it.
 * @param {URL} address
 * @param {URL} receiptAddress
 * @param {Load} load
 * @returns {Promise<Chosen[] | null>}
 */
async function loadWithoutFile(address, receiptAddress, load) {
  const path = nameOf(address);
  const chosen = await loadReceipt(receiptAddress, load);
  const listing = await loadManifest(receiptAddress, chosen, load);
  const { digests = [], names = [] } = chosen.receipt ?? {};
  const subjects = listing?.subjects ?? digests.map((sha256, at) => ({ sha256, name: names[at] }));

  const [named] = subjects
    .filter(({ name }) => name && decodeURIComponent(address.pathname).endsWith(`/${name}`))
    .sort((one, other) => String(other.name).length - String(one.name).length);
  // A site may rename a file. The files of a photo share their fate, but those of a folder don't.
  const sha256 = named?.sha256 ?? (listing ? null : digests[0]);
  if (!sha256) return null;
  return [{ path, sha256, file: new File([], path), kind: "document" }, ...(listing ? [listing.manifest] : []), chosen];
}

/** Returns `null` for a text that a browser can't read as an address. @param {string | null} text */
export function parseAddress(text) {
  try {
    return new URL(text ?? "");
  } catch {
    return null;
  }
}

/** Whether the page may load files from an address. @param {URL | null} url */
export function isAllowed(url) {
  const origins = [location.href, ...(settings.files_from ?? [])].map((known) => new URL(known).origin);
  return url !== null && /^https?:$/.test(url.protocol) && origins.includes(url.origin);
}

/** Resolves an address, and throws unless the page may load from it. @param {string} address */
function allowed(address) {
  const url = new URL(address, location.href);
  if (location.protocol === "file:" && url.protocol === "file:") throw new ReaderError("link.noServer");
  if (!isAllowed(url)) throw new ReaderError("link.foreign");
  return url;
}

/**
 * @param {URL} url
 * @param {number} maxBytes
 * @param {AbortSignal} signal
 * @param {(share: number) => void} progress
 * @returns {Promise<Picked>}
 */
export async function download(url, maxBytes, signal, progress = () => {}) {
  const control = new AbortController();
  const abort = () => control.abort();
  /** @template T @param {Promise<T>} answer */
  async function inTime(answer) {
    const timer = setTimeout(abort, MAX_SILENCE_MS);
    try {
      return await answer;
    } catch {
      throw new ReaderError("link.silent", { host: url.host });
    } finally {
      clearTimeout(timer);
    }
  }

  progress(0);
  signal.addEventListener("abort", abort);
  try {
    // With cookies, a link could make the page tell the log the digest of something private.
    // The copy that an article left in the cache may be outdated, or lack the header that lets this page read it.
    const response = await inTime(fetch(url, { credentials: "omit", cache: "no-store", signal: control.signal }));
    // The content security policy stops other redirects, but has to allow the log's origin.
    const { host } = allowed(response.url);
    if (response.status === 404) throw new Missing("link.missing", { host });
    if (!response.ok || !response.body)
      throw new ReaderError("link.refused", { host, status: String(response.status) });

    const announced = Number(response.headers.get("content-length")) || 0;
    const reader = response.body.getReader();
    const pieces = [];
    let length = 0;
    while (Math.max(length, announced) <= maxBytes) {
      const { value } = await inTime(reader.read());
      if (!value) return { path: nameOf(url), file: new File(pieces, ""), host };
      pieces.push(value);
      length += value.length;
      progress(announced && length / announced);
    }
    throw new ReaderError("link.tooLarge", { limit: maxBytes / MIB });
  } finally {
    signal.removeEventListener("abort", abort);
    abort();
  }
}

/** @param {URL} url */
function nameOf({ pathname }) {
  try {
    return baseName(decodeURIComponent(pathname)) || "file";
  } catch {
    return baseName(pathname);
  }
}
