//! Results of a search whose entries are erased or withheld.

use std::fmt;

use jurat_api::RedactedEntry;
use jurat_log::Redaction;
use jurat_text::printable;
use serde::Serialize;

use super::{Found, Warning};
use crate::rules::answers::withheld_warning;

/// An entry that is erased or withheld. It is serialised as `jurat find --json` prints it.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Missing {
    #[serde(flatten)]
    entry: RedactedEntry,
    /// The entry's leaf hash.
    leaf_hash: String,
    /// One of `withheld` or `erased`.
    kind: &'static str,
    #[serde(skip)]
    cause: String,
}

impl Missing {
    pub(crate) fn of(redaction: &Redaction) -> Self {
        Self {
            entry: redaction.into(),
            leaf_hash: redaction.tombstone.leaf_hash.to_string(),
            kind: if redaction.decision().is_some() { "erased" } else { "withheld" },
            cause: redaction.cause.to_string(),
        }
    }

    /// Its place in the log.
    pub const fn index(&self) -> u64 {
        self.entry.index
    }

    /// True if the council has provably erased it. Otherwise the source withholds it, and it could be anyone's.
    pub const fn is_erased(&self) -> bool {
        self.entry.decision.is_some()
    }
}

/// Describes the entry on one line, with control characters escaped.
impl fmt::Display for Missing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>8}  {}", self.entry.index, printable(&self.cause))
    }
}

/// Warns of a withheld entry that seems not to match, since only the source says what it is.
pub(super) fn warn_if_withheld(redaction: &Redaction, report: &mut dyn FnMut(Found)) {
    if redaction.decision().is_none() {
        report(Found::Warning(Warning::Incomplete(withheld_warning(redaction))));
    }
}
