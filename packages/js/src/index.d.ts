/** A receipt's checks, in the order in which they are made. */
export type Check =
  | "receipt"
  | "attestation"
  | "attestor-signature"
  | "subject"
  | "inclusion"
  | "log-signature"
  | "quorum"
  | "policy"
  // These are made only with a council's history, or with options.
  | "epoch"
  | "attestor"
  | "type"
  | "manifest"
  | "folder"
  | "history"
  | "registry"
  | "withdrawn"
  | "withdrawal";

/** The content of a receipt, proof, policy, history or key file. */
export type Text = Uint8Array | ArrayBuffer | string;

/** A predicate stays text if it has a number beyond a double, or half a character. */
export type Predicate = Record<string, unknown> | string | null;

/** A witness that has cosigned, by its name in the policy. */
export interface Cosignature {
  name: string;
  /** When the tree was the largest that it had seen, as it says (RFC 3339, UTC); `null` if it says nothing about that. */
  time: string | null;
}

/** The one answer about a file. The first that applies is given. */
export type Outcome =
  // The file has changed, or its evidence is forged or from another history.
  | "invalid"
  // A standing statement by a pinned key, or by a colleague in its federation, is a finding.
  | "disputed"
  // Pinned keys made statements, and none stands. Without pins, this is judged for the receipt's signer.
  | "stolen"
  | "withdrawn"
  // Evidence is missing or in doubt, or the log's answer is incomplete, unproven or over an hour old.
  | "unchecked"
  // A pinned key's statement stands. This says who signed, not what they said.
  | "trusted"
  // The evidence holds, but none of it is by a pinned key and of the type that you asked for, or too few authors vouch.
  | "unknown-signer";

/** Why an outcome is `unchecked`. The first that applies is given, so the last means that no other does. */
export type Doubt = "no-evidence" | "incomplete" | "voided-finding" | "erased" | "stale" | "key-unproven";

/** Something that only the log can tell: findings and other statements, withdrawals, or thefts and federations. */
export type Question = "findings" | "withdrawals" | "keys";

/** What all statements about a file add up to. */
export interface Judgement {
  /** Whether you can rely on the file: it is `trusted`, by a plain statement or one of the `type` that you asked for. */
  valid: boolean;
  outcome: Outcome;
  /** Why, for people. */
  outcome_reason: string;
  doubt: Doubt | null;
  /** If `false`, the outcome rests on the evidence at hand. */
  log_asked: boolean;
  /** The time of the log's oldest answer (RFC 3339, UTC). Nothing is known about later entries. */
  as_of: string | null;
  /**
   * What the log was not asked, so that the outcome may miss it: everything without a `node`, and findings if a private
   * manifest keeps the file's digest secret.
   */
  not_asked: Question[];
  /** Number of statements that are not by a pinned key, or not of the type that you asked for. */
  strangers: number;
  /** What to show with the outcome; `null` if that is `invalid`, or the anchor can't be used. */
  account: Account | null;
}

/** What became of a file, by the statements that you trust. */
export interface Account {
  /** If `false`, the account may lack corrections: the log wasn't searched, or a manifest vouches for the file. */
  corrections_asked: boolean;
  /** The earliest first. One author never corrects another, so show them all. */
  authors: Author[];
  /** The standing findings about the file or another size of it, the newest first. */
  findings: Said[];
  /** Findings that a thief may have voided, or that only a withdrawn or undecided statement links to the file. */
  doubtful_findings: Said[];
}

/** A federation, for the keys that the log proves to be its own, or else one key. Lists have the newest first. */
export interface Author {
  federation: string | null;
  /** `false` if you pinned nobody. The account is then that of the receipts' signers. */
  trusted: boolean;
  /** This date is proven for the file, and not for the current words. `null` if a thief may have signed everything. */
  first_logged: Logged | null;
  /** The last standing plain statement of a pinned key that has a caption. */
  current: Said | null;
  /** The correction of `current` by a colleague in the federation, whom you haven't pinned. It vouches for nothing. */
  replaced_by: Said | null;
  /** The earlier standing statements with another caption. */
  replaced: Said[];
  /**
   * A newer, different caption that a thief may have signed. Unless the log proves that, the file is `unchecked`. It has
   * `dated_by.former_members` if the proof is their word.
   */
  doubtful_correction?: Said | null;
  /** One for each reason, even if the file was vouched for again. */
  withdrawals: Retraction[];
  /** The files in the author's photo statements with the same original, this one included. */
  sizes: Size[];
}

