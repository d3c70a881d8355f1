//! Exported secrets, which the members of one epoch share besides the keys of its messages.

use jurat_crypto::{Digest, VerifyingKey};
use openmls::prelude::{MlsGroup, OpenMlsProvider};
use zeroize::{Zeroize, Zeroizing};

use crate::{
    bytes::{Reader, append},
    commit::CommitTag,
    gate::GateError,
    mac::mac,
    provider::Provider,
};

/// The label of the secret that tags commits for the log.
const COMMIT: &str = "jurat gate commit";
/// The label of the secret that covers messages: 32 bytes for sender references, 32 for hiding whole messages.
const MESSAGE: &str = "jurat gate message";

type Secret = Zeroizing<[u8; 32]>;

/// The exported secrets of one epoch.
#[derive(Clone)]
pub(crate) struct EpochKeys {
    pub(crate) epoch: u64,
    commit: Secret,
    sender: Secret,
    cover: Secret,
}

impl EpochKeys {
    /// Exports the secrets of the group's current epoch.
    pub(crate) fn of(group: &MlsGroup, provider: &Provider<'_>) -> Result<Self, GateError> {
        let epoch = group.epoch().as_u64();
        let export = |label, length| {
            group
                .export_secret(provider.crypto(), label, &epoch.to_be_bytes(), length)
                .map(Zeroizing::new)
                .map_err(|_| GateError::Closed)
        };
        let (commit, message) = (export(COMMIT, 32)?, export(MESSAGE, 64)?);
        let mut keys = Self {
            epoch,
            commit: Zeroizing::new([0; 32]),
            sender: Zeroizing::new([0; 32]),
            cover: Zeroizing::new([0; 32]),
        };
        keys.commit.copy_from_slice(&commit);
        keys.sender.copy_from_slice(&message[..32]);
        keys.cover.copy_from_slice(&message[32..]);
        Ok(keys)
    }

    /// Returns the tag of a commit. Without the epoch's secret nobody can make a tag for another commitment,
    /// and so take the epoch's place in the log, or tell which gate a tag belongs to.
    pub(crate) fn tag(&self, commitment: &Digest) -> CommitTag {
        CommitTag(*mac(&self.commit, &[commitment.as_bytes()]))
    }

    /// Returns the reference to a message's sender, which only those who know the epoch's secret can resolve.
    pub(crate) fn sender_ref(&self, nonce: &[u8; 32], sender: &VerifyingKey) -> [u8; 32] {
        *mac(&self.sender, &[nonce, sender.as_bytes()])
    }

    /// Returns the key that covers one message.
    pub(crate) fn cover(&self, nonce: &[u8; 32]) -> Secret {
        mac(&self.cover, &[nonce])
    }

    /// Overwrites the secrets with zeros, and keeps the epoch's number.
    pub(crate) fn erase(&mut self) {
        for secret in [&mut self.commit, &mut self.sender, &mut self.cover] {
            secret.zeroize();
        }
    }

    pub(crate) fn write(&self, bytes: &mut Vec<u8>) {
        append(bytes, &self.epoch.to_be_bytes());
        for secret in [&self.commit, &self.sender, &self.cover] {
            append(bytes, &**secret);
        }
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Option<Self> {
        let epoch = reader.u64()?;
        let mut secret = || reader.array::<32>().map(|bytes| Zeroizing::new(*bytes));
        Some(Self { epoch, commit: secret()?, sender: secret()?, cover: secret()? })
    }
}
