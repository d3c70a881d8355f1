// The explorer of a council's log, on a phone.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { digest, fingerprint } from "jurat";
import { hex } from "../../js/src/bytes.js";
import { LOG, parseVkey, writeVkey } from "../../js/src/vkey.js";
import { drop, goTo, launch, open, picture, save } from "./browser.js";
import { Council } from "./council.js";
import { alterRecords, expectAccessible, fillLog, get, MARKUP, runNode, settled, visit } from "./explored.js";

const PHONE = { width: 390, height: 800 };
const council = new Council();
let browser, page, surprises, at, proposals;

before(async () => {
  await council.start();
  ({ at, proposals } = fillLog(council));
  browser = await launch();
  ({ page, surprises } = await open(browser, `${council.url}/#overview`, { viewport: PHONE }));
});
afterEach(async () => {
  await page.unrouteAll({ behavior: "ignoreErrors" });
  // Browsers log each 404 and 451, which searches and withheld entries cause.
  assert.deepEqual(
    surprises.splice(0).filter((one) => !one.startsWith("Failed to load resource")),
    [],
  );
});
after(async () => {
  await browser?.close();
  await council.remove();
});

const vkeyOf = (name) => String(council.read(`${name}.pub`));
const marksOf = (index, where = page) => where.locator(`#entry-${index} .mark`).allInnerTexts();
const panel = (name) => page.locator(".panel", { has: page.getByRole("heading", { name, exact: true }) });
const linkTo = (name) => page.getByRole("link", { name, exact: true }).first();

test("the overview has the council, a verified checkpoint, the writers, a plot and the pin", async () => {
  await settled(page);
  const [status] = council.submit("status");
  assert.match(await page.locator("#status").innerText(), /4 of 4.*3 are needed.*Open proposals\s+2/s);
  await panel("Who keeps the log").getByText("Technical details").click();
  await page
    .locator("tr", { hasText: `${status.primary} primary` })
    .getByText(status.version)
    .waitFor();
  await page.getByText("The checkpoint", { exact: true }).click();
  const signatures = RegExp(`Proof checked in.*3 of 4 needed.*${status.root}`, "s");
  assert.match(await panel("Signatures on the log").innerText(), signatures);
  assert.match(await panel("Who keeps the log").innerText(), /archive\s+fed:archive\s+Connected/);
  assert.match(await panel("Who may write").innerText(), /Reported by this node.*Anyone/s);
  assert.equal(await page.locator(".command code").innerText(), `jurat use ${council.url} --network ${status.network}`);
  assert.match(await visit(page, "overview?period=day"), RegExp(`${status.log_size} entries in the last 24 hours`));
  await page.evaluate(() => scrollTo(0, 0));
  assert.ok(
    (await page.locator(".log > li").first().boundingBox()).y < PHONE.height,
    "entries begin on the first screen",
  );
  await picture(page, "explorer-overview");
});

test("the overview opens on statements, and folds the bookkeeping", async () => {
  await visit(page, "overview");
  const kinds = () => page.locator(".log > li:visible .kind").allInnerTexts();
  assert.deepEqual(await kinds(), ["Correction", "Attestation", "Finding", "Attestation", "Withdrawal", "Attestation"]);
  await page.getByText("Bookkeeping").click();
  assert.ok((await kinds()).includes("Vote"));
});

test("the tab of entries opens on statements too", async () => {
  await goTo(page, "Entries");
  await page.locator("#explorer[aria-busy=false] .matches").waitFor();
  const kinds = new Set(await page.locator("#latest .kind").allInnerTexts());
  assert.deepEqual([...kinds], ["Correction", "Attestation", "Finding", "Withdrawal", "Withheld", "Erased"]);
});

