//! Decisions that others have executed. They are verified first and applied later, so that the application
//! can store the bodies that arrived with them in between.

use super::{Halt, Mode, Refusal, Replica};
use crate::{Batch, CommitProof, Epoch, Now, ReplicaId, RequestDigest, Sequence};

/// A batch that is proven decided in the current epoch, returned by [`Replica::prove`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ProvenBatch {
    epoch: Epoch,
    batch: Batch,
    proof: CommitProof,
}

impl ProvenBatch {
    /// The batch.
    #[must_use]
    pub const fn batch(&self) -> &Batch {
        &self.batch
    }
}

impl Replica {
    /// Verifies a decision sent by a member, if it is needed here. Pass the result to
    /// [`Input::Proven`](crate::Input::Proven).
    ///
    /// A quorum has committed the batch, and honest members do so only after they have received and validated
    /// all its bodies. An application with such a decision can therefore accept the bodies named by it
    /// without validating them again.
    #[must_use]
    pub fn prove(
        &mut self,
        now: Now,
        from: ReplicaId,
        batch: Batch,
        proof: CommitProof,
    ) -> Option<ProvenBatch> {
        let is_heard = self.is_peer(from) || self.is_following();
        if from == self.voter.id || !is_heard || self.mode == Mode::Retired {
            self.refuse(Refusal::BadSignature);
            return None;
        }
        self.known_decision(&batch, &proof).or_else(|| {
            self.with_mistakes_of(from, now.elapsed, |replica| replica.prove_decision(batch, proof)).flatten()
        })
    }

    /// Like [`prove`](Self::prove), for a batch that the application has kept and [confirmed](Self::confirm). No sender's
    /// later mistakes can keep it out.
    #[must_use]
    pub fn prove_confirmed(&mut self, batch: Batch, proof: CommitProof) -> Option<ProvenBatch> {
        self.prove_decision(batch, proof)
    }

    /// Returns a known decision that lacks bodies. The member that sent it first may have withheld them.
    ///
    /// The sender must show the whole batch, so that the work that it causes is proportional to its bytes.
    fn known_decision(&self, shown: &Batch, proof: &CommitProof) -> Option<ProvenBatch> {
        let slot = self.slots.get(&proof.sequence).filter(|slot| slot.deliverable().is_none())?;
        let (batch, known) = slot.decided_batch().filter(|(batch, _)| *batch == shown)?;
        Some(ProvenBatch { epoch: self.council.epoch(), batch: batch.clone(), proof: known.clone() })
    }

    /// Verifies a decision, if it is needed here.
    pub(super) fn prove_decision(&mut self, batch: Batch, proof: CommitProof) -> Option<ProvenBatch> {
        let CommitProof { sequence, batch: digest, .. } = proof;
        let refusal = if !self.is_within_reach(sequence) {
            Refusal::OutOfWindow
        } else if self.slots.get(&sequence).is_some_and(|slot| slot.decided_batch().is_some()) {
            Refusal::NotNeeded
        } else if !self.is_credible(sequence, digest) {
            Refusal::Unasked
        } else if batch.digest() != digest {
            Refusal::BadBatch
        } else if proof.verify(&self.council).is_err() {
            self.refuse_certificate(proof.commits.len());
            return None;
        } else {
            return Some(ProvenBatch { epoch: self.council.epoch(), batch, proof });
        };
        self.refuse(refusal);
        None
    }

    /// Returns true if a decision at this sequence can be accepted now: it is within the window after the
    /// delivered ones, and in this epoch.
    fn is_within_reach(&self, sequence: Sequence) -> bool {
        let last = self.last_of_epoch().unwrap_or(Sequence(u64::MAX));
        sequence > self.delivered && sequence <= self.delivered.plus(self.config.window).min(last)
    }

    pub(super) fn on_proven(&mut self, proven: ProvenBatch, bodies: &[(RequestDigest, usize)]) {
        let ProvenBatch { epoch, batch, proof } = proven;
        let CommitProof { sequence, batch: digest, .. } = proof;
        if epoch != self.council.epoch() || !self.is_within_reach(sequence) {
            return self.refuse(Refusal::OutOfWindow);
        }
        if self.slots.get(&sequence).is_some_and(|slot| slot.decided_otherwise(digest)) {
            self.ready.halt = Some(Halt::Split(sequence));
            return;
        }
        let bytes: usize = bodies.iter().map(|(_, size)| size).sum();
        self.on_requests(bodies);
        let slot = self.slots.entry(sequence).or_default();
        // If the batch was known, its missing bodies were counted as they were taken.
        if slot.decided_batch().is_none() {
            slot.fetched_bytes += bytes;
        }
        slot.add_batch(digest, batch);
        slot.decided = Some(proof);
        self.on_decision(sequence, digest);
    }
}
