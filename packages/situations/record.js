// Plays the stories of situations.json at real nodes, and writes recorded.json.gz. It records no verdict.
// Usage: JURAT_BIN=/path/to/jurat node packages/situations/record.js

import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { utf8 } from "../js/src/bytes.js";
import { attest, digest, fetchFederation, generateKey, withdraw } from "../js/src/index.js";
import { MANIFEST_TYPE } from "../js/src/manifest.js";
import { PLAIN_TYPE } from "../js/src/nature.js";
import { topics } from "../js/src/records.js";
import { STATEMENT_TYPE, signedMessage, withdrawalSubject, writeEnvelope } from "../js/src/statement.js";
import { LOG, writeVkey } from "../js/src/vkey.js";
import { WITHDRAWAL_TYPE } from "../js/src/withdrawal.js";
import { Log } from "../js/test/log.js";
import { freeAddress } from "../js/test/ports.js";
import { Council } from "../page/test/council.js";
import {
  answersOf,
  attestationIn,
  get,
  keepSource,
  keyRoute,
  recorded,
  recordRoute,
  sizeOf,
  staticRoutes,
  topicRoute,
  until,
} from "./recording.js";

/** @import { AttestOptions } from "../js/src/index.js" */
/** @import { Answer } from "./table.js" */

const STAFF = ["desk", "leaver", "laptop", "phone", "tablet", "rotated"];
const NEWCOMERS = ["freelancer", "successor", "recruit"];
const NAMES = [...STAFF, ...NEWCOMERS, "admin", "stranger", "loner", "hermit", "camera", "drone"];
const NAMED = { name: "photo.jpg", names: true, vouchAgain: true };
const FINDING = { finding: "fabricated" };
/** A receipt proves its time only to the second. */
const TICK_MS = 2100;

const keys = Object.fromEntries(NAMES.map((name) => [name, generateKey(`paper.example/${name}`)]));
const { files } = recorded;

/** Runs a further node while an action lasts. @param {string} directory @param {() => Promise<void>} action */
async function withNode(directory, action) {
  const node = spawn(process.env.JURAT_BIN, ["run", directory], { stdio: "ignore" });
  const ended = once(node, "exit");
  await action().finally(() => node.kill("SIGKILL"));
  await ended;
}

/** A log of one member, with the receipts that it gave. */
class Newsroom extends Log {
  /** @type {Record<string, string>} */
  receipts = {};

  /** @param {string} line */
  submit = (line) => this.run(`${line} --node ${this.url}`);

  /** Returns the operation's index. @param {string} line */
  administer = (line) => this.submit(`federation ${line} --as fed:paper --key admin.key`).index;

  /** Writes all keys, and registers the paper. Returns the index at which its staff is enrolled. */
  async found() {
    for (const [name, key] of Object.entries(keys)) {
      recorded.keys[name] = key.vkey;
      this.write(`${name}.pub`, key.vkey);
      this.write(`${name}.key`, await key.export());
    }
    this.submit("federation register fed:paper --name Paper --admin admin.pub --key admin.key");
    return this.administer(`add-attestors ${STAFF.map((name) => `${name}.pub --key ${name}.key`).join(" ")}`);
  }

  /** The receipts of the stories about some files. @param {string[]} names */
  about = (...names) =>
    Object.keys(this.receipts)
      .filter((id) => names.includes(id.split(".")[0]))
      .map((id) => this.receipts[id]);

  /** @param {string} id `FILE` or `FILE.LABEL` @param {string} receipt */
  keep(id, receipt) {
    this.receipts[id] = receipt;
    files[`${id}.jurat`] = receipt;
  }

  /** Returns the statement's index. @param {string} id @param {string} signer @param {AttestOptions} [options] */
  async say(id, signer, options) {
    const [file] = id.split(".");
    files[file] ??= `${file}\n`;
    const { receipt, verdict } = await attest(files[file], keys[signer], this.url, this.anchor, {
      ...NAMED,
      ...options,
    });
    this.keep(id, receipt);
    return verdict.index;
  }

