// A desk's week at a real node: what each writer is told, and what a reader of the served size sees.

import assert from "node:assert/strict";
import { after, before, describe, mock, test } from "node:test";
import { attest, digest, federationOf, generateKey, judge, trusted, withdraw, withdrawAll } from "../src/index.js";
import { saveReceipt, withdrawnReceipts } from "../src/node.js";
import { Log, skip } from "./log.js";

const [day, night, admin, guest] = ["day", "night", "admin", "guest"].map((name) => generateKey(name));
const photo = { pdq: "5a".repeat(32), width: 1200, height: 800 };

const kindsOf = ({ notices }) => notices.map(({ kind }) => kind);
const captionsOf = (statements) => statements.map(({ caption }) => caption);

describe("corrections", { skip }, () => {
  let log;
  before(async () => {
    mock.method(console, "warn", () => {});
    log = new Log();
    await log.start();
    for (const key of [day, night, admin]) log.write(`${key.name}.key`, await key.export());
    const administer = (line) => log.run(`federation ${line} --key admin.key --node ${log.url}`);
    administer(`register fed:paper --name paper --admin ${admin.vkey}`);
    administer(`add-attestors ${day.vkey} ${night.vkey} --as fed:paper --key day.key --key night.key`);
  });
  after(() => log.remove());

  const sign = (file, key, options) => attest(file, key, log.url, log.anchor, options);
  const publish = (file, caption, sizes) =>
    sign(file, day, { caption, photo, renditions: sizes.map((size) => ({ file: size })) });
  const retract = (file, key, options) => withdrawAll(file, "staged", key, log.url, log.anchor, options);
  const ask = (file, evidence, options) =>
    trusted(file, evidence, log.anchor, { federations: ["fed:paper"], node: log.url, ...options });

  test("a colleague corrects, a retraction names what is left, and a routine run undoes nothing", async () => {
    const monday = await publish("a", "Sunday", ["a small"]);
    const tuesday = await sign("a", night, { caption: "Saturday" });
    assert.deepEqual([kindsOf(monday), kindsOf(tuesday)], [[], ["colleagues-sizes"]]);
    const { caption, attestor, no_later_than, account } = await ask("a small", [monday]);
    assert.deepEqual([caption, attestor, no_later_than], ["Saturday", night.vkey, tuesday.verdict.no_later_than]);
    assert.equal(account.authors[0].first_logged.index, monday.verdict.index);
    assert.deepEqual(captionsOf(account.authors[0].replaced), ["Sunday"]);
    assert.equal((await publish("a", "Sunday", ["a small"])).status, "corrected");

    for (const attested of [monday, tuesday]) await saveReceipt(log.path("a"), attested);
    const { withdrawals: wednesday } = await retract("a", day).catch((error) => error);
    assert.deepEqual(captionsOf(wednesday[0].still_standing), ["Saturday"]);
    assert.deepEqual(await withdrawnReceipts(log.path("a"), wednesday), [log.path("a.jurat")]);
    assert.equal((await ask("a small", [monday])).account.authors[0].withdrawals[0].reason, "staged");

    await assert.rejects(retract("a", admin), { check: "subject" });
    await assert.rejects(retract("a", night, { colleagues: true }), { check: "attestor" });
    assert.deepEqual((await retract("a", admin, { colleagues: true }))[0].still_standing, []);
    await assert.rejects(sign("a", day, { photo, routine: true }), { check: "withdrawn", message: /"staged"/ });
    const refusal = await ask("a", [monday]).catch((error) => error);
    const [{ by, statements }] = refusal.account.authors[0].withdrawals;
    assert.deepEqual([refusal.outcome, by], ["withdrawn", [admin.vkey, day.vkey]]);
    assert.deepEqual(captionsOf(statements), ["Saturday", "Sunday"]);

    assert.equal((await sign("a", day, { finding: "staged", routine: true })).status, "stands");
    assert.deepEqual(kindsOf(await sign("a", day, { caption: "Friday", vouchAgain: true })), ["sizes-left-out"]);
  });

  test("a key that isn't enrolled is told so, inherits nothing and corrects nobody", async () => {
    const federations = [day, guest].map(({ vkey }) => federationOf(vkey, log.url, log.anchor));
    assert.deepEqual(await Promise.all(federations), ["fed:paper", null]);
    await publish("b", "ours", ["b small"]);
    assert.deepEqual(kindsOf(await sign("b", guest, { caption: "theirs" })), ["not-enrolled"]);

    for (const [file, captions] of Object.entries({ b: ["ours", "theirs"], "b small": ["ours"] })) {
      const { account } = await ask(file, [], { attestors: [guest.vkey] });
      assert.deepEqual(captionsOf(account.authors.map(({ current }) => current)), captions);
    }
  });

  test("an admin is told that her caption corrects nothing, and can still withdraw the desk's", async () => {
    assert.equal(await federationOf(admin.vkey, log.url, log.anchor), null);
    await publish("g", "ours", []);
    assert.deepEqual(kindsOf(await sign("g", admin, { caption: "the admin's" })), ["not-enrolled"]);
    assert.equal((await ask("g", [])).caption, "ours");
    assert.equal((await retract("g", admin, { colleagues: true })).length, 2);
  });

  test("an admin's statement gives its sizes and is named, but doesn't let a routine run undo a withdrawal", async () => {
    await sign("i", admin, { caption: "the admin's", photo, renditions: [{ file: "i small" }] });
    assert.deepEqual(kindsOf(await sign("i", day, { caption: "ours" })), ["colleagues-sizes"]);
    assert.deepEqual(captionsOf((await retract("i", day))[0].still_standing), ["the admin's"]);
    await assert.rejects(sign("i", day, { photo, routine: true }), { check: "withdrawn" });
  });

  test("a reader's options can't extend the trust in a federation to its admins", async () => {
    const attested = await sign("the admin's file", admin);
    const options = { federations: ["fed:paper"], node: log.url };
    await assert.rejects(
      judge("the admin's file", [attested], log.anchor, { ...options, scope: "all-keys" }),
      TypeError,
    );
    const { outcome } = await judge("the admin's file", [attested], log.anchor, options);
    assert.equal(outcome, "unknown-signer");
  });

  test("a statement from before its key's enrolment gives no sizes, but is named and can be withdrawn", async () => {
    const late = generateKey("late");
    await sign("j", late, { caption: "early", photo, renditions: [{ file: "j small" }] });
    log.write("late.key", await late.export());
    log.run(`federation add-attestors ${late.vkey} --as fed:paper --key late.key --key admin.key --node ${log.url}`);

    assert.deepEqual(kindsOf(await sign("j", day, { caption: "ours" })), ["sizes-left-out"]);
    assert.deepEqual(captionsOf((await retract("j", day))[0].still_standing), ["early"]);
    await assert.rejects(sign("j", late, { routine: true }), { check: "withdrawn" });
    assert.deepEqual((await retract("j", admin, { colleagues: true }))[0].still_standing, []);
  });

  test("a routine run revives no withdrawn size through another", async () => {
    await sign("k small", day);
    await retract("k small", day);
    const sizes = { photo, renditions: [{ file: "k small" }] };
    await assert.rejects(sign("k", day, { ...sizes, routine: true }), { message: /another size.*"staged"/ });
    await sign("k", admin, { ...sizes, vouchAgain: true });
    await assert.rejects(sign("k", day, { caption: "archive", routine: true }), { check: "withdrawn" });
    await assert.rejects(sign("k", day, sizes), { check: "withdrawn" });
    assert.equal((await sign("k", day, { ...sizes, vouchAgain: true })).status, "stands");
  });

  test("a colleague's provenance doesn't outlast a yank", async () => {
    for (const [file, key, options] of [
      ["by its signer", day, {}],
      ["by an admin", admin, { colleagues: true }],
    ]) {
      await sign(file, day);
      await sign(file, night, { type: "urn:example:provenance" });
      const [{ still_standing }] = await retract(file, key, options);
      assert.deepEqual(still_standing, [], file);
    }
  });

  test("a provenance doesn't let a writer revive a yanked file unasked", async () => {
    await sign("yanked", day);
    await sign("yanked", day, { type: "urn:example:provenance" });
    await retract("yanked", day);
    await assert.rejects(sign("yanked", night), { check: "withdrawn" });
    assert.equal((await sign("yanked", day, { vouchAgain: true })).status, "stands");
  });

  test("vouching again clears the doubt of a colleague's erased entry", async () => {
    const first = await sign("erased", day);
    await log.erase([(await sign("erased", night, { caption: "unlawful" })).verdict.index]);
    await assert.rejects(ask("erased", [first]), /erased/);
    const again = async () => (await sign("erased", day, { vouchAgain: true })).verdict.index;
    assert.equal(await again(), await again());
    await ask("erased", [first]);
  });

  test("a routine run doesn't bring back a caption whose correction added a size", async () => {
    const monday = await publish("h", "Sunday", ["h 640"]);
    await sign("h", night, { caption: "Saturday", photo, renditions: [{ file: "h 500" }] });
    const run = () => sign("h", day, { caption: "Sunday", routine: true });
    assert.equal((await run()).status, "corrected");
    await withdraw(monday.receipt, "wrong day", day, log.url, log.anchor);
    await assert.rejects(run(), { check: "withdrawn", message: /another size/ });
    assert.equal((await ask("h", [])).caption, "Saturday");
  });

  test("a correction covers the earlier name, and only a single call brings old words back", async () => {
    const name = "report.pdf";
    await sign("l", day, { caption: "final", name });
    await sign("l", night, { caption: "wrong", name: "report (1).pdf" });
    assert.equal((await ask("l", [], { name })).caption, "wrong");
    assert.deepEqual(kindsOf(await sign("l", night, { caption: "final", name, routine: true })), ["keeps-caption"]);
    await sign("l", day, { name, photo, renditions: [{ file: "l small" }], routine: true });
    assert.equal((await ask("l small", [])).caption, "wrong");
    assert.ok(kindsOf(await sign("l", night, { caption: "final", name })).includes("old-caption"));
    assert.equal((await ask("l", [], { name })).caption, "final");
  });

  test("a routine run names the sizes that it leaves out only for a new caption", async () => {
    await publish("n", "Monday", ["n small"]);
    const run = (caption) => sign("n", day, { caption, photo, routine: true });
    assert.deepEqual([await run("Monday"), await run("Tuesday")].map(kindsOf), [[], ["sizes-left-out"]]);
  });

  test("a retraction names a former size that it leaves trusted", async () => {
    const first = await publish("m", "Monday", ["m wrong", "m unused"]);
    await sign("m wrong", night);
    await publish("m", "Monday", ["m small"]);
    await withdraw(first.receipt, "wrong sizes", day, log.url, log.anchor);
    console.warn.mock.resetCalls();
    await retract("m", admin, { colleagues: true });
    const named = console.warn.mock.calls.map((call) => call.arguments[0].match(/sha256:(\w+), a former size/)?.[1]);
    assert.deepEqual(named, [await digest("m wrong")]);
    assert.equal((await ask("m wrong", [])).attestor, night.vkey);
  });

  test("new sizes don't shed a finding", async () => {
    const first = await publish("c", "Monday", ["c 640"]);
    const { index } = (await sign("c 640", night, { finding: "A ship was added" })).verdict;
    assert.deepEqual((await publish("c", "Monday", ["c 500"])).notices[0].sizes, [await digest("c 640")]);
    await assert.rejects(ask("c 500", []), { outcome: "disputed" });

    await withdraw(first.receipt, "new sizes", day, log.url, log.anchor);
    await assert.rejects(ask("c 500", []), { outcome: "unchecked", message: RegExp(`finding in entry ${index}$`) });
  });

  test("a caption keeps its own file among too many sizes, and under its own name", async () => {
    await publish("d", "old", ["d lost", "d kept"]);
    await publish(
      "d",
      "newer",
      Array.from({ length: 16 }, (_, at) => `d ${at}`),
    );
    const { notices } = await sign("d kept", day, { caption: "newest" });
    assert.deepEqual(notices[0].sizes, [await digest("d 15"), await digest("d lost")]);
    assert.equal((await ask("d 0", [])).caption, "newest");

    await sign("e", day, { photo, name: "IMG_1.jpg" });
    await sign("e", night, { caption: "renamed", name: "harbour.jpg" });
    assert.equal((await ask("e", [], { name: "harbour.jpg" })).caption, "renamed");
  });

  test("a failed look-up is reported, and a statement keeps both of its reasons", async (t) => {
    const { receipt } = await publish("f", "Monday", []);
    // A proof names a file's only entry, so the list is needed from the second on.
    await sign("f", guest);
    const node = await log.proxy(t, /subject=/, () => "{}");
    assert.equal((await withdraw(receipt, "wrong day", day, node, log.anchor)).still_standing, null);
    for (const options of [{}, { routine: true }, { vouchAgain: true }]) {
      await assert.rejects(attest("f", day, node, log.anchor, options), { check: "registry" });
    }

    await withdraw(receipt, "staged", admin, log.url, log.anchor);
    const { account } = await judge("f", [{ receipt }], log.anchor, { node: log.url });
    assert.deepEqual(
      account.authors[0].withdrawals.map(({ reason }) => reason),
      ["staged", "wrong day"],
    );
  });
});
