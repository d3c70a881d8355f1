import type { Text } from "./index.js";

/**
 * Saves what `attest` returned beside the file at `path`, and returns the receipt's path. That is `NAME.jurat` unless
 * another receipt has this name: no file is ever replaced. A manifest is saved too, readable only by its owner.
 */
export function saveReceipt(path: string, attested: { receipt: Text; manifest?: Text }): Promise<string>;
