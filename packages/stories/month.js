// Draws a desk's month with two photos that share sizes, and checks each writer against desk.js. Entries are erased and
// withheld, old captions return with small changes, look-ups fail, and a member lags.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, cpSync, openSync } from "node:fs";
import { createServer } from "node:http";
import { basename } from "node:path";
import { attest, digest } from "../js/src/index.js";
import { photoIn } from "../js/src/photo.js";
import { withdrawalSubject } from "../js/src/statement.js";
import { withdrawOwn } from "../js/test/log.js";
import { freeAddress } from "../js/test/ports.js";
import { attestationIn, get, until } from "../situations/recording.js";
import { Desk } from "./desk.js";
import { Dice, WRITERS } from "./draw.js";
import { Model } from "./model.js";
import { PATHS, PICTURES, SIZES, Stage } from "./stage.js";

/** @import { TestContext } from "node:test" */
/** @import { Size, Statement } from "./model.js" */
/** @typedef {{ result: "done" | "skipped" | "failed", receipt?: string, said: string }} Told */

/** The warnings of the JavaScript package in the present call. @type {AsyncLocalStorage<string[]>} */
export const warnings = new AsyncLocalStorage();

const PAPER = "fed:paper";
const STAFF = ["cms", "night", "archive"];
const ORIGINALS = ["photo", "next"];
/** One photo's original may be named as a size of the other by mistake. */
const RENDITIONS = { photo: [["small"], ["tiny"], ["small", "tiny"], ["next"]], next: [["small"], ["tiny"]] };
const DRAWN_STEPS = 5;
const SURROUNDINGS = ["outage", "garbage", "closed", "lagging", "withheld"];
/** The routes of look-ups: proofs, lists, entries, and the standing of keys. */
const ROUTES = [/\/proof/, /subject=/, /tile\/(entries|redacted)/, /subjects\/7374616e64696e67|registry/];
/** A hash that is far from that of the drawn picture. */
const OTHER_HASH = "5a".repeat(32);
const KEPT = /keeps the current|leaves .* out|stays (corrected|withdrawn)|another caption/;

/** @param {Size} size */
const fileOf = (size) => new File([PICTURES[size]], basename(PATHS[size]));

/** The command sees that both originals show one picture. The packages are told that they don't. @param {string} writer @param {Size} original */
const pictureOf = (writer, original) => (writer !== "command" && original === "next" ? "other" : "same");