/** Those who vouch for a date. Show it wherever you show the date. */
export interface DatedBy {
  /** The operator who alone gives the date, and could have chosen any; `null` for a council's date, or without a date. */
  operator: string | null;
  /** The outside witnesses that you demand, by their keys' names, each with its own date if it gives one. */
  witnesses: { name: string; time: string | null }[];
  /**
   * Present and true if the time is the word of a council that has changed since, and too few present members confirm
   * it. Its former members could have chosen any time.
   */
  former_members?: boolean;
}

export interface Logged {
  /** The entry at which the statement was first logged. */
  index: number;
  /** The statement existed by this time (RFC 3339, UTC); `null` where the cosignatures prove no time. */
  no_later_than: string | null;
  dated_by: DatedBy;
}

/** The words of one statement, with their own date and signer. */
export interface Said extends Logged {
  /** The signer's vkey. */
  attestor: string;
  /** Only a plain statement has one. */
  caption: string | null;
  /** A finding that is not a string is given as JSON. */
  finding: string | null;
}

/** The withdrawals that give one reason. */
export interface Retraction {
  reason: string | null;
  /** The entry of the newest one. */
  index: number;
  /** Their signers' vkeys. */
  by: string[];
  /** The statements that they took back. */
  statements: Said[];
}

/** One file of a photo. */
export interface Size {
  sha256: string;
  name: string | null;
  /** The signer chose it, so it may lead anywhere. */
  url: string | null;
  /** `false` if only a withdrawn statement links it to the file. */
  stands: boolean;
}

/** A receipt, with its manifest if it is a manifest's. */
export interface Evidence {
  receipt: Text;
  manifest?: Text | Blob;
}

export interface Ruling extends Judgement {
  /** The verdict on the receipt that decides, such as that of a finding. */
  decisive: Verdict | null;
  /** The decisive verdict, then those of pinned keys, then the others. Strangers' entries in the log are only counted. */
  verdicts: Verdict[];
}

/** `valid`, `outcome` and their companions are about the file; the other fields are about one receipt. */
interface Result extends Judgement {
  /** Name, key id and public key of the attestor: a vkey. */
  attestor: string | null;
  /** 128 bits of the key's hash, for people to compare. */
  fingerprint: string | null;
  /** Whether the key is one that you pinned. If not, its name is only what it calls itself. */
  pinned: boolean;
  /** What kind of statement it is: a URI. */
  predicate_type: string | null;
  /** What the attestor said about the file. */
  predicate: Predicate;
  /** Whether the statement only vouches for the file: it has the default type, and at most a caption. */
  plain: boolean;
  /** Whether the predicate has a member `finding`. */
  finding: boolean;
  /** What the statement calls the file. */
  subject_name: string | null;
  /** Whether the file has another name than in the statement. */
  renamed: boolean;
  /** The statement existed by this time (RFC 3339, UTC); `null` where the cosignatures prove no time. */
  no_later_than: string | null;
  dated_by: DatedBy;
  /** The epoch whose members signed, if the anchor is a history. */
  epoch?: number;
  network?: string;
  /** Only for a receipt from before a solo log grew into a council: the operator who alone signed it. */
  sole_operator?: string;
  /** With `sole_operator`, if the log proves it: the time since which the council vouches for the entry. */
  council_since?: string;
  /** The key's standing. Unless it is proven, it is the word of the node or of a pinned federation's list. */
  attestor_key?: DatedStanding & {
    proven: boolean;
    signed_after_theft: boolean;
    /** Present if the statement was logged before the key joined its federation, which doesn't vouch for it. */
    enrolled_later?: boolean;
  };
  /** Present if a node was asked. */
  withdrawal?: Withdrawal;
  manifest?: Manifest;
  /** The entry's position in the log, exact up to 2^53. */
  index: number | null;
  /** How many entries the log had, exact up to 2^53. */
  log_size: number | null;
  /** The time that one member gave the batch. It is not a bound: use `no_later_than`. */
  batch_time: string | null;
  /** Names of the policy's witnesses that have cosigned. */
  cosigners: string[];
}

