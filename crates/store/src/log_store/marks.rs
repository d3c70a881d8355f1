//! Further rows for the rare entries that members must find without knowing their leaf hashes.
//!
//! Marks share the table of attestors. Their inputs have a line feed, which no vkey has.

use std::sync::LazyLock;

use jurat_crypto::Digest;
use jurat_log::{Entry, LeafIndex, SearchTerm, is_attestation};
use jurat_trust::{KeyBytes, OrderedTime, RevocationNotice, SignedOperation, envelope_mark, revocation_mark};
use memchr::memmem::Finder;

use super::{LogError, LogReader};

/// Size above which no entry is a key's revocation of itself, in bytes.
const MAX_REVOCATION_BYTES: usize = 256;

static ATTESTOR_FIELD: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(r#""attestor":""#));

/// Returns the mark of a key's revocation of itself, or of an envelope that anyone can rename.
pub(super) fn mark_of(entry: &[u8]) -> Option<Digest> {
    if is_attestation(entry) {
        return signature_if_renamable(entry).map(envelope_mark);
    }
    short_operation(entry)?.operation().as_self_revocation().map(|(key, _)| revocation_mark(&key.into()))
}

/// Returns an attestation's signature, unless its statement has its key's name as Jurat writes it.
fn signature_if_renamable(entry: &[u8]) -> Option<&[u8; 64]> {
    let ([_, _, length], rest) = entry.split_first_chunk::<3>()?;
    let (name, rest) = rest.split_at_checked(usize::from(*length))?;
    let (_key, rest) = rest.split_first_chunk::<33>()?;
    let (signature, signed) = rest.split_first_chunk()?;

    let named = ATTESTOR_FIELD.find(signed).and_then(|at| signed.get(at + ATTESTOR_FIELD.needle().len()..));
    let is_named =
        named.and_then(|named| named.strip_prefix(name)).is_some_and(|rest| rest.starts_with(b"+"));
    (!is_named).then_some(signature)
}

fn short_operation(entry: &[u8]) -> Option<SignedOperation> {
    match (entry.len() <= MAX_REVOCATION_BYTES).then(|| Entry::decode(entry))? {
        Ok(Entry::RegistryOperation(operation)) => SignedOperation::decode(operation.as_bytes()).ok(),
        _ => None,
    }
}

/// # Revocations
impl LogReader {
    /// Returns a key's revocation of itself, if one took effect.
    pub fn self_revocation(&self, key: &KeyBytes) -> Result<Option<RevocationNotice>, LogError> {
        let mark = SearchTerm::Attestor(revocation_mark(key));
        let found = self.find(mark, LeafIndex::default(), 2)?;
        let Some(&index) = found.first() else { return Ok(None) };

        let at = OrderedTime(self.batch_of(index)?.time.0);
        let first = short_operation(&self.entry(index)?)
            .and_then(|signed| RevocationNotice::of(signed.operation(), at));
        // A second revocation can only take the date back.
        Ok(first.map(|notice| if found.len() > 1 { notice.undated() } else { notice }))
    }
}
