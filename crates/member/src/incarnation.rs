//! The journal's record that its member has given up a voting key, and which one it uses instead.

use jurat_council::voting_key;
use jurat_crypto::{Digest, Seed, SigningKey, VerifyingKey};
use jurat_pbft::{EpochLink, ReplicaId};
use serde::{Deserialize, Serialize};

use jurat_council::MemberName;

/// A member's life since it lost its journal. The last such record in a journal counts.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Incarnation {
    /// The random value from which the voting key is derived.
    pub(crate) nonce: Digest,
    /// All members that lost their data, if the operator has declared a disaster. The stand-ins come first.
    pub lost: Vec<MemberName>,
    /// Sizes and roots that the log must reach before the member signs anything.
    pub minimum: Vec<(u64, Digest)>,
    /// The lost journal's key, if the member votes with it until the council has the new one.
    pub(crate) stands_in: Option<OldKey>,
}

/// An earlier voting key, by its seat and its nonce. A member's first key has no nonce.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct OldKey(pub(crate) ReplicaId, pub(crate) Option<Digest>);

impl Incarnation {
    /// Begins a life with a nonce that was never used before.
    #[must_use]
    pub const fn new(nonce: Digest) -> Self {
        Self { nonce, lost: Vec::new(), minimum: Vec::new(), stands_in: None }
    }

    /// Derives the new voting key.
    pub(crate) fn key(&self, seed: &Seed) -> SigningKey {
        voting_key(seed, Some(self.nonce))
    }

    /// Derives the key to vote with after these links.
    pub(crate) fn key_after<'l>(
        &self,
        seed: &Seed,
        links: impl Iterator<Item = &'l EpochLink>,
    ) -> SigningKey {
        let Some(OldKey(seat, nonce)) = self.stands_in else { return self.key(seed) };
        let old = voting_key(seed, nonce);

        let renewals = links.filter(|link| link.change.renews().is_some_and(|(member, _)| member == seat));
        let last = renewals.max_by_key(|link| link.sequence());
        if last.is_none_or(|link| renews(link, &old.verifying_key())) { old } else { self.key(seed) }
    }
}

/// Returns true if a link gives a member this new voting key.
pub(crate) fn renews(link: &EpochLink, key: &VerifyingKey) -> bool {
    link.change.renews().is_some_and(|(_, new)| new == key)
}