  /** @param {string} id @param {string} signer */
  async retract(id, signer) {
    const { receipt, verdict } = await withdraw(this.receipts[id], "a mistake", keys[signer], this.url, this.anchor);
    this.receipts[`${id}.withdrawn-by-${signer}`] = receipt;
    return verdict.index;
  }

  /** Logs a statement again under another name, which needs no key. @param {string} id */
  async copy(id) {
    const attestation = attestationIn(this.receipts[id]);
    const body = writeEnvelope(writeVkey("copy.example", LOG, attestation.attestor.key), attestation);
    this.keep(`${id}.copy`, await this.post(body));
  }

  /** Logs an envelope, and returns its receipt. @param {BodyInit} body */
  async post(body) {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${this.url}/api/v1/attestations?wait=receipt`, { method: "POST", headers, body });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()).receipt;
  }

  /** Has the program attest a manifest. @param {string} id @param {string} line @param {Record<string, string>} contents */
  manifest(id, line, contents, finding = "") {
    for (const [path, file] of Object.entries(contents)) {
      files[file] ??= `${file}\n`;
      mkdirSync(dirname(this.path(`${id}/${path}`)), { recursive: true });
      this.write(`${id}/${path}`, files[file]);
    }
    const target = `${id}/${Object.keys(contents)[0].split("/")[0]}`;
    if (finding) {
      // The program writes no such manifest, but readers may meet one.
      this.run(`attest ${target} ${line} --caption ${finding} --print-dsse`);
      this.write(`${target}.jurat.json`, String(this.read(`${target}.jurat.json`)).replace('"caption"', '"finding"'));
      this.submit(`attest ${target}.jurat.json --type urn:jurat:manifest:v1 --no-names --key desk.key`);
    } else {
      this.submit(`attest ${target} ${line}`);
    }
    files[id] = String(this.read(`${target}.jurat.json`));
    this.keep(id, String(this.read(`${target}.jurat.json.jurat`)));
  }
}

/** @param {Newsroom} log */
async function corrections(log) {
  for (const file of ["real", "debunked", "withdrawn"]) await log.say(file, "desk");
  keepSource("earlier", await answersOf(log.url, log.about("real", "debunked", "withdrawn")));
  const withheld = [await log.say("debunked.finding", "desk", FINDING), await log.retract("withdrawn", "desk")];

  for (const file of ["anew", "overruled", "cleared", "heckled"]) await log.say(file, "desk");
  await log.retract("anew", "desk");
  await log.say("anew.again", "desk", { predicate: { caption: "On Sunday" } });
  await log.retract("overruled", "admin");
  await log.say("cleared.finding", "desk", FINDING);
  await log.retract("cleared.finding", "desk");
  await log.say("reviewed", "desk", { type: "urn:example:review", predicate: { grade: "C" } });

  await log.say("foreign", "stranger");
  await log.say("withdrawn.stranger", "stranger");
  await log.say("heckled.finding", "stranger", FINDING);
  const sha256 = withdrawalSubject(attestationIn(files["heckled.jurat"]));
  const heckling = await attest({ sha256 }, keys.stranger, log.url, log.anchor, { type: WITHDRAWAL_TYPE });
  log.receipts["heckled.withdrawal"] = heckling.receipt;
  return withheld;
}

/** @param {Newsroom} log */
async function thefts(log) {
  await log.say("before-theft", "laptop");
  for (const file of ["hushed", "disowned", "settled", "in-grace"]) await log.say(file, "desk");
  for (const file of ["hushed", "settled"]) await log.say(`${file}.finding`, "laptop", FINDING);
  await log.say("in-grace.finding", "rotated", FINDING);
  await log.say("dated-later", "tablet");
  await pause(TICK_MS);
  const theft = new Date().toISOString();

  await log.say("after-theft", "laptop");
  await log.say("disowned.finding", "laptop", FINDING);
  for (const file of ["hushed", "settled"]) await log.retract(`${file}.finding`, "laptop");
  await log.retract("settled.finding", "admin");
  await log.say("undated", "phone");

  keepSource("before-report", await answersOf(log.url, log.about("after-theft")));
  const retired = { laptop: log.administer(`revoke-key laptop.pub --stolen-since ${theft}`) };
  for (const name of ["phone", "tablet"]) retired[name] = log.submit(`revoke --key ${name}.key`).index;
  log.administer(`revoke-key tablet.pub --stolen-since ${theft}`);
  const rotation = "federation rotate-key rotated.pub successor.pub --as fed:paper --grace 7";
  const successor = log.submit(`${rotation} --key rotated.key --key successor.key`).index;
  await log.retract("in-grace.finding", "rotated");
  return { retired, successor };
}

/** Keys that revoke themselves, without a federation or in one that has a seat. @param {Newsroom} log */
async function selfRevocations(log) {
  const asLab = (/** @type {string} */ line) => log.submit(`federation ${line} --as fed:lab --key log`);
  asLab("add-attestors camera.pub drone.pub --key camera.key --key drone.key");
  const early = new Date().toISOString();
  for (const name of ["loner", "hermit", "camera", "drone"]) await log.say(`by-${name}`, name);
  await pause(TICK_MS);
  const late = new Date().toISOString();

  for (const name of ["loner", "hermit"]) log.submit(`revoke --key ${name}.key --stolen-since ${late}`);
  for (const name of ["loner", "camera"]) log.submit(`revoke --key ${name}.key`);
  log.submit(`revoke --key drone.key --stolen-since ${early}`);
  asLab("retire-key camera.pub --with-successors");
  asLab(`revoke-key drone.pub --stolen-since ${late}`);
}

/** Returns the index of the retirement. @param {Newsroom} log */
async function retirement(log) {
  const stories = ["left", "left-debunked", "left-withdrawn", "left-cleared"];
  for (const file of stories) await log.say(file, "leaver");
  for (const file of ["left-debunked", "left-cleared"]) await log.say(`${file}.finding`, "leaver", FINDING);
  for (const id of ["left-withdrawn", "left-cleared.finding"]) await log.retract(id, "leaver");
  keepSource("before-retirement", await answersOf(log.url, log.about(...stories)));
  return log.administer("retire-key leaver.pub");
}

/** Returns the index of the enrolment. @param {Newsroom} log */
async function enrolment(log) {
  await log.say("before-enrolment", "freelancer");
  await log.say("annexed", "desk");
  await log.say("annexed.finding", "freelancer", FINDING);
  const index = log.administer("add-attestors freelancer.pub --key freelancer.key");
  await log.copy("before-enrolment");
  await log.retract("annexed.finding", "admin");
  await log.say("by-admin", "admin");
  await log.say("after-enrolment", "freelancer");
  return index;
}

/** @param {Newsroom} log */
async function manifests(log) {
  const first = { "dist/release/app": "release", "dist/debug/app": "debug" };
  log.manifest("dist-1", "--manifest --key desk.key", first);
  log.manifest("dist-2", "--manifest --key desk.key", { ...first, "dist/notes": "notes" });
  log.manifest("dist-3", "--manifest --key stranger.key", { "dist/notes": "notes" });
  log.manifest("album", "--manifest --key desk.key", { "album/photo.jpg": "listed" });
  await log.say("listed.finding", "desk", FINDING);
  log.manifest("fakes", "--manifest --key desk.key", { "album/photo.jpg": "staged" }, "staged");
  log.manifest("private", "--private --key desk.key", { "photo.jpg": "memo" });
  log.manifest("planted", "--private --key stranger.key", { "photo.jpg": "planted-on" });
  await log.say("planted-on", "desk");

  files.empty = "";
  await log.say("empty", "desk", { name: "notes.txt" });
}

/** Returns the index at which a key is enrolled whose earlier finding is erased. @param {Newsroom} log */
async function erasures(log) {
  for (const file of ["erased-correction", "erased-stranger", "erased-colleague", "erased-outsiders"]) {
    await log.say(file, "desk");
  }
  const indexes = [
    await log.say("erased", "desk"),
    await log.say("erased-correction.finding", "desk", FINDING),
    await log.say("erased-stranger.finding", "stranger", FINDING),
    await log.say("erased-earlier.finding", "desk", FINDING),
    await log.say("erased-earlier.colleague", "freelancer", FINDING),
    await log.say("erased-colleague.finding", "freelancer", FINDING),
    await log.say("erased-outsiders.admin", "admin", FINDING),
    await log.say("erased-outsiders.recruit", "recruit", FINDING),
  ];
  const recruit = log.administer("add-attestors recruit.pub --key recruit.key");
  await log.say("erased-earlier", "desk");
  await log.copy("erased-correction");
  await log.erase(indexes);
  return recruit;
}

/** Derives dishonest nodes from the honest one's answers. @param {Record<string, Answer>} honest */
function lies(honest) {
  /** @param {string} name @param {RegExp} routes @param {(answer: any, route: string) => Answer} change */
  function lie(name, routes, change) {
    const chosen = Object.entries(honest).filter(([route, answer]) => routes.test(route) && typeof answer !== "number");
    keepSource(name, Object.fromEntries(chosen.map(([route, answer]) => [route, change(answer, route)])), "node");
  }
  /** @param {object} fields @returns {(answer: string) => string} */
  const edited = (fields) => (answer) => JSON.stringify({ ...JSON.parse(answer), ...fields });
  const debunked = attestationIn(files["debunked.jurat"]).statement.subjects[0].sha256;
  const badNews = `(${debunked}|${withdrawalSubject(attestationIn(files["withdrawn.jurat"]))})`;

  lie("shortens-lists", RegExp(`subject=${badNews}`), (list) =>
    edited({ attestations: JSON.parse(list).attestations.slice(0, -1) })(list),
  );
  lie(
    "swaps-proofs",
    RegExp(`${badNews}/proof`),
    () => honest[`/api/v1/subjects/${withdrawalSubject(attestationIn(files["real.jurat"]))}/proof`],
  );
  lie("drops-receipts", /receipts/, () => 404);
  /** Replaces the proof about a key, and says the same in words. @param {string} name @param {string} key @param {object} words @param {(proof: string) => Answer} change */
  function deny(name, key, words, change) {
    const [word, proof] = [keyRoute(keys[key].vkey), recordRoute(keys[key].vkey)];
    lie(name, RegExp(`${word}|${proof}`), (answer, route) => (route === word ? edited(words) : change)(answer));
  }
  const inUse = { standing: "in-use", revoked_at: null, grace_until: null, revoked_by: null, stolen_since: null };
  const old = recorded.sources["before-report"].answers[recordRoute(keys.laptop.vkey)];
  const { entry } = JSON.parse(old).last;
  deny("denies-admin", "admin", { role: "attestor" }, () => 404);
  deny("denies-colleague", "freelancer", { federation: null, role: null }, () => 404);
  deny("denies-theft", "laptop", inUse, () => 404);
  deny("denies-in-words", "laptop", inUse, (proof) => proof);
  deny("old-proof", "laptop", inUse, () => old);
  deny("old-index", "laptop", inUse, (proof) => edited({ last: { ...JSON.parse(proof).last, index: 0 } })(proof));
  deny("old-record", "laptop", inUse, (proof) => edited({ last: { ...JSON.parse(proof).last, entry } })(proof));
  deny("other-key", "laptop", inUse, () => honest[recordRoute(keys.stranger.vkey)]);
  lie("hides-federation", RegExp(topicRoute(topics.federation("fed:paper"))), () => 404);
  lie("alters-entries", /tile\/(entries|redacted)/, ({ base64 }) => ({
    base64: btoa(atob(base64).replaceAll('"finding"', '"caption"')),
  }));
  keepSource("broken", { "/checkpoint": 500 });
}

/** @param {Newsroom} log */
async function copies(log) {
  const size = sizeOf(await get(`${log.url}/checkpoint`));
  await until(async () => sizeOf(log.read("public/checkpoint")) === size);
  const routes = staticRoutes(size).filter((route) => existsSync(log.path(`public${route}`)));
  /** @param {string} route @param {Buffer} file */
  const answer = (route, file) => (route.includes("/tile/") ? { base64: file.toString("base64") } : String(file));
  keepSource(
    "published",
    Object.fromEntries(routes.map((route) => [route, answer(route, log.read(`public${route}`))])),
  );

  log.write("council.json", log.anchor);
  const { http } = log.run(`init reader --name library --council council.json --follow ${log.url}`);
  await withNode(log.path("reader"), async () => {
    const proof = `${http}/api/v1/subjects/${"0".repeat(64)}/proof`;
    await until(async () => (await get(proof)).includes(`\\n${size}\\n`));
    const receipts = log.about("real", "debunked", "withdrawn", "overruled", "after-theft");
    keepSource("follower", await answersOf(http, receipts), "published");
  });
}

/** @param {Newsroom} log */
async function newsroom(log) {
  cpSync(log.path("log"), log.path("fork"), { recursive: true });
  await log.start("fork");
  await log.say("forked", "desk");
  await log.stop();

  appendFileSync(log.path("log/node.toml"), `\n[publish]\nto = ${JSON.stringify(log.path("public"))}\n`);
  await log.start();
  files["council.json"] = log.anchor;
  const staff = await log.found();

  const withheld = await corrections(log);
  const leaver = await retirement(log);
  const { retired, successor } = await thefts(log);
  const freelancer = await enrolment(log);
  await selfRevocations(log);
  await manifests(log);
  const recruit = await erasures(log);

  const federation = await fetchFederation("fed:paper", log.url);
  for (const standing of federation.keys) {
    const name = NAMES.find((name) => keyRoute(keys[name].vkey).endsWith(standing.key));
    standing.enrolled_index = { successor, freelancer, recruit }[name] ?? staff;
    standing.retired_index = { ...retired, leaver }[name] ?? null;
  }
  recorded.federations["fed:paper"] = federation;

  files.unknown = "unknown\n";
  const honest = await answersOf(log.url, Object.values(log.receipts), [
    await digest(files.unknown),
    await digest(files.release),
    await digest(files.debug),
  ]);
  keepSource("node", honest);
  lies(honest);
  await copies(log);

  for (const index of withheld) log.run(`log withhold log ${index} --reason order`);
  keepSource("withholds", await answersOf(log.url, log.about("debunked", "withdrawn")), "node");
}

/** Strangers' statements get no answers of their own: a verifier must not need any. @param {Newsroom} log */
async function flood(log) {
  await log.start();
  files["flooded.json"] = log.anchor;
  files.buried = "buried\n";
  // `attest` would read all the earlier statements each time.
  const subject = [{ digest: { sha256: await digest(files.buried) } }];
  for (let n = 0; n < 110; n += 1) {
    const statement = { _type: STATEMENT_TYPE, subject, predicateType: PLAIN_TYPE, predicate: { n } };
    const unsigned = { payloadType: "application/vnd.in-toto+json", payload: utf8(JSON.stringify(statement)) };
    const signature = keys.stranger.sign(signedMessage(unsigned));
    await log.post(writeEnvelope(keys.stranger.vkey, { ...unsigned, signature }));
  }
  await log.say("buried.finding", "desk", FINDING);
  keepSource("flooded", await answersOf(log.url, log.about("buried")));
}

/** Manifests that must hide nothing, a withheld photo, and a federation that ends. @param {Newsroom} log */
async function magazine(log) {
  await log.start();
  files["magazine.json"] = log.anchor;
  await log.found();
  /** @param {string} name @param {string} [base] */
  async function keep(name, base) {
    const answers = await answersOf(log.url, Object.values(log.receipts), [await digest("indexed-photo\n")]);
    keepSource(name, answers, base);
    return answers;
  }

  log.manifest("embargo", "--private --key desk.key", { "photo.jpg": "embargoed" });
  await log.say("embargoed", "desk");
  await log.say("embargoed.finding", "desk", FINDING);
  log.manifest("burglary", "--private --key phone.key", { "photo.jpg": "burgled" });
  log.manifest("catalogue", "--manifest --key desk.key", { "photo.jpg": "burgled" });
  await log.say("burgled.finding", "desk", FINDING);
  log.submit("revoke --key phone.key");
  log.manifest("index", "--manifest --key desk.key", { "photo.jpg": "indexed-photo" });
  await log.say("index.finding", "desk", { type: MANIFEST_TYPE, ...FINDING });

  const held = await log.say("held", "desk");
  for (const file of ["while-active", "recanted"]) await log.say(file, "desk");
  await log.say("recanted.finding", "desk", FINDING);

  await log.erase([]);
  const decide = (/** @type {string} */ action) =>
    log.submit(`proposal create ${action} --description order --team board --key board.key --as fed:lab --key log`);
  decide("--suspend fed:paper");
  await log.say("while-suspended", "desk");
  await keep("suspended");
  decide("--reinstate fed:paper");
  await keep("magazine");
  decide("--suspend fed:paper");
  await log.say("suspended-again", "desk");
  log.administer("dissolve");
  await log.say("once-dissolved", "desk");
  await log.retract("recanted.finding", "desk");
  const route = topicRoute(topics.federation("fed:paper"));
  const ended = JSON.parse((await keep("dissolved"))[route]);
  keepSource("skips-record", { [route]: JSON.stringify({ ...ended, before: ended.before.slice(1) }) }, "dissolved");

  log.run(`log withhold log ${held} --reason order`);
  await keep("holds-back", "dissolved");
}

/** Downloads with a provenance, which a project may have yanked and others rebuilt. @param {Newsroom} log */
async function releases(log) {
  await log.start();
  files["project.json"] = log.anchor;
  await log.found();
  const provenance = { type: "urn:example:provenance", predicate: { builder: "ci" } };

  for (const file of ["shipped", "yanked", "reissued", "disowned-build", "rebuilt", "in-house", "misbuilt"]) {
    await log.say(file, "desk");
  }
  for (const file of ["shipped", "reissued"]) await log.say(`${file}.provenance`, "desk", provenance);
  await log.say("yanked.provenance", "laptop", provenance);
  await log.say("disowned-build.provenance", "loner", provenance);
  for (const file of ["yanked", "reissued", "disowned-build"]) await log.retract(file, "desk");
  await log.say("reissued.again", "desk", { caption: "It was fine" });

  await log.say("rebuilt.outside", "loner");
  await log.say("rebuilt.renamed", "hermit", { name: "other.jpg" });
  await log.say("in-house.colleague", "laptop");
  await log.say("misbuilt.outside", "loner");
  await log.retract("misbuilt.outside", "loner");
  await log.say("misbuilt.provenance", "hermit", provenance);

  keepSource("project", await answersOf(log.url, Object.values(log.receipts)));
  const proofOf = (/** @type {string} */ id) =>
    `/api/v1/subjects/${withdrawalSubject(attestationIn(files[`${id}.jurat`]))}/proof`;
  keepSource("hides-yank", { [proofOf("yanked")]: recorded.sources.project.answers[proofOf("shipped")] }, "project");
}

/** A log that begins under version 4 of the rules, and adopts version 5. @param {Newsroom} log */
async function adoption(log) {
  log.write("log/genesis.json", JSON.stringify({ ...JSON.parse(log.read("log/genesis.json")), registry_rules: 4 }));
  // The empty data directory belongs to the genesis that `init` wrote.
  rmSync(log.path("log/data"), { recursive: true });
  log.write("log/node.toml", String(log.read("log/node.toml")).replace("needs_data = true", ""));
  await log.start();
  files["older.json"] = log.anchor;
  for (const file of ["older-unenrolled", "older-annexed"]) await log.say(file, "desk");
  await log.say("older-annexed.finding", "desk", FINDING);
  await log.found();
  await log.retract("older-annexed.finding", "admin");
  for (const file of ["older", "older-overruled"]) await log.say(file, "desk");
  await log.retract("older-overruled", "admin");
  for (const name of ["phone", "loner", "hermit"]) await log.say(`older-by-${name}`, name);
  for (const name of ["phone", "loner"]) log.submit(`revoke --key ${name}.key`);
  await attest({ sha256: recordRoute(keys.hermit.vkey).split("/")[4] }, keys.stranger, log.url, log.anchor);

  const honest = await answersOf(log.url, Object.values(log.receipts));
  keepSource("rules-4", honest);
  const start = topicRoute(topics.start);
  const { registry } = JSON.parse(recorded.sources.flooded.answers[start]);
  const silent = Object.keys(honest).flatMap((route) => (route.includes("registry/keys") ? [[route, 404]] : []));
  keepSource("rules-4-follower", Object.fromEntries(silent), "rules-4");
  keepSource(
    "feigns-rules",
    { [start]: JSON.stringify({ ...JSON.parse(honest[start]), registry }) },
    "rules-4-follower",
  );

  await log.erase([]);
  log.submit("proposal create --adopt-rules 5 --description rules --team board --key board.key --as fed:lab --key log");
  await log.say("older.finding", "desk", FINDING);
  await log.retract("older.finding", "admin");
  keepSource("adopted", await answersOf(log.url, Object.values(log.receipts)));
}

/** After two replacements, a history from day one knows too few of the members. @param {Council} council */
async function replacements(council) {
  await council.start();
  files["day-one.json"] = String(council.read("council.json"));
  const receipts = [];
  /** @param {string} file @param {AttestOptions} [options] */
  async function say(file, options) {
    files[file] = `${file}\n`;
    const { receipt } = await attest(files[file], keys.desk, council.url, files["day-one.json"], {
      ...NAMED,
      ...options,
    });
    files[`${file}.jurat`] ??= receipt;
    receipts.push(receipt);
  }
  /** @param {string} member @param {string[]} signers @param {() => Promise<void>} then */
  async function replace(member, signers, then) {
    const name = `new-${member}`;
    const [http, peer] = [await freeAddress(), await freeAddress()];
    const addresses = `--http ${http} --peer ${peer}`;
    council.run(
      `council replace council/${name} --member ${member} --name ${name} --council ${council.url} ${addresses}`,
    );
    const change = `council/${name}/${name}.change`;
    await withNode(council.path(`council/${name}`), async () => {
      for (const signer of signers) council.run(`council sign ${change} council/${signer}`);
      council.submit(`council submit ${change}`);
      await until(async () => (await fetch(`http://${http}/readyz`)).ok);
      await then();
    });
  }

  writeFileSync(council.path("desk.key"), await keys.desk.export(), { mode: 0o600 });
  council.submit(`federation add-attestors ${keys.desk.vkey} --as fed:lab --key council/lab --key desk.key`);
  for (const file of ["old", "old-debunked"]) await say(file);
  const signers = ["paper", "archive", "university"];
  await replace("lab", signers, () =>
    replace("university", signers, async () => {
      await say("new");
      await say("old-debunked", FINDING);
      keepSource("replaced", await answersOf(council.url, receipts));
    }),
  );
  keepSource("hides-history", { "/api/v1/council": files["day-one.json"] }, "replaced");
}

for (const [story, Stage] of [
  [newsroom, Newsroom],
  [flood, Newsroom],
  [magazine, Newsroom],
  [releases, Newsroom],
  [adoption, Newsroom],
  [replacements, Council],
]) {
  const stage = new Stage();
  await story(stage).finally(() => stage.remove());
}
files["forged.jurat"] = files["real.jurat"].replace(/index \d+/, "index 0");
files["cut.jurat"] = files["real.jurat"].slice(0, 200);
writeFileSync(new URL("recorded.json.gz", import.meta.url), gzipSync(JSON.stringify(recorded, null, 1), { level: 9 }));

// A further manifest is named after its digest, which depends on the new keys.
const path = new URL("situations.json", import.meta.url);
let table = readFileSync(path, "utf8");
for (const name of ["dist-1", "dist-2", "dist-3", "burglary"]) {
  const id = RegExp(`(?!20250131)[0-9a-f]{8}(?=\\.jurat\\.json[.a-z]*": "${name})`, "g");
  table = table.replace(id, (await digest(files[name])).slice(0, 8));
}
writeFileSync(path, table);
