//! The lines and times that all kinds of verdict share.

use jurat_client::time::rfc3339_seconds;
use jurat_log::{Cosigner, Endorsement, Policy, internal::CosignedTimes};

use crate::names;

/// Formats a labelled line of a verdict. No value can start another line.
pub(super) fn line(label: &str, value: &str) -> String {
    format!("  {label:<13}{}\n", names::printable(value))
}

/// Formats a message that something is not valid, or that it could not be checked.
pub(super) fn complaint(what: &str, checked: bool, check: &str, reason: &str) -> String {
    let reason = names::printable(reason);
    if checked {
        format!("{what}: NOT VALID\n  {check} check failed: {reason}")
    } else {
        format!("{what}: can't check\n  {reason}")
    }
}

/// Returns the policy's name for a cosigner.
pub(super) fn name(cosigner: &Cosigner, policy: &Policy) -> String {
    let witness = policy.witnesses().iter().find(|witness| witness.vkey == cosigner.vkey);
    witness.map_or_else(|| cosigner.vkey.name().to_string(), |witness| witness.name.to_string())
}

/// Returns the time by which a checkpoint's entries existed, if enough members have dated it.
pub(super) fn no_later_than(endorsement: &Endorsement, policy: &Policy) -> Option<String> {
    CosignedTimes::of(endorsement, policy).map(|times| rfc3339_seconds(times.no_later_than.0 / 1000))
}

/// Returns the time up to which a checkpoint shows the whole log, if enough members have dated it.
pub(super) fn as_of(endorsement: &Endorsement, policy: &Policy) -> Option<String> {
    CosignedTimes::of(endorsement, policy).map(|times| rfc3339_seconds(times.as_of.0 / 1000))
}

/// Returns the line with the time by which the entry was ordered.
pub(super) fn ordered(endorsement: &Endorsement, policy: &Policy) -> String {
    match no_later_than(endorsement, policy) {
        Some(time) => line("ordered", &format!("no later than {time}, by the members' clocks")),
        None if endorsement.checkpoint.extension_lines().next().is_some() => {
            line("ordered", "this policy proves no time: too few of the council's own cosignatures count")
        }
        None => String::new(),
    }
}

pub(super) fn cosigned_by(endorsement: &Endorsement, policy: &Policy) -> String {
    let cosigners = endorsement.cosigners.iter().map(|cosigner| {
        let name = names::printable(&name(cosigner, policy));
        match cosigner.time.value() {
            // A cosigner that does not claim to have seen no larger tree gives no date.
            0 => name,
            time => format!("{name} at {}", rfc3339_seconds(time)),
        }
    });
    let cosigners: Vec<String> = cosigners.collect();
    format!("  cosigned by  {}", cosigners.join("\n               "))
}