/** Returns the URL of a member that answers as a node does, but gets nothing logged. @param {TestContext} t @param {string} node */
async function cutOff(t, node) {
  const server = createServer(async ({ method, url }, response) => {
    const answer = method === "GET" ? await fetch(node + url) : new Response("", { status: 500 });
    response.writeHead(answer.status, { connection: "close" }).end(Buffer.from(await answer.arrayBuffer()));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

export class Month extends Stage {
  model = new Model();
  /** The steps so far, for the report of a failure. @type {string[]} */
  told = [];

  /** One client takes the steps that every month has. @param {TestContext} t @param {number} seed */
  async live(t, seed) {
    const dice = new Dice(seed);
    Object.assign(this, { t, dice });
    const client = WRITERS[seed % WRITERS.length];
    const steps = {
      publish: () => this.publish(dice.pick(STAFF), this.anyPhoto()),
      lone: () => this.attestAlone(dice.pick([...STAFF, "stranger"]), dice.pick(Object.keys(PICTURES))),
      routine: () => this.routine(dice.pick(WRITERS), dice.pick(["healthy", ...SURROUNDINGS])),
      regret: () => this.regret(dice.pick(this.model.statements)),
      retract: () => this.takeBack(dice.pick(WRITERS), dice.pick(Object.keys(PICTURES))),
    };

    await this.hire();
    await this.publish("cms", ["photo", "small"], "command");
    await this.startLaggingMember();
    await this.attestAlone("stranger", "small");
    await this.publish("night", ["photo", "small"]);
    await this.routine(client, "healthy", "cms", ["next", "small"], "words-0");
    await this.publish(dice.pick(["cms", "night"]), ["next", "small"], "Python");
    // The second run meets the copy of the correction that the first has signed for a new size.
    for (const size of ["tiny", "small"]) await this.routine(client, "healthy", "cms", ["photo", size], "words-0.");
    await this.routine(client, "healthy", "night", ["photo", "small"], "its-own");

    for (let left = DRAWN_STEPS; left > 0; left -= 1) {
      await steps[dice.weighted({ publish: 2, lone: 2, routine: 3, regret: 1, retract: 1 })]();
    }
    await this.eraseOne(({ key }) => key === "stranger");
    await this.takeBack(client, dice.pick(ORIGINALS));
    for (const surroundings of SURROUNDINGS) await this.routine(client, surroundings);
    await this.eraseOne(({ key }) => key !== "stranger");
    for (const original of ORIGINALS) await this.routine(client, "healthy", "archive", [original, "tiny"]);
    await steps.retract();
  }

  /** Plays the situations that drawn steps seldom reach. @param {TestContext} t @param {string} client */
  async liveRareNights(t, client) {
    Object.assign(this, { t, dice: new Dice(1) });
    await this.hire();
    const night = (files, caption, surroundings = "healthy") =>
      this.routine(client, surroundings, "cms", files, caption);

    // The caption of a size that was added after a correction must not outlive that correction.
    await this.publish("cms", ["photo", "small"], "command");
    await this.publish("night", ["photo", "small"], "command");
    await night(["photo", "small", "tiny"], "words-0");
    await this.regret(this.model.statements[1]);
    this.expect((await night(["photo", "small", "tiny"], "words-0")) === "sign", "the first caption must return", "");

    // The proof names the only entry about a file, so a node that refuses searches can't hide its withdrawal.
    await this.attestAlone("night", "next");
    await this.attemptWithdrawal("stranger", this.model.statements.at(-1));
    await this.regret(this.model.statements.at(-1));
    this.expect((await night(["next"], "new", "searchless")) === "skip", "the file must stay withdrawn", "");

    // An erased photo stops no other that shares a size.
    await this.publish("night", ["next", "tiny"], "Python");
    await this.eraseOne(({ files }) => `${files}` === "next,tiny");
    this.expect((await night(["photo", "tiny"], "newer")) === "sign", "the other photo must be signed", "");
    for (const files of [["next", "small"], ["tiny"]]) {
      this.expect((await night(files, "newest")) === "skip", "the erased entry's files must be skipped", "");
    }

    // Without proofs too, an erased photo stops no other, and a colleague's statement outlives a withdrawal.
    await this.publish("night", ["photo", "tiny"], "command");
    this.expect((await night(["photo", "tiny"], "unproven", "proofless")) !== "skip", "the size must stand", "");
    for (const own of this.model.statements.filter(({ key }) => key === "cms")) await this.regret(own);
    await this.publish("night", ["photo", "small"], "command");
    this.expect((await night(["photo", "small"], "again", "proofless")) !== "skip", "the file must stand", "");

    // Without proofs, the packages search the tiles, where a colleague's withheld withdrawal must not pass for none.
    if (client === "command") return;
    const colleagues = this.model.statements.findLast(({ key }) => key === "night");
    for (const statement of this.model.statements) await this.regret(statement);
    await this.withholdOne(colleagues, this.evidence[colleagues.number].withdrawal);
    const { url } = await this.surround("proofless", client);
    const told = await this.sign({ writer: client, key: "cms", files: ["small"], caption: "last", routine: true }, url);
    this.expect(told.result === "skipped", "the withdrawn file must be skipped", told.said);
  }

  async hire() {
    await this.happen({ kind: "register", federation: PAPER, key: "admin" });
    for (const key of STAFF) await this.happen({ kind: "enrol", federation: PAPER, key });
  }

  /** Has a signer withdraw one statement, and leave the others about its files. @param {Statement} statement */
  async regret(statement) {
    const evidence = this.evidence[statement.number];
    if (evidence.withdrawal || statement.isErased) return;
    await this.attemptWithdrawal(statement.key, statement);
    evidence.withdrawal = Math.max(...this.entries.keys());
  }

  /** @param {string} key @param {Statement} statement */
  async attemptWithdrawal(key, { number }) {
    this.told.push(`${key} logs a withdrawal of statement ${number}`);
    await this.happen({ kind: "withdraw", statement: number, key, reason: "staged" });
  }

  /** @returns {Size[]} */
  anyPhoto() {
    const original = this.dice.pick(ORIGINALS);
    return [original, ...this.dice.pick(RENDITIONS[original])];
  }

  /** @param {unknown} condition @param {string} fault @param {string} said */
  expect(condition, fault, said) {
    assert.ok(condition, [...this.told, `FAULT: ${fault}`, said].join("\n"));
  }

  /** @param {{ kind: string, [detail: string]: unknown }} event */
  async happen(event) {
    await this.play(event);
    this.model.apply({ chapter: 0, ...event });
  }

  /** Starts a copy of the node, which learns of no later entry. */
  async startLaggingMember() {
    await this.stop();
    cpSync(this.path("log"), this.path("copy"), { recursive: true, filter: (path) => !path.endsWith("socket") });
    await this.start();
    const http = await freeAddress();
    const words = ["run", "copy", "--http-listen", http, "--peer-listen", await freeAddress()];
    const output = openSync(this.path("copy.log"), "w");
    const node = spawn(process.env.JURAT_BIN, words, { cwd: this.folder, stdio: ["ignore", output, output] });
    closeSync(output);
    const ended = once(node, "exit");
    this.stopLaggingMember = () => node.kill("SIGKILL") && ended;
    await until(async () => (await fetch(`http://${http}/readyz`)).ok).catch(() =>
      assert.fail(`the lagging member isn't ready:\n${this.read("copy.log")}`),
    );
    this.lagging = await cutOff(this.t, `http://${http}`);
  }

  async remove() {
    await this.stopLaggingMember?.();
    await super.remove();
  }

  /**
   * Has a writer attest some files, and adds any new statement to the model.
   * @param {{ writer: string, key: string, files: Size[], caption?: string, routine?: boolean }} call
   * @param {string} url
   * @returns {Promise<Told & { isNew?: boolean, words?: string }>}
   */
  async sign(call, url = this.url) {
    this.at += 1;
    await this.vkey(call.key);
    const told = call.writer === "command" ? await this.byCommand(call, url) : await this.byPackage(call, url);
    if (!told.receipt) return told;

    const attestation = attestationIn(told.receipt);
    const { pdq, width, height } = photoIn(attestation) ?? {};
    if (pdq) this.photo ??= { pdq, width, height };
    const words = JSON.parse(attestation.statement.predicate ?? "{}").caption;
    const id = withdrawalSubject(attestation);
    const isNew = this.evidence.every((known) => known.id !== id);
    if (isNew) {
      const files = [...new Set(attestation.statement.subjects.map(({ sha256 }) => SIZES[sha256]))];
      const says = words ? "caption" : "nothing";
      const number = this.evidence.push({ id, receipt: told.receipt, index: await this.note(told.receipt) }) - 1;
      const statement = { number, key: call.key, form: "entry", says, words, files, isPhoto: Boolean(pdq) };
      this.model.apply({ kind: "attest", chapter: 0, ...statement, picture: pdq === OTHER_HASH ? "other" : "same" });
      this.told.push(`  statement ${number} is entry ${this.evidence[number].index}: [${files}] "${words ?? ""}"`);
    }
    return { ...told, isNew, words };
  }

  /** @param {Parameters<Month["sign"]>[0]} call @param {string} url @returns {Promise<Told>} */
  async byCommand({ key, files, caption, routine }, url) {
    const folder = this.newFolder();
    const paths = files.map((size) => `${folder}/${PATHS[size]}`).join(" --rendition ");
    const options = [files.length > 1 && "--photo", caption && `--caption ${caption}`];
    options.push(routine ? "--routine" : "--vouch-again");
    // The policy names the fresh node, to which the command fails over.
    const nodes = `--node ${url} ${url === this.lagging ? "--policy log/policy" : ""}`;
    const { code, objects, said } = await this.command(
      `attest ${paths} ${options.filter(Boolean).join(" ")} --key ${key}.key ${nodes}`,
    );
    this.expect(code === 0 || code === 3, `exit code ${code}`, said);
    const saved = objects.find(({ receipt }) => receipt);
    const result = code === 3 ? "failed" : saved ? "done" : "skipped";
    return { result, receipt: saved && String(this.read(saved.receipt)), said };
  }

  /** @param {Parameters<Month["sign"]>[0]} call @param {string} url @returns {Promise<Told>} */
  async byPackage({ writer, key, files: [file, ...sizes], caption, routine = false }, url) {
    const node = url === this.lagging ? [url, this.url] : url;
    const pdq = pictureOf(writer, file) === "other" ? OTHER_HASH : this.photo.pdq;
    const photo = (renditions) => sizes.length > 0 && { photo: { ...this.photo, pdq }, renditions };
    if (writer === "Python") {
      const parameters = { ...this.forPython(key, file), node };
      const renditions = sizes.map((size) => ({ file: this.path(`writer-${this.at}/${PATHS[size]}`) }));
      const options = { caption, routine, vouchAgain: !routine, ...photo(renditions) };
      const { value, ...told } = await this.python.call("told", { call: "sign", ...parameters, options });
      return { ...told, receipt: value };
    }
    const options = { caption, routine, vouchAgain: !routine, ...photo(sizes.map((size) => ({ file: fileOf(size) }))) };
    const { value, ...told } = await toldBy(() => attest(fileOf(file), this.keys[key], node, this.anchor, options));
    return { ...told, receipt: value?.receipt };
  }

  /** Gives a photo new words in a single call. @param {string} key @param {Size[]} files */
  async publish(key, files, writer = this.dice.pick(WRITERS)) {
    const caption = `words-${this.texts++}`;
    this.told.push(`${key} gives [${files}] ${caption} by ${writer}`);
    const { isNew, words, said } = await this.sign({ writer, key, files, caption });
    this.expect(isNew && words === caption, "a single call must sign", said);
  }

  /** @param {string} key @param {Size} size */
  async attestAlone(key, size) {
    const isRepeated = this.model.statements.some((one) => one.key === key && `${one.files}` === size);
    if (isRepeated) return;
    this.told.push(`${key} attests ${size} alone`);
    const { isNew, said } = await this.sign({ writer: "command", key, files: [size] });
    this.expect(isNew, "a single call must sign", said);
  }

  /** @param {(statement: Statement) => boolean} isWanted */
  async eraseOne(isWanted) {
    const { number } = this.dice.pick(this.model.statements.filter(isWanted));
    this.told.push(`statement ${number} is erased`);
    await this.happen({ kind: "erase", statement: number });
  }

  /** Returns a caption that the files had, the same with a small change, or a new one. @param {Size[]} files */
  captionFor([original]) {
    const earlier = this.model.statements.filter(({ files, words }) => words && files[0] === original);
    const { words } = this.dice.pick(earlier);
    return this.dice.pick([words, `${words}.${this.texts}`, `${words}.${this.texts}`, `words-${this.texts}`]);
  }

  /** Makes a routine run, whose result must be the model's, or a failure that the surroundings explain. Returns the model's. */
  async routine(writer, surroundings, key = this.dice.pick(STAFF), files = this.anyPhoto(), given = "") {
    this.texts += 1;
    // A log refuses the very statement that it has erased, so a run that can't know of it gets new words.
    const caption = given || (surroundings === "closed" ? `words-${this.texts}` : this.captionFor(files));
    this.told.push(`${key} makes a routine run over [${files}] with ${caption} by ${writer}: ${surroundings}`);
    const { url, undo } = await this.surround(surroundings, writer);

    const { action: expected, current } = new Desk(this.model, key).routine(
      files,
      caption,
      pictureOf(writer, files[0]),
    );
    const size = await this.size();
    const told = await this.sign({ writer, key, files, caption, routine: true }, url);
    await undo?.();

    if (told.result !== "done") this.expect((await this.size()) === size, "nothing may be logged", told.said);
    this.judge(told, { expected, current, caption, surroundings });
    return expected;
  }

  judge({ result, isNew, words, said }, { expected, current, caption, surroundings }) {
    const mayFail = surroundings === "outage" || surroundings === "garbage" || /about the file is withheld/.test(said);
    if (result === "failed") return this.expect(mayFail && /skipped|not attested/.test(said), "the run fails", said);
    if (["closed", "proofless"].includes(surroundings) && result === "done") return undefined;
    if (expected === "skip") {
      return this.expect(result === "skipped" && /withdrawn/.test(said), "the file must be skipped", said);
    }
    this.expect(result === "done", "the file must get a receipt", said);
    if (expected === "sign") return this.expect(words === caption, "the caption must be signed", said);

    const stays = !isNew || (words !== caption && (!words || current.includes(words)));
    return this.expect(stays && KEPT.test(said), "the current caption must stay, with a warning", said);
  }

  size = async () => (await get(`${this.url}/checkpoint`)).split("\n")[1];

  /** Returns the node for a run, and the function that makes it healthy again. @param {string} kind @param {string} writer */
  async surround(kind, writer) {
    const { dice, t } = this;
    if (kind === "healthy") return {};
    if (kind === "lagging") return { url: this.lagging };
    if (kind === "searchless") return { url: await this.proxy(t, /subject=/, () => 403) };
    if (kind === "proofless") return { url: await this.proxy(t, /\/proof/, () => 404) };
    if (kind === "withheld") return { undo: await this.withholdOne() };

    const route = dice.pick(kind === "closed" ? ROUTES.slice(0, 2) : ROUTES);
    const answers = {
      // The packages would repeat a request after 502 for ten seconds.
      outage: writer === "command" ? dice.pick([500, 502]) : 500,
      garbage: "<html>Back soon</html>",
      closed: dice.pick([403, 404]),
    };
    this.told.push(`  ${route} gives ${answers[kind]}`);
    return { url: await this.proxy(t, route, () => answers[kind]) };
  }

  /** Withholds a statement or a withdrawal, and returns the function that serves it again. */
  async withholdOne(statement = this.dice.pick(this.model.statements.filter(({ isErased }) => !isErased)), given) {
    const { index, withdrawal } = this.evidence[statement.number];
    const entry = given ?? this.dice.pick([index, withdrawal ?? index]);
    this.told.push(`  entry ${entry} is withheld`);
    const change = async (flag, isWithheld) => {
      const { code, said } = await this.command(`log withhold log ${entry} ${flag}`);
      assert.equal(code, 0, said);
      const isListed = async () => (await get(`${this.url}/api/v1/redactions`)).includes(`"index":${entry},`);
      await until(async () => (await isListed()) === isWithheld);
      Object.assign(statement, { isWithheld, isWithdrawalWithheld: isWithheld && entry !== index });
    };
    await change("--reason order", true);
    return () => change("--undo", false);
  }

  /** Withdraws a file with a key that has something to withdraw. @param {string} writer @param {Size} file */
  async takeBack(writer, file) {
    const plans = [...STAFF, "admin", "admin"].map((key) => ({
      key,
      ...new Desk(this.model, key).retraction(file, key === "admin"),
    }));
    const possible = plans.filter(({ taken }) => taken.some((one) => this.model.statements[one].files.includes(file)));
    if (possible.length === 0) return;
    const { key, taken, others } = this.dice.pick(possible);
    this.told.push(`${key} retracts ${file} by ${writer}`);
    this.at += 1;

    const colleagues = key === "admin";
    const said = await this.withdrawBy(writer, key, file, colleagues, others.length > 0);
    const withdrawn = [];
    for (const [number, evidence] of this.evidence.entries()) {
      const { attestations } = JSON.parse(await get(`${this.url}/api/v1/attestations?subject=${evidence.id}`));
      if (attestations.length > 0 && !evidence.withdrawal) withdrawn.push(number);
      evidence.withdrawal = attestations[0]?.index;
    }
    this.expect(`${withdrawn}` === `${taken.toSorted((a, b) => a - b)}`, `[${withdrawn}] go, and not [${taken}]`, said);
    for (const number of others) {
      const original = await digest(PICTURES[this.model.statements[number].files[0]]);
      const isNamed = said.split("\n").some((line) => line.includes("another photo") && line.includes(original));
      this.expect(isNamed, `statement ${number} must be named as another photo`, said);
    }
    this.model.apply({ kind: "retract", chapter: 0, key, reason: "staged", taken });
  }

  /** Returns what the writer is told. */
  async withdrawBy(writer, key, file, colleagues, hasOthers) {
    if (writer === "command") {
      const { code, said } = await this.command(
        `withdraw ${this.newFolder()}/${PATHS[file]} ${colleagues ? "--colleagues" : ""} --reason staged --key ${key}.key --node ${this.url}`,
      );
      this.expect(code === Number(colleagues ? hasOthers : said.includes("still vouches")), `exit code ${code}`, said);
      return said;
    }
    const { result, said } = await (writer === "Python"
      ? this.python.call("told", { call: "retract", ...this.forPython(key, file), reason: "staged", colleagues })
      : toldBy(() => withdrawOwn(PICTURES[file], "staged", this.keys[key], this.url, this.anchor, { colleagues })));
    this.expect(result === "done", "the withdrawal fails", said);
    return said;
  }
}

/** Calls the JavaScript package, as `told` in client.py does with the other. @param {() => Promise<any>} call */
async function toldBy(call) {
  const said = [];
  try {
    const value = await warnings.run(said, call);
    return { result: "done", value, said: said.join("\n") };
  } catch (error) {
    if (!error.check) throw error;
    return { result: error.check === "withdrawn" ? "skipped" : "failed", said: error.message };
  }
}