/** The receipt holds for the file under the policy. The file may be disputed, or an impostor's: see `valid`. */
export interface Valid extends Result {
  receipt_valid: true;
  checked: true;
  failed: null;
  attestor: string;
  /** Whether the attestor's name is covered by the signature; the key always is. */
  name_signed: boolean;
  index: number;
  log_size: number;
  /** The name of the log. */
  origin: string;
  cosignatures: Cosignature[];
  fingerprint: string;
  predicate_type: string;
  /** The predicate as it was signed, with all digits of its numbers. */
  predicate_text: string | null;
}

/** The receipt does not hold, or could not be checked. */
export interface Invalid extends Result {
  receipt_valid: false;
  /** `false` means "can't check": an input is unreadable, the history too old, or the node's answer incomplete. */
  checked: boolean;
  /** The first check that was not passed. */
  failed: Check;
  /** Why, for people. */
  reason: string;
}

/** What `jurat verify --json` prints, and more about a receipt that holds. */
export type Verdict = Valid | Invalid;

/** A file's content, or its digest in hex. Blobs and unread streams are hashed in pieces, so that any size fits. */
export type Content =
  Blob | Uint8Array | ArrayBuffer | string | AsyncIterable<Uint8Array> | Iterable<Uint8Array> | { sha256: string };

export interface Options {
  /** Called with the number of bytes that were hashed so far. */
  progress?: (bytes: number) => void;
  /** Stops the reading of a large file. */
  signal?: AbortSignal;
}

/** A policy or a council's history, parsed and verified by `readAnchor`. */
export interface Anchor {
  /** The network id and the last epoch, if it is a history. */
  readonly network: string | null;
  readonly epoch: number | null;
  readonly origins: string[];
  readonly witnesses: string[];
  /** The least number of cosignatures that it accepts. */
  readonly fewest: number;
}

/** A key in the registry. Times are RFC 3339. */
export interface Standing {
  /** The public key in hex. */
  key: string;
  /** `unknown`, `in-use`, `in-grace` or `revoked`. */
  standing: string;
  /** Anyone can register a federation under any name; `admitted` is the council's word. */
  federation: { id: string; name: string; status: string; on_council: boolean; admitted: boolean } | null;
  role: string | null;
  revoked_at: string | null;
  grace_until: string | null;
  revoked_by: string | null;
  /** The revoker's claim. It invalidates no receipt. */
  stolen_since: string | null;
  successor: string | null;
  /** A federation's key is trusted from this entry on. If that is unknown, its statements are `unchecked`. */
  enrolled_index?: number | null;
  /** The first entry for which the federation's key is not trusted: it was revoked, or its federation ended. */
  retired_index?: number | null;
  /** The entry that first rotated or revoked the key; 0 if that was under earlier rules. */
  ended_index?: number | null;
}

export interface DatedStanding extends Standing {
  proven?: boolean;
  as_of: string | null;
  log_size: number | null;
}

/** A federation's attestors as of some time. It can be stored as JSON. */
export interface Federation {
  id: string;
  name?: string;
  admitted?: boolean;
  as_of?: string | null;
  log_size?: number | null;
  keys: (string | Standing)[];
}

export interface Withdrawal {
  status: "not-withdrawn" | "withdrawn" | "unknown";
  /** Nothing is known about later withdrawals: check that this is recent enough for you. */
  as_of: string | null;
  log_size: number | null;
  /** Number of withdrawals by keys without the right. */
  ignored: number;
  index: number | null;
  by: string | null;
  /** The signer's federation, if one of its admins withdrew the statement. */
  federation: string | null;
  /** The withdrawer's reason, or why the status is unknown. */
  reason: string | null;
}

/** What a manifest says, and how a folder differs from it. */
export interface Manifest {
  sha256: string;
  private: boolean;
  folder: boolean;
  subjects: number;
  predicate_type: string;
  /** `null` if there is none, or if it has more than 64 KiB. */
  predicate: Predicate;
  exclude: string[];
  /** The manifest's name for the file, if a single file was checked. */
  name: string | null;
  missing: string[];
  added: string[];
  changed: string[];
  excluded: string[];
}

/** A file, or a link with its target. The path is relative to the folder, with `/`. */
export type FolderEntry = { path: string; file: Content } | { path: string; link: string };

