//! Comparing and joining two receipts of one entry, so that no cosignature is lost.

use jurat_log::{BatchStamp, Checkpoint, Note, NoteSignature, Origin, Receipt};
use jurat_verify::Anchor;

pub(super) fn origin_of(receipt: &str) -> Option<Origin> {
    Some(Checkpoint::parse(note_of(receipt)?.text()).ok()?.origin().clone())
}

/// Returns true if the first of two receipts of one entry proves an earlier time.
pub(super) fn is_earlier(one: &str, other: &str) -> bool {
    let age = |receipt| {
        let checkpoint = Checkpoint::parse(note_of(receipt)?.text()).ok()?;
        Some((checkpoint.size(), BatchStamp::of(&checkpoint).ok()?.map(|batch| batch.time.0)))
    };
    age(one).zip(age(other)).is_some_and(|(one, other)| one < other)
}

/// Chooses or joins two receipts of the same entry. Without an anchor nobody can tell a false signature from a
/// true one, so the known receipt stays. With one, cosignatures that were collected for the known receipt stay;
/// if the checkpoints differ, the known one stays if it holds, and is earlier or has more signers.
pub(super) fn merged(known: &str, new: &str, anchor: Option<&Anchor>) -> String {
    let (Some(before), Some(now)) = (note_of(known), note_of(new)) else { return new.into() };
    let Some(anchor) = anchor else { return known.into() };
    let passes = |receipt: &str| note_of(receipt).is_some_and(|note| anchor.endorse(&note).is_ok());
    if before.text() != now.text() {
        let is_richer = before.signatures().iter().any(|line| !has_line(&now, line));
        let stays = (is_richer || is_earlier(known, new)) && passes(known);
        return if stays { known.into() } else { new.into() };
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
