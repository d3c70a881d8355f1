//! One result of a search: who signed, what they said, and what became of it.

use std::fmt;

use jurat_api::{
    log_json::{FoundAttestation, FoundSubject},
    time::parse_rfc3339,
};
use jurat_crypto::Vkey;
use jurat_log::{Attestation, Entry, Subject, UnixMillis, fingerprint, validate_attestation};
use jurat_text::printable;
use serde::Serialize;
use serde_json::value::RawValue;

use super::Found;
use crate::{
    Failure, PLAIN_TYPE, Statement,
    rules::{
        keys::attestor_key::AttestorKey,
        statement::{claim, claim_in_words, predicate_json},
        withdrawal::{Withdrawal, WithdrawalStatus},
    },
    source::lookup::Lookup,
};

/// Time by which a primary can backdate a batch, in milliseconds: the allowed skew and the longest default timeout.
const MAX_BACKDATING: u64 = 90_000;

/// A statement that a search found. It is serialised as `jurat find --json` prints it.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Listing {
    /// The entry's place in the log.
    index: u64,
    /// Its leaf hash, which names its receipt at `/api/v1/receipts/`.
    leaf_hash: String,
    /// Always `attestation`.
    kind: &'static str,
    /// The attestor's vkey.
    #[serde(serialize_with = "as_text")]
    #[cfg_attr(feature = "schema", schemars(with = "String"))]
    attestor: Vkey,
    /// The [fingerprint](formats.md#withdrawals) of the attestor's key.
    fingerprint: String,
    /// Time at which the council ordered it; absent with `--log`, since only nodes know it.
    #[serde(skip_serializing_if = "Option::is_none")]
    batch_time: Option<String>,
    /// URI of the kind of claim.
    predicate_type: Option<String>,
    /// The claim itself; null if there is none.
    predicate: Option<Box<RawValue>>,
    /// The files that it is about.
    subjects: Vec<FoundSubject>,
    /// The standing of the attestor's key, if the source is a member; absent with `--follow`.
    #[serde(skip_serializing_if = "Option::is_none")]
    attestor_key: Option<AttestorKey>,
    /// Whether the statement was withdrawn; absent with `--follow`.
    #[serde(skip_serializing_if = "Option::is_none")]
    withdrawal: Option<Withdrawal>,
    /// True if the entry could not be read from the log, so that the node may have invented it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unconfirmed: bool,
    #[serde(skip)]
    attestation: Option<Attestation>,
}

fn as_text<S: serde::Serializer>(vkey: &Vkey, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(vkey)
}

impl Listing {
    /// Its place in the log.
    pub const fn index(&self) -> u64 {
        self.index
    }

    /// The statement, unless only a node says that the entry exists.
    pub fn statement(&self) -> Option<Statement> {
        Some(Statement::of_entry(self.index, self.attestation.clone()?))
    }

    /// Whether the statement was withdrawn, if that is known. A [`Watch`](crate::Watch) doesn't look.
    pub fn is_withdrawn(&self) -> Option<bool> {
        match self.withdrawal.as_ref()?.status {
            WithdrawalStatus::Withdrawn => Some(true),
            WithdrawalStatus::NotWithdrawn => Some(false),
            WithdrawalStatus::Unknown => None,
        }
    }

    /// Returns true if the log itself shows whether the statement was withdrawn.
    pub(crate) fn has_proven_status(&self) -> bool {
        self.withdrawal
            .as_ref()
            .is_some_and(|found| found.status != WithdrawalStatus::Unknown && !found.is_hearsay)
    }

    pub(super) const fn is_confirmed(&self) -> bool {
        !self.unconfirmed
    }

