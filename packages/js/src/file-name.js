// How a subject binds its file's name: in plain text, or by a hash that keeps it out of the log (docs/formats.md).

import { hexToBytes } from "@noble/hashes/utils.js";
import { hash, hex, utf8 } from "./bytes.js";
import { fieldsOf } from "./json.js";

/** @import { Subject } from "./photo.js" */

/** @param {string} path */
export const baseName = (path) => path.slice(path.lastIndexOf("/") + 1).normalize();

/** @param {string} sha256 @param {string} name */
const hashOfWholeName = (sha256, name) =>
  hex(hash(utf8("jurat/v1/file-name\n"), hexToBytes(sha256), utf8(name.normalize())));

/** @param {string} sha256 @param {string} name */
export const hashOfName = (sha256, name) => hashOfWholeName(sha256, baseName(name));

/**
 * Returns the name in `NAME@sha256:HEX`. It counts whole, since it has an image's registry and repository.
 * @param {string} name
 * @param {string} sha256
 */
function imageIn(name, sha256) {
  const [, image, digest] = /^(.+)@sha256:([0-9a-fA-F]{64})$/s.exec(name) ?? [];
  return digest?.toLowerCase() === sha256 ? image : null;
}

/**
 * Whether a signed subject with this digest binds the name of a file or an image.
 * @param {{ name: string | null, nameHash?: string | null }} subject
 * @param {string} sha256
 * @param {string} name
 */
export function binds({ name: signed, nameHash }, sha256, name) {
  /** @param {typeof hashOfName} hashOf @param {string} own */
  const isBound = (hashOf, own) => (signed === null ? nameHash : hashOf(sha256, signed)) === hashOf(sha256, own);
  const image = imageIn(name, sha256);
  return isBound(hashOfName, name) || (image !== null && isBound(hashOfWholeName, image));
}

/** Binds the whole name of a subject that is named as an image. @param {Subject} subject @param {boolean} isHashed @returns {Subject} */
export function withImageName(subject, isHashed) {
  const { digest } = subject;
  const name = imageIn(subject.name ?? "", digest.sha256);
  if (name === null) return subject;
  return isHashed ? { digest, annotations: { nameHash: hashOfWholeName(digest.sha256, name) } } : { name, digest };
}

/** @param {unknown} annotations */
export function nameHashIn(annotations) {
  const { nameHash } = fieldsOf(annotations);
  return typeof nameHash === "string" ? nameHash : null;
}

/** Returns the hash of the name that a subject binds in either form. @param {Subject} subject */
export const boundName = ({ name, digest, annotations }) =>
  typeof name === "string" ? hashOfName(digest.sha256, name) : nameHashIn(annotations);

/** @param {string} annotation @param {Subject} subject @returns {Subject} */
function without(annotation, { annotations, ...subject }) {
  const { [annotation]: _dropped, ...others } = fieldsOf(annotations);
  return Object.keys(others).length > 0 ? { ...subject, annotations: others } : subject;
}

/** @param {Subject} subject */
export const withoutName = ({ name: _name, ...subject }) => without("nameHash", subject);

/** @param {Subject} subject @returns {Subject} */
export function withHashedName(subject) {
  const nameHash = boundName(subject);
  const nameless = withoutName(subject);
  return nameHash === null ? nameless : { ...nameless, annotations: { ...nameless.annotations, nameHash } };
}

/** Whether some subjects bind a file only to other names than its own. @param {Subject} own @param {Subject[]} subjects */
export function isRenamed(own, subjects) {
  const name = boundName(own);
  const signed = subjects.filter(({ digest }) => digest.sha256 === own.digest.sha256).map(boundName);
  return name !== null && signed.every((other) => other !== null && other !== name);
}

/**
 * Whether a signed subject is a wanted one, in any revision. In place of a hash, it may have that name, or none.
 * @param {Subject} signed
 * @param {Subject} wanted
 */
export function covers(signed, wanted) {
  const name = nameHashIn(wanted.annotations);
  const [one, other] = [signed, wanted].map((subject) =>
    without("revision", name === null ? subject : withoutName(subject)),
  );
  return JSON.stringify(one) === JSON.stringify(other) && (name === null || (boundName(signed) ?? name) === name);
}
