//! Identified senders of bulletins. They pay less if the receiver trusts them.

use jurat_bulletin::{Header, Posting};
use jurat_crypto::{Domain, NetworkId, Signature, VerifyingKey};
use jurat_trust::{FederationId, KeyBytes, Registry, Status};

/// Domain label of a sender's signature over a bulletin's topic (32 bytes), content id (32) and time (4).
pub const BULLETIN_SENDER: Domain = Domain::new("jurat/v1/bulletin-sender");

/// Size of the signed part of a header, in bytes.
const SIGNED_BYTES: usize = 32 + 32 + 4;

/// The federation that posts a bulletin, with its signature.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BulletinSender {
    /// Id of the federation.
    pub federation: FederationId,
    /// A key of the federation's admin or of one of its teams.
    pub key: VerifyingKey,
    /// Signature by this key.
    pub signature: Signature,
}

/// Reasons for which a sender is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SenderRefusal {
    /// The registry has no active federation with this id.
    #[error("{0} is not an active federation")]
    Federation(FederationId),
    /// The key belongs to someone else, or is out of use.
    #[error("{key} is not a key that {federation} uses")]
    Key {
        /// The key.
        key: KeyBytes,
        /// The federation.
        federation: FederationId,
    },
    /// The signature is not valid for this bulletin.
    #[error("the signature does not verify for this bulletin and network")]
    Signature,
}

/// Returns the part of a posting's header that the sender signs: everything but the nonce.
#[must_use]
pub fn sender_body(header: &Header) -> [u8; SIGNED_BYTES] {
    let header = header.encode();
    std::array::from_fn(|i| header[i])
}

/// Returns the trust of a node's federation in another federation, from 0 to 10 000. `link` is the node's
/// link key. A federation trusts itself fully.
#[must_use]
pub fn trust_of_node(registry: &Registry, link: &VerifyingKey, other: &FederationId) -> u16 {
    match registry.council_seat(link) {
        Some((own, _)) if own == other => 10_000,
        Some((own, _)) => registry.trust(own, other).map_or(0, |trust| trust.score.basis_points()),
        None => 0,
    }
}

