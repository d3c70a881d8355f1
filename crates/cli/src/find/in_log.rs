//! Search for attestations in the files of a log, without a node.

use std::ffi::OsStr;

use jurat_verify::internal::Lookup;

use super::{Arguments, Listed, What, redacted, row::Row};
use crate::{
    Failure,
    log_source::{source, warn_if_stale},
    output::Output,
};

/// Prints the matching entries of a log.
pub(super) fn run(
    arguments: &Arguments,
    place: &OsStr,
    what: &What,
    output: Output,
) -> Result<Listed, Failure> {
    let anchor = arguments.anchor(place)?;
    let mut lookup = Lookup::of_log(source(place)?, anchor.as_ref())?;
    warn_if_stale(&lookup, output);

    let matches = what.search(&mut lookup, arguments.limit)?;
    for (index, attestation) in &matches.entries {
        Row::looked_up(*index, attestation, None, &lookup).print(output);
    }
    let has_gap = matches.redacted.iter().any(|redaction| redaction.decision().is_none());
    let mut listed = Listed { shown: matches.entries.len(), is_cut: matches.is_cut, has_gap };
    for redaction in &matches.redacted {
        let is_match = what.matches_redacted(redaction);
        if is_match && listed.shown == arguments.limit {
            listed.is_cut = true;
            continue;
        }
        redacted::report(redaction, is_match, output);
        listed.shown += usize::from(is_match);
    }
    Ok(listed)
}
