//! Withdrawals of statements: how they are recognised, and what a log shows about them.

use std::collections::BTreeMap;

use jurat_crypto::{Digest, Vkey};
use jurat_log::{
    Attestation, Entry, Subject,
    internal::{Redaction, WITHDRAWAL_TYPE, key_and_payload},
    validate_attestation,
};
use jurat_trust::FederationId;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::statement::shortened;

/// The mark of a fact that a lying node could have invented.
pub(crate) const NODES_WORD: &str = " (the node's word)";

/// Advice for a question that a source leaves open.
pub(crate) const READ_ALL: &str = "'jurat verify --registry' reads the whole log";

/// A logged withdrawal. Anyone can log one, so it counts only once its signer is checked.
#[derive(Debug)]
pub(crate) struct Claim {
    pub(crate) index: u64,
    pub(crate) by: Vkey,
    pub(crate) subjects: Vec<Digest>,
    reason: Option<String>,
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

/// The positions of the withdrawals that were seen while reading a log, by subject.
#[derive(Debug, Default)]
pub(crate) struct SeenClaims {
    by_subject: BTreeMap<Digest, Vec<u64>>,
    /// The first withheld entry. It may be a withdrawal of anything, unlike an erased one.
    withheld: Option<u64>,
}

impl SeenClaims {
    /// Remembers an entry if it is a withdrawal.
    pub(crate) fn note(&mut self, index: u64, entry: &[u8]) {
        if Redaction::decode(entry).is_some_and(|redaction| redaction.decision().is_none()) {
            self.withheld.get_or_insert(index);
        }
        for subject in Claim::of_entry(index, entry).into_iter().flat_map(|claim| claim.subjects) {
            let indexes = self.by_subject.entry(subject).or_default();
            if let Err(place) = indexes.binary_search(&index) {
                indexes.insert(place, index);
            }
        }
    }

    pub(crate) fn about(&self, subject: &Digest) -> Vec<u64> {
        self.by_subject.get(subject).into_iter().flatten().copied().chain(self.withheld).collect()
    }
}

/// Whether a statement was withdrawn.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Status {
    NotWithdrawn,
    Withdrawn,
    #[default]
    Unknown,
}

/// The result of looking for a statement's withdrawal, as `--json` prints it.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Withdrawal {
    /// The result of the search.
    pub(crate) status: Status,
    /// The time up to which this is known.
    pub(crate) as_of: Option<String>,
    /// The size of the log at that time.
    pub(crate) log_size: Option<u64>,
    /// Number of withdrawals by keys that have no right to make one.
    pub(crate) ignored: u64,
    /// The withdrawal's place in the log.
    pub(crate) index: Option<u64>,
    /// Its signer.
    pub(crate) by: Option<String>,
    /// The signer's federation, if one of its admins withdrew the statement.
    pub(crate) federation: Option<FederationId>,
    /// The withdrawer's reason, or the reason why the status is unknown.
    pub(crate) reason: Option<String>,
    /// True if the status depends on a node's word about who is an admin. JSON has `attestor_key.proven`.
    #[serde(skip)]
    pub(crate) is_hearsay: bool,
}

impl Withdrawal {
    pub(crate) fn unknown(reason: &str) -> Self {
        Self { reason: Some(reason.into()), ..Self::default() }
    }

    pub(crate) fn describe(&self) -> String {
        let reason = shortened(self.reason.as_deref().unwrap_or("no reason given"));
        match self.status {
            Status::Unknown => format!("can't check whether it was withdrawn: {reason}"),
            Status::Withdrawn => {
                let by = self
                    .federation
                    .as_ref()
                    .map_or_else(|| "its signer".into(), |id| format!("an admin of {id}"));
                let source = if self.is_hearsay { NODES_WORD } else { "" };
                format!("WITHDRAWN by {by}{source} in entry {}: {reason}", self.index.unwrap_or_default())
            }
            Status::NotWithdrawn if self.is_hearsay => format!(
                "NOT PROVEN: withdrawals by other keys: {}; only the node says that none is by an admin of the \
                 signer's federation; {READ_ALL}",
                self.ignored
            ),
            Status::NotWithdrawn => {
                let as_of = self.as_of.as_ref().map(|time| format!(" as of {time},")).unwrap_or_default();
                let text = format!(
                    "not withdrawn{as_of} when the log had {} entries",
                    self.log_size.unwrap_or_default()
                );
                match self.ignored {
                    0 => text,
                    ignored => format!("{text}; withdrawals by other keys, which don't count: {ignored}"),
                }
            }
        }
    }
}
