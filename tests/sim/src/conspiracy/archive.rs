//! Everything that conspirators have overheard, and the certificates that it gives together with their own
//! votes.

use std::collections::BTreeMap;

use jurat_crypto::{Digest, Signature};
use jurat_member::Frame;
use jurat_pbft::{
    Batch, BatchDigest, Checkpoint, CheckpointCertificate, Council, Epoch, Message, Phase,
    PreparedCertificate, ReplicaId, RequestDigest, Sequence, Signed, View, ViewChange, Vote,
};

use super::{Scene, Shown};
use crate::invariants::Facts;

/// The votes for one batch in one view and slot.
#[derive(Default)]
struct Ballots {
    proposal: Option<Signature>,
    prepares: BTreeMap<ReplicaId, Signature>,
}

/// All votes for one slot.
type Slot = BTreeMap<(View, BatchDigest), Ballots>;

type Signers = BTreeMap<ReplicaId, Signature>;

/// All overheard messages that may be of use.
#[derive(Default)]
pub(super) struct Archive {
    ballots: BTreeMap<(Epoch, Sequence), Slot>,
    batches: BTreeMap<BatchDigest, Batch>,
    checkpoints: BTreeMap<(Epoch, Sequence), BTreeMap<Checkpoint, Signers>>,
    calls: BTreeMap<(Epoch, View), BTreeMap<ReplicaId, Signed<ViewChange>>>,
    /// Batches that honest members have requested and were not offered yet.
    questions: Vec<(ReplicaId, Sequence, BatchDigest)>,
    /// The digest of the council in each epoch, as honest members report it.
    pub(super) beliefs: BTreeMap<Epoch, Digest>,
    /// Names of the entries that were waiting at the last look, in the order of their arrival.
    waiting: Vec<Digest>,
}

impl Archive {
    pub(super) fn add(&mut self, facts: &Facts<'_>, from: ReplicaId, frame: &Frame) {
        let message = match frame {
            Frame::Consensus(message) => message,
            Frame::Entries(entries) => {
                let names = entries.iter().map(|entry| jurat_log::leaf_hash(&entry.0));
                let new: Vec<Digest> = names.filter(|name| !self.waiting.contains(name)).collect();
                return self.waiting.extend(new);
            }
            _ => return,
        };
        match message {
            Message::PrePrepare(vote, batch) => {
                self.batches.insert(batch.digest(), batch.clone());
                self.add_vote(facts, vote);
            }
            Message::Vote(vote) => self.add_vote(facts, vote),
            Message::Checkpoint(checkpoint) => {
                if let Ok(epoch) = facts.epoch_of(checkpoint) {
                    let statement = checkpoint.statement;
                    let signers = self.checkpoints.entry((epoch, statement.sequence)).or_default();
                    signers.entry(statement).or_default().insert(checkpoint.signer, checkpoint.signature);
                }
            }
            Message::ViewChange(change) => {
                if let Ok(epoch) = facts.epoch_of(change) {
                    let calls = self.calls.entry((epoch, change.statement.view)).or_default();
                    calls.insert(change.signer, change.clone());
                }
            }
            Message::NewView(new_view) => {
                for vote in &new_view.statement.pre_prepares {
                    self.add_vote(facts, vote);
                }
            }
            Message::Status(status) if facts.setting.is_honest(from) => {
                self.beliefs.insert(status.epoch, status.council);
            }
            Message::FetchBatch(sequence, digest) if facts.setting.is_honest(from) => {
                self.questions.push((from, *sequence, *digest));
            }
            _ => {}
        }
    }

    fn add_vote(&mut self, facts: &Facts<'_>, vote: &Signed<Vote>) {
        let Vote { phase, view, sequence, batch } = vote.statement;
        if phase == Phase::Commit {
            return;
        }
        let Ok(epoch) = facts.epoch_of(vote) else { return };
        let ballots = self.ballots.entry((epoch, sequence)).or_default().entry((view, batch)).or_default();
        if phase == Phase::PrePrepare {
            ballots.proposal = Some(vote.signature);
        } else {
            ballots.prepares.insert(vote.signer, vote.signature);
        }
    }

    /// Returns the batches that honest members have requested and conspirators know, once for each request.
    pub(super) fn answers(&mut self) -> Vec<(ReplicaId, Sequence, Batch)> {
        let questions = std::mem::take(&mut self.questions).into_iter();
        questions
            .filter_map(|(from, at, batch)| Some((from, at, self.batches.get(&batch)?.clone())))
            .collect()
    }

