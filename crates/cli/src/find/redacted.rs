//! Results of a search whose entries are erased or withheld.

use jurat_log::internal::Redaction;
use jurat_server::internal::RedactedEntry;
use serde::Serialize;

use crate::{log_source::redactions::withheld_warning, names::printable, output::Output};

/// A missing entry, as `--json` prints it.
#[derive(Serialize)]
struct Shown {
    #[serde(flatten)]
    entry: RedactedEntry,
    /// The entry's leaf hash.
    leaf_hash: String,
    /// One of `withheld` or `erased`.
    kind: &'static str,
}

/// Prints a stand-in that matches. Any other withheld entry gets a warning, since only the source says what it is.
pub(super) fn report(redaction: &Redaction, matches: bool, output: Output) {
    let is_erased = redaction.decision().is_some();
    if matches {
        let shown = Shown {
            entry: redaction.into(),
            leaf_hash: redaction.tombstone.leaf_hash.to_string(),
            kind: if is_erased { "erased" } else { "withheld" },
        };
        output.result(&shown, || printable(&format!("{:>8}  {}", shown.entry.index, redaction.cause)));
    } else if !is_erased {
        output.complain(&withheld_warning(redaction));
    }
}