export interface NetworkOptions extends Options {
  /** Accepts only the history of the network with this id. */
  network?: string;
}

export interface Demands extends NetworkOptions {
  /** Accepts only these keys, as vkeys or in hex, and those of `federations`. An empty list accepts nobody. */
  attestors?: string[];
  /**
   * Ids such as "fed:desk", whose attestors a node proves under version 5 of the rules. A list of keys works offline too;
   * if it came from the registry, a node's proofs replace it.
   */
  federations?: (string | Federation)[];
  /** Also accepts the attestors of every federation that is proven to have a seat or the council's admission. */
  admitted?: boolean;
  /** With "accept", a key that is not pinned gives a valid verdict with `pinned: false`. */
  strangers?: "refuse" | "accept";
  /**
   * The number of trusted authors who must vouch; with fewer, the outcome is `unknown-signer`. All keys of a federation are
   * one author. Only the log proves that, so without a node a number above 1 leaves the file `unchecked`.
   */
  atLeast?: number;
  /** Accepts only this predicate type, and not from an author who has withdrawn their plain statements about the file. */
  type?: string;
  /** The file's present name; by default that of a `File`. Folders don't count, except in an image's `NAME@sha256:HEX`. */
  name?: string | null;
  /** The time against which the age of the log's answer is measured; by default the present. */
  now?: Date;
}

export interface VerifyOptions extends Demands {
  /** The manifest that lists the file. The receipt is then the manifest's. */
  manifest?: Text | Blob;
  /** Asks this node or published copy for findings, withdrawals and thefts, and whether the receipt is of its history. */
  node?: Nodes;
}

export interface AttestOptions extends NetworkOptions {
  /**
   * The file's name; by default that of a `File`. The log gets a hash of it. `null` leaves it out. For an image, give its
   * digest as the file, and `NAME@sha256:HEX` here.
   */
  name?: string | null;
  /**
   * `true` publishes the names of the file and its renditions for ever, as an address does. `false` leaves out their
   * hashes too, since a name can be guessed from one.
   */
  names?: boolean;
  type?: string;
  /** It can't have a member `finding`. */
  predicate?: Record<string, unknown>;
  /** Your words about the file. An empty caption is left out. */
  caption?: string | null;
  /** Disputes the file: readers who trust the key get the outcome `disputed`. It can't be `private`. */
  finding?: string;
  /** Logs only the digest of a salted manifest, which has the file's digest and name, and your words. */
  private?: boolean;
  /**
   * Makes the file a photo that readers can find from a copy. The hash reveals its outlines, so it can't be `private`.
   * Without this, a caption inherits the hash, sizes and addresses that you or your colleagues gave the photo.
   * With a `finding`, readers find the finding from a copy, and the statement vouches for nothing.
   */
  photo?: Photo;
  /** Up to 16 other sizes of the `photo`. The receipt holds for each, and a withdrawal or finding reaches them all. */
  renditions?: Rendition[];
  /**
   * For a run over many files. A replaced or withdrawn caption never becomes current again, a colleague's correction is
   * never replaced, and new sizes get the current caption. If a stolen key's statement may be such a correction, the
   * call rejects with the `check` "withdrawn".
   */
  routine?: boolean;
  /**
   * Signs a file although all statements about it by you and your colleagues were withdrawn, or one is erased or
   * withheld. Without this, the call rejects with the `check` "withdrawn".
   */
  vouchAgain?: boolean;
}

/** A picture as it is shown, after its EXIF turn. This package decodes nothing, so you supply these values. */
export interface Photo {
  /** The PDQ hash, as 64 hex digits. */
  pdq: string;
  width: number;
  height: number;
  /** The address at which you serve these very bytes. It is public for ever. */
  url?: string | URL;
}

/** Another size or format of a photo. Nothing checks that it shows the same picture. */
export interface Rendition {
  file: Content;
  /** By default that of a `File`, unless the photo's own name is left out. */
  name?: string | null;
  /** The address from which readers fetch it, to compare it with their copy. */
  url?: string | URL;
  width?: number;
  height?: number;
}

/** What has become of a statement. The log answers a repeated one with its first receipt. */
export type Status =
  | "stands"
  // To sign the file anew, give `vouchAgain`.
  | "withdrawn"
  // The key or a colleague has given the file another caption since.
  | "corrected"
  // The statement is logged, but the node doesn't prove what became of it.
  | "unknown";

