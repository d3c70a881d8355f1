//! The provider for openmls: our cryptography, the caller's randomness, and a map in memory.

use std::sync::Arc;

use openmls::prelude::*;
use rand_core::CryptoRng;

use crate::{
    crypto::{Crypto, SUITE},
    entropy::Entropy,
    gate::PAST_EPOCHS,
    storage::Storage,
};

/// Number of messages of one sender and epoch whose keys are kept while earlier ones are missing.
const OUT_OF_ORDER: u32 = 1024;
/// Maximum number of messages of one sender and epoch that may be missing at once.
const MOST_SKIPPED: u32 = 4096;

pub(crate) struct Provider<'a> {
    crypto: Crypto,
    rand: Arc<Entropy>,
    storage: &'a Storage,
}

impl<'a> Provider<'a> {
    pub(crate) fn new(storage: &'a Storage, source: &mut impl CryptoRng) -> Self {
        Self::with(storage, Entropy::draw(source))
    }

    /// Creates a provider for calls that need no randomness.
    pub(crate) fn reading(storage: &'a Storage) -> Self {
        Self::with(storage, Entropy::none())
    }

    fn with(storage: &'a Storage, entropy: Entropy) -> Self {
        let rand = Arc::new(entropy);
        Self { crypto: Crypto(rand.clone()), rand, storage }
    }
}

impl OpenMlsProvider for Provider<'_> {
    type CryptoProvider = Crypto;
    type RandProvider = Entropy;
    type StorageProvider = Storage;

    fn storage(&self) -> &Storage {
        self.storage
    }

    fn crypto(&self) -> &Crypto {
        &self.crypto
    }

    fn rand(&self) -> &Entropy {
        &self.rand
    }
}

/// Returns the settings of a group: everything is encrypted, the tree travels with welcomes, and a limited
/// number of old epochs is kept.
pub(crate) fn join_config() -> MlsGroupJoinConfig {
    MlsGroupJoinConfig::builder()
        .wire_format_policy(PURE_CIPHERTEXT_WIRE_FORMAT_POLICY)
        .use_ratchet_tree_extension(true)
        .max_past_epochs(PAST_EPOCHS)
        .sender_ratchet_configuration(ratchets())
        .build()
}

pub(crate) fn create_config() -> MlsGroupCreateConfig {
    MlsGroupCreateConfig::builder()
        .ciphersuite(SUITE)
        .wire_format_policy(PURE_CIPHERTEXT_WIRE_FORMAT_POLICY)
        .use_ratchet_tree_extension(true)
        .max_past_epochs(PAST_EPOCHS)
        .sender_ratchet_configuration(ratchets())
        .capabilities(capabilities())
        .lifetime(always())
        .build()
}

/// Returns the capabilities in a member's leaf: the one ciphersuite, packages of last resort, keys as
/// identities.
pub(crate) fn capabilities() -> Capabilities {
    let extensions = [ExtensionType::LastResort];
    Capabilities::new(None, Some(&[SUITE]), Some(&extensions), None, Some(&[CredentialType::Basic]))
}

/// Returns the lifetime of a leaf that is always valid. openmls compares lifetimes with this machine's clock,
/// also in commits: with any other lifetime, members would disagree about a commit that some of them read late.
/// The dates of the [`SignedPackage`](crate::SignedPackage) count instead.
pub(crate) fn always() -> Lifetime {
    Lifetime::init(0, u64::MAX)
}

fn ratchets() -> SenderRatchetConfiguration {
    SenderRatchetConfiguration::new(OUT_OF_ORDER, MOST_SKIPPED)
}
