//! Current addresses of members. Each member states its own, signed and numbered, and the others forward it.

use std::collections::BTreeMap;

use jurat_crypto::{Domain, KeyUse, NetworkId, Seed, Signature};
use jurat_pbft::ReplicaId;

use super::layout::{Read, Reader, push_block, push_text};
use jurat_council::{AddressError, CouncilHistory, LayoutError, PeerAddress};

/// Domain label of a member's signature on its address, made with its link key.
const ADDRESS: Domain = Domain::new("jurat/v1/member-address");

/// A member's signed statement of its address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberAddress {
    /// Permanent id of the member, which is never reused.
    pub member: ReplicaId,
    /// Number of the statement. Of two statements by a member, the one with the higher number is valid.
    /// Members use the time in milliseconds since the Unix epoch.
    pub number: u64,
    /// Address for the other members.
    pub peer: PeerAddress,
    signature: Signature,
}

/// Reasons for which an address statement is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AddressRefusal {
    /// The bytes are not an address statement.
    #[error("not the address of a member: {0}")]
    Layout(#[from] LayoutError),
    /// The member is unknown. This node may be behind.
    #[error("member {0} is not known")]
    Unknown(ReplicaId),
    /// The signature is not by this member, or is for another network.
    #[error("the address of member {0} is not signed by that member")]
    Forged(ReplicaId),
}

impl MemberAddress {
    fn signed(seed: &Seed, network: NetworkId, member: ReplicaId, number: u64, peer: PeerAddress) -> Self {
        let mut own = Self { member, number, peer, signature: Signature::from_bytes([0; 64]) };
        own.signature = ADDRESS.sign(&seed.signing_key(KeyUse::Link), network, &own.message());
        own
    }

    fn message(&self) -> Vec<u8> {
        let mut out = self.member.0.to_be_bytes().to_vec();
        out.extend_from_slice(&self.number.to_be_bytes());
        push_text(&mut out, self.peer.as_str());
        out
    }

    /// Encodes the signed message, followed by the signature.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        [self.message(), self.signature.to_bytes().to_vec()].concat()
    }

    /// Decodes a statement without verifying its signature.
    pub fn decode(bytes: &[u8]) -> Result<Self, LayoutError> {
        let mut reader = Reader::new(bytes);
        let (member, number) = (reader.replica("member")?, reader.u64("number")?);
        let peer = reader.text("peer address")?;
        let signature = reader.signature("signature")?;
        reader.end()?;
        let peer = PeerAddress::new(peer).map_err(|error| {
            let (AddressError::Peer(text) | AddressError::Http(text)) = error;
            LayoutError::Text(text, "address HOST:PORT")
        })?;
        Ok(Self { member, number, peer, signature })
    }

    fn verify(&self, history: &CouncilHistory) -> Result<(), AddressRefusal> {
        let seat = history.seat(self.member).ok_or(AddressRefusal::Unknown(self.member))?;
        let network = history.genesis().network();
        ADDRESS
            .verify(seat.member.link.key(), network, &self.message(), &self.signature)
            .map_err(|_| AddressRefusal::Forged(self.member))
    }
}

/// The latest address statement of each member.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct AddressBook(BTreeMap<ReplicaId, MemberAddress>);

impl AddressBook {
    /// Decodes the output of [`encode`](Self::encode) and omits invalid statements.
    #[must_use]
    pub fn decode(bytes: &[u8], history: &CouncilHistory) -> Self {
        let (mut book, mut reader) = (Self::default(), Reader::new(bytes));
        while let Ok(address) = reader.part("address") {
            let _ = book.hear(address, history);
        }
        book
    }

