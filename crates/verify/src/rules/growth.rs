//! Receipts from the time when one operator kept a log that has grown into a council.
//!
//! That operator can still sign any checkpoint for those days. Only a checkpoint of the council proves that an early
//! entry is in the true history, or that nothing was logged later.

use jurat_api::time::rfc3339_seconds;
use jurat_log::{Checkpoint, TreeSize};

use crate::rules::{anchor::Anchor, answers::Answers, report::Report};

impl Anchor {
    /// Returns the name of the operator who alone signed a checkpoint, if the log has grown into a council since.
    pub fn sole_operator(&self, checkpoint: &Checkpoint) -> Option<&str> {
        Some(self.history()?.sole_operator(checkpoint.size())?.member.name.as_str())
    }

    /// Returns the name of the operator who alone logged an entry, if the log has grown into a council since.
    pub(crate) fn sole_operator_at(&self, index: u64) -> Option<&str> {
        Some(self.history()?.sole_operator(TreeSize::new(index.checked_add(1)?).ok()?)?.member.name.as_str())
    }
}

impl Report {
    /// Says for people who vouches for a receipt of the solo log.
    pub fn vouchers(&self) -> Option<String> {
        Some(vouchers(self.sole_operator.as_ref()?, self.council_since.as_deref()))
    }
}

/// Those who vouch for an entry of the solo log that was found in the council's log.
#[derive(Debug, Clone)]
pub(crate) struct Early {
    pub(crate) operator: String,
    /// The time since which the council vouches for the entry, in RFC 3339.
    pub(crate) council_since: String,
}

impl Early {
    /// Returns `None` for a later entry, and if the answers don't prove when the council took over.
    pub(crate) fn of(index: u64, answers: &dyn Answers, anchor: &Anchor) -> Option<Self> {
        let operator = anchor.sole_operator_at(index)?.into();
        let council_since = rfc3339_seconds(answers.council_since(anchor)?.0 / 1000);
        Some(Self { operator, council_since })
    }
}

pub(crate) fn vouchers(operator: &str, council_since: Option<&str>) -> String {
    match council_since {
        Some(time) => format!("{operator} alone for its date; the council for the entry, since {time}"),
        None => format!(
            "ONE OPERATOR, {operator}: the receipt is older than the council, which has not confirmed it"
        ),
    }
}
