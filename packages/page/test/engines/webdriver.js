// A system's own Firefox and WebKit, through W3C WebDriver. Playwright drives only its patched builds of them.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { setTimeout as pause } from "node:timers/promises";

const PATIENCE_MS = 120_000;

/** The ports are free, since the test has a network of its own. */
export const ENGINES = {
  Firefox: {
    driver: process.env.GECKODRIVER ?? "geckodriver",
    port: 4444,
    capabilities: { "moz:firefoxOptions": { binary: "/usr/bin/firefox-esr", args: ["-headless"] } },
  },
  WebKit: {
    driver: "WebKitWebDriver",
    port: 4445,
    capabilities: {},
    variables: { WEBKIT_DISABLE_COMPOSITING_MODE: "1", WEBKIT_SKIA_ENABLE_CPU_RENDERING: "1" },
  },
};

/** Repeats an action until it succeeds, and throws its last error if it never does. */
async function eventually(action) {
  const deadline = Date.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await action();
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await pause(250);
    }
  }
}

export class Browser {
  async start({ driver, port, capabilities, variables }, home) {
    // A browser with a new profile calls its maker's servers.
    assert.deepEqual(Object.keys(networkInterfaces()), ["lo"], "run this with: cargo xtask full browsers");
    mkdirSync(home);
    const { PATH, DISPLAY, XAUTHORITY } = process.env;
    const env = { PATH, DISPLAY, XAUTHORITY, HOME: home, LANG: "en_US.UTF-8", ...variables };
    this.driver = spawn(driver, [`--port=${port}`], { env, stdio: "ignore" });
    await once(this.driver, "spawn");
    this.url = `http://127.0.0.1:${port}`;
    await eventually(() => this.send("/status", undefined, "GET"));

    const session = await this.send("/session", { capabilities: { alwaysMatch: capabilities } });
    this.url += `/session/${session.sessionId}`;
    this.version = session.capabilities.browserVersion;
  }

  async close() {
    try {
      if (this.version) await this.send("", undefined, "DELETE");
    } finally {
      this.driver?.kill();
    }
  }

  async send(path, body, method = "POST") {
    const signal = AbortSignal.timeout(PATIENCE_MS);
    const headers = { "content-type": "application/json" };
    const response = await fetch(this.url + path, { method, headers, body: JSON.stringify(body), signal });
    const { value } = await response.json();
    assert.ok(response.ok, `${path}: ${value?.error}: ${value?.message}`);
    return value;
  }

  open = (url) => this.send("/url", { url });
  click = (selector) => this.act(selector, "click", {});
  clear = (selector) => this.act(selector, "clear", {});
  type = (selector, text) => this.act(selector, "value", { text });
  choose = (selector, ...paths) => this.type(selector, paths.join("\n"));

  /** A selector that begins with a slash is an XPath. */
  act(selector, action, body) {
    const using = selector.startsWith("/") ? "xpath" : "css selector";
    return eventually(async () => {
      const [id] = Object.values(await this.send("/element", { using, value: selector }));
      await this.send(`/element/${id}/${action}`, body);
    });
  }

  /** Waits until an element shows some words. */
  expect(selector, pattern) {
    const script = "return [document.querySelector(arguments[0])?.innerText ?? '', document.body.innerText]";
    return eventually(async () => {
      const [text, all] = await this.send("/execute/sync", { script, args: [selector] });
      assert.match(text, pattern, `${selector} lacks ${pattern}; the page says:\n${all}`);
    });
  }
}
