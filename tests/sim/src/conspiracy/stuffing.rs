//! Single frames that would be costly to read in full.

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_member::{DecidedBatch, Frame};
use jurat_pbft::{Batch, BatchTime, CommitProof, Message, RequestDigest, Sequence, View};

use super::{Memory, Scene, Whisper, inventing::tell, telling::Audience};

/// Time at which the frame is sent, in milliseconds from the start.
const AT: u64 = 2_000;

/// The content of a frame that no honest member sends.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Bulk {
    Entries,
    /// Decisions whose proofs name another batch, which only hashing shows.
    Batches,
    /// A full batch that nobody asked for.
    UnwantedBatch,
}

impl Bulk {
    pub(super) fn act(self, memory: &mut Memory, scene: &Scene<'_>) -> Vec<Whisper> {
        if scene.now < AT || !memory.is_first(AT) {
            return Vec::new();
        }
        scene
            .conspirators()
            .flat_map(|node| {
                tell(scene, node, Audience::One, &[self.frame(node.replica().executed().next())])
            })
            .collect()
    }

    fn frame(self, sequence: Sequence) -> Frame {
        let batch = |size| Batch { time: BatchTime(1), requests: vec![RequestDigest(Digest::of(b"")); size] };
        match self {
            Self::Entries => Frame::Entries(vec![EntryBytes([0].into()); self.digests()]),
            Self::Batches => {
                let proof =
                    CommitProof { view: View(0), sequence, batch: batch(0).digest(), commits: Vec::new() };
                Frame::Batches(vec![
                    DecidedBatch { batch: batch(8), proof, entries: Vec::new() };
                    self.digests() / 8
                ])
            }
            Self::UnwantedBatch => Frame::Consensus(Message::Batch(sequence, batch(self.digests()))),
        }
    }

    /// Returns the number of bytes that a member may allocate for the frame: half of the digests in a full reading.
    pub(crate) const fn max_allocated(self) -> u64 {
        (self.digests() * size_of::<Digest>() / 2) as u64
    }

    /// Returns the number of entries that the frame holds or names.
    const fn digests(self) -> usize {
        match self {
            Self::Entries => 100_000,
            Self::Batches => 32_000,
            Self::UnwantedBatch => 2_048,
        }
    }
}
