//! Output of the verdicts on a pack: one on its completeness, then those on its files.

use std::path::Path;

use jurat_api::internal::RedactedEntry;
use jurat_verify::{
    Verifier,
    internal::{
        PackScope, Report,
        pack::{INCOMPLETE, Pack},
    },
};

use super::{lines::line, printing::Printer};
use crate::{Failure, manifest::NOT_DISCOVERED, names};

/// Checks a pack against the reader's anchor.
pub(super) fn judge(path: &Path, verifier: &Verifier, printer: &mut Printer<'_>) {
    let pack = match Pack::open(path, verifier.clone()) {
        Ok(pack) => pack,
        Err(Failure::False(reason)) => return printer.report(Report::bad(path, "pack", reason), None),
        Err(failure) => {
            return printer.report(Report::unchecked(path, "pack", failure.message().into()), None);
        }
    };

    let scope = pack.scope();
    let (report, headline) = if scope.is_complete() {
        (Report::complete(path, scope.clone()), "a complete pack")
    } else {
        (Report::unchecked(path, "pack", INCOMPLETE.into()), "can't check: an INCOMPLETE pack")
    };
    let unsigned = line("not checked", "SUMMARY.txt and verify.html, which nobody signs");
    let text = format!(
        "{}: {headline}; its files follow\n{}{}",
        names::shown(path),
        describe_scope(scope),
        unsigned.trim_end()
    );
    printer.report(report, Some(text));
    for verdict in pack.verdicts(path) {
        printer.verdict(&pack.verifier, verdict);
    }
}

/// Describes the extent of a pack, for people.
pub(crate) fn describe_scope(scope: &PackScope) -> String {
    let as_of = scope.as_of.as_ref().map(|time| format!("as of {time}, ")).unwrap_or_default();
    let extent = if scope.is_complete() { "complete" } else { "INCOMPLETE" };
    let missing = scope.redacted.iter().map(|RedactedEntry { index, decision, reason, .. }| {
        let kind = if decision.is_some() { "" } else { "withheld: " };
        line("missing", &format!("entry {index} is {kind}{reason}"))
    });
    line("files", &scope.files.to_string())
        + &line("statements", &scope.statements.to_string())
        + &missing.collect::<String>()
        + &line(extent, &format!("{as_of}when {} had {} entries", scope.origin, scope.log_size))
        + &line("scope", NOT_DISCOVERED)
}