    /// Describes an entry by itself.
    pub(crate) fn of_entry(index: u64, attestation: &Attestation) -> Self {
        let statement = validate_attestation(attestation).ok();
        let subject = |subject: &Subject| FoundSubject {
            name: subject.name().map(Into::into),
            sha256: subject.sha256().map(|digest| digest.to_string()),
        };
        Self {
            index,
            leaf_hash: Entry::Attestation(attestation.clone()).leaf_hash().to_string(),
            kind: "attestation",
            attestor: attestation.attestor().clone(),
            fingerprint: fingerprint(attestation.attestor().key()),
            batch_time: None,
            predicate_type: statement.as_ref().map(|statement| statement.predicate_type().into()),
            predicate: statement.as_ref().and_then(jurat_log::Statement::predicate).and_then(predicate_json),
            subjects: statement.iter().flat_map(jurat_log::Statement::subjects).map(subject).collect(),
            attestor_key: None,
            withdrawal: None,
            unconfirmed: false,
            attestation: Some(attestation.clone()),
        }
    }

    /// Describes a node's result whose entry can't be read, for the given reason.
    pub(super) fn unconfirmed(found: FoundAttestation, reason: &str) -> Result<Self, Failure> {
        let attestor: Vkey = found.attestor.parse().map_err(Failure::bad_response)?;
        Ok(Self {
            index: found.index,
            leaf_hash: found.leaf_hash,
            kind: "attestation",
            fingerprint: fingerprint(attestor.key()),
            attestor,
            batch_time: Some(found.batch_time),
            predicate_type: Some(found.predicate_type),
            predicate: None,
            subjects: found.subjects,
            attestor_key: None,
            withdrawal: Some(Withdrawal::unknown(reason)),
            unconfirmed: true,
            attestation: None,
        })
    }

    /// Describes an entry with its withdrawal and the standing of its key.
    pub(crate) fn looked_up(
        index: u64,
        attestation: &Attestation,
        batch_time: Option<String>,
        lookup: &Lookup,
    ) -> Self {
        let time = batch_time.as_deref().and_then(parse_rfc3339);
        let existed_by = time.map(|time| UnixMillis(time.saturating_add(MAX_BACKDATING)));
        Self {
            batch_time,
            attestor_key: lookup.standing(attestation.attestor().key(), index, existed_by),
            withdrawal: Some(lookup.withdrawal(attestation)),
            ..Self::of_entry(index, attestation)
        }
    }
}

impl From<Listing> for Found {
    fn from(listing: Listing) -> Self {
        Self::Statement(Box::new(listing))
    }
}

/// Describes the statement on one line, with control characters escaped. The log's facts come before all text that the
/// signer chose, which therefore can't imitate them. With `{:#}`, a finding or caption is in words instead of JSON.
impl fmt::Display for Listing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let withdrawal = self.withdrawal.iter().filter(|withdrawal| {
            withdrawal.status != WithdrawalStatus::NotWithdrawn || withdrawal.is_hearsay
        });
        let notes =
            self.attestor_key.iter().flat_map(AttestorKey::notes).chain(withdrawal.map(Withdrawal::describe));
        // Without a name, only the digest tells a monitor which file was signed.
        let name = |FoundSubject { name, sha256 }: &FoundSubject| match (name, sha256) {
            (Some(name), _) => name.clone(),
            (None, Some(digest)) => format!("(unnamed) sha256:{digest}"),
            (None, None) => "(unnamed)".into(),
        };
        let names: Vec<String> = self.subjects.iter().map(name).collect();

        let mut cells = vec![format!("{:>8}", self.index)];
        if self.unconfirmed {
            cells.push("[NOT CONFIRMED: only the node says that this entry exists]".into());
        }
        cells.extend(self.batch_time.clone());
        cells.push(self.fingerprint.clone());
        // A withdrawer's reason could otherwise close its note and open another.
        cells.extend(notes.map(|note| format!("[{}]", note.replace('[', "(").replace(']', ")"))));
        cells.push(format!("\"{}\"", self.attestor.name()));
        cells.push(names.join(", "));
        cells.extend(self.predicate_type.clone().filter(|kind| kind != PLAIN_TYPE));
        let describe = if f.alternate() { claim_in_words } else { claim };
        cells.extend(self.predicate.as_ref().and_then(|predicate| describe(predicate.get(), &self.attestor)));
        f.write_str(&printable(&cells.join("  ")))
    }
}