/** Something that a writer should know. It is also a warning on the console. */
export interface Notice {
  kind: // The caption inherits sizes that only a colleague had signed.
    | "colleagues-sizes"
    // The photo has sizes that the caption doesn't reach.
    | "sizes-left-out"
    // The file differs from the receipt beside it.
    | "changed"
    // The caption was replaced or withdrawn, and is current again.
    | "old-caption"
    // A routine run has left out a caption that is outdated or would replace a colleague's correction, or has added the current one.
    | "keeps-caption"
    // A federation vouches for the file, and your key is no federation's attestor, so it corrects nothing.
    | "not-enrolled"
    // The log serves no look-ups, or an entry about the file is hidden.
    | "not-checked"
    // A file of the photo gets an address, and has or may have a GPS position. A digest can't be searched for one.
    | "position";
  message: string;
  /** The digests of the sizes that it is about. */
  sizes?: string[];
}

export interface Withdrawn {
  /** The receipt of the withdrawal. */
  receipt: string;
  verdict: Valid;
  /**
   * The statements by your federation's other keys that still vouch for the file or its sizes; `null` if the node doesn't
   * prove them. Their signers or an admin can withdraw them.
   */
  still_standing: Said[] | null;
}

export interface Attested {
  receipt: string;
  /** The verdict on the receipt alone. With a manifest, it is about that. */
  verdict: Valid;
  status: Status;
  notices: Notice[];
  /** Present if the statement is private. Keep it: the log can't restore it, and the receipt is useless without it. */
  manifest?: string;
}

/**
 * Bytes or a JSON value, with an id that you choose, such as the key of its row. The id tells a retry from a second event:
 * the same id and content are logged only once by a key, however often you send them. Equal contents with different ids
 * are different events.
 */
export class AuditEvent {
  /** Throws for a content that JSON can't express, such as `NaN` or a `Map`. */
  constructor(id: string | number | bigint, content: unknown);
  readonly id: string | number | bigint;
}

export interface AttestedEvent extends Omit<Attested, "status" | "manifest"> {
  /** The event's line of JSON, which is the file that the receipt is about. */
  record: string;
  /** The log is not asked about an event. */
  status: null;
}

export type AttestManyOptions = Omit<AttestOptions, "name" | "finding" | "photo" | "renditions" | "routine">;

/** An item of `attestMany` with its verified receipt. */
export interface LoggedItem<T> {
  item: T;
  receipt: string;
  index: number;
  /** The item existed by this time (RFC 3339, UTC); `null` where the cosignatures prove no time. */
  no_later_than: string | null;
  /** Present for an event: its line of JSON, which is the file that the receipt is about. */
  record?: string;
  /** Present for a private file. Keep it: the log can't restore it, and the receipt is useless without it. */
  manifest?: string;
  /** What has become of a file's statement. The log is not asked about an event. */
  status: Status | null;
  notices: Notice[];
}

/** An item of `attestMany` without a receipt. */
export interface UnloggedItem {
  item: unknown;
  error: unknown;
  /** Whether it was sent, and no node's refusal settles what became of it. */
  mayBeLogged: boolean;
  /** Present for a private file that may be logged. */
  manifest?: string;
}

/** Some items of `attestMany` have no receipt. `check` and `refusal` are those of the failure that it names. */
export class NotAllLogged extends Failure {
  /** The number of items that `keep` has got. */
  readonly logged: number;
  /** All other items that the call has taken, in their order. */
  readonly unlogged: UnloggedItem[];
  /** Whether the call may have left items in the input. None of them was sent. */
  readonly isStopped: boolean;
}

export interface UntrustedFile {
  file: Content | Folder;
  /** Its place in the input, from 0. */
  position: number;
  /** `NotTrusted`, or the reason why the file can't be read. */
  error: unknown;
}

/** The reason why `trustedMany` refuses. */
export class NotAllTrusted extends Error {
  /** The number of files that are trusted. */
  readonly trusted: number;
  /** All other files that the call has judged, in their order. */
  readonly untrusted: UntrustedFile[];
  /** Whether the call may have left later files unjudged. */
  readonly isStopped: boolean;
}

