//! Withdrawals of statements: how they are recognised, and what a log shows about them.

use std::collections::{BTreeMap, BTreeSet};

use jurat_api::counts;
use jurat_crypto::{Digest, Vkey};
use jurat_log::{
    Attestation, Entry, Receipt, Redaction, SearchTerm, Subject, Tombstone, WITHDRAWAL_TYPE, key_and_payload,
    validate_attestation,
};
use jurat_trust::FederationId;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::{
    Failure,
    rules::{advice::Advice, anchor::checkpoint, statement::shortened},
    source::lookup::Lookup,
};

/// The mark of a fact that a lying node could have invented.
pub(crate) const NODES_WORD: &str = " (the node's word)";

/// A logged withdrawal. Anyone can log one, so it counts only once its signer is checked.
#[derive(Debug)]
pub(crate) struct Claim {
    pub index: u64,
    pub by: Vkey,
    pub subjects: Vec<Digest>,
    pub reason: Option<String>,
}

impl Claim {
    /// Reads an attestation as a withdrawal, if it is one.
    pub(crate) fn of(index: u64, attestation: &Attestation) -> Option<Self> {
        let statement = validate_attestation(attestation).ok()?;
        (statement.predicate_type() == WITHDRAWAL_TYPE).then(|| Self {
            index,
            by: attestation.attestor().clone(),
            subjects: statement.subjects().iter().filter_map(Subject::sha256).collect(),
            reason: statement.predicate().and_then(reason_in),
        })
    }

    /// Returns the result for a statement against which this claim counts.
    pub(crate) fn upheld(self, federation: Option<FederationId>) -> Withdrawal {
        Withdrawal {
            status: Status::Withdrawn,
            index: Some(self.index),
            by: Some(self.by.to_string()),
            federation,
            reason: self.reason,
            ..Withdrawal::default()
        }
    }

    /// Reads an encoded entry as a withdrawal. A text search rules out most entries without parsing them.
    fn of_entry(index: u64, entry: &[u8]) -> Option<Self> {
        let (_, payload) = key_and_payload(entry)?;
        let text = str::from_utf8(payload).ok()?;
        // JSON may spell the type with escapes.
        if !text.contains(WITHDRAWAL_TYPE) && !text.contains("\\u00") {
            return None;
        }
        let Ok(Entry::Attestation(attestation)) = Entry::decode(entry) else { return None };
        Self::of(index, &attestation)
    }
}

fn reason_in(predicate: &str) -> Option<String> {
    let members: BTreeMap<String, &RawValue> = serde_json::from_str(predicate).ok()?;
    serde_json::from_str(members.get("reason")?.get()).ok()
}

/// The positions of the entries that were noted while reading a log, by subject.
#[derive(Debug, Clone, Default)]
pub struct Seen {
    /// The first bytes of a subject, with an entry about it. Readers compare the whole subject with the entry.
    entries: BTreeSet<([u8; 8], u64)>,
    erased: Vec<Tombstone>,
    /// The first withheld entry. It may be about anything, unlike an erased one.
    withheld: Option<u64>,
}

impl Seen {
    /// Remembers an entry if it is a withdrawal, or may be one.
    pub fn note(&mut self, index: u64, entry: &[u8]) {
        if Redaction::decode(entry).is_some_and(|redaction| redaction.decision().is_none()) {
            self.withheld.get_or_insert(index);
        }
        let subjects = Claim::of_entry(index, entry).into_iter().flat_map(|claim| claim.subjects);
        self.entries.extend(subjects.map(|subject| (start_of(&subject), index)));
    }

    /// Remembers a statement of any type. Unlike [`note`](Self::note), this parses every entry.
    pub(crate) fn note_any(&mut self, index: u64, entry: &[u8]) {
        match Redaction::decode(entry) {
            Some(erased) if erased.decision().is_some() => self.erased.push(erased.tombstone),
            Some(_) => self.withheld = self.withheld.or(Some(index)),
            None => {
                for term in SearchTerm::of_entry(entry) {
                    if let SearchTerm::Subject(subject) = term {
                        self.entries.insert((start_of(&subject), index));
                    }
                }
            }
        }
    }

    pub(crate) const fn has_withheld(&self) -> bool {
        self.withheld.is_some()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.erased.is_empty() && self.withheld.is_none()
    }

