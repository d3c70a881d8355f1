// The pages' main flows in Firefox and WebKit: one photo, from its attestation to its deletion.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { Council } from "../council.js";
import { crop, draw, paint, png } from "../drawing.js";
import { startSite } from "../site.js";
import { Browser, ENGINES } from "./webdriver.js";

const EDIT = { left: 0.2, top: 0.15, right: 0.32, bottom: 0.3 };
const CROP = { left: 0.1, top: 0.05, right: 0.95, bottom: 0.95 };

for (const [name, engine] of Object.entries(ENGINES)) {
  describe(name, () => {
    const browser = new Browser();
    let council, site, images, onDisk;

    before(async () => {
      council = new Council();
      await browser.start(engine, council.path("home"));
      await council.startSolo();
      [site, images] = await Promise.all([startSite(council), startSite(council)]);
      for (const key of ["desk", "checker"]) council.makeKey(key, key);
      council.submit("federation add-attestors desk.pub --as fed:paper --key council --key desk.key");
      const pins = "--attestor Paper=desk.pub --attestor Checker=checker.pub";
      onDisk = council.page(`${pins} --lookup ${council.url} --files-from ${images.url}`);

      const photo = draw(1, 480, 320);
      const fake = paint(photo, EDIT, [255, 0, 0]);
      const pictures = { photo, fake, viral: crop(fake, CROP), cropped: crop(photo, CROP) };
      for (const [file, pixels] of Object.entries(pictures)) council.write(`${file}.png`, png(pixels));
    });
    after(async () => {
      for (const server of [site, images]) server?.close();
      await browser.close().finally(() => council.remove());
    });

    async function attest(key, file, words, ...boxes) {
      await browser.open("about:blank");
      await browser.open(`${council.url}/#attest`);
      await browser.choose("#key-file", council.path(`${key}.key`));
      await browser.expect("#own-key", /Fingerprint/);
      for (const box of ["#is-photo", ...boxes]) await browser.click(box);
      await browser.type("#caption", words);
      await browser.type("#prefix", images.url);
      await browser.choose("#attested", council.path(file));
      await browser.expect("#submit", /1 photo/);
      await browser.click("#submit");
      await browser.expect("#attested-result .verdict", RegExp(words));
    }

    async function search(file) {
      await browser.open(`${site.url}/verify.html`);
      await browser.choose("#document", council.path(file));
      await browser.click("header .offer button");
    }

    const follow = () => browser.open(`${site.url}/verify.html?file=${images.url}/photo.png`);

    test("a node's page attests a photo, with the hash that the program computes", async (context) => {
      context.diagnostic(`${name} ${browser.version}`);
      await attest("desk", "photo.png", "On Sunday");
      assert.equal(council.submit("find --similar photo.png --council council.json")[0].distance, 0);
    });

    test("the editor corrects the caption", async () => {
      await browser.click('a[href="#who"]');
      await browser.choose("#file", council.path("photo.png"));
      await browser.click('//summary[.="Correct the caption"]');
      await browser.clear("#found textarea");
      await browser.type("#found textarea", "On Saturday");
      await browser.click('//button[.="Publish the correction"]');
      await browser.expect("#found .verdict.good", /Corrected.*On Saturday.*On Sunday/s);
    });

    test("a page on a disk verifies a receipt, and refuses it for another file", async () => {
      council.submit("attest photo.png --key desk.key");
      await browser.open(onDisk);
      await browser.choose("#document", council.path("photo.png"), council.path("photo.png.jurat"));
      await browser.expect(".verdict.good", /Signed by Paper.*The log wasn't asked/s);
      await browser.open(`${onDisk}?again`);
      await browser.choose("#document", council.path("fake.png"), council.path("photo.png.jurat"));
      await browser.expect(".verdict.bad", /not the file that was signed/);
    });

    test("the link under an article's photo gives the corrected caption", async () => {
      council.write("article.html", `<img src="${images.url}/photo.png">`);
      await browser.open(`${site.url}/article.html`);
      await follow();
      await browser.expect(".verdict.good", /Signed by Paper.*Corrected.*On Saturday/s);
    });

    test("a crop that is given to the explorer leads to its photo, once the reader supplies that", async () => {
      await browser.open(`${council.url}/#entries`);
      await browser.choose("#search-file", council.path("cropped.png"));
      await browser.expect("#explorer", /nothing about this file/);
      await browser.click('//button[.="Check this copy"]');
      await browser.click(".offer button");
      await browser.expect(".resemblance", /One photo may match/);
      await browser.choose(".resemblance .zone input", council.path("photo.png"));
      await browser.expect(".resemblance .match", /On Saturday/);
    });

    test("a crop of a fake leads to its debunk and to the photo", async () => {
      await attest("checker", "fake.png", "A flag was added", "#is-finding");
      await search("viral.png");
      await browser.click(".summary + .match + .match > div > details > summary");
      await browser.expect(".resemblance", /closer to the disputed.*A flag was added.*On Saturday.*differ \(top left/s);
    });

    test("a crop and a link lead to the withdrawal of a deleted photo", async () => {
      council.submit("withdraw photo.png --reason Staged --key desk.key");
      rmSync(council.path("photo.png"));
      await search("cropped.png");
      await browser.expect(".resemblance .withdrawn", /Staged/);
      await follow();
      await browser.expect(".verdict.withdrawn", /No file was checked.*Staged/s);
    });

    test("the explorer verifies the checkpoint, and its links lead from a search to a proposal", async () => {
      council.submit("proposal create --bulletin-price 8 --description Spam --as fed:paper --key council");
      const expectView = (pattern) => browser.expect("#explorer[aria-busy=false]", pattern);
      await browser.open(`${council.url}/#overview`);
      await expectView(/One keeper alone.*withdrawal of entry.*entries in the last.*on the log\s*Proof checked/s);
      await browser.type("#search-term", "Saturday");
      await browser.click("#search button");
      await expectView(/Search.*On Saturday.*Withdrawn/s);

      for (const [link, pattern] of [
        ["entry", /Staged.*Proven to have all statements.*Proven to be in the log/s],
        ["key", /Standing\s*Proof checked in your browser.*In use.*On Sunday/s],
        ["federation", /On the council.*Keys that sign files.*desk/s],
        ["proposal", /To require 8 bits.*Executed/s],
      ]) {
        await browser.click(`#explorer a[href^="#${link}/"]`);
        await expectView(pattern);
      }
      await browser.send("/refresh", {});
      await expectView(/Executed/);
      await browser.send("/back", {});
      await expectView(/Keys that sign files/);
    });
  });
}