/** Everything in a folder. */
export interface Folder {
  folder: Iterable<FolderEntry>;
}

/** A statement that vouches for a file. */
export interface Statement {
  /** The signer's vkey. */
  attestor: string;
  /** The name under which the file was signed. */
  name: string | null;
  caption: string | null;
  predicate_type: string;
  predicate: Predicate;
  /** The statement existed by this time (RFC 3339, UTC); `null` where the cosignatures prove no time. */
  no_later_than: string | null;
  dated_by: DatedBy;
  /** What else became of the file: earlier words, withdrawals and other authors. */
  account: Account;
  /** The verdict on its receipt, which also says what the log was asked. */
  verdict: Valid;
}

/** The reason why a call refuses to write, or can't use an anchor or a node. */
export class Failure extends Error {
  /** The check that was not passed. After "registry", the log gave no usable response, so try again. */
  readonly check: Check;
  /** The response by which a node refused the request. */
  readonly refusal: Refusal | null;
}

/** Colleagues still vouch for a file after `withdrawAll`, so the federation's readers trust it. */
export class StillTrusted extends Failure {
  /** Those that the call has logged. */
  readonly withdrawals: Withdrawn[];
  readonly still_standing: Said[];
}

/** The reason why `trusted` refuses a file. */
export class NotTrusted extends Error {
  readonly kind:
    | "outcome"
    // The file was signed under another name. It may be an old release in the place of a new one.
    | "renamed"
    // The statement says more than a caption, so it may say that the file is false. Ask for its `type`.
    | "not-plain";
  /** It is `trusted` unless `kind` is "outcome". */
  readonly outcome: Outcome;
  readonly doubt: Doubt | null;
  /** It has the reasons of withdrawals, and the words of findings. */
  readonly account: Account | null;
  /** The response by which a node refused the look-up of the file. */
  readonly refusal: Refusal | null;
}

/** A response with an error status, from a node or a proxy. An error that it causes has it as `refusal`. */
export interface Refusal {
  readonly status: number;
  /** The kind of problem, such as "allowance used up". A node's titles never change; other servers may give none. */
  readonly title: string | null;
  /** The delay in the header `Retry-After`, in seconds. */
  readonly retryAfter: number | null;
}

/** What a subject proof shows. It covers files attested by their own digest, not files inside manifests. */
interface Proven {
  sha256: string;
  checked: boolean;
  failed: Check | null;
  reason?: string;
  first_index: number | null;
  /** Number of attestations of the file. */
  entries: number | null;
  /** `true` if nobody attested the file; `null` if that is not proven either way. */
  absent: boolean | null;
  /** `true` if the proof shows no entry, and `as_of` is `null` or over an hour ago. The file may have been attested since. */
  stale: boolean;
  log_size: number | null;
  /** Nothing is known about later entries. */
  as_of: string | null;
  /** Those who vouch for `as_of`. */
  dated_by: DatedBy;
}

export interface ProofVerdict extends Proven {
  valid: boolean;
  origin?: string;
  batch_time: string | null;
  cosigners: string[];
}

/** A statement that can't be read. It may have confirmed the file, or disputed it. */
export interface Redacted {
  index: number;
  /** Index of the council's proven decision to erase it; `null` if this source withholds it. */
  decision: number | null;
  /** "erased by decision N", or "withheld: " and the source's words. */
  reason: string;
  /** Its signer's fingerprint, if it is erased. */
  fingerprint: string | null;
}

export interface Found extends Proven, Judgement {
  /** The proof, for `verifyProof` or `jurat verify --proof`. A published copy gives none. */
  proof: string | null;
  /** Whether `attestations` is proven to have all that the council has not erased. */
  complete: boolean;
  /** The oldest first. If `limit` cuts the list, strangers are left out before pinned keys. */
  attestations: { receipt: string; verdict: Verdict }[];
  /** The erased and withheld statements. Show them beside the others. */
  redacted: Redacted[];
  /** Only if the look-up failed: the response by which the node refused it. */
  refusal?: Refusal | null;
  /** Only if the look-up failed: whether the node gave no response, or a status of 500 or more. */
  outage?: boolean;
}

export interface Key {
  readonly name: string;
  readonly vkey: string;
  sign(message: Uint8Array): Uint8Array;
  /** Returns the content of a key file, sealed if there is a passphrase. */
  export(options?: { passphrase?: string }): Promise<string>;
}

