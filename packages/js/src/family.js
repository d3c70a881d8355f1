// The statements that belong to one photo. Two photos can share a size, such as a placeholder for their thumbnails.

/** @import { Known } from "./account.js" */

/** @param {Known} statement */
export const filesIn = ({ claim }) => claim.signed.attestation.statement.subjects.flatMap(({ sha256 }) => sha256 ?? []);

/** A file, with the originals and sizes that some photo statements give it. */
export class Family {
  /** @param {string} file @param {string[][]} photos The files of each statement, the original first. */
  constructor(file, photos) {
    this.file = file;
    this.originals = new Set(photos.map(([original]) => original));
    this.sizes = new Set([file, ...photos.flat()]);
  }

  /** Whether a statement names the file, or begins with one of its originals. @param {Known} statement */
  owns = (statement) => filesIn(statement).includes(this.file) || this.originals.has(filesIn(statement)[0]);

  /** Whether a statement has another original, and a file that this photo lacks. @param {Known} statement */
  isOtherPhoto = (statement) => !this.owns(statement) && filesIn(statement).some((file) => !this.sizes.has(file));
}
