//! The commands under "Attest and verify" in `jurat --help`.

pub(crate) mod attest;
pub(crate) mod find;
pub(crate) mod keygen;
pub(crate) mod pack;
pub(crate) mod page;
pub(crate) mod passphrase;
mod readers_view;
pub(crate) mod revoke;
pub(crate) mod r#use;
pub(crate) mod verify;
pub(crate) mod vkey;
pub(crate) mod withdraw;