    /// Returns the entries that are waiting to be ordered at some honest member.
    pub(super) fn waiting(&mut self, scene: &Scene<'_>) -> &[Digest] {
        let waits = |name: &Digest| {
            let request = RequestDigest(*name);
            scene.arrived().any(|node| node.replica().is_waiting(&request))
        };
        self.waiting.retain(waits);
        &self.waiting
    }

    /// Returns the batches proposed in a view, by sequence.
    pub(super) fn proposals(&self, epoch: Epoch, view: View) -> Vec<(Sequence, BatchDigest)> {
        let slots = self.ballots.range((epoch, Sequence(0))..=(epoch, Sequence(u64::MAX)));
        slots
            .flat_map(|((_, sequence), ballots)| {
                ballots.iter().map(|(vote, ballots)| (*sequence, vote, ballots))
            })
            .filter(|(_, (of, _), ballots)| *of == view && ballots.proposal.is_some())
            .map(|(sequence, (_, batch), _)| (sequence, *batch))
            .collect()
    }

    /// Returns the calls for a view.
    pub(super) fn calls(&self, epoch: Epoch, view: View) -> impl Iterator<Item = &Signed<ViewChange>> {
        self.calls.get(&(epoch, view)).into_iter().flat_map(BTreeMap::values)
    }

    /// Returns certificates for the sequences between two, from views before `before`.
    pub(super) fn prepared(
        &self,
        scene: &Scene<'_>,
        council: &Council,
        (above, through): (Sequence, Sequence),
        before: View,
        shown: Shown,
    ) -> Vec<PreparedCertificate> {
        if shown == Shown::Nothing || through <= above {
            return Vec::new();
        }
        let epoch = council.epoch();
        let slots = self.ballots.range((epoch, above.next())..=(epoch, through));
        let certificate = |(slot, ballots): (&(Epoch, Sequence), &Slot)| {
            let certificate = |((view, batch), ballots): (&(View, BatchDigest), &Ballots)| {
                ballots.certificate(scene, council, slot.1, *view, *batch)
            };
            let mut candidates = ballots.iter().filter(|((view, _), _)| *view < before);
            match shown {
                Shown::Latest => candidates.rev().find_map(certificate),
                _ => candidates.find_map(certificate),
            }
        };
        slots.filter_map(certificate).collect()
    }

    /// Returns the latest certificate of a checkpoint for which `fits` is true.
    pub(super) fn stable(
        &self,
        scene: &Scene<'_>,
        council: &Council,
        fits: impl Fn(&Checkpoint) -> bool,
    ) -> Option<CheckpointCertificate> {
        let epoch = council.epoch();
        let accomplices: Vec<ReplicaId> = scene.accomplices(council).collect();
        let checkpoints = self.checkpoints.range((epoch, Sequence(0))..=(epoch, Sequence(u64::MAX)));
        let mut candidates = checkpoints.rev().flat_map(|(_, candidates)| candidates);
        let enough = |signers: &Signers| {
            let missing = accomplices.iter().filter(|id| !signers.contains_key(id)).count();
            signers.len() + missing >= council.quorum()
        };
        let (checkpoint, signers) =
            candidates.find(|(checkpoint, signers)| fits(checkpoint) && enough(signers))?;
        let mut signers = signers.clone();
        for id in accomplices {
            signers.entry(id).or_insert_with(|| scene.sign(council, id, *checkpoint).signature);
        }
        Some(CheckpointCertificate { checkpoint: *checkpoint, signatures: signers.into_iter().collect() })
    }
}

impl Ballots {
    /// Returns the certificate that these votes give, with those that conspirators add.
    fn certificate(
        &self,
        scene: &Scene<'_>,
        council: &Council,
        sequence: Sequence,
        view: View,
        batch: BatchDigest,
    ) -> Option<PreparedCertificate> {
        let primary = council.primary(view);
        let accomplices: Vec<ReplicaId> = scene.accomplices(council).collect();
        let missing = accomplices.iter().filter(|id| **id != primary && !self.prepares.contains_key(id));
        if self.prepares.len() + missing.clone().count() < council.quorum() - 1 {
            return None;
        }
        let sign = |id, phase| scene.sign(council, id, Vote { phase, view, sequence, batch }).signature;
        let signed = || accomplices.contains(&primary).then(|| sign(primary, Phase::PrePrepare));
        let pre_prepare = self.proposal.or_else(signed)?;
        let mut prepares = self.prepares.clone();
        prepares.extend(missing.map(|id| (*id, sign(*id, Phase::Prepare))));
        Some(PreparedCertificate {
            view,
            sequence,
            batch,
            pre_prepare,
            prepares: prepares.into_iter().collect(),
        })
    }
}
