//! The announcements that a node can join messages in parts, and accepts sealed files.
//!
//! Every node of protocol 6 can do both, so these are ignored on receipt. But release 0.1.6 sends neither long mail nor files
//! to a node that hasn't announced them.

use jurat_crypto::Digest;

/// Returns the announcements. Each is sent as the confirmation of a letter, with a digest that no letter has.
pub(crate) fn capabilities() -> [Digest; 2] {
    [Digest::of(b"jurat/v1/letter-parts\n"), Digest::of(b"jurat/v1/sealed-files\n")]
}
