//! The keys that sign in one name, as a pass over the log learns them.

use std::{collections::BTreeSet, fmt};

use jurat_api::time::rfc3339;
use jurat_council::standing::standing_in;
use jurat_crypto::VerifyingKey;
use jurat_log::{Attestation, Entry, Redaction, fingerprint, is_attestation, key_and_payload};
use jurat_trust::{Act, FederationId, KeyBytes, Operation, OrderedTime, SignedOperation, standing::Standing};
use serde::Serialize;

use jurat_text::printable;

/// The name in which entries are signed.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Watched {
    /// A key, and the keys that replace it.
    Key(VerifyingKey),
    /// All keys of a federation, each from its enrolment on.
    Federation(FederationId),
}

/// A change of a watched key. It is serialised as `jurat find --follow --json` prints it.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct KeyChange {
    /// The place in the log of the entry that shows it.
    index: u64,
    /// Always `key`.
    kind: &'static str,
    /// One of `added`, `replaced`, `retired` or `revoked`.
    change: &'static str,
    /// The [fingerprint](formats.md#withdrawals) of the key.
    fingerprint: String,
    /// The federation that made the change; null if the key revoked itself.
    federation: Option<FederationId>,
    /// The fingerprint of the key that replaced it, which is watched from then on.
    #[serde(skip_serializing_if = "Option::is_none")]
    successor: Option<String>,
    /// The end of the grace period that was asked for, in RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    works_until: Option<String>,
    /// The revoker's claim of when the key was stolen, in RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    stolen_since: Option<String>,
}

/// An entry that concerns the watched keys.
pub(super) enum Concern {
    Statement(Attestation),
    /// A stand-in for an erased entry of theirs, or for a withheld entry, which may be anyone's.
    Missing(Redaction),
    /// An operation on the registry that one of them signed.
    Operation,
    Change(KeyChange),
}

/// The keys that sign in a watched name, up to some entry.
pub(super) struct KeySet {
    pub(super) watched: Watched,
    pub(super) keys: BTreeSet<KeyBytes>,
}

impl KeySet {
    /// Returns the keys before the log's first entry.
    pub(super) fn new(watched: Watched) -> Self {
        Self { keys: watched.key().map(KeyBytes::from).into_iter().collect(), watched }
    }

    /// Reads the log's next entry, and reports how it concerns the keys.
    pub(super) fn read(&mut self, index: u64, entry: &[u8], mut report: impl FnMut(Concern)) {
        if let Some(redaction) = Redaction::decode(entry) {
            if redaction.decision().is_none() || self.keys.contains(&KeyBytes(redaction.tombstone.signer)) {
                report(Concern::Missing(redaction));
            }
        } else if is_attestation(entry) {
            if key_and_payload(entry).is_some_and(|(signer, _)| self.keys.contains(&KeyBytes(*signer)))
                && let Ok(Entry::Attestation(attestation)) = Entry::decode(entry)
            {
                report(Concern::Statement(attestation));
            }
        } else if let Some(Standing::Key(record)) = standing_in(entry) {
            // Only records show the keys of founders, and those of a recovery.
            if let Some((federation, _)) = record.holder.filter(|(id, _)| self.watched.is(id))
                && let Ok(key) = VerifyingKey::from_bytes(record.key.0)
                && self.keys.insert(record.key)
            {
                report(Concern::Change(KeyChange::new(index, "added", &key, Some(federation))));
            }
        } else if let Ok(Entry::RegistryOperation(operation)) = Entry::decode(entry)
            && let Ok(signed) = SignedOperation::decode(operation.as_bytes())
        {
            if self.watched.key().is_some() && signed.signers().iter().any(|key| self.has(key)) {
                report(Concern::Operation);
            }
            self.apply(index, signed.operation()).into_iter().map(Concern::Change).for_each(report);
        }
    }

