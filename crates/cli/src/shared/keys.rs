//! Keys as commands read, unseal and show them.

pub(crate) mod key_names;
pub(crate) mod key_text;
pub(crate) mod new_passphrase;
pub(crate) mod passphrase;
pub(crate) mod public_key;
pub(crate) mod secrets;
pub(crate) mod signer;
