//! The keys of recent attestors, cached by each thread for itself.

use std::cell::RefCell;

use jurat_codec::EntryBytes;
use jurat_crypto::KeyCache;
use jurat_log::{Attestation, EnvelopeError};

thread_local! {
    static KEYS: RefCell<KeyCache> = const { RefCell::new(KeyCache::new()) };
}

/// Lends this thread's cache to `parse`, which must not call this function itself.
pub(crate) fn with_keys<T>(parse: impl FnOnce(&mut KeyCache) -> T) -> T {
    KEYS.with_borrow_mut(parse)
}

/// Converts a DSSE envelope to an entry. The signature is verified when the entry is submitted.
pub fn entry_of_envelope(envelope: &[u8]) -> Result<EntryBytes, EnvelopeError> {
    Ok(EntryBytes(with_keys(|keys| Attestation::entry_of_envelope(envelope, keys))?.into()))
}
