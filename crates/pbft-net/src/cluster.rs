//! The identity of a cluster: its name and its founders.

use jurat_crypto::{Digest, NetworkId};
use jurat_pbft::{Council, Epoch, EpochChain, EpochLink, LinkError};

use crate::{ClusterError, Proof, ProofError, Receipt, ReceiptError, VerifyingKey, layout::push_part};

const MAX_ADDRESS_BYTES: usize = 255;

/// A member's public key, and the address at which the other members reach it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Member {
    pub(crate) key: VerifyingKey,
    pub(crate) address: String,
}

impl Member {
    /// Creates a member with an address of the form `HOST:PORT`. The host is resolved for each connection.
    pub fn new(key: VerifyingKey, address: impl Into<String>) -> Result<Self, ClusterError> {
        let address = address.into();
        let (host, port) = address.rsplit_once(':').unwrap_or_default();
        let is_host = !host.is_empty() && host.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'/');
        if !is_host || port.parse::<u16>().is_err() || address.len() > MAX_ADDRESS_BYTES {
            return Err(ClusterError::Address(address));
        }
        Ok(Self { key, address })
    }

    /// Returns the member's public key.
    pub const fn key(&self) -> VerifyingKey {
        self.key
    }

    /// Returns the member's address.
    pub fn address(&self) -> &str {
        &self.address
    }
}

/// A cluster's name and founders. They identify it for ever, even after every founder was replaced.
#[derive(Clone, Debug)]
pub struct Cluster {
    pub(crate) founders: Vec<Member>,
    first: Council,
    /// The councils against which proofs are verified.
    pub(crate) known: EpochChain,
}

impl Cluster {
    /// Describes a cluster of 1, or of 4 to 100 members. All nodes and verifiers must give the same name, and the same
    /// keys in the same order. The addresses may differ between nodes, and change between starts.
    pub fn new(name: &str, founders: impl IntoIterator<Item = Member>) -> Result<Self, ClusterError> {
        let founders: Vec<_> = founders.into_iter().collect();
        let mut layout = b"jurat/v1/pbft-net/cluster\n".to_vec();
        push_part(&mut layout, name.as_bytes());
        layout.extend(founders.iter().flat_map(|founder| founder.key.as_bytes()));
        let keys = founders.iter().map(Member::key).collect();
        let first = Council::new(NetworkId(Digest::of(&layout)), Epoch(0), keys)?;
        Ok(Self { founders, known: EpochChain::new(first.clone()), first })
    }

    /// Returns the founders' council.
    pub const fn first_council(&self) -> &Council {
        &self.first
    }

    /// Returns the keys of the latest members that are known: the founders, with the replacements that were learnt.
    pub fn known_members(&self) -> Vec<VerifyingKey> {
        let council = self.known.last();
        council.members().filter_map(|id| council.key(id).copied()).collect()
    }

    /// Verifies and remembers the replacements that precede a proof. [`Proof::verify`] then rejects anything that an
    /// earlier council signed for a position after its end.
    pub fn learn(&mut self, proof: &Proof) -> Result<(), ProofError> {
        Ok(extend_or_confirm(&mut self.known, proof.links())?)
    }

    /// Verifies and remembers the replacements that precede a receipt, as [`learn`](Self::learn) does for a proof. It does not
    /// verify the rest of the receipt. Both fail if a replacement contradicts a known one.
    ///
    /// After either, [`Receipt::verify`] rejects anything that the replaced keys could forge together with f faulty members.
    /// That includes a genuine receipt of whose signers only f or fewer are still members.
    pub fn learn_from_receipt(&mut self, receipt: &Receipt) -> Result<(), ReceiptError> {
        Ok(extend_or_confirm(&mut self.known, &receipt.bundle.links)?)
    }
}

/// Verifies and appends those of the links that a chain lacks.
pub(crate) fn extend_chain<'a>(
    chain: &mut EpochChain,
    links: impl IntoIterator<Item = &'a EpochLink>,
) -> Result<(), LinkError> {
    for link in links {
        if link.sequence() > chain.last().base() {
            chain.push(link.clone())?;
        }
    }
    Ok(())
}

/// Like [`extend_chain`], but fails unless the chain has all other links. One that it lacks is forged, or shows a fork.
pub(crate) fn extend_or_confirm(chain: &mut EpochChain, links: &[EpochLink]) -> Result<(), LinkError> {
    for link in links {
        let known = chain.links_from(link.sequence()).next();
        match known.map(|known| (known.change, known.certificate.checkpoint)) {
            None => _ = chain.push(link.clone())?,
            Some(known) if known == (link.change, link.certificate.checkpoint) => {}
            Some(_) => return Err(LinkError::OtherCouncil(link.sequence())),
        }
    }
    Ok(())
}