    /// Returns the entries that may be about a subject.
    pub fn about(&self, subject: &Digest) -> Vec<u64> {
        let start = start_of(subject);
        let served = self.entries.range((start, 0)..=(start, u64::MAX)).map(|(_, index)| *index);
        let erased = self.erased.iter().filter(|erased| erased.has(SearchTerm::Subject(*subject)));
        served.chain(erased.map(|erased| erased.index.value())).chain(self.withheld).collect()
    }
}

fn start_of(subject: &Digest) -> [u8; 8] {
    subject.as_bytes().first_chunk().copied().unwrap_or_default()
}

/// Whether a statement was withdrawn.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    NotWithdrawn,
    Withdrawn,
    #[default]
    Unknown,
}

/// The result of looking for a statement's withdrawal, as `--json` prints it.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Withdrawal {
    /// The result of the search.
    pub status: Status,
    /// The time up to which this is known.
    pub as_of: Option<String>,
    /// The size of the log at that time.
    pub log_size: Option<u64>,
    /// Number of withdrawals by keys that have no right to make one.
    pub ignored: u64,
    /// The withdrawal's place in the log.
    pub index: Option<u64>,
    /// Its signer.
    pub by: Option<String>,
    /// The signer's federation, if one of its admins withdrew the statement.
    pub federation: Option<FederationId>,
    /// The withdrawer's reason, or the reason why the status is unknown.
    pub reason: Option<String>,
    /// True if the status depends on a node's word about who is an admin. JSON has `attestor_key.proven`.
    #[serde(skip)]
    pub is_hearsay: bool,
}

impl Withdrawal {
    pub fn unknown(reason: &str) -> Self {
        Self { reason: Some(reason.into()), ..Self::default() }
    }

    /// Says who withdrew the statement, and where.
    pub(crate) fn withdrawer(&self) -> String {
        let by =
            self.federation.as_ref().map_or_else(|| "its signer".into(), |id| format!("an admin of {id}"));
        let source = if self.is_hearsay { NODES_WORD } else { "" };
        format!("WITHDRAWN by {by}{source} in entry {}", self.index.unwrap_or_default())
    }

    pub fn describe(&self) -> String {
        let reason = shortened(self.reason.as_deref().unwrap_or("no reason given"));
        match self.status {
            Status::Unknown => format!("can't check whether it was withdrawn: {reason}"),
            Status::Withdrawn => format!("{}: {reason}", self.withdrawer()),
            Status::NotWithdrawn if self.is_hearsay => format!(
                "NOT PROVEN: withdrawals by other keys: {}; only the node says that none is by an admin of the \
                 signer's federation; {}",
                self.ignored,
                Advice::Replay
            ),
            Status::NotWithdrawn => {
                let as_of = self.as_of.as_ref().map_or_default(|time| format!(" as of {time},"));
                let text = format!(
                    "not withdrawn{as_of} when the log had {}",
                    counts::entries(self.log_size.unwrap_or_default())
                );
                match self.ignored {
                    0 => text,
                    ignored => format!("{text}; withdrawals by other keys, which don't count: {ignored}"),
                }
            }
        }
    }
}

/// Refuses a withdrawal that readers would ignore. The log itself accepts any.
pub fn check_withdrawable(
    receipt: &Receipt,
    statement: &Attestation,
    by: &Vkey,
    lookup: &Lookup,
) -> Result<(), Failure> {
    if Claim::of(receipt.index().value(), statement).is_some() {
        return Err(Failure::False(
            "a withdrawal is final: attest the file again, with another predicate".into(),
        ));
    }
    if statement.verify_signature().is_err() {
        return Err(Failure::False(
            "the attestor's signature does not verify: the receipt was altered".into(),
        ));
    }

    let origin = lookup.log.checkpoint.origin();
    if checkpoint(receipt.checkpoint()).is_none_or(|checkpoint| checkpoint.origin() != origin) {
        return Err(Failure::False(format!("the receipt does not belong to this node's log, {origin}")));
    }

    let signer = statement.attestor();
    if by.key() == signer.key() {
        return Ok(());
    }
    match lookup.administers(by.key(), signer.key()) {
        Ok(Some(_)) => Ok(()),
        Ok(None) => {
            Err(Failure::False(format!("only {signer} or an admin of its federation can withdraw this")))
        }
        Err(_) => Err(Failure::Unreachable(
            "the node can't say whether this is an admin's key: ask a member".into(),
        )),
    }
}
