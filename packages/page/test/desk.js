// An editor at a node's page, and the log as she has left it.

import { envelopeOf, parseAttestation } from "../../js/src/statement.js";
import { goTo, launch, open } from "./browser.js";
import { Council } from "./council.js";
import { get } from "./explored.js";

export const PHONE = { viewport: { width: 375, height: 667 } };

/** A solo log whose federation has the attestors `desk` and `night`, and the admin `admin`. */
export class Desk {
  council = new Council({ publishesNames: false });

  async start() {
    const { council } = this;
    await council.startSolo();
    for (const key of ["desk", "night", "admin"]) council.makeKey(key, key);
    council.submit("federation register fed:post --name Post --admin admin.pub --key admin.key");
    this.enrol("desk");
    this.enrol("night");
    council.submit("proposal create --admit fed:post --description welcome --key council");
    this.browser = await launch();
    ({ page: this.page } = await open(this.browser, council.url, PHONE));
  }

  async remove() {
    await this.browser?.close();
    await this.council.remove();
  }

  enrol = (key) =>
    this.council.submit(`federation add-attestors ${key}.pub --as fed:post --key admin.key --key ${key}.key`);

  press = (name) => this.page.getByRole("button", { name }).click();

  async useKey(key) {
    await this.page.unrouteAll({ behavior: "ignoreErrors" });
    await this.page.goto(`${this.council.url}/#attest`);
    await this.page.reload();
    await this.page.locator("#key-file").setInputFiles(this.council.path(`${key}.key`));
    await this.page.locator("#own-key code").first().waitFor();
  }

  /** Chooses files to attest. */
  async choose(...files) {
    await this.page.locator("#attested").setInputFiles(files.map(this.council.path));
    await this.page.locator("#preview").waitFor();
  }

  async check(...files) {
    await goTo(this.page, "Check");
    await this.page.locator("#file").setInputFiles(files.map(this.council.path));
    await this.page.locator("#found .verdict").first().waitFor();
  }

  /** Returns the log's statements, the newest first. */
  async statements() {
    const query = `order=newest&kind=statements&start=${Number.MAX_SAFE_INTEGER}&count=1024`;
    const { records } = await (await get(`${this.council.url}/records?${query}`)).json();
    return records.map((record) => statementIn(Buffer.from(record, "base64")));
  }
}

const statementIn = (entry) => JSON.parse(Buffer.from(parseAttestation(envelopeOf(entry)).payload));
