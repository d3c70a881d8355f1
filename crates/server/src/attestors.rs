//! The keys of recent attestors, cached by each thread for itself.

use std::cell::RefCell;

use jurat_crypto::KeyCache;

thread_local! {
    static KEYS: RefCell<KeyCache> = const { RefCell::new(KeyCache::new()) };
}

/// Lends this thread's cache to `parse`, which must not call this function itself.
pub(crate) fn with_keys<T>(parse: impl FnOnce(&mut KeyCache) -> T) -> T {
    KEYS.with_borrow_mut(parse)
}
