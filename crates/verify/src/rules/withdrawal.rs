//! Withdrawals of statements: how they are recognised, and what a log shows about them.

use std::collections::BTreeMap;

use jurat_api::counts;
use jurat_crypto::{Digest, Vkey};
use jurat_log::{Attestation, Entry, Subject, WITHDRAWAL_TYPE, key_and_payload, validate_attestation};
use jurat_trust::FederationId;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::rules::{advice::Advice, statement::shortened};

/// The mark of a fact that a lying node could have invented.
pub(crate) const NODES_WORD: &str = " (the node's word)";

/// A logged withdrawal. Anyone can log one, so it counts only once its signer is checked.
#[derive(Debug)]
pub(crate) struct LoggedWithdrawal {
    pub index: u64,
    pub by: Vkey,
    pub subjects: Vec<Digest>,
    pub reason: Option<String>,
}

impl LoggedWithdrawal {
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
            status: WithdrawalStatus::Withdrawn,
            index: Some(self.index),
            by: Some(self.by.to_string()),
            federation,
            reason: self.reason,
            ..Withdrawal::default()
        }
    }

    /// Reads an encoded entry as a withdrawal. A text search rules out most entries without parsing them.
    pub(crate) fn of_entry(index: u64, entry: &[u8]) -> Option<Self> {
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

/// Whether a statement was withdrawn.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum WithdrawalStatus {
    /// The log has no withdrawal that counts.
    NotWithdrawn,
    /// The signer or an admin of their federation has withdrawn it.
    Withdrawn,
    /// The source has failed, or may have left a withdrawal out.
    #[default]
    Unknown,
}

/// The result of looking for a statement's withdrawal, as `--json` prints it.
#[derive(Debug, Clone, Default, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Withdrawal {
    /// The result of the search.
    pub status: WithdrawalStatus,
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
    pub(crate) fn unknown(reason: &str) -> Self {
        Self { reason: Some(reason.into()), ..Self::default() }
    }

    /// Says who withdrew the statement, and where.
    pub(crate) fn withdrawer(&self) -> String {
        let by =
            self.federation.as_ref().map_or_else(|| "its signer".into(), |id| format!("an admin of {id}"));
        let source = if self.is_hearsay { NODES_WORD } else { "" };
        format!("WITHDRAWN by {by}{source} in entry {}", self.index.unwrap_or_default())
    }

    /// Describes the result for people.
    pub fn describe(&self) -> String {
        let reason = shortened(self.reason.as_deref().unwrap_or("no reason given"));
        match self.status {
            WithdrawalStatus::Unknown => format!("can't check whether it was withdrawn: {reason}"),
            WithdrawalStatus::Withdrawn => format!("{}: {reason}", self.withdrawer()),
            WithdrawalStatus::NotWithdrawn if self.is_hearsay => format!(
                "NOT PROVEN: withdrawals by other keys: {}; only the node says that none is by an admin of the \
                 signer's federation; {}",
                self.ignored,
                Advice::Replay
            ),
            WithdrawalStatus::NotWithdrawn => {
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
