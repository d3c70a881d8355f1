//! Public keys in the formats of other programs, and the recognition of secret ones.

pub use crate::{
    secrets::{PASSPHRASE_VARIABLE, embedded::pieces_of_secrets, holds_key},
    signer::public_key::PublicKey,
};
