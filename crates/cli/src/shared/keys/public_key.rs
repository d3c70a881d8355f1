//! Public keys in the formats of other programs, as commands take them.

pub(crate) use jurat_attest::keys::PublicKey;
