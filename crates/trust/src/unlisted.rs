//! Revocations that only the log records.
//!
//! Keys cost nothing, so the state can't list the revocations of all of them, and a limit would let strangers block an
//! honest one. Once the list is full, a key without a federation is revoked by its entry alone. A registry remembers
//! such *unlisted* notices outside its digest and its snapshots. A node makes it forget them, and recalls from the log
//! those that an entry needs.

use alloc::vec::Vec;

use jurat_crypto::Digest;

use crate::{
    CheckedOperation, KeyBytes, Operation, OrderedTime, Registry, Revoker, SnapshotError,
    revocation::RevocationNotice, table::Record as _, wire::Reader,
};

/// Number of notices from which those of keys without a federation are unlisted.
const MAX_LISTED: u32 = 1024;
/// Size of an encoded notice, in bytes.
const NOTICE_BYTES: usize = 49;

/// Returns the digest by which a node's index finds a key's revocation of itself.
#[must_use]
pub fn revocation_mark(key: &KeyBytes) -> Digest {
    Digest::of_parts(&[b"revocation\n", &key.0])
}

impl RevocationNotice {
    /// Returns the notice of an operation that took effect at this time, if it is a key's revocation of itself.
    #[must_use]
    pub fn of(operation: &Operation, at: OrderedTime) -> Option<Self> {
        let (key, terms) = operation.as_self_revocation()?;
        Some(Self { key: key.into(), revoker: Revoker::Itself, at, stolen_since: terms.stolen_since() })
    }
}

impl CheckedOperation {
    /// Returns the keys that signed the operation.
    pub fn signers(&self) -> impl Iterator<Item = KeyBytes> {
        self.signers.iter().copied().map(KeyBytes)
    }
}

/// # Revocations that only the log records, for a node
impl Registry {
    /// Returns true if the log may have a revocation of this key that the state lacks.
    #[must_use]
    pub fn may_be_unlisted(&self, key: &KeyBytes) -> bool {
        self.has_full_list() && !self.keys.is_listed(key)
    }

    pub(crate) fn has_full_list(&self) -> bool {
        self.keys.notices.len() >= MAX_LISTED
    }

    /// Remembers an unlisted notice.
    pub fn recall(&mut self, notice: RevocationNotice) {
        self.keys.unlisted.insert(notice.key, notice);
    }

    /// Encodes the unlisted notices that the registry remembers.
    #[must_use]
    pub fn encode_unlisted(&self) -> Vec<u8> {
        let mut out = Vec::new();
        for notice in self.keys.unlisted.values() {
            notice.leaf(&mut out);
        }
        out
    }

    /// Remembers [encoded](Self::encode_unlisted) notices. No digest covers them, so they must be the caller's own.
    pub fn recall_encoded(&mut self, encoded: &[u8]) -> Result<(), SnapshotError> {
        for notice in encoded.chunks(NOTICE_BYTES) {
            self.recall(RevocationNotice::read(&mut Reader::new(notice))?);
        }
        Ok(())
    }

    /// Forgets all unlisted notices. The caller has to [recall](Self::recall) those of each later entry's signers.
    pub fn forget_unlisted(&mut self) {
        self.keys.unlisted.clear();
    }
}
