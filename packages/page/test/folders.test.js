// Folders of many files: the requests and reads that they take, and what batches must not change.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { digest } from "../../js/src/index.js";
import { unzip } from "../../stories/packed-page.js";
import { expectVerdict, open } from "./browser.js";
import { Desk } from "./desk.js";
import { draw, png } from "./drawing.js";

const desk = new Desk();
const { council, press } = desk;
let page;

before(async () => {
  await desk.start();
  ({ page } = desk);
});
after(() => desk.remove());

function fill(folder, count) {
  for (let at = 0; at < count; at += 1) council.write(`${folder}/${at}`, `${folder} ${at}`);
}

/** Returns the requests of an action, without those that the page sends on its own schedule. */
async function requestsOf(page, act) {
  const urls = [];
  const note = (request) => /^http.*(?<!\/status)$/.test(request.url()) && urls.push(request.url().slice(0, 100));
  page.on("request", note);
  await act();
  page.off("request", note);
  return urls;
}

const assertAtMost = (limit, urls) => assert.ok(urls.length <= limit, `${urls.length} requests, as ${urls.at(-1)}`);

async function choose(folder) {
  await desk.useKey("desk");
  await page.locator("#attested-folder").setInputFiles(council.path(folder));
  await page.locator("#preview").waitFor();
}

const result = () => page.locator("#attested-result > *").innerText();
const attest = () => page.locator("#submit").click().then(result);

/** Returns the statements that an action logs, the oldest first. */
async function loggedBy(act) {
  const { length } = await desk.statements();
  await act();
  return (await desk.statements()).reverse().slice(length);
}

/** Returns the outcome that the result shows for a file. */
const outcomeOf = (path) => page.locator(`#attested-result [data-path="${path}"]`).getAttribute("data-outcome");

test("100 files are attested in few requests, and so they are again", async () => {
  fill("many", 100);
  for (const added of [100, 0]) {
    await choose("many");
    const logged = await loggedBy(async () => assertAtMost(35, await requestsOf(page, attest)));
    assert.equal(logged.length, added);
    await expectVerdict(page, "good", /All 100 files signed and unchanged/);
  }
});

test("100 files are looked up in few requests, which find the one that was withdrawn", async () => {
  fill("checked", 100);
  council.submit("attest -r checked --key desk.key");
  council.submit("pack checked -o checked.zip --council council.json");
  await unzip(council.path("checked.zip"), council.path("unpacked"));
  council.submit("withdraw checked/70 --reason Staged --key desk.key");

  for (const folder of ["checked", "unpacked"]) {
    const { page: reader } = await open(desk.browser, council.url);
    const urls = await requestsOf(reader, async () => {
      await reader.locator("#folder").setInputFiles(council.path(folder));
      await expectVerdict(reader, "withdrawn", /1 of 100 files withdrawn/, /99 signed and unchanged/);
    });
    assertAtMost(10, urls);
    await reader.close();
  }
});

test("each small file of a pack is read once", async () => {
  const { page: reader } = await open(desk.browser, council.page("--attestor desk.pub"));
  await reader.evaluate(() => {
    window.reads = 0;
    for (const name of ["arrayBuffer", "stream", "text"]) {
      const read = Blob.prototype[name];
      Blob.prototype[name] = function () {
        window.reads += 1;
        return read.call(this);
      };
    }
  });
  await reader.locator("#folder").setInputFiles(council.path("unpacked"));
  await expectVerdict(reader, "good", /All 100 files signed and unchanged/);
  const [reads, files] = await reader.evaluate(() => [window.reads, document.getElementById("folder").files.length]);
  // The page, the history and the bag's lists are read again.
  assert.ok(reads <= files + 10, `${reads} reads of ${files} files`);
});

test("files around the size that is read in one go get their true digests", async () => {
  const contents = [0, 65_535, 65_536, 65_537, 5_000_000].map((size) => Buffer.alloc(size, `${size}`));
  for (const [at, content] of contents.entries()) council.write(`sizes/${at}`, content);
  await choose("sizes");
  assert.deepEqual(
    (await loggedBy(attest)).map(({ subject }) => subject[0].digest.sha256),
    await Promise.all(contents.map((content) => digest(content))),
  );
});

