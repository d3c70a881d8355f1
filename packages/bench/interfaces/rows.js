// The rows of the table: a feature, its input, and the baseline's CPU µs for the client and for the nodes.

import { randomBytes } from "node:crypto";
import { unzip } from "../../stories/packed-page.js";
import { copyOf, LARGE_PHOTO, megapixels, photo, SMALL_PHOTO } from "./photos.js";
import { logSize, submit } from "./requests.js";

/** Number of calls with a small input. */
const REPEATS = 50;
const FILE = { label: "1 KB", files: 1, bytes: 1e3, repeats: REPEATS };
const FOLDER = { label: "200 files", files: 200, bytes: 1e3, repeats: 1 };
const LARGE_FILE = { label: "100 MB", files: 1, bytes: 1e8, repeats: 1 };
/** The approximate size of an entry. */
const ENTRY_MEGABYTES = 400 / 1e6;
const REQUEST_ENTRIES = 2000;

let names = 0;
const newName = () => `input-${++names}`;
const many = (count, make) => Array.from({ length: count }, make);

/** Returns an input that all interfaces share. The first path is for warming up. */
function shared(repeats, make) {
  let paths;
  return async (count) => {
    paths ??= await make(repeats > 1 ? repeats + 1 : 1);
    return count === 1 ? paths.slice(0, 1) : paths.slice(1, count + 1);
  };
}

function write(council, content, name = newName()) {
  council.write(name, content);
  return name;
}