/**
 * Returns the standing statement by which a pinned key vouches for a file or folder, and otherwise rejects with
 * `NotTrusted`. Given the same evidence, it says yes exactly when `jurat verify --strict` does; for a folder, give it
 * the newest manifest. Of one author's equally good statements it returns the current one, which may not be the receipt's.
 * `evidence` is one receipt, or a list, which may be empty if there is a `node`.
 */
export function trusted(
  file: Content | Folder,
  evidence: Text | Iterable<Evidence>,
  anchor: Text | Anchor,
  options?: Omit<VerifyOptions, "strangers">,
): Promise<Statement>;

/**
 * Like `trusted`, for pairs of a file and its evidence. Returns their number, or rejects with `NotAllTrusted`. An event's
 * file is its record. The call holds only one batch at a time, and goes on after a file that is not trusted. It stops if
 * no node responds, or after 10 000 such files. An anchor that can't be used is a `Failure`.
 */
export function trustedMany<T extends Content | Folder>(
  files: Iterable<readonly [T, Text | Iterable<Evidence>]> | AsyncIterable<readonly [T, Text | Iterable<Evidence>]>,
  anchor: Text | Anchor,
  options?: Omit<VerifyOptions, "strangers" | "manifest" | "name"> & {
    /** Gets every trusted file with its statement. */
    each?: (file: T, statement: Statement) => unknown;
  },
): Promise<number>;

/**
 * Checks a file against its receipt: who said what about it, in which log, and whether the organisations that the anchor
 * asks for stand behind it. The result is `valid` only for a trusted file. Works offline unless `node` is given. Rejects
 * only for an unreadable file, a malformed pin or an unknown option.
 */
export function verify(file: Content, receipt: Text, anchor: Text | Anchor, options?: VerifyOptions): Promise<Verdict>;

/** Gives the outcome for a file with any number of receipts, and returns the statement that decides. */
export function judge(
  file: Content,
  evidence: Iterable<Evidence>,
  anchor: Text | Anchor,
  options?: Omit<VerifyOptions, "manifest" | "strangers">,
): Promise<Ruling>;

/** Like `verify`, for everything in a folder. */
export function verifyFolder(
  entries: Iterable<FolderEntry>,
  manifest: Text | Blob,
  receipt: Text,
  anchor: Text | Anchor,
  options?: Omit<VerifyOptions, "manifest">,
): Promise<Verdict>;

/** Checks a proof of what a log has about a file, offline. */
export function verifyProof(
  file: Content,
  proof: Text,
  anchor: Text | Anchor,
  options?: NetworkOptions & Pick<Demands, "now">,
): Promise<ProofVerdict>;

/** Finds and verifies a file's attestations at a node or in a published copy. It judges up to 10 000, and by default returns 100. */
export function find(
  file: Content,
  log: Nodes,
  anchor: Text | Anchor,
  options?: Demands & { limit?: number },
): Promise<Found>;

/**
 * Signs a statement and has it logged. Rejects if it has a secret key in it, or unless the node gives a valid receipt.
 * If a look-up fails, nothing is logged, and the error's `check` is "registry". Trying again is harmless, but with
 * `private` it makes a new entry. Warns on the console unless the `status` is "stands".
 */
export function attest(
  file: Content,
  key: Key,
  node: Nodes,
  anchor: Text | Anchor,
  options?: AttestOptions,
): Promise<Attested>;
export function attest(
  event: AuditEvent,
  key: Key,
  node: Nodes,
  anchor: Text | Anchor,
  options?: NetworkOptions & Pick<AttestOptions, "type" | "predicate" | "caption">,
): Promise<AttestedEvent>;

/**
 * Logs files, digests and events in batches, and returns their number. `keep` gets each item that has a verified receipt,
 * in their order, and is awaited. The call holds only one batch at a time, and sends it once it has 1 000 items or the
 * input ends. It treats each file as a `routine` call of `attest` does.
 *
 * Rejects with `NotAllLogged` unless every item was logged. An item that is refused or unreadable doesn't stop the others.
 * An outage, a used-up quota or a false receipt stops the call after that batch. Repeating a call, also after a crash,
 * logs nothing twice except private files.
 */
