// Node.js uses HTTP/2 if a server offers it. Such a server has more ways to drop a request on a reused connection.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { constants, createSecureServer } from "node:http2";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setDefaultCACertificates } from "node:tls";
import { Unreachable } from "../src/failure.js";
import { bodyOf, Source } from "../src/source.js";

const [root, cert, key] = ["root.pem", "valid.pem", "server.key"].map((name) =>
  readFileSync(new URL(`../../../tests/vectors/tls/${name}`, import.meta.url)),
);
setDefaultCACertificates([root]);

/** A client's streams have odd ids, so the previous one is two less. */
const DROPS = {
  GOAWAY: (stream) => stream.session.goaway(constants.NGHTTP2_NO_ERROR, stream.id - 2),
  REFUSED_STREAM: (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM),
  CANCEL: (stream) => stream.close(constants.NGHTTP2_CANCEL),
  "a closed connection": (stream) => stream.session.destroy(),
};

/** Returns a source whose server echoes each request, unless `drop` returns true for it. */
async function serve(context, drop) {
  const server = createSecureServer({ cert, key }).listen(0, "127.0.0.1");
  context.after(() => server.close());
  server.on("session", (session) => context.after(() => session.destroy()));
  server.on("stream", async (stream) => {
    stream.on("error", () => {});
    if (drop(stream)) return;
    const body = await text(stream);
    stream.respond();
    stream.end(body);
  });
  await once(server, "listening");
  return new Source(`https://127.0.0.1:${server.address().port}`);
}

for (const [name, drop] of Object.entries(DROPS)) {
  test(`a submission is repeated after ${name}`, async (context) => {
    let requests = 0;
    const source = await serve(context, (stream) => {
      requests += 1;
      if (requests === 2) drop(stream);
      return requests === 2;
    });
    for (const body of ["first", "second"]) {
      assert.equal(Buffer.from(bodyOf(await source.request("", body))).toString(), body);
    }
    assert.equal(requests, 3);
  });
}

test("a dropped submission is repeated only once", async (context) => {
  let requests = 0;
  const source = await serve(context, (stream) => {
    requests += 1;
    DROPS.REFUSED_STREAM(stream);
    return true;
  });
  await assert.rejects(source.request("", "entry"), Unreachable);
  assert.equal(requests, 2);
});
