// The types as a caller sees them; compiled, never run.

import { type Key, NotTrusted, type Verdict, attest, describePolicy, digest, trusted, verify } from "jurat";
import { AuditEvent, attestMany, trustedMany } from "jurat";
import { attestFiles, saveReceipt } from "jurat/node";

export async function describe(file: File, receipt: string, policy: Uint8Array): Promise<string> {
  const verdict: Verdict = await verify(file, receipt, policy, { progress: (bytes) => bytes / file.size });
  if (!verdict.receipt_valid) return `${verdict.failed satisfies string}: ${verdict.reason}`;
  // @ts-expect-error: only a receipt that does not hold has a reason
  verdict.reason;
  const { witnesses } = describePolicy(policy);
  return `${verdict.attestor} ${verdict.cosignatures[0]?.time} ${witnesses.length} ${await digest(file)}`;
}

export async function upload(file: File, key: Key, node: URL, council: string): Promise<string | null> {
  const attested = await attest(file, key, node, council, { caption: "A bridge", private: true });
  await saveReceipt(file.name, attested);
  try {
    return (await trusted(file, [attested], council, { attestors: [key.vkey], node })).caption;
  } catch (error) {
    return error instanceof NotTrusted ? error.outcome : null;
  }
}

export async function audit(paths: string[], key: Key, node: URL, council: string): Promise<number> {
  await attestFiles(paths, key, node, council, (logged) => saveReceipt(logged.item, logged));
  await attestMany([new AuditEvent(1, { user: "ana" })], key, node, council, ({ item }) => item.id);
  const { record, receipt } = await attest(new AuditEvent("2", new Uint8Array()), key, node, council);
  return trustedMany([[record, receipt]], council, { attestors: [key.vkey], each: (file) => file.length });
}