    /// Returns a complaint if the log has shown no key. A mistyped federation would otherwise seem to have signed nothing.
    pub(super) fn lack(&self) -> Option<String> {
        self.keys.is_empty().then(|| format!("the log shows no key of a federation {}", self.watched))
    }

    fn has(&self, key: &VerifyingKey) -> bool {
        self.keys.contains(&key.into())
    }

    /// Follows an operation that took effect. Operations, unlike records, exist under all versions of the rules.
    fn apply(&mut self, index: u64, operation: &Operation) -> Vec<KeyChange> {
        let federation = operation.as_self_revocation().is_none().then(|| operation.federation.clone());
        let is_ours = federation.as_ref().is_some_and(|id| self.watched.is(id));
        let change = |what, key: &VerifyingKey| KeyChange::new(index, what, key, federation.clone());
        let time = |time: OrderedTime| (time.0 > 0).then(|| rfc3339(time.0));

        match &operation.act {
            Act::AddAttestors { keys } | Act::ChangeKeys { add: keys, .. } => {
                let added: Vec<_> = keys.iter().filter(|key| is_ours || self.has(key)).collect();
                self.keys.extend(added.iter().copied().map(KeyBytes::from));
                added.into_iter().map(|key| change("added", key)).collect()
            }
            Act::RotateKey(rotation) if is_ours || self.has(&rotation.old) => {
                self.keys.insert((&rotation.new).into());
                let (successor, works_until) = (Some(fingerprint(&rotation.new)), time(rotation.grace_until));
                vec![KeyChange { successor, works_until, ..change("replaced", &rotation.old) }]
            }
            Act::RevokeKey { key, terms } if is_ours || self.has(key) => {
                vec![if terms.stolen_since().is_some() || federation.is_none() {
                    KeyChange { stolen_since: terms.stolen_since().and_then(time), ..change("revoked", key) }
                } else {
                    KeyChange { works_until: terms.grace_until().and_then(time), ..change("retired", key) }
                }]
            }
            _ => Vec::new(),
        }
    }
}

impl Watched {
    pub(super) const fn key(&self) -> Option<&VerifyingKey> {
        if let Self::Key(key) = self { Some(key) } else { None }
    }

    fn is(&self, federation: &FederationId) -> bool {
        matches!(self, Self::Federation(id) if id == federation)
    }
}

impl From<&VerifyingKey> for Watched {
    fn from(key: &VerifyingKey) -> Self {
        Self::Key(*key)
    }
}

impl From<FederationId> for Watched {
    fn from(federation: FederationId) -> Self {
        Self::Federation(federation)
    }
}

/// A key's fingerprint, or a federation's id.
impl fmt::Display for Watched {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(key) => f.write_str(&fingerprint(key)),
            Self::Federation(id) => f.write_str(id.as_str()),
        }
    }
}

impl KeyChange {
    fn new(index: u64, change: &'static str, key: &VerifyingKey, federation: Option<FederationId>) -> Self {
        Self {
            index,
            kind: "key",
            change,
            fingerprint: fingerprint(key),
            federation,
            successor: None,
            works_until: None,
            stolen_since: None,
        }
    }

    /// The place in the log of the entry that shows the change.
    pub const fn index(&self) -> u64 {
        self.index
    }
}

/// Describes the change on one line, with control characters escaped.
impl fmt::Display for KeyChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match (&self.successor, &self.federation) {
            (Some(successor), _) => format!("replaced by {successor}"),
            (None, Some(federation)) => format!("{} by {federation}", self.change),
            (None, None) => "revoked by a holder of the key".into(),
        };
        let until = self.works_until.iter().map(|time| format!("; works until {time}"));
        let since = self.stolen_since.iter().map(|time| format!("; said to be stolen since {time}"));
        let times: String = until.chain(since).collect();
        write!(f, "{:>8}  {}  [KEY {}{times}]", self.index, self.fingerprint, printable(&what))
    }
}
