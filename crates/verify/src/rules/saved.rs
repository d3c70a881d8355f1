//! Signed texts, as an editor, a mail or Windows may have saved them.

use jurat_log::{Note, Receipt, SubjectProof, read_saved_text};

/// Restores a file that ends with a signed note to its signed bytes. They stay as they are if `reads` accepts
/// them; otherwise changes to line ends by an editor, a mail or Windows are undone. If `reads` accepts neither,
/// the file stays as it is.
pub fn restore_signed(bytes: Vec<u8>, reads: impl Fn(&[u8]) -> bool) -> Vec<u8> {
    read_saved_text(&bytes, |text| reads(text).then(|| text.to_vec()).ok_or(())).unwrap_or(bytes)
}

/// Returns true if these are the bytes of a receipt with a checkpoint's note.
pub fn is_receipt(bytes: &[u8]) -> bool {
    Receipt::parse(bytes).is_ok_and(|receipt| Note::parse(receipt.checkpoint().as_bytes()).is_ok())
}

/// Returns true if these are the bytes of a signed note. A note's text may begin with a byte-order mark or an empty line,
/// but that of a checkpoint or a manifest never does: an editor has added them.
pub fn is_note(bytes: &[u8]) -> bool {
    Note::parse(bytes).is_ok()
        && !["\u{feff}", "\n", " "].iter().any(|start| bytes.starts_with(start.as_bytes()))
}

/// Returns true if these are the bytes of a subject proof with its checkpoint.
pub fn is_proof(bytes: &[u8]) -> bool {
    let is_note = |note: &str| Note::parse(note.as_bytes()).is_ok();
    SubjectProof::parse(bytes).is_ok_and(|proof| proof.checkpoint().is_some_and(is_note))
}