test("paging reaches entry 0, and each entry is a sentence with the verifier's marks", async () => {
  const rows = new Map();
  for (let address = "#entries"; address;) {
    await visit(page, address.slice(1));
    const shown = await page.locator("#latest > li").allInnerTexts();
    for (const text of shown) rows.set(Number.parseInt(text, 10), text.replace(/\s+/g, " "));
    address = (await linkTo("Older").count()) && (await linkTo("Older").getAttribute("href"));
  }
  assert.deepEqual([...rows.keys()], [...Array(at.current + 1).keys()].reverse());

  for (const [index, pattern] of [
    [at.current, /Correction “paper.example\/desk” of fed:paper attested the photo.*Tuesday by .* Signed$/],
    [at.corrected, /Monday.*Corrected later$/],
    [at.finding, /a finding against flood.jpg, a file attested by fed:paper.*another city.*Signed$/],
    [at.disputed, /Disputed$/],
    [at.withdrawn, /Withdrawn$/],
    [at.withdrawal, /withdrawal of entry \d+, about poll.csv Two districts.*Signed$/],
    [at.stolen, /Revoked key$/],
    [at.markup, /An unknown key .* calls itself “blog.example”.*An unknown key's words by .*Unknown signer$/],
    [at.withheld, /withholds the entry Court order 17 Unproven: node's word$/],
    [at.erased, /erased by decision.* Erased$/],
  ]) {
    assert.match(rows.get(index), pattern);
  }
  const all = [...rows.values()].join("\n");
  for (const sentence of [
    "fed:paper proposed to suspend fed:acme",
    "fed:lab approved the proposal to admit The Wire (fed:wire)",
    "fed:paper enrolled “paper.example/desk”",
    "The Wire (fed:wire) registered as “The Wire”",
    "fed:paper now trusts fed:lab",
    "fed:acme proposed to agree on data.share The organisation's words",
    `The council erased entry ${at.erased}`,
    "of fed:paper was recorded as stolen",
  ]) {
    assert.ok(all.includes(sentence), sentence);
  }
  assert.match(all, /^\d+ Private A private commitment Logged$/m);
  await visit(page, `entries?start=${at.markup}`);
  await page.locator(`#entry-${at.markup} summary`).press("Enter");
  await page.locator(`#entry-${at.markup}`).getByText(MARKUP).waitFor();
  assert.match(all, /fed:acme registered as .* Not admitted$/m);
  assert.doesNotMatch(all, /unknown format|private address|sealed file/);
});

test("an entry's page proves its inclusion, and tells the file's history", async () => {
  for (const [index, pattern] of [
    [0, /Batch 1 was dated/],
    [at.stolen, /notice.txt.*Revoked key: paper.*A thief may have signed this/s],
    [at.withdrawn, /poll.csv.*Withdrawn: a statement by paper.*Two districts.*The withdrawal was on record by/s],
    [at.withdrawal, /^Withdrawal, entry \d+\s+poll.csv.*Withdrawn: a statement by paper/s],
    [at.disputed, /Disputed by lab.*another city/s],
    [at.corrected, /Corrected later.*Monday.*Signed by paper.*Tuesday.*Proven to have all statements/s],
  ]) {
    assert.match(await visit(page, `entry/${index}`), pattern);
    assert.match(await panel("Proof that it is in the log").innerText(), /Proof checked in your browser.*signed by/s);
  }
  await save(page.getByRole("button", { name: "Save the receipt" }), council.path("saved.jurat"));
  assert.equal(
    council.run("verify harbour.png --any-signer --receipt saved.jurat --council council.json")[0].index,
    at.corrected,
  );

  assert.match(
    await visit(page, `entry/${at.erased}`),
    /Proof of the decision\s+Proof checked.*was erased.*decision is part of/s,
  );
  assert.match(await visit(page, `entry/${at.withheld}`), /Court order 17.*Not proven: the node withholds/s);
  assert.equal(await page.locator(".proven").count(), 0);
});

test("only the statement that a finding or a withdrawal hits has its mark, and no erasure is green", async () => {
  await visit(page, `entries?type=statements`);
  for (const [index, marks] of [
    [at.disputed, ["Disputed"]],
    [at.finding, ["Signed"]],
    [at.withdrawn, ["Withdrawn"]],
    [at.withdrawal, ["Signed"]],
    [at.erased, ["Erased"]],
  ]) {
    assert.deepEqual(await marksOf(index), marks);
    assert.equal(await page.locator(`#entry-${index} .good`).count(), 0);
  }
  await visit(page, "entries?type=governance");
  assert.equal(await page.locator("#latest > li", { hasText: "The council erased" }).locator(".plain").count(), 1);
  assert.equal(await page.locator("#latest .good").count(), 0);

  const text = await visit(page, `entry/${at.disputed}`);
  assert.match(text, /Disputed by lab.*Signed by paper, but disputed/s);
  assert.doesNotMatch(text, /not confirmed/i);
});

test("a file's history marks the statements that no longer count", async () => {
  for (const [name, marks] of [
    ["notice.txt", ["Revoked key"]],
    ["poll.csv", ["Withdrawn"]],
    ["flood.jpg", []],
  ]) {
    await visit(page, `file/${await digest(name)}`);
    assert.deepEqual(await panel("History of the file").locator(".mark").allInnerTexts(), marks, name);
  }
});

test("a search for keys says which one was stolen", async () => {
  await visit(page, "search/paper.example");
  assert.match(await panel("Keys").innerText(), /desk”[^“]*In use.*laptop”[^“]*Reported stolen/s);
  await expectAccessible(page);
});

test("a corrected file has one card, with the old caption struck out once", async () => {
  const text = await visit(page, `file/${await digest(council.read("harbour.png"))}`);
  assert.equal(await page.locator("#explorer .verdict").count(), 1);
  assert.deepEqual(text.match(/The harbour on \w+/g), ["The harbour on Tuesday", "The harbour on Monday"]);
  assert.equal(await page.locator("#explorer .replaced dd").innerText(), "The harbour on Monday");
});

test("an admitted federation goes by its name and id, and a stranger's by its id alone", async () => {
  for (const [view, title] of [
    ["federation/fed:wire", "The Wire (fed:wire)"],
    ["entries?federation=fed:wire", "The Wire (fed:wire)"],
    ["federation/fed:acme", "fed:acme"],
    ["entries?federation=fed:acme", "fed:acme"],
  ]) {
    await visit(page, view);
    assert.equal(await page.locator("#explorer h1").innerText(), title);
  }
  const options = await page.getByLabel("Organisation").locator("option").allTextContents();
  assert.deepEqual(
    options.filter((text) => /acme|wire/i.test(text)),
    ["fed:acme", "The Wire (fed:wire)"],
  );
});

test("the list finds the findings against a federation's files, and what is withheld or erased", async () => {
  for (const [query, indexes] of [
    ["type=against&federation=fed:paper", [at.finding]],
    ["type=finding&federation=fed:paper", []],
    ["type=against&federation=fed:lab", []],
    ["type=finding&federation=fed:lab", [at.finding]],
    ["type=redacted", [at.withheld, at.erased]],
    [`type=redacted&start=${at.erased}`, [at.erased]],
    ["type=redacted&federation=fed:paper", []],
    ["type=redacted&to=2020-01-01", []],
  ]) {
    assert.doesNotMatch(await visit(page, `entries?${query}`), /exclude|can't be shown/, query);
    assert.deepEqual((await page.locator("#latest .index").allTextContents()).map(Number), indexes, query);
  }
  await visit(page, "federation/fed:paper");
  await linkTo("Findings against its files").click();
  await page.getByText("1 entry matches.").waitFor();

  const own = await visit(page, "entries?type=finding&federation=fed:paper");
  assert.match(own, /only the findings that the organisation signed.*Nothing found/s);
  await expectAccessible(page);
  await linkTo("findings against its files").click();
  await page.locator(`#latest > #entry-${at.finding}:only-child`).waitFor();
});

test("no view shows the manual's terms or an empty section before a click", async () => {
  const views = ["overview", "entries", "registry", "proposals", `proposal/${proposals.admission}`, "search/wire"];
  views.push(
    `entry/${at.current}`,
    `file/${await digest("flood.jpg")}`,
    "federation/fed:archive",
    "federation/fed:wire",
  );
  for (const view of views) {
    await visit(page, view);
    const text = await page.locator("body").innerText();
    assert.doesNotMatch(text, /\b(digest|epoch|view|verified)s?\b|None\.|Nothing found/i, view);
  }
  assert.doesNotMatch(await page.getByRole("searchbox").getAttribute("placeholder"), /digest/);
  await visit(page, "overview");
  await page.getByText("What do the marks and words mean?").click();
  assert.match(await page.locator("#terms").innerText(), /digest.*epoch.*view/is);
});

test("invented words get a warning, and are not shown", async () => {
  await alterRecords(page, (entry) => Buffer.from(entry.toString("latin1").replace("Monday", "Sunday"), "latin1"));
  const text = await visit(page, `entry/${at.corrected}`);
  assert.match(text, /Warning: .* contradict.*other content for entry.*Contradicted/s);
  assert.doesNotMatch(await page.locator("#explorer").textContent(), /Sunday/);
  assert.equal(await page.locator("#explorer :is(.proven, .good)").count(), 0);
});

/** Lets the node refuse the proofs about the subjects that begin with some digits. */
async function refuseSubjects(start) {
  await page.route(RegExp(`v1/subjects/${start}`), (route) => route.abort());
  await page.route(/records\/proofs/, async (route) => {
    const json = await (await get(route.request().url())).json();
    json.subjects = json.subjects.filter(({ proven }) => !proven.sha256.startsWith(start));
    await route.fulfill({ json });
  });
}

test("a node that proves no history gets no green mark", async () => {
  await refuseSubjects("");
  await visit(page, "entries");
  for (const index of [at.current, at.withdrawn, at.stolen]) assert.deepEqual(await marksOf(index), ["Not confirmed"]);
});

test("a stolen key's page counts the statements since the theft, and says if its proof is missing", async () => {
  const view = `key/${encodeURIComponent(vkeyOf("laptop"))}`;
  assert.match(await visit(page, view), /lists 1 statement by this key since the theft/);
  await linkTo("1 statement").click();
  await page.locator(`#latest > #entry-${at.stolen}:only-child`).waitFor();

  await refuseSubjects(Buffer.from("standing").toString("hex"));
  assert.match(await visit(page, view), /Not proven: .*Unproven standing\s+Reported by this node/s);
});

test("a theft that a node invents is shown as its word", async () => {
  await refuseSubjects(Buffer.from("standing").toString("hex"));
  await page.route(/registry\/keys/, async (route) => {
    const json = await (await get(route.request().url())).json();
    const lie = { standing: "revoked", revoked_by: "itself", revoked_at: "2020-01-01T00:00:00Z", proven: true };
    await route.fulfill({ json: { ...json, ...lie } });
  });
  assert.match(await visit(page, `entry/${at.current}`), /Stolen, says this node/);
  assert.equal(await page.locator("#explorer :is(.revoked, .good)").count(), 0);
});

test("an old proof of a standing says that it is old", async (t) => {
  const { page } = await open(browser, `${council.url}/#entry/0`);
  t.after(() => page.close());
  for (const [hours, warnings] of [
    [0, 0],
    [2, 1],
  ]) {
    await page.clock.setSystemTime(Date.now() + hours * 3_600_000);
    for (const view of [`key/${encodeURIComponent(vkeyOf("facts"))}`, "federation/fed:wire"]) {
      assert.match(await visit(page, view), /Proven as of/);
      assert.equal(await page.locator(".hint", { hasText: "Proven as of" }).locator("strong").count(), warnings);
    }
  }
});

test("a link can't rename an enrolled key unnoticed", async () => {
  const renamed = writeVkey("court.example", LOG, parseVkey(vkeyOf("facts")).key);
  assert.match(await visit(page, `key/${encodeURIComponent(renamed)}`), /another name: “lab.example\/facts”/);
  assert.doesNotMatch(await visit(page, `key/${encodeURIComponent(vkeyOf("facts"))}`), /another name/);
});

test("refused and damaged entries keep their rows", async () => {
  await page.route(/records\/proofs/, (route) => route.abort());
  await alterRecords(page, (entry) => (entry[1] <= 2 ? entry.fill(entry[1] | 0x80, 1, 2) : entry));
  assert.match(await visit(page, `entries?from=${at.current}`), /no effect: .*attested.*no effect: fed:lab approved/s);
  assert.equal(await page.locator(".mark").count(), 0);

  let seed = 1;
  function below(bound) {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % bound;
  }
  await alterRecords(page, (entry) => {
    entry[below(Math.min(entry.length, 40))] = below(22);
    return below(2) ? entry : entry.subarray(0, below(entry.length));
  });
  for (let from = 19; from < at.current; from += 8) {
    await visit(page, `entries?from=${from}`);
    assert.equal(await page.locator("#latest > li").count(), 20);
  }
});

test("one box finds entries, files, keys, federations, proposals and words", async () => {
  for (const [term, view, pattern] of [
    ["#1", "entry", /Entry 1\n/],
    ["2", "search", /Entry 2\n.*Statements/s],
    [(await digest("poll.csv")).toUpperCase(), "file", /Withdrawn/],
    [vkeyOf("laptop"), "key", /Proof checked in your browser.*Reported stolen.*fed:paper.*notice.txt/s],
    ["fed:wire", "federation", /The Wire/],
    [hex(parseVkey(vkeyOf("stranger")).key), "key", /blog.example.*Not enrolled.*withholds.*post.txt/s],
    [proposals.admission, "proposal", /To admit The Wire \(fed:wire\)/],
    [fingerprint(vkeyOf("facts")), "search", /lab.example\/facts/],
    ["entry 9,999", "entry", /No such entry/],
    ["exit poll", "search", /poll.csv/],
    ["0".repeat(64), "file", /nothing about this file/],
    ["%/?#<xyz>", "search", /Nothing found/],
  ]) {
    const before = await page.locator("#explorer h1").elementHandle();
    await page.getByRole("searchbox").fill(term);
    await page.keyboard.press("Enter");
    await before.waitForElementState("hidden");
    assert.match(await settled(page), pattern);
    assert.ok(page.url().includes(`#${view}/`), page.url());
  }
  await drop(page, [["mine.jpg", "flood.jpg"]]);
  await page.getByRole("heading", { name: "Disputed by lab" }).waitFor();
  await page.getByRole("button", { name: "Check this copy" }).click();
  await page.locator("#found").getByText("Taken in another city").first().waitFor();
});

test("links work by keyboard, and survive a reload and the back button", async () => {
  await visit(page, `entry/${at.stolen}`);
  const titles = ["notice.txt", "paper.example/laptop", "fed:paper", "Suspend fed:acme"];
  const expectTitle = (name) => page.getByRole("heading", { name, level: 1 }).waitFor();
  for (const title of titles.slice(1)) {
    await linkTo(title).press("Enter");
    await expectTitle(title);
    assert.equal(await page.evaluate(() => document.activeElement.id), "explorer");
    await page.reload();
    await expectTitle(title);
  }
  for (const title of titles.slice(0, -1).reverse()) {
    await page.goBack();
    await expectTitle(title);
  }
});

test("the registry lists known federations first, with their keys, trust and flags", async () => {
  assert.match(await visit(page, "registry"), /fed:university.*fed:wire.*Admitted.*Other org.*fed:acme.*Not admitted/s);
  assert.match(await visit(page, "federation/fed:wire"), /collusion with fed:acme.*Team board.*Trusted by.*fed:paper/s);
  assert.match(await visit(page, "federation/fed:paper"), /desk.*In use.*laptop.*Reported stolen.*Reputation/s);
  assert.doesNotMatch(await visit(page, "federation/fed:archive"), /Trust|Reputation|nobody|proposals/);
  assert.match(
    await visit(page, "proposals"),
    /Suspend fed:acme.*Waiting for.*Decided.*Erase entry.*Admit The Wire \(fed:wire\)/s,
  );
});

test("each view passes axe-core and fits a phone", async () => {
  const views = [`entry/${at.stolen}`, "overview", "entries", "registry", "federation/fed:wire", "search/wire"];
  views.push("entries?type=against&federation=fed:paper", "entries?type=redacted", `entry/${at.disputed}`);
  views.push(`proposal/${proposals.suspension}`, `key/${encodeURIComponent(vkeyOf("laptop"))}`);
  for (const [place, view] of views.entries()) {
    await page.emulateMedia({ colorScheme: place % 2 ? "light" : "dark" });
    await visit(page, view);
    await expectAccessible(page);
  }
  await linkTo("Topics").click();
  await page.getByRole("heading", { name: "Choose a topic" }).waitFor();
  await expectAccessible(page);
});

test("a proposal names the missing voters, and its command decides it", async () => {
  const shownCommand = async () => (await page.locator(".command code").first().innerText()).replace("jurat ", "");
  const text = await visit(page, `proposal/${proposals.suspension}`);
  assert.match(text, /To suspend fed:acme.*2 of 3.*by fed:lab, fed:paper.*Waiting for fed:archive, fed:university/s);
  council.run((await shownCommand()).replace("NODE_DIR", "council/archive"));
  await page.getByText("Executed").waitFor();
  await page.getByText("did not vote: university").waitFor();
  assert.match(await visit(page, `proposal/${proposals.deal}`), /Waiting for fed:acme.*--as fed:acme.*--team/s);
});

test("a follower verifies entries and keys, and links to the members' registry", async (t) => {
  const [{ http }] = council.run(`init copy --name copy --follow ${council.urls[1]} --council council.json`);
  await runNode(t, council.path("copy"), `${http}/readyz`);
  const { page } = await open(browser, `${http}/#overview`, { viewport: PHONE });
  t.after(() => page.close());
  assert.match(await settled(page), /follower.*Sources.*Signatures on the log\s+Proof checked/s);
  assert.doesNotMatch(await page.locator("main").innerText(), /No quorum|can't be shown/);
  await picture(page, "explorer-follower");
  assert.match(await visit(page, `key/${encodeURIComponent(vkeyOf("laptop"))}`), /Proof checked.*Reported stolen/s);
  // A follower dates an entry by the checkpoint in which it first saw it, which is late for all of the key's statements.
  assert.deepEqual(await marksOf(at.stolen, page), []);
  assert.match(await page.locator(`#entry-${at.stolen}`).innerText(), /After a theft, says this node/);
  assert.match(await visit(page, `entry/${at.current}`), /Signed by paper.*in the log\s+Proof checked/s);
  assert.match(await visit(page, "federation/fed:wire"), /Proof checked.*Admitted/s);
  await visit(page, "registry");
  assert.equal(await page.locator("#explorer a").getAttribute("href"), `${council.urls[1]}/#registry`);
});

test("the overview reports a lost quorum and each problem without a reload", async () => {
  await visit(page, "node");
  for (const node of council.nodes.slice(2)) node.kill("SIGKILL");
  const alerts = page.getByRole("alert");
  await alerts.getByText("No quorum").waitFor();
  await alerts.getByText("For this node's operator").click();
  await alerts.getByText("2 of 4 members connected, 3 needed").waitFor();
  assert.equal((await panel("Who keeps the log").innerText()).match(/Unreachable\s+since \w+ \d+, \d{4}/g).length, 2);
  await picture(page, "explorer-no-quorum");
});
