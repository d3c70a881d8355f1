// Attesting, finding and withdrawing at a real node, and at one that lies.

import assert from "node:assert/strict";
import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import {
  attest,
  describePolicy,
  fetchFederation,
  find,
  generateKey,
  readKey,
  trusted,
  verify,
  verifyFolder,
  withdraw,
} from "../src/index.js";
import { readReceipt } from "../src/receipt.js";
import { parseAttestation, withdrawalSubject } from "../src/statement.js";
import { WITHDRAWAL_TYPE } from "../src/withdrawal.js";
import { Log, skip } from "./log.js";

const desk = generateKey("paper.example/desk");
const namesake = generateKey("paper.example/desk");
const emptyList = () => '{"attestations":[]}';

/** Asserts the fields that are expected, at any depth. */
function assertHas(found, expected) {
  for (const [name, value] of Object.entries(expected)) {
    if (value?.constructor === Object) assertHas(found[name], value);
    else assert.deepEqual(found?.[name], value, `${name} is not ${value} in ${JSON.stringify(found)}`);
  }
}

describe("with a node", { skip }, () => {
  let log;
  before(async () => {
    log = new Log();
    await log.start();
    log.write("council.json", log.anchor);
    await signed("the first entry");
  });
  after(() => log.remove());

  const signed = async (file, key = desk, options = {}) =>
    (await attest(file, key, log.url, log.anchor, options)).receipt;
  const online = (file, receipt, node = log.url) => verify(file, receipt, log.anchor, { node });

  /** Returns the program's verdict, without what is worded differently or changes with time. */
  function programSays(line, code) {
    const verdict = log.run(`verify ${line} --council council.json`, code);
    const varying = ["file", "path", "receipt", "reason", "as_of", "outcome_reason", "decisive"];
    const steady = JSON.stringify(verdict, (name, value) => (varying.includes(name) ? undefined : value));
    // The reasons in the account are the withdrawers' own words.
    return { ...JSON.parse(steady), account: verdict.account };
  }

  test("the program has the same verdict on what the package attests", async () => {
    const options = { name: "app-1.0.tar", type: "urn:example:release", predicate: { note: "سلام" } };
    const receipt = await signed("release", desk, options);
    log.write("app-2.0.tar", "release");
    log.write("app-2.0.tar.jurat", receipt);

    const verdict = await online(new File(["release"], "app-2.0.tar"), receipt);
    assertHas(verdict, { receipt_valid: true, renamed: true, pinned: false, predicate: { note: "سلام" } });
    assertHas(verdict, programSays(`app-2.0.tar --node ${log.url}`, 1));
  });

  test("U+FEFF at the start of a name belongs to it", async () => {
    const marked = generateKey("\ufeffdesk");
    const receipt = await signed("marked", marked);
    log.write("marked", "marked");
    log.write("marked.jurat", receipt);
    const options = { node: log.url, attestors: [marked.vkey] };
    const program = programSays(`marked --node ${log.url} --attestor ${marked.vkey}`);
    assertHas(await verify("marked", receipt, log.anchor, options), { ...program, outcome: "trusted" });
    assertHas(await verify("marked", receipt, log.anchor, { attestors: [`\ufeff${desk.vkey}\n`] }), { pinned: false });

    const { policy } = log.run("council policy council.json");
    const relabelled = policy.replace(/(?<=^(witness|group council \S+) )/gm, "\ufeff");
    log.write("marked.policy", relabelled);
    const { cosigners } = log.run("verify marked --policy marked.policy", 1);
    assertHas(await verify("marked", receipt, relabelled), { receipt_valid: true, cosigners });
    assert.match(describePolicy(relabelled).witnesses[0], /^\ufeff/);
  });

  test("a reason keeps its joiners, and reverses no line", async (t) => {
    const { index } = readReceipt(Buffer.from(await signed("joined")));
    log.run(`log withhold log ${index} --reason می\u200cشود\u202e!`);
    t.after(() => log.run(`log withhold log ${index} --undo`));
    assert.equal((await find("joined", log.url, log.anchor)).redacted[0].reason, "withheld: می\u200cشود !");
  });

  test("a withheld entry is not absent, and its neighbour is found", async (t) => {
    const { index } = readReceipt(Buffer.from(await signed("withheld")));
    await signed("neighbour");
    log.run(`log withhold log ${index} --reason order`);
    t.after(() => log.run(`log withhold log ${index} --undo`));
    assertHas(await find("withheld", log.url, log.anchor), {
      checked: true,
      complete: false,
      absent: false,
      redacted: [{ index: Number(index), decision: null, reason: "withheld: order", fingerprint: null }],
    });
    assertHas(await find("neighbour", log.url, log.anchor), { entries: 1, complete: true });
  });

  test("erased entries are proven, and a withdrawal outlasts its statement", async (t) => {
    const receipt = await signed("libel");
    const indexes = [receipt, (await withdraw(receipt, "more libel", desk, log.url, log.anchor)).receipt].map((one) =>
      Number(readReceipt(Buffer.from(one)).index),
    );
    await signed("libel", namesake);
    const copy = await log.proxy(t, /api/, () => 404);
    log.run(`log withhold log ${indexes[1]} --reason order`);
    assert.match((await online("libel", receipt, copy)).withdrawal.reason, /withheld: order/);

    log.run(`log withhold log ${indexes[1]} --undo`);
    const [decision] = await log.erase([indexes[0]]);
    for (const url of [log.url, copy]) {
      const redacted = { length: 1, 0: { index: indexes[0], decision, reason: `erased by decision ${decision}` } };
      assertHas(await find("libel", url, log.anchor), {
        complete: url !== copy,
        redacted,
        attestations: { length: 1 },
      });
      const withdrawal = { reason: "more libel" };
      assertHas(await online("libel", receipt, url), { failed: "withdrawn", withdrawal });
    }

    const { key } = parseAttestation(readReceipt(Buffer.from(receipt)).extra).attestor;
    const hex = Buffer.from(key).toString("hex");
    const liar = await log.proxy(t, /redacted/, (body) =>
      Buffer.from(body.toString("hex").replaceAll(hex, "00".repeat(32)), "hex"),
    );
    assertHas(await find("libel", liar, log.anchor), { redacted: { length: 0 }, checked: false });
  });

  test("find tells a namesake from the pinned key, and says when its list is cut short", async (t) => {
    await signed("photo");
    await signed("photo", namesake);
    const found = await find("photo", log.url, log.anchor, { attestors: [desk.vkey] });
    assertHas(found, { entries: 2, complete: true, absent: false });
    assert.deepEqual(
      found.attestations.map(({ verdict }) => verdict.failed),
      [null, "attestor"],
    );

    const cut = { entries: 2, complete: false, absent: false };
    assertHas(await find("photo", log.url, log.anchor, { limit: 1 }), cut);
    assertHas(await find("photo", await log.proxy(t, /subject=/, emptyList), log.anchor), cut);
    const damaging = await log.proxy(t, /receipts/, (body) => String(body).replace(/index \d+/, "index 0"));
    const mended = {
      complete: true,
      attestations: { 0: { verdict: { receipt_valid: true } }, 1: { verdict: { receipt_valid: true } } },
    };
    assertHas(await find("photo", damaging, log.anchor), mended);
  });

  test("absence needs a proof about that file", async (t) => {
    const nothing = await find("never attested", log.url, log.anchor);
    assertHas(nothing, { absent: true, complete: true, attestations: [] });
    for (const lie of [JSON.stringify(nothing), "null", "<html>", 500, Buffer.alloc(20 << 20)]) {
      const node = await log.proxy(t, /proof/, () => lie);
      assertHas(await find("the first entry", node, log.anchor), { checked: false, absent: null });
    }
  });

  test("a log of several tiles gives receipts without an API, but no proof of absence", async (t) => {
    const early = await signed("early");
    mkdirSync(log.path("many"));
    for (let number = 0; number < 300; number += 1) log.write(`many/${number}`, `number ${number}`);
    log.write("desk.key", await desk.export());
    log.run(`attest -r many --key desk.key --node ${log.url}`);
    await signed("late");
    assertHas(await online("early", early), { receipt_valid: true });

    const published = await log.proxy(t, /api/, () => 404);
    for (const file of ["early", "late"]) {
      const [{ receipt, verdict }] = (await find(file, published, log.anchor)).attestations;
      assertHas(verdict, { checked: false, failed: "withdrawal" });
      assertHas(await verify(file, receipt, log.anchor), { receipt_valid: true });
    }
    assertHas(await find("never attested", published, log.anchor), { checked: true, absent: null, complete: false });
  });

  test("a node can't hide a withdrawal", async (t) => {
    const receipt = await signed("mistake");
    await withdraw(receipt, "wrong caption", desk, log.url, log.anchor);
    const withdrawn = {
      receipt_valid: false,
      failed: "withdrawn",
      withdrawal: { reason: "wrong caption", by: desk.vkey },
    };
    assertHas(await online("mistake", receipt), withdrawn);
    assertHas((await find("mistake", log.url, log.anchor)).attestations[0].verdict, withdrawn);

    const otherType = (bundle) =>
      Buffer.from(bundle.toString("latin1").replaceAll("withdrawal:v1", "withdrawal:v2"), "latin1");
    for (const lie of [
      [/subject=/, emptyList],
      [/entries|redacted/, otherType],
      [/tile\/0/, (tile) => tile.reverse()],
    ]) {
      const verdict = await online("mistake", receipt, await log.proxy(t, ...lie));
      assertHas(verdict, { receipt_valid: false, checked: false, withdrawal: { status: "unknown" } });
    }
  });

  test("a stranger can't withdraw a statement", async () => {
    const receipt = await signed("true story");
    await assert.rejects(withdraw(receipt, "no", namesake, log.url, log.anchor), /only the signer/);
    const sha256 = withdrawalSubject(parseAttestation(readReceipt(Buffer.from(receipt)).extra));
    await signed({ sha256 }, namesake, { type: WITHDRAWAL_TYPE });
    assertHas(await online("true story", receipt), {
      receipt_valid: true,
      withdrawal: { status: "not-withdrawn", ignored: 1 },
    });
  });

  test("a federation is pinned, its key is revoked, and its admin withdraws", async (t) => {
    const [admin, staff] = ["admin", "staff"].map(generateKey);
    for (const key of [admin, staff]) log.write(key.name, await key.export());
    const asAdmin = `--key admin --node ${log.url}`;
    log.run(`federation register fed:paper --name Paper --admin ${admin.vkey} ${asAdmin}`);
    log.run(`federation add-attestors ${staff.vkey} --as fed:paper --key staff ${asAdmin}`);
    const receipt = await signed("story", staff);
    log.run(`revoke --key staff --stolen-since 2020-01-01T00:00:00Z --node ${log.url}`);
    await assert.rejects(signed("too late", staff), /revoked/);

    const pins = { federations: [await fetchFederation("fed:paper", log.url)] };
    const attestor_key = {
      revoked_by: "itself",
      signed_after_theft: true,
      federation: { id: "fed:paper", admitted: false },
    };
    assertHas(await verify("story", receipt, log.anchor, pins), { receipt_valid: true, pinned: true, attestor_key });
    assertHas(await verify("story", await signed("story"), log.anchor, pins), { failed: "attestor" });

    await withdraw(receipt, "stolen key", admin, log.url, log.anchor);
    const verdict = await online("story", receipt);
    assertHas(verdict, { failed: "withdrawn", attestor_key, withdrawal: { federation: "fed:paper" } });
    log.write("story", "story");
    log.write("story.jurat", receipt);
    assertHas(verdict, programSays(`story --node ${log.url}`, 1));

    for (const denied of ["federation", "revoked_by", "stolen_since"]) {
      const node = await log.proxy(t, /registry/, (body) => String(body).replace(`"${denied}"`, '"other"'));
      assertHas(await verify("story", receipt, log.anchor, { ...pins, node }), { receipt_valid: false, attestor_key });
    }
  });

  test("a folder is compared with its manifest as in the program", async () => {
    mkdirSync(log.path("album/sub"), { recursive: true });
    const files = ["a", "sub/e\u0301", "Thumbs.db"].map((path) => ({ path, file: path }));
    for (const { path, file } of files) log.write(`album/${path}`, file);
    symlinkSync("a", log.path("album/latest"));
    log.write("desk.key", await desk.export());
    log.run(`attest --private album --key desk.key --node ${log.url}`);
    const check = (entries) =>
      verifyFolder(entries, log.read("album.jurat.json"), log.read("album.jurat.json.jurat"), log.anchor);

    assertHas(await check([...files, { path: "latest", link: "a" }]), programSays("album", 1));
    const manifest = { private: true, missing: ["a"], added: ["new"], changed: ["latest"], excluded: ["Thumbs.db"] };
    const altered = [...files.slice(1), { path: "latest", file: "a" }, { path: "new", file: "" }];
    assertHas(await check(altered), { receipt_valid: false, failed: "folder", manifest });
  });

  test("attest waits for a busy node, and refuses false receipts and secrets", async (t) => {
    const statuses = [429];
    const busy = await log.proxy(
      t,
      /wait/,
      (body, { headers }) => statuses.pop() ?? (headers.authorization === "Basic YTpi" ? body : 401),
    );
    const other = await attest("patience", desk, busy.replace("//", "//a:b@"), log.anchor);
    for (const lie of [() => JSON.stringify(other), (body) => String(body).replace("jurat.batch 0 ", "$&1")]) {
      await assert.rejects(attest("patience", namesake, await log.proxy(t, /wait/, lie), log.anchor), /receipt/);
    }
    await assert.rejects(signed("leak", desk, { predicate: { note: await desk.export() } }), /secret key/);
  });

  test("a refusal has its status, title and delay as values", async (t) => {
    const body = JSON.stringify({ title: "allowance used up", detail: "wait a day" });
    for (const [delay, retryAfter] of [
      ["86400", 86400],
      ["soon", null],
      ["Sun, 06 Nov 1994 08:49:37 GMT", 0],
    ]) {
      // The client repeats a request with status 429 unless the delay is long.
      const status = retryAfter ? 429 : 403;
      const response = { status, headers: { "retry-after": delay }, body };
      const node = await log.proxy(t, /wait|subjects/, () => response);
      const refusal = { status, title: "allowance used up", retryAfter };
      await assert.rejects(attest("refused", desk, node, log.anchor), { refusal });
      if (!retryAfter) continue;
      assertHas(await find("refused", node, log.anchor), { checked: false, refusal, outage: false });
      await assert.rejects(trusted("refused", [], log.anchor, { node, attestors: [desk.vkey] }), { refusal });
    }
    const broken = await log.proxy(t, /subjects/, () => 500);
    const refusal = { status: 500, title: null, retryAfter: null };
    assertHas(await find("refused", broken, log.anchor), { refusal, outage: true });
  });

  test("sealed keys pass between the program and the package", async () => {
    const passphrase = "ein Wört";
    log.write("passphrase", passphrase);
    const { vkey } = log.run("keygen --name sealed -o sealed.key --passphrase-file passphrase");
    await assert.rejects(readKey(log.read("sealed.key")), /needs its passphrase/);
    const key = await readKey(log.read("sealed.key"), { passphrase });
    assert.equal(key.vkey, vkey);

    log.write("sealed.key", await key.export({ passphrase }));
    log.run(`attest council.json --key sealed.key --passphrase-file passphrase --node ${log.url}`);
  });

  test("a receipt of a fork fails with the true log", async (t) => {
    const forked = new Log();
    t.after(() => forked.remove());
    cpSync(forked.path("log"), forked.path("copy"), { recursive: true });
    await forked.start("copy");
    const { receipt } = await attest("fork", desk, forked.url, forked.anchor);
    await forked.stop();

    await forked.start();
    for (const file of ["the same size", "a larger size"]) {
      await attest(file, desk, forked.url, forked.anchor);
      assertHas(await verify("fork", receipt, forked.anchor, { node: forked.url }), {
        checked: true,
        failed: "history",
      });
    }
  });
});