export function attestMany<T extends Content | AuditEvent>(
  items: Iterable<T> | AsyncIterable<T>,
  key: Key,
  node: Nodes,
  anchor: Text | Anchor,
  keep: (logged: LoggedItem<T>) => unknown,
  options?: AttestManyOptions,
): Promise<number>;

/** Returns the id of the federation whose attestor a key is, or `null`. Only its attestors correct each other's captions. */
export function federationOf(
  vkey: string,
  node: Nodes,
  anchor: Text | Anchor,
  options?: NetworkOptions,
): Promise<string | null>;

/** Withdraws the statement in a receipt for good, with the key of its signer or of an admin of their federation. */
export function withdraw(
  receipt: Text,
  reason: string,
  key: Key,
  node: Nodes,
  anchor: Text | Anchor,
  options?: NetworkOptions,
): Promise<Withdrawn>;

/**
 * Withdraws each plain statement by this key that the log lists about a file, but not the one whose receipt is `keep`.
 * For a photo, that includes those about its other sizes, but no other photo that shares one: that gets a warning.
 * With `colleagues`, an admin withdraws those of the whole federation.
 * Returns the new withdrawals. Rejects with `StillTrusted` if the federation's readers still trust the file, and you
 * keep nothing. Rejects too if there never was such a statement, or if `colleagues` comes without an admin key. After a
 * failed look-up, it withdraws what it has found, and rejects with the `check` "registry": the same call then finishes
 * the job.
 */
export function withdrawAll(
  file: Content,
  reason: string,
  key: Key,
  node: Nodes,
  anchor: Text | Anchor,
  options?: NetworkOptions & { keep?: Text; colleagues?: boolean },
): Promise<Withdrawn[]>;

/** Reads a policy, or verifies a council's history from its genesis on. Throws if it is neither. */
export function readAnchor(anchor: Text | Anchor, options?: { network?: string }): Anchor;

/**
 * Requires a policy's outside witnesses on top of a history, in every epoch. Unlike the policy alone, the result proves
 * times and absence even for a log of one member. Throws unless the policy has the `log` lines and the group `council` of
 * one of the history's epochs, or no `log` lines. Writing doesn't check the witnesses, since a fresh receipt has none.
 */
export function requireWitnesses(history: Text | Anchor, policy: Text | Anchor): Anchor;

/**
 * The checkpoints that one log must extend. Nothing is stored for you: keep `String(memory)`, and give it as
 * `saved` in the next run. An anchor that requires witnesses needs a memory of its own, since their checkpoint lags.
 */
export class Memory {
  constructor(saved?: string);
  /**
   * Forgets the checkpoints, and stops counting earlier receipts. Call it only if the log's operator has told you that a
   * restore has lost entries: their withdrawals are lost too.
   */
  acceptLoss(): void;
  toString(): string;
}

/**
 * Holds every source to the checkpoints in a memory, and adds to it those of nodes and receipts. If a log doesn't extend
 * them, no file is trusted or vouched for on its word. A node that lags gets a few seconds to catch up.
 */
export function withMemory(anchor: Text | Anchor, memory: Memory): Anchor;

/** Returns the longer of two histories. Throws if they are of different networks, or conflict. */
export function updateAnchor(anchor: Text | Anchor, history: Text | Anchor): Anchor;

/** Gets a federation's attestors, to pin them. The list is the node's word, so name only nodes that you trust. */
export function fetchFederation(id: string, node: Nodes, options?: Options): Promise<Federation>;

export function generateKey(name: string): Key;

/** Reads a key file as `jurat keygen` writes it. */
export function readKey(file: Text, options?: { passphrase?: string }): Promise<Key>;

/** The fingerprint of a vkey, or of a public key in hex. */
export function fingerprint(key: string): string;

/** SHA-256 of a file's content in hex. */
export function digest(file: Content, options?: Options): Promise<string>;

/** The logs and witnesses of a policy, or of a history's last epoch. Throws if it is neither. */
export function describePolicy(policy: Text | Anchor): { origins: string[]; witnesses: string[]; fewest: number };

/**
 * The URL of a node or a published copy, or several of one log in the order that you prefer. All are asked for their
 * checkpoints. The question goes to the first, then to the first that has the largest, and to the next if that one fails.
 */
export type Nodes = string | URL | readonly (string | URL)[];