impl BulletinSender {
    /// Verifies the sender's identity and its signature on this posting.
    pub fn check(
        &self,
        registry: &Registry,
        network: NetworkId,
        posting: &[u8],
    ) -> Result<(), SenderRefusal> {
        let federation = registry.federation(&self.federation);
        let federation = federation.filter(|federation| federation.status == Status::Active);
        let federation = federation.ok_or_else(|| SenderRefusal::Federation(self.federation.clone()))?;
        let key = KeyBytes::from(&self.key);
        let mut keys =
            federation.admin_keys.iter().chain(federation.teams.iter().flat_map(|team| &team.keys));
        if !keys.any(|known| *known == key) {
            return Err(SenderRefusal::Key { key, federation: self.federation.clone() });
        }
        let header = Posting::header_of(posting).map_err(|_| SenderRefusal::Signature)?;
        let verified = BULLETIN_SENDER.verify(&self.key, network, &sender_body(&header), &self.signature);
        verified.map_err(|_| SenderRefusal::Signature)
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{Digest, SigningKey};
    use jurat_trust::{Act, Operation, OrderedTime, Relationship, Score, SignedOperation};

    use super::*;

    const NETWORK: NetworkId = NetworkId(Digest::from_bytes([7; 32]));
    const DAY: u64 = 24 * 3600 * 1000;

    fn key(name: u8) -> SigningKey {
        SigningKey::from_seed(&[name; 32])
    }

    fn federation(name: &str) -> FederationId {
        FederationId::new(name).unwrap()
    }

    fn founded() -> Registry {
        let founders = [("fed:a", 1), ("fed:b", 2), ("fed:c", 3), ("fed:d", 4)];
        let founders = founders.map(|(name, seed)| (federation(name), key(seed).verifying_key()));
        Registry::founded_with(jurat_trust::RulesVersion::FIRST, NETWORK, founders.to_vec()).unwrap()
    }

    /// Applies an operation by federation a; `sequence` is its number in the federation's domain.
    fn act(registry: &mut Registry, sequence: u64, act: Act, at: u64) {
        let mut signed =
            SignedOperation::new(Operation { federation: federation("fed:a"), sequence, act }).unwrap();
        signed.sign(&key(1), NETWORK).unwrap();
        registry.apply(&signed.verify(NETWORK).unwrap(), OrderedTime(at)).unwrap();
    }

    #[test]
    fn a_node_trusts_as_its_federation_does() {
        let (mut registry, link, other) = (founded(), key(1).verifying_key(), federation("fed:b"));
        let trust = |registry: &Registry| trust_of_node(registry, &link, &other);
        assert_eq!(trust(&registry), 0);
        assert_eq!(trust_of_node(&registry, &link, &federation("fed:a")), 10_000);
        assert_eq!(trust_of_node(&registry, &key(9).verifying_key(), &other), 0, "no member");
        let (relationship, score) = (Relationship::Trusted, Score::new(5_000).unwrap());
        let target = other.clone();
        let establish = Act::EstablishTrust { target, relationship, witness_allowed: false, score };
        act(&mut registry, 1, establish, DAY);
        assert_eq!(trust(&registry), 5_000);
        // The federation is trusted after a week of successful interactions.
        for i in 0..4 {
            let went_well = Act::RecordInteraction { target: other.clone(), successful: true };
            act(&mut registry, 2 + i, went_well, (9 + i) * DAY);
        }
        assert_eq!(trust(&registry), 6_000);
        // Trust works in one direction only.
        assert_eq!(trust_of_node(&registry, &key(2).verifying_key(), &federation("fed:a")), 0);
    }

    #[test]
    fn only_who_holds_a_key_of_the_federation_posts_for_it() {
        let (registry, posting) =
            (founded(), [&[0, 0, 0, 7][..], &[5; 32], &[6; 32], &[0; 8], b"snow"].concat());
        let sign = |key: &SigningKey, network, posting: &[u8]| {
            BULLETIN_SENDER.sign(key, network, &sender_body(&Posting::header_of(posting).unwrap()))
        };
        let good = BulletinSender {
            federation: federation("fed:b"),
            key: key(2).verifying_key(),
            signature: sign(&key(2), NETWORK, &posting),
        };
        let check = |sender: &BulletinSender, posting: &[u8]| sender.check(&registry, NETWORK, posting);
        assert_eq!(check(&good, &posting), Ok(()));
        // A different price or nonce leaves the bulletin the same; a different topic, content or time does
        // not.
        let changed = |at: usize| {
            let mut posting = posting.clone();
            posting[at] ^= 1;
            check(&good, &posting)
        };
        assert_eq!([3, 72].map(changed), [Ok(()), Ok(())]);
        assert!([4, 36, 71].map(changed).iter().all(|checked| *checked == Err(SenderRefusal::Signature)));
        assert_eq!(check(&good, &posting[..71]), Err(SenderRefusal::Signature));
        // This also works for a header that begins with a solution.
        let solved = [&[0x80, 0, 0, 7, 17][..], &[9; 17], &posting[4..]].concat();
        assert_eq!(check(&good, &solved), Ok(()));
        let wrong_length = [&[0x80, 0, 0, 7, 16][..], &[9; 16], &posting[4..]].concat();
        assert_eq!(check(&good, &wrong_length), Err(SenderRefusal::Signature));
        let elsewhere = sign(&key(2), NetworkId(Digest::of(b"other")), &posting);
        let elsewhere = BulletinSender { signature: elsewhere, ..good.clone() };
        assert_eq!(check(&elsewhere, &posting), Err(SenderRefusal::Signature));
        let borrowed = BulletinSender { federation: federation("fed:c"), ..good.clone() };
        assert!(matches!(check(&borrowed, &posting), Err(SenderRefusal::Key { .. })));
        let nobody = BulletinSender { federation: federation("fed:x"), ..good };
        assert_eq!(check(&nobody, &posting), Err(SenderRefusal::Federation(federation("fed:x"))));
    }
}