test("amid a batch, a withdrawn file is skipped, and a copy is attested after its original", async () => {
  fill("mixed", 8);
  council.submit("attest mixed/2 --key desk.key -o withdrawn.jurat");
  council.submit("withdraw mixed/2 --reason Staged --key desk.key");
  council.write("mixed/5", council.read("mixed/4"));
  await choose("mixed");
  const writes = [];
  await page.route(/wait=/, (route) => writes.push(route.request().postData()) && route.continue());
  assert.equal((await loggedBy(attest)).length, 7);
  assert.match(await result(), /mixed\/2: .*"Staged", so it was skipped.*Save 7 files/s);
  assert.deepEqual([await outcomeOf("mixed/2"), await outcomeOf("mixed/5")], ["withdrawn", "trusted"]);

  const copied = await digest(council.read("mixed/4"));
  const isAboutCopy = (line) => atob(JSON.parse(line).payload).includes(copied);
  assert.deepEqual(writes.map((body) => body.split("\n").filter(isAboutCopy).length).filter(Boolean), [1, 1]);
});

test("the sizes of one photo share the statement with its new caption", async () => {
  council.write("album/1.png", png(draw(2, 240, 160)));
  for (const width of [180, 240]) council.write(`album/${width}.png`, png(draw(1, width, width / 1.5)));
  council.submit("attest --photo album/240.png --rendition album/180.png --key desk.key");
  await choose("album");
  await page.getByLabel("Caption").fill("The quay");
  const writes = await requestsOf(page, async () => {
    const sizes = (await loggedBy(attest)).map(({ subject }) => subject.length);
    assert.deepEqual(sizes, [1, 2]);
  });
  assert.equal(writes.filter((url) => url.includes("wait=")).length, 3);
});

test("a node that refuses batches gets the files one by one", async () => {
  fill("singly", 6);
  await choose("singly");
  await page.route(/wait=/, (route) =>
    route.request().postData().includes("\n")
      ? route.fulfill({ status: 403, json: { detail: "too much" } })
      : route.continue(),
  );
  await attest();
  await expectVerdict(page, "good", /All 6 files signed and unchanged/);
});

test("an outage or a stop in mid-run keeps the receipts so far, and the next attempt logs only the rest", async () => {
  for (const [folder, advice] of Object.entries({ outage: "The node doesn't answer", stop: "You stopped this" })) {
    fill(folder, 30);
    await choose(folder);
    let writes = 0;
    await page.route(/wait=/, (route) => {
      writes += 1;
      if (writes < 3) return route.continue();
      return folder === "stop" ? press("Stop") : route.abort();
    });
    const { length } = await loggedBy(attest);
    assert.equal(writes, 3);
    assert.match(await result(), RegExp(`${30 - length} files got no receipt. ${advice}.*Save ${length} files`, "s"));

    await page.unrouteAll({ behavior: "ignoreErrors" });
    assert.equal((await loggedBy(attest)).length, 30 - length);
    await expectVerdict(page, "good", /All 30 files signed and unchanged/);
  }
});

test("a batch that is logged keeps its receipts, and is not called trusted, if the run ends before its verdicts", async () => {
  for (const folder of ["cut", "stopped"]) {
    fill(folder, 5);
    await choose(folder);
    let state = "before";
    await page.route(/\/api\//, (route) => {
      if (state === "before") {
        if (route.request().postData()?.includes("\n")) state = "logged";
        return route.continue();
      }
      if (folder === "cut") return route.abort();
      if (state === "logged") press("Stop");
      state = "stopped";
    });
    assert.match(await attest(), /doesn't prove that it stands.*Save 5 files/s);
    const outcomes = await Promise.all([0, 1, 2, 3, 4].map((at) => outcomeOf(`${folder}/${at}`)));
    assert.deepEqual(outcomes, ["trusted", ...Array(4).fill("unchecked")]);
  }
});

test("single requests replace an evidence route whose connection breaks", async () => {
  fill("dropped", 3);
  await choose("dropped");
  await page.route(/\/evidence/, (route) => route.abort("connectionreset"));
  await attest();
  await expectVerdict(page, "good", /All 3 files signed and unchanged/);
});
