//! Comparing and joining two receipts of one entry, so that no cosignature is lost.

use jurat_log::{Checkpoint, Note, NoteSignature, Origin, Policy, Receipt, Statement};
use serde_json::{Map, Value};

pub(super) fn origin_of(receipt: &str) -> Option<Origin> {
    Some(Checkpoint::parse(note_of(receipt)?.text()).ok()?.origin().clone())
}

/// Returns true if two statements have the same content, in whichever place they name the attestor.
pub(super) fn says_the_same(one: &Statement, other: &Statement, attestor: &str) -> bool {
    let predicate = |statement: &Statement| {
        let predicate =
            statement.predicate().and_then(|text| serde_json::from_str::<Map<String, Value>>(text).ok());
        let mut predicate = predicate.unwrap_or_default();
        if predicate.get("attestor").is_some_and(|named| named == attestor) {
            predicate.remove("attestor");
        }
        predicate
    };
    one.subjects() == other.subjects()
        && one.predicate_type() == other.predicate_type()
        && predicate(one) == predicate(other)
}

/// Chooses or joins two receipts of the same entry. Without a policy nobody can tell a false signature from a
/// true one, so the known receipt stays. With one, cosignatures that were collected for the known receipt stay;
/// if the checkpoints differ, the one with more signers stays.
pub(super) fn merged(known: &str, new: &str, policy: Option<&Policy>) -> String {
    let (Some(before), Some(now)) = (note_of(known), note_of(new)) else { return new.into() };
    let Some(policy) = policy else { return known.into() };
    let passes = |receipt: &str| note_of(receipt).is_some_and(|note| policy.check(&note).is_ok());
    if before.text() != now.text() {
        let is_richer = before.signatures().iter().any(|line| !has_line(&now, line)) && passes(known);
        return if is_richer { known.into() } else { new.into() };
    }
    joined(new, known).filter(|receipt| passes(receipt)).unwrap_or_else(|| new.into())
}

/// Adds the missing signatures from the second receipt to the first. Both must have the same checkpoint.
pub(super) fn joined(first: &str, second: &str) -> Option<String> {
    let (known, other) = (note_of(first)?, note_of(second)?);
    let proof = first.strip_suffix(&known.to_string())?;
    let mut note = known.clone();
    for line in other.signatures().iter().filter(|line| !has_line(&known, line)) {
        // This fails only for a note that already has the maximum of a hundred lines.
        let _ = note.add(line.clone());
    }
    Some(format!("{proof}{note}"))
}

pub(super) fn note_of(receipt: &str) -> Option<Note> {
    Note::parse(Receipt::parse(receipt.as_bytes()).ok()?.checkpoint().as_bytes()).ok()
}

/// Returns true if a note has a signature of the same key.
pub(super) fn has_line(note: &Note, line: &NoteSignature) -> bool {
    note.signatures().iter().any(|other| (other.name(), other.id()) == (line.name(), line.id()))
}
