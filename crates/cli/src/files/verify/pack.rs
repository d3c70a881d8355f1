//! Output of the verdicts on a pack: one on its completeness, then those on its files.

use std::{path::Path, time::SystemTime};

use jurat_text::names;
use jurat_verify::{Log, Outcome, Verifier, rules::Report};

use super::{lines::line, printing::Printer};

/// Checks a pack against the reader's anchor, and its files against the `log` if that is asked.
pub(super) fn judge(path: &Path, verifier: &Verifier, log: Option<&Log>, printer: &mut Printer<'_>) {
    let pack = match verifier.open_pack(path) {
        Ok(pack) => pack,
        Err(failure) if failure.is_negative() => {
            return printer.report(Report::bad(path, "pack", failure.to_string()), None);
        }
        Err(failure) => return printer.report(Report::unchecked(path, "pack", failure.to_string()), None),
    };

    let scope = pack.scope();
    let mut verdicts = pack.verdicts();
    let may_lack_findings =
        verdicts.iter().any(|verdict| verdict.outcome() != Outcome::Invalid && !verdict.covers_parts());
    let (mut report, headline) = match scope.check_complete() {
        Ok(()) if may_lack_findings => {
            (Report::complete(path, scope.clone()), "a pack that can't show all findings")
        }
        Ok(()) => (Report::complete(path, scope.clone()), "a complete pack"),
        Err(gap) => (Report::unchecked(path, "pack", gap.to_string()), "can't check: an INCOMPLETE pack"),
    };
    let unsigned = line("not checked", "SUMMARY.txt and verify.html, which nobody signs");
    let text =
        format!("{}: {headline}; its files follow\n{scope}{}", names::shown(path), unsigned.trim_end());
    if let Some(log) = log {
        verdicts = pack.verifier().confirm_all(verdicts, log, SystemTime::now());
    }
    report.conclusion.valid =
        report.valid && !verdicts.is_empty() && verdicts.iter().all(|verdict| printer.accepts(verdict));
    printer.report(report, Some(text));
    for verdict in verdicts {
        printer.print(verdict);
    }
    printer.sum_up();
}