/** Returns the rows for a solo log with the enrolled key `desk`. */
export function fileRows(council, costs) {
  const { sign, check, read, sync, exchange, hashMegabyte, sendMegabyte } = costs;
  const attest = (paths, flags = "") => council.submit(`attest ${paths.join(" ")} --key desk.key ${flags}`);

  const fresh = ({ files, bytes }, count) =>
    many(count, () => {
      if (files === 1) return write(council, randomBytes(bytes));
      const folder = newName();
      for (let at = 0; at < files; at += 1) write(council, randomBytes(bytes), `${folder}/${at}`);
      return folder;
    });
  function attested(size, count) {
    const paths = fresh(size, count);
    attest(paths, size.files > 1 ? "-r" : "");
    return paths;
  }
  async function packed(size, count) {
    const paths = attested(size, count);
    for (const path of paths) {
      council.submit(`pack ${path} -o ${path}.zip --council council.json`);
      await unzip(council.path(`${path}.zip`), council.path(`${path}.unpacked`));
    }
    return paths;
  }
  async function fillLog(entries) {
    const key = newName();
    council.makeKey(key, key);
    for (let left = entries - (await logSize(council)); left > 0; left -= REQUEST_ENTRIES) {
      const digests = many(Math.min(left, REQUEST_ENTRIES), () => `sha256:${randomBytes(32).toString("hex")}`);
      await submit(council, `${key}.key`, digests);
    }
  }

  const hashing = ({ files, bytes }) => files * (read + (hashMegabyte * bytes) / 1e6);
  const checking = (size) => hashing(size) + size.files * (read + check) + check;
  const logging = (size) => ({
    client: hashing(size) + size.files * (sign + costs.write) + check + exchange / 2,
    nodes: size.files * check + sign + sync + exchange / 2,
  });
  const asking = (size, more = 0) => ({
    client: checking(size) + (size.files * exchange) / 2 + more,
    nodes: (size.files * exchange) / 2,
  });
  const row = (feature, size, input, baseline) => ({
    name: `${feature}, ${size.label}`,
    feature,
    repeats: size.repeats,
    input,
    ...baseline,
  });
  const writing = (feature, size, make, baseline) => row(feature, size, (count) => make(size, count), baseline);
  const reading = (feature, size, make, baseline) =>
    row(
      feature,
      size,
      shared(size.repeats, (count) => make(size, count)),
      baseline,
    );

  function watch(entries, repeats) {
    const sending = (exchange + entries * ENTRY_MEGABYTES * sendMegabyte) / 2;
    async function fill(_, count) {
      const key = newName();
      council.makeKey(key, key);
      council.submit(`attest ${fresh(FILE, 1)} --key ${key}.key`);
      await fillLog(entries);
      return many(count, () => `${key}.pub`);
    }
    return reading("watch", { label: `${entries} entries`, repeats }, fill, {
      client: sending + entries * ENTRY_MEGABYTES * hashMegabyte + check,
      nodes: sending,
    });
  }

  function find(statements, repeats) {
    const sending = (exchange + statements * ENTRY_MEGABYTES * sendMegabyte) / 2;
    function captioned(_, count) {
      const paths = attested(FILE, count);
      for (let at = 1; at < statements; at += 1) attest(paths, `--caption ${at} -o ${newName()}`);
      return paths;
    }
    return reading("find", { label: `${statements} statement${statements > 1 ? "s" : ""}`, repeats }, captioned, {
      client: sending + hashing(FILE) + statements * check,
      nodes: sending,
    });
  }

  function photos(label, width, repeats) {
    const size = { label, files: 1, bytes: 0, repeats };
    const decoding = megapixels(width) * costs.decodeMegapixel;
    const drawn = (_, count) => many(count, () => write(council, photo(width), `${newName()}.jpg`));
    const copies = (_, count) =>
      drawn(size, count).map((path) => {
        attest([path], "--photo");
        return write(council, copyOf(council.read(path)), `${newName()}.jpg`);
      });
    const { client, nodes } = logging(size);
    return [
      writing("attest photo", size, drawn, { client: client + decoding, nodes }),
      reading("find photo", size, copies, asking(size, decoding)),
    ];
  }

  const packing = ({ files, bytes }) => costs.write + (files * bytes * costs.writeMegabyte) / 1e6;
  const offline = (size) => ({ client: checking(size), nodes: 0 });
  return [
    watch(100, REPEATS),
    ...[FILE, FOLDER, LARGE_FILE].map((size) => ({
      ...writing("attest", size, fresh, logging(size)),
      lacking: size === LARGE_FILE ? ["HTTP"] : [],
    })),
    ...[FILE, FOLDER, LARGE_FILE].map((size) => reading("verify offline", size, attested, offline(size))),
    ...[FILE, FOLDER].map((size) => reading("verify", size, attested, asking(size))),
    find(1, REPEATS),
    find(100, 3),
    writing("withdraw", FILE, attested, logging(FILE)),
    { ...writing("withdraw", FOLDER, attested, logging(FOLDER)), lacking: ["pages"] },
    ...[FILE, FOLDER, LARGE_FILE].map((size) => writing("pack", size, attested, asking(size, packing(size)))),
    ...[FILE, FOLDER].map((size) => reading("check pack", size, packed, offline(size))),
    ...photos("0.3 megapixels", SMALL_PHOTO, 10),
    ...photos("12 megapixels", LARGE_PHOTO, 1),
    watch(50_000, 1),
  ];
}

/** Returns the rows for a council. A message goes from one member's owner to another's. */
export function messageRows(council, costs) {
  const { sign, check, read, sync, exchange, sendMegabyte, encryptMegabyte, writeMegabyte } = costs;
  return [FILE, { label: "20 MB", bytes: 2e7, repeats: 1 }].map(({ label, bytes, repeats }) => {
    const hop = exchange + (sendMegabyte * bytes) / 1e6;
    const storing = sync + ((encryptMegabyte + writeMegabyte) * bytes) / 1e6;
    return {
      name: `message, ${label}`,
      feature: "message",
      repeats,
      input: (count) => many(count, () => write(council, randomBytes(bytes))),
      client: read + hop + costs.write + (writeMegabyte * bytes) / 1e6,
      nodes: sign + check + 2 * hop + 2 * storing,
    };
  });
}
