//! Entries that conspirators invent, to fill batches, lanes and pools.

use jurat_codec::EntryBytes;
use jurat_council::{CouncilChange, MembershipChange};
use jurat_crypto::Digest;
use jurat_log::{Entry, PrivateCommitment, leaf_hash};
use jurat_member::Frame;
use jurat_pbft::{Batch, BatchTime, Epoch, Message, Phase, ReplicaId, RequestDigest, Sequence, Vote};

use super::{Audience, Memory, Node, Scene, Whisper, archive::Archive};
use crate::{Attestor, dice::Dice, writers::STRANGER};

/// Time from which entries are invented, in milliseconds from the start. All links are up by then.
pub(super) const BEGIN: u64 = 300;

/// A kind of invented entry.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Filler {
    Small,
    /// A single small entry, so that batches don't look crowded.
    Sparse,
    /// Attestations that each exceed a small batch.
    Large,
    /// Changes of the council that nobody signed.
    Changes,
    /// Attestations by a key that the council does not know.
    Strangers,
}

impl Filler {
    pub(super) fn invent(self, dice: &mut Dice) -> EntryBytes {
        let number = dice.number();
        let tag = Digest::of(&number.to_be_bytes());
        let entry = match self {
            Self::Small | Self::Sparse => {
                Entry::PrivateCommitment(PrivateCommitment { commitment: tag, tag })
            }
            Self::Large => {
                Entry::Attestation(Attestor::named("filler.example").attest(&tag.to_string().repeat(900)))
            }
            Self::Strangers => Entry::Attestation(Attestor::named(STRANGER).attest(&tag.to_string())),
            Self::Changes => {
                let change = CouncilChange::new(Epoch(number), MembershipChange::Remove(ReplicaId(1)));
                change.to_entry().expect("a short change")
            }
        };
        EntryBytes(entry.encode().into())
    }
}

/// Sends frames to an audience that stays the same during a view.
pub(super) fn tell(scene: &Scene<'_>, from: &Node<'_>, audience: Audience, frames: &[Frame]) -> Vec<Whisper> {
    let occasion = (from.replica().view(), Sequence(0));
    let told =
        scene.arrived().filter(|node| audience.contains(scene, scene.council(), node.member, occasion));
    let copies = told.flat_map(|node| frames.iter().map(|frame| (node.member, frame.clone())));
    copies.map(|(to, frame)| Whisper { from: from.process, to, after: 0, frame }).collect()
}

/// As primary, proposes batches with few of the waiting entries.
#[derive(Clone, Debug)]
pub(crate) struct Throttling {
    /// Time between two proposals, in milliseconds.
    pub(crate) beat: u64,
    /// Number of waiting entries in a batch, the oldest first.
    pub(crate) served: usize,
    pub(crate) filler: Filler,
    /// Proposals that too few members get stay open.
    pub(crate) audience: Audience,
}

impl Throttling {
    pub(super) fn act(
        &self,
        memory: &mut Memory,
        scene: &Scene<'_>,
        archive: &mut Archive,
        dice: &mut Dice,
    ) -> Vec<Whisper> {
        let council = scene.council();
        let Some((view, false)) = scene.view() else { return Vec::new() };
        let Some(leader) = scene.conspirators().find(|node| node.member == council.primary(view)) else {
            return Vec::new();
        };
        let is_over = scene.now > scene.setting.plan.calm_from && archive.waiting(scene).is_empty();
        if scene.now < BEGIN || is_over || !memory.is_due(scene.now, self.beat) {
            return Vec::new();
        }
        if memory.is_first(view) {
            memory.count = scene.arrived().map(|node| node.replica().executed().0).max().unwrap_or(0);
        }
        memory.count += 1;

        let unproposed = archive.waiting(scene).iter().filter(|leaf| memory.is_first((view, **leaf)));
        let mut requests: Vec<_> = unproposed.take(self.served).copied().map(RequestDigest).collect();
        let room = self.served..scene.setting.plan.consensus.max_batch_requests;
        let most = if matches!(self.filler, Filler::Sparse) { 1 } else { usize::MAX };
        let filler: Vec<_> = room.take(most).map(|_| self.filler.invent(dice)).collect();
        requests.extend(filler.iter().map(|entry| RequestDigest(leaf_hash(&entry.0))));
        if requests.is_empty() {
            memory.count -= 1;
            return Vec::new();
        }

        let batch = Batch { time: BatchTime(scene.wall()), requests };
        let vote =
            Vote { phase: Phase::PrePrepare, view, sequence: Sequence(memory.count), batch: batch.digest() };
        let mut frames =
            vec![Frame::Consensus(Message::PrePrepare(scene.sign(council, leader.member, vote), batch))];
        frames.extend(filler.into_iter().map(|entry| Frame::Entries(vec![entry])));
        tell(scene, leader, self.audience, &frames)
    }
}

/// Gives some members invented entries, and complains about every honest primary.
#[derive(Clone, Debug)]
pub(crate) struct Feeding {
    /// Time between two waves, in milliseconds.
    pub(crate) every: u64,
    /// Number of entries in a wave.
    pub(crate) count: usize,
    pub(crate) audience: Audience,
}

impl Feeding {
    pub(super) fn act(&self, memory: &mut Memory, scene: &Scene<'_>, dice: &mut Dice) -> Vec<Whisper> {
        let Some((view, _)) = scene.view() else { return Vec::new() };
        if !(BEGIN..scene.setting.plan.calm_from).contains(&scene.now)
            || !memory.is_due(scene.now, self.every)
        {
            return Vec::new();
        }

        let mut whispers = Vec::new();
        for feeder in scene.conspirators() {
            let entries = (0..self.count).map(|_| Filler::Small.invent(dice)).collect();
            whispers.extend(tell(scene, feeder, self.audience, &[Frame::Entries(entries)]));
        }
        if scene.setting.is_honest(scene.council().primary(view)) {
            let epoch = scene.council().epoch();
            let complaint = [Frame::Consensus(Message::Complaint(epoch, view))];
            whispers
                .extend(scene.conspirators().flat_map(|node| tell(scene, node, Audience::All, &complaint)));
        }
        whispers
    }
}
