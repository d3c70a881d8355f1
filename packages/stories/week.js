// Draws a desk's week, and checks what its writers meant. No routine run changes a corrected caption, and after a
// retraction no size is trusted.

import assert from "node:assert/strict";
import { basename } from "node:path";
import { attest, NotTrusted, trusted, withdrawAll } from "../js/src/index.js";
import { photoIn } from "../js/src/photo.js";
import { attestationIn } from "../situations/recording.js";
import { Dice, WRITERS } from "./draw.js";
import { PATHS, PICTURES, Stage } from "./stage.js";

/** @import { Size } from "./model.js" */

const PAPER = "fed:paper";
const RENDITIONS = [[], ["small"], ["tiny"], ["small", "tiny"]];
const DRAWN_STEPS = 4;

/** @param {Size} size */
const fileOf = (size, name = basename(PATHS[size])) => new File([PICTURES[size]], name);

export class Week extends Stage {
  /** The steps so far, for the report of a failure. @type {string[]} */
  told = [];
  /** The sizes that were published. @type {Set<Size>} */
  served = new Set(["photo", "small"]);
  /** The captions that people chose, the current one last. */
  captions = ["first"];
  cms = "cms";
  isRetracted = false;

  /** One client makes the runs and the retraction that every week has. @param {number} seed */
  async live(seed) {
    const dice = new Dice(seed);
    const client = WRITERS[seed % WRITERS.length];
    const anyKey = () => dice.pick([this.cms, "night", "archive"]);
    const anySize = () => dice.pick([...this.served]);
    const steps = {
      correct: () => this.correct(dice.pick(WRITERS), anyKey(), anySize(), dice.chance(0.5)),
      routine: () => this.routine(dice.pick(WRITERS), anyKey(), dice.pick(this.captions), dice.pick(RENDITIONS)),
      archive: () => this.archive(),
      rotate: () => this.rotate(),
    };

    await this.publish();
    await this.correct(client, "night", anySize(), true);
    for (let left = DRAWN_STEPS; left > 0; left -= 1) {
      await steps[dice.weighted({ correct: 2, routine: 4, archive: 1, rotate: this.cms === "cms" ? 2 : 0 })]();
    }
    await this.routine(client, this.cms, "first", ["tiny"]);
    await this.archive();

    // The desks may have tried first, so that only withdrawn statements link the archive's sizes.
    for (const key of ["night", this.cms]) if (dice.chance(0.7)) await this.withdrawOwn(key, anySize());
    await this.retractAll(client, anySize());
    for (const writer of WRITERS)
      await this.routine(writer, anyKey(), dice.pick(["first", "new"]), dice.pick(RENDITIONS));
    await this.archive();
  }

  /** The archive logs one size alone, under both of its names. A later correction must still reach the others. @param {string} client */
  async correctAfterSecondName(client) {
    await this.publish();
    await this.correct(client, "night", "small", true);
    await this.correct(client, "archive", "photo", false);
    await this.archive();
    await this.correct(client, "archive", "small", false);
  }

  /** Starts a step, and returns a folder without receipts. @param {string} step */
  begin(step) {
    this.told.push(step);
    this.at += 1;
    return this.newFolder();
  }

  /** Asks for each size, under its published name, as a strict reader of the federation. */
  async check() {
    for (const size of this.served) {
      const seen = await trusted(fileOf(size), [], this.anchor, { federations: [PAPER], node: this.url }).then(
        ({ caption }) => caption,
        (error) => (error instanceof NotTrusted ? error.outcome : Promise.reject(error)),
      );
      const meant = this.isRetracted ? "withdrawn" : this.captions.at(-1);
      assert.equal(seen, meant, [...this.told, `readers of ${size} see ${seen}, and not ${meant}`].join("\n"));
    }
  }

