//! The extent of a pack. A report can carry it without the feature `pack`.

use std::fmt;

use jurat_api::{RedactedEntry, counts};
use jurat_text::printable;
use serde::Serialize;

use crate::{
    Failure,
    rules::{dated_by::DatedBy, manifest::NOT_DISCOVERED},
};

/// Width of the column of labels, in characters.
pub(crate) const LABEL_WIDTH: usize = 13;

/// The extent of a pack, as `--json` prints it.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct PackScope {
    /// The number of files in the pack.
    pub files: usize,
    /// The number of statements about them.
    pub statements: usize,
    /// The log's origin.
    pub origin: String,
    /// The size of the log up to which the pack is complete.
    pub log_size: u64,
    /// The time at which the log had this size.
    pub as_of: Option<String>,
    /// Those who vouch for that time.
    pub dated_by: DatedBy,
    /// True if the pack has the records of its keys. Without them, it can't show a theft, or who is in a federation.
    pub has_keys: bool,
    /// The erased and withheld entries, if there are any. A withheld one makes the pack incomplete.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub redacted: Vec<RedactedEntry>,
}

impl PackScope {
    /// Returns false if an entry is withheld. Whoever makes a pack can claim that of any entry.
    pub fn is_complete(&self) -> bool {
        self.redacted.iter().all(|entry| entry.decision.is_some())
    }

    /// Like [`is_complete`](Self::is_complete), with the reason why such a pack can't be checked.
    pub fn check_complete(&self) -> Result<(), Failure> {
        if self.is_complete() {
            return Ok(());
        }
        Err(Failure::Incomplete(
            "it lacks withheld entries, which could say anything; get a pack from another node".into(),
        ))
    }
}

/// Describes the extent in indented lines, with control characters escaped.
impl fmt::Display for PackScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut write = |label: &str, value: &str| f.write_str(&line(label, value));
        write("files", &self.files.to_string())?;
        write("statements", &self.statements.to_string())?;
        for RedactedEntry { index, decision, reason, .. } in &self.redacted {
            let kind = if decision.is_some() { "" } else { "withheld: " };
            write("missing", &format!("entry {index} is {kind}{reason}"))?;
        }

        let extent = if self.is_complete() { "complete" } else { "INCOMPLETE" };
        let as_of = self.as_of.as_ref().map_or_default(|time| format!("as of {time}, "));
        write(extent, &format!("{as_of}when {} had {}", self.origin, counts::entries(self.log_size)))?;
        for (label, value) in self.dated_by.lines() {
            write(label, &value)?;
        }
        if !self.has_keys {
            write("NOT SHOWN", "whether a key was stolen, or whose it is: the pack has no records of keys")?;
        }
        write("scope", NOT_DISCOVERED)
    }
}

/// Formats a labelled line. No value can start another line.
pub(crate) fn line(label: &str, value: &str) -> String {
    format!("  {label:<LABEL_WIDTH$}{}\n", printable(value))
}
