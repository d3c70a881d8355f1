//! The lines and times that all kinds of verdict share.

use jurat_client::time::rfc3339_seconds;
use jurat_log::{Endorsement, Policy};
use jurat_verify::DatedBy;
pub(super) use jurat_verify::rules::{cosigner_name as name, dated_by, no_later_than};

use jurat_text::printable;

/// Formats a labelled line of a verdict. No value can start another line.
pub(crate) fn line(label: &str, value: &str) -> String {
    format!("  {label:<13}{}\n", printable(value))
}

/// Formats a message that something is not valid, or that it could not be checked.
pub(super) fn complaint(what: &str, checked: bool, check: &str, reason: &str) -> String {
    let reason = printable(reason);
    if checked {
        format!("{what}: NOT VALID\n  {check} check failed: {reason}")
    } else {
        format!("{what}: can't check\n  {reason}")
    }
}

/// Returns the lines that say whose word a date is.
pub(super) fn backers(dated_by: &DatedBy) -> String {
    dated_by.lines().iter().map(|(label, value)| line(label, value)).collect()
}

/// Returns the lines with the time by which the entry was ordered.
pub(super) fn ordered(endorsement: &Endorsement, no_later_than: Option<&str>, dated_by: &DatedBy) -> String {
    let time = match no_later_than {
        Some(time) if dated_by.operator.is_some() => line("ordered", &format!("no later than {time}")),
        Some(time) => line("ordered", &format!("no later than {time}, by the members' clocks")),
        None if endorsement.checkpoint.extension_lines().next().is_some() => line(
            "ordered",
            "this policy proves no time: too few of the council's own cosignatures count; add --council",
        ),
        None => String::new(),
    };
    time + &backers(dated_by)
}

pub(super) fn cosigned_by(endorsement: &Endorsement, policy: &Policy) -> String {
    let cosigners = endorsement.cosigners.iter().map(|cosigner| {
        let name = printable(&name(cosigner, policy));
        match cosigner.time.value() {
            // A cosigner that does not claim to have seen no larger tree gives no date.
            0 => name,
            time => format!("{name} at {}", rfc3339_seconds(time)),
        }
    });
    let cosigners: Vec<String> = cosigners.collect();
    format!("  cosigned by  {}", cosigners.join("\n               "))
}