  async publish() {
    await this.play({ kind: "register", federation: PAPER, key: "admin" });
    for (const key of ["cms", "night", "archive"]) await this.play({ kind: "enrol", federation: PAPER, key });
    const folder = this.begin("cms publishes photo and small");
    const files = `${folder}/${PATHS.photo} --rendition ${folder}/${PATHS.small}`;
    const [{ receipt }] = await this.submit(`attest --photo ${files} --caption first --key cms.key`);
    const { pdq, width, height } = photoIn(attestationIn(String(this.read(receipt))));
    this.photo = { pdq, width, height };
  }

  async rotate() {
    this.told.push("cms gets a new key");
    this.cms = "new-cms";
    await this.play({ kind: "rotate", federation: PAPER, key: "cms", successor: this.cms });
  }

  /** @param {string} writer @param {string} key @param {Size} size @param {boolean} isDownload */
  async correct(writer, key, size, isDownload) {
    const caption = `correction-${this.captions.length}`;
    const name = isDownload ? `${size}(1).png` : `${size}.png`;
    const path = `${this.begin(`${key} gives ${name} ${caption} by ${writer}`)}/${name}`;
    this.write(path, PICTURES[size]);
    const writers = {
      command: () => this.submit(`attest ${path} --caption ${caption} --key ${key}.key`),
      JavaScript: () => attest(fileOf(size, name), this.keys[key], this.url, this.anchor, { caption }),
      Python: () => this.attestByPackage({ writer, key, file: size }, { caption, name }),
    };
    await writers[writer]();
    this.captions.push(caption);
    await this.check();
  }

  /** @param {string} writer @param {string} key @param {string} caption @param {Size[]} sizes */
  async routine(writer, key, caption, sizes) {
    const folder = this.begin(`${key} makes a routine run with ${caption} and [${sizes}] by ${writer}`);
    const paths = sizes.map((size) => `${folder}/${PATHS[size]}`);
    if (writer === "command") {
      const files = [`${folder}/${PATHS.photo}`, ...paths].join(" --rendition ");
      await this.submit(`attest --routine --photo ${files} --caption ${caption} --key ${key}.key`);
    } else {
      const renditions = (writer === "Python" ? paths.map(this.path) : sizes.map((size) => fileOf(size))).map(
        (file) => ({ file }),
      );
      const photo = sizes.length > 0 ? { photo: this.photo, renditions } : {};
      await this.attestByPackage({ writer, key }, { routine: true, caption, ...photo });
    }
    for (const size of sizes) this.served.add(size);
    await this.check();
  }

  /** Logs each size as a photo of its own, with the caption that the archive once stored. */
  async archive() {
    const folder = this.begin("the archive attests each size");
    const paths = [...this.served].map((size) => `${folder}/${PATHS[size]}`);
    await this.submit(`attest ${paths.join(" ")} ${this.photoFlags()} --caption first --key archive.key`);
    await this.check();
  }

  /** @param {string} key @param {Size} size */
  async withdrawOwn(key, size) {
    const path = `${this.begin(`${key} tries to retract ${size}`)}/${PATHS[size]}`;
    const { code, said } = await this.command(
      `withdraw ${path} --colleagues --reason staged --key ${key}.key --node ${this.url}`,
    );
    assert.ok(code === 1 && said.includes("an admin runs"), said);
  }

  /** @param {string} writer @param {Size} size */
  async retractAll(writer, size) {
    const path = `${this.begin(`the admin retracts ${size} by ${writer}`)}/${PATHS[size]}`;
    const writers = {
      command: () => this.submit(`withdraw ${path} --colleagues --reason consent --key admin.key`),
      JavaScript: () =>
        withdrawAll(PICTURES[size], "consent", this.keys.admin, this.url, this.anchor, { colleagues: true }),
      Python: () =>
        this.python.call("retract", { ...this.forPython("admin", size), reason: "consent", colleagues: true }),
    };
    await writers[writer]();
    this.isRetracted = true;
    await this.check();
  }
}
