//! Catching up past erased entries.
//!
//! A node that is behind meets the gap before the decision. It asks for the entry as for any other, and gets the
//! stand-in with proof that the decision is under a certified checkpoint. That checkpoint may be of a later epoch, so
//! the council's history comes along.

use std::sync::Arc;

use jurat_crypto::Digest;
use jurat_log::{Checkpoint, InclusionProof, Note, Redaction};
use jurat_pbft::{Recipient, ReplicaId, RequestDigest};
use serde::{Deserialize, Serialize};

use super::Core;
use crate::{Frame, Ledger, Sealed};
use jurat_codec::EntryBytes;
use jurat_council::CouncilHistory;

/// Stand-ins of erased entries, with the proof of their decisions.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ProvenErasures {
    /// The encoded steps of the council's history.
    pub history: EntryBytes,
    /// A certified checkpoint, as a signed note.
    pub checkpoint: EntryBytes,
    /// Each stand-in, with the inclusion proof of its decision.
    pub erased: Vec<(EntryBytes, Vec<Digest>)>,
}

impl ProvenErasures {
    /// Returns the stand-ins with their entries' names, if all are proven. `history` must be verified.
    fn verify(self, history: &CouncilHistory) -> Option<Vec<(Digest, EntryBytes)>> {
        let note = Note::parse(&self.checkpoint.0).ok()?;
        let checkpoint = Checkpoint::parse(note.text()).ok()?;
        // The keys of an ended epoch can sign any root, except at the size that its step has fixed.
        if history.steps().last().is_some_and(|step| checkpoint.size() < step.size) {
            return None;
        }
        history.policy_of(history.epoch_of(&checkpoint).ok()?).ok()??.check(&note).ok()?;

        let verify = |(item, path): (EntryBytes, Vec<Digest>)| {
            let redaction = Redaction::decode(&item.0)?;
            let (decision, hash) = redaction.proving_leaf()?;
            InclusionProof::new(path)
                .ok()?
                .verify(decision, checkpoint.size(), &hash, checkpoint.root())
                .ok()?;
            Some((redaction.tombstone.name, item))
        };
        self.erased.into_iter().map(verify).collect()
    }
}

impl<L: Ledger> Core<L> {
    /// Sends a member the stand-ins among the entries that it asked for, as far as this node can prove them.
    pub(super) fn send_erased(&mut self, to: ReplicaId, found: &[EntryBytes]) {
        let size = self.ledger.certified();
        let prove = |item: &EntryBytes| {
            let decision = Redaction::decode(&item.0)?.decision()?;
            Some((item.clone(), self.ledger.inclusion_proof(decision, size)?.hashes().to_vec()))
        };
        let erased: Vec<_> = found.iter().filter_map(prove).collect();
        if erased.is_empty() {
            return;
        }
        let Ok(Some(note)) = self.ledger.certified_from(size) else { return };

        let history = self.history.encode();
        let paths: usize = erased.iter().map(|(_, path)| size_of_val(path.as_slice())).sum();
        let now = self.now.elapsed;
        self.allowance(to).answered((history.len() + note.len() + paths) as u64, now);

        let checkpoint = EntryBytes(note.into_bytes().into());
        let answer = ProvenErasures { history: EntryBytes(history.into()), checkpoint, erased };
        // The history may have a step that is not in the journal yet.
        self.effects.sealed.push(Sealed::Send(Recipient::One(to), Frame::ProvenErasures(answer)));
    }

    /// Stores the proven stand-ins of entries that decided batches or a rehearsal lack.
    pub(super) fn on_erased(&mut self, from: ReplicaId, mut answer: ProvenErasures) {
        answer.erased.truncate(super::entries::FETCH_LIMIT);
        answer.erased.retain(|(item, _)| {
            let Some(name) = Redaction::decode(&item.0).map(|erased| erased.tombstone.name) else {
                return false;
            };
            self.replica.is_wanted_for_decision(&RequestDigest(name))
                || self.confirmation.as_ref().is_some_and(|state| state.rehearsal.lacks_erasure(&name))
        });
        let now = self.now.elapsed;
        if answer.erased.is_empty() || !self.allowance(from).may_send_checkpoint(now) {
            self.counters.repeated_entries += 1;
            return;
        }

        match self.verified_history(&answer.history.0).and_then(|history| answer.verify(&history)) {
            Some(mut erased) => {
                self.note_solo_erasures(&erased);
                if let Some(state) = &mut self.confirmation {
                    for (name, stand_in) in &erased {
                        state.rehearsal.note_erasure(name, stand_in);
                    }
                }
                erased.retain(|(name, _)| self.replica.is_wanted_for_decision(&RequestDigest(*name)));
                let held = self.hold_decided(erased);
                self.offer(held);
            }
            None => self.counters.bad_entries += 1,
        }
    }

    /// Verifies another node's history, unless it was the last one. It must have all steps that this node knows of,
    /// since former members could otherwise sign for later sizes.
    fn verified_history(&mut self, steps: &[u8]) -> Option<Arc<CouncilHistory>> {
        if self.later_history.as_ref().is_none_or(|known| known.encode() != steps) {
            self.later_history = Some(Arc::new(CouncilHistory::decode(self.genesis().clone(), steps).ok()?));
        }
        self.later_history
            .clone()
            .filter(|later| self.has_known_steps(later) && !self.has_doubtful_growth(later))
    }
}
