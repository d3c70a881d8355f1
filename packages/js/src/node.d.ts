import type { Text } from "./index.js";

/**
 * Saves what `attest` returned beside the file at `path`, and returns the receipt's path. That is `NAME.jurat` unless
 * another receipt has this name: no file is ever replaced. A manifest is saved too, readable only by its owner.
 */
export function saveReceipt(path: string, attested: { receipt: Text; manifest?: Text }): Promise<string>;

/**
 * Returns the paths of the receipts beside a file that these withdrawals took back. A reader who gets such a receipt and
 * doesn't ask the log still sees its words.
 */
export function withdrawnReceipts(path: string, withdrawals: { receipt: Text }[]): Promise<string[]>;