    /// Encodes all statements, each preceded by its length.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.0.values().for_each(|address| push_block(&mut out, &address.encode()));
        out
    }

    /// Records a member's statement; returns true if it is newer than the known one.
    pub fn hear(&mut self, bytes: &[u8], history: &CouncilHistory) -> Result<bool, AddressRefusal> {
        let address = MemberAddress::decode(bytes)?;
        // This check is faster than that of the signature, so it comes first.
        if self.0.get(&address.member).is_some_and(|known| known.number >= address.number) {
            return Ok(false);
        }
        address.verify(history)?;
        self.0.insert(address.member, address);
        Ok(true)
    }

    /// States the address of the holder of this seed, unless that is already its latest statement. Returns
    /// true if there is a new statement.
    pub fn state(
        &mut self,
        own: ReplicaId,
        peer: &PeerAddress,
        seed: &Seed,
        network: NetworkId,
        unix_millis: u64,
    ) -> bool {
        let known = self.0.get(&own);
        if known.is_some_and(|known| known.peer == *peer) {
            return false;
        }
        // The clock may have been ahead at the previous statement.
        let number = known.map_or(0, |known| known.number.saturating_add(1)).max(unix_millis);
        self.0.insert(own, MemberAddress::signed(seed, network, own, number, peer.clone()));
        true
    }

    /// Returns the latest statement of one member.
    #[must_use]
    pub fn get(&self, member: ReplicaId) -> Option<&MemberAddress> {
        self.0.get(&member)
    }

    /// All statements, ordered by member.
    pub fn iter(&self) -> impl Iterator<Item = &MemberAddress> {
        self.0.values()
    }
}

#[cfg(test)]
mod tests {
    use jurat_log::Origin;

    use super::*;
    use jurat_council::{Genesis, Member, MemberName};

    fn seed(of: u8) -> Seed {
        Seed::from_bytes([of; 32])
    }

    fn council(origin: &str) -> CouncilHistory {
        let origin = Origin::new(origin).unwrap();
        let member = |of: u8| {
            Member::of_seed(MemberName::new(format!("node-{of}")).unwrap(), &origin, &seed(of)).unwrap()
        };
        CouncilHistory::new(
            Genesis::founded_with(
                jurat_trust::RulesVersion::FIRST,
                origin.clone(),
                (1..=4).map(member).collect(),
            )
            .unwrap(),
        )
        .unwrap()
    }

    fn place(port: u16) -> PeerAddress {
        PeerAddress::new(format!("moved.example:{port}")).unwrap()
    }

    #[test]
    fn the_last_statement_counts_and_replays_lose() {
        let history = council("log.example/council");
        let (network, id) = (history.genesis().network(), ReplicaId(1));
        let (mut own, mut other) = (AddressBook::default(), AddressBook::default());
        let mut said = Vec::new();
        // The clock is behind at the second statement.
        for (port, now) in [(1, 1000), (2, 500), (1, 2000)] {
            assert!(own.state(id, &place(port), &seed(2), network, now));
            assert!(!own.state(id, &place(port), &seed(2), network, now + 1), "nothing new");
            said.push(own.get(id).unwrap().encode());
            assert_eq!(other.hear(said.last().unwrap(), &history), Ok(true));
        }
        for replayed in &said {
            assert_eq!(other.hear(replayed, &history), Ok(false));
        }
        assert_eq!(other.get(id).unwrap().peer, place(1));
        assert_eq!(AddressBook::decode(&other.encode(), &history), other);
    }

    #[test]
    fn only_the_member_itself_says_where_it_is() {
        let history = council("log.example/council");
        let address =
            |of, network| MemberAddress::signed(&seed(of), network, ReplicaId(1), 7, place(1)).encode();
        let (here, elsewhere) =
            (history.genesis().network(), council("log.example/other").genesis().network());
        let mut book = AddressBook::default();
        for forged in [address(3, here), address(2, elsewhere)] {
            assert_eq!(book.hear(&forged, &history), Err(AddressRefusal::Forged(ReplicaId(1))));
        }
        let good = address(2, here);
        for at in 0..good.len() {
            let mut changed = good.clone();
            changed[at] ^= 1;
            assert!(book.hear(&changed, &history).is_err(), "byte {at}");
            assert!(book.hear(&good[..at], &history).is_err(), "{at} bytes");
        }
        assert_eq!(book, AddressBook::default());
        assert_eq!(book.hear(&good, &history), Ok(true));
    }
}
