import type { Anchor, Attested, AttestManyOptions, AttestOptions, Key, LoggedItem, Nodes, Text } from "./index.js";

export interface FileOptions extends AttestOptions {
  /** Publishes a file that has a private manifest, or lies in a folder that has one. */
  public?: boolean;
  /** Refuses a file that differs from its receipt, as `routine` does. The error's `check` is "subject". */
  refuseChanged?: boolean;
  /** Attests such a file all the same. */
  acceptChanges?: boolean;
}

/**
 * Like `attest`, for the file at `path`, which it compares with the receipts and manifests beside it. A file with a
 * private manifest is not published, and one that has changed gets a notice.
 */
export function attestFile(
  path: string,
  key: Key,
  node: Nodes,
  anchor: Text | Anchor,
  options?: FileOptions,
): Promise<Attested>;

/** Like `attestMany`, for the files at some paths, which it compares with their receipts and manifests as `attestFile` does. */
export function attestFiles(
  paths: Iterable<string> | AsyncIterable<string>,
  key: Key,
  node: Nodes,
  anchor: Text | Anchor,
  keep: (logged: LoggedItem<string>) => unknown,
  options?: AttestManyOptions & Pick<FileOptions, "public" | "acceptChanges">,
): Promise<number>;

/**
 * Saves a result of `attest` or `attestMany` beside the file at `path`, and returns the receipt's path. That is `NAME.jurat` unless
 * another receipt has this name: no file is ever replaced. A manifest is saved too, readable only by its owner.
 */
export function saveReceipt(path: string, attested: { receipt: Text; manifest?: Text }): Promise<string>;

/**
 * Returns the paths of the receipts beside a file that these withdrawals took back. A reader who gets such a receipt and
 * doesn't ask the log still sees its words.
 */
export function withdrawnReceipts(path: string, withdrawals: { receipt: Text }[]): Promise<string[]>;
