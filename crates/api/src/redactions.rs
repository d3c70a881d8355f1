//! Entries that a node does not serve.

use jurat_log::{LeafIndex, Redaction, redaction::Cause};
use serde::{Deserialize, Serialize};

/// An entry that is not served, as JSON.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RedactedEntry {
    /// Index of the entry.
    pub index: u64,
    /// Index of the decision that erased the entry; null if it is only withheld.
    pub decision: Option<u64>,
    /// The operator's reason, or "erased by decision N".
    pub reason: String,
    /// Name of the node that withholds the entry, in lists of all redactions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
}

/// The public list of the entries that are not served.
#[derive(Default, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RedactionList {
    /// The entries, by ascending index.
    pub redacted: Vec<RedactedEntry>,
}

impl From<&Redaction> for RedactedEntry {
    fn from(redaction: &Redaction) -> Self {
        let index = redaction.tombstone.index;
        match &redaction.cause {
            Cause::Erased { decision, .. } => Self::erased(index, *decision),
            Cause::Withheld(reason) => {
                Self { index: index.value(), decision: None, reason: reason.clone(), by: None }
            }
        }
    }
}

impl RedactedEntry {
    /// Describes an entry that a decision erased.
    pub fn erased(index: LeafIndex, decision: LeafIndex) -> Self {
        let reason = format!("erased by decision {decision}");
        Self { index: index.value(), decision: Some(decision.value()), reason, by: None }
    }
}
