//! The statements that a withdrawal names. With these, a node lists a writer's withdrawn files without being told any file.

use std::collections::HashSet;

use jurat_log::{Entry, Statement, Subject, WITHDRAWAL_TYPE, key_and_payload, validate_attestation};

use super::tags::statement_id;

/// The first bytes of an id. A collision only lists one more statement, as a stranger's withdrawal does.
pub(super) type ShortId = u64;

pub(super) fn shortened(id: &[u8; 32]) -> ShortId {
    id.first_chunk().copied().map_or(0, u64::from_be_bytes)
}

/// Returns the ids in an entry, if it is a withdrawal. A text search rules out most entries without parsing them.
pub(super) fn named_by(entry: &[u8]) -> Vec<ShortId> {
    let text = key_and_payload(entry).and_then(|(_, payload)| str::from_utf8(payload).ok());
    // JSON may spell the type with escapes.
    if !text.is_some_and(|text| text.contains(WITHDRAWAL_TYPE) || text.contains("\\u00")) {
        return Vec::new();
    }
    let Ok(Entry::Attestation(attestation)) = Entry::decode(entry) else { return Vec::new() };
    let withdrawal =
        validate_attestation(&attestation).ok().filter(|it| it.predicate_type() == WITHDRAWAL_TYPE);
    let ids = withdrawal.iter().flat_map(Statement::subjects).filter_map(Subject::sha256);
    ids.map(|id| shortened(id.as_bytes())).collect()
}

/// The statements that any withdrawal in a log names, whether or not its key has the right to.
#[derive(Debug, Clone, Default)]
pub struct Withdrawn(pub(super) HashSet<ShortId>);

impl Withdrawn {
    /// Returns true if an entry is one of these statements.
    pub fn includes(&self, entry: &[u8]) -> bool {
        statement_id(entry).is_some_and(|id| self.0.contains(&shortened(id.as_bytes())))
    }
}
