// The CPU time of the steps that no implementation can avoid, with OpenSSL, libjpeg-turbo and the kernel.

import * as crypto from "node:crypto";
import { once } from "node:events";
import { closeSync, fdatasyncSync, openSync, readFileSync, readSync, writeFileSync, writeSync } from "node:fs";
import { connect, createServer } from "node:net";
import { LARGE_PHOTO, megapixels, photo } from "./photos.js";
import { microsOfPrograms } from "./shell.js";

/** Returns the CPU µs of one call, after as many that warm up. */
async function micros(count, call) {
  let start;
  for (let at = 0; at < 2 * count; at += 1) {
    if (at === count) start = process.cpuUsage();
    await call(at);
  }
  const { user, system } = process.cpuUsage(start);
  return (user + system) / count;
}

/** Both ends of a request on an open connection, whose response nobody parses. */
async function exchangeMicros(count, body) {
  const response = Buffer.concat([Buffer.from(`HTTP/1.1 200 OK\r\ncontent-length: ${body.length}\r\n\r\n`), body]);
  const server = createServer({ noDelay: true }, (socket) => socket.on("data", () => socket.write(response)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect({ port: server.address().port, host: "127.0.0.1", noDelay: true });
  let received = 0;
  client.on("data", ({ length }) => {
    received += length;
    if (received % response.length === 0) client.emit("response");
  });
  const taken = await micros(count, () => {
    client.write("GET / HTTP/1.1\r\nhost: bare\r\n\r\n");
    return once(client, "response");
  });
  client.end();
  server.close();
  return taken;
}

/** Reads into a buffer that exists, since a new one costs more than its hash. */
function hashFile(path, buffer) {
  const file = openSync(path);
  readSync(file, buffer);
  closeSync(file);
  return crypto.hash("sha256", buffer);
}

/** Returns the costs in µs. Their files go into the folder. */
export async function measureCosts(folder) {
  const [kilobyte, megabyte] = [1e3, 1e6].map((size) => crypto.randomBytes(size));
  const { privateKey, publicKey } = crypto.generateKeyPairSync("ed25519");
  const signature = crypto.sign(null, kilobyte, privateKey);
  const journal = openSync(`${folder}/journal`, "w");
  const secret = crypto.randomBytes(32);
  writeFileSync(`${folder}/decoded.jpg`, photo(LARGE_PHOTO));

  const costs = {
    sign: await micros(1000, () => crypto.sign(null, kilobyte, privateKey)),
    check: await micros(1000, () => crypto.verify(null, kilobyte, publicKey, signature)),
    write: await micros(500, (at) => writeFileSync(`${folder}/small-${at}`, kilobyte)),
    read: await micros(500, (at) => readFileSync(`${folder}/small-${at}`)),
    sync: await micros(100, () => writeSync(journal, kilobyte) && fdatasyncSync(journal)),
    exchange: await exchangeMicros(2000, kilobyte),
    writeMegabyte: await micros(50, (at) => writeFileSync(`${folder}/large-${at}`, megabyte)),
    hashMegabyte: await micros(50, (at) => hashFile(`${folder}/large-${at}`, megabyte)),
    sendMegabyte: await exchangeMicros(100, megabyte),
    encryptMegabyte: await micros(100, () =>
      crypto.createCipheriv("chacha20-poly1305", secret, crypto.randomBytes(12)).update(megabyte),
    ),
    decodeMegapixel:
      (await microsOfPrograms(Array(5).fill("djpeg decoded.jpg"), { cwd: folder })) / 5 / megapixels(LARGE_PHOTO),
  };
  closeSync(journal);
  return costs;
}
