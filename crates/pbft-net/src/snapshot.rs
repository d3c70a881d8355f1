//! Snapshots, and the certificates that vouch for them.

use std::{sync::Arc, thread};

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_pbft::{CheckpointCertificate, EpochChain, EpochLink, Sequence, StateDigest};
use serde::{Deserialize, Serialize};

/// Size of the pieces of a snapshot that are hashed separately, in bytes.
const PIECE_BYTES: usize = 8 << 20;

/// The description of a snapshot. It lets a receiver verify the length before it downloads anything.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Head {
    /// Last sequence that the snapshot includes.
    pub sequence: Sequence,
    /// Size of the snapshot, in bytes.
    pub length: u64,
    /// Digest of the digests of the snapshot's pieces.
    pub content: Digest,
}

impl Head {
    /// Describes the snapshot with these bytes.
    pub fn of(sequence: Sequence, bytes: &[u8]) -> Self {
        Self { sequence, length: bytes.len() as u64, content: hash_pieces(bytes) }
    }

    /// Returns the digest that members sign in every checkpoint until the next snapshot.
    pub(crate) fn digest(&self) -> StateDigest {
        StateDigest(Digest::of_parts(&[
            b"jurat/v1/pbft-net/snapshot\n",
            &self.sequence.0.to_be_bytes(),
            &self.length.to_be_bytes(),
            self.content.as_bytes(),
        ]))
    }
}

/// Hashes the pieces of a snapshot in parallel, because all commits wait for the result.
fn hash_pieces(bytes: &[u8]) -> Digest {
    let mut digests = Vec::new();
    thread::scope(|scope| {
        let (pieces, rest) = bytes.as_chunks::<PIECE_BYTES>();
        let pieces = pieces.iter().map(<[u8; PIECE_BYTES]>::as_slice);
        let spawn = |piece| thread::Builder::new().spawn_scoped(scope, move || Digest::of(piece)).ok();
        let threads: Vec<_> = pieces.clone().map(spawn).collect();
        let last = Digest::of(rest);
        for (piece, thread) in pieces.zip(threads) {
            // The system may have refused a thread.
            let digest = thread.and_then(|thread| thread.join().ok()).unwrap_or_else(|| Digest::of(piece));
            digests.extend_from_slice(digest.as_bytes());
        }
        digests.extend_from_slice(last.as_bytes());
    });
    Digest::of(&digests)
}

/// The encoded state after a sequence. Clones share its bytes.
#[derive(Clone)]
pub(crate) struct Snapshot {
    pub(crate) head: Head,
    pub(crate) bytes: Arc<Vec<u8>>,
    /// A stable checkpoint that names the snapshot, once there is one.
    pub(crate) certificate: Option<CheckpointCertificate>,
}

impl Snapshot {
    pub(crate) fn new(sequence: Sequence, mut bytes: Vec<u8>) -> Self {
        bytes.shrink_to_fit();
        Self { head: Head::of(sequence, &bytes), bytes: Arc::new(bytes), certificate: None }
    }
}

/// A snapshot that a member can send, with everything that is needed to trust it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Offer {
    /// The offered snapshot.
    pub head: Head,
    /// A stable checkpoint that names the snapshot.
    pub certificate: CheckpointCertificate,
    /// The encoded links from the first council on. Parsing keys is expensive, so only a requested offer's are decoded.
    pub links: Vec<EntryBytes>,
}

impl Offer {
    /// Verifies the offer, and returns `known` extended to the council that continues from the snapshot.
    ///
    /// The keys of a council whose epoch has ended may be compromised. So only the last council can certify a snapshot,
    /// and an earlier one vouches for nothing but the state in its known link.
    pub fn verify(&self, known: &EpochChain) -> Option<EpochChain> {
        let mut chain = known.clone();
        for bytes in self.links.iter().skip(known.councils().count() - 1) {
            chain.push(EpochLink::decode(&bytes.0).ok()?).ok()?;
        }
        let checkpoint = &self.certificate.checkpoint;
        let base = chain.last().base();
        let is_in_epoch = (base..=checkpoint.sequence).contains(&self.head.sequence);
        let fits_chain = match chain.links_from(checkpoint.sequence).next() {
            Some(link) => link.certificate.checkpoint == *checkpoint,
            // Without the link, the receiver would continue in an epoch that has ended.
            None => checkpoint.next.is_none(),
        };
        if !is_in_epoch || !fits_chain || checkpoint.state != self.head.digest() {
            return None;
        }
        self.certificate.verify(chain.council_at(checkpoint.sequence)).ok()?;
        Some(chain)
    }
}
