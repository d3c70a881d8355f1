//! Replay of the entries that concern erasure: stand-ins, decisions, and proposals with false tombstones.

use jurat_log::{Entry, Erasure, Redaction, RefusedEntry, Tombstone, is_refused, redaction::is_erasable};
use jurat_trust::{Act, ProposalId, SignedOperation};

use super::Fold;
use crate::{Failure, rules::answers::withheld_warning, source::tiles::OpenedLog};

/// Reports a log that does not add up. After a withheld entry, that proves nothing against the council.
pub(super) fn mismatch(withheld: Option<&Redaction>, message: String) -> Failure {
    withheld.map_or(Failure::CheckFailed(message), |withheld| {
        Failure::Incomplete(format!("the registry can't be rebuilt; {}", withheld_warning(withheld)))
    })
}

impl Fold<'_> {
    /// Applies an item of the log's bundles.
    pub(super) fn take_item(&mut self, log: &OpenedLog, index: u64, item: &[u8]) -> Result<(), Failure> {
        let due = self.standings.due.pop_front();
        let taken = if let Some(redaction) = log.redaction(item) {
            self.take_stand_in(redaction);
            Ok(())
        } else if let Some(due) = due {
            (due == item)
                .then_some(())
                .ok_or_else(|| "it is not the record of standing that follows from the registry".into())
        } else if self.has_false_tombstone(log, item)? {
            self.note_refusal(index, "its tombstones are not those of erasable entries".into());
            Ok(())
        } else {
            self.take(index, item)
        };
        taken.map_err(|reason| mismatch(self.withheld.as_ref(), format!("entry {index}: {reason}")))
    }

    /// Passes over a missing entry. If a source hides an operation this way, the registry's digest shows it.
    fn take_stand_in(&mut self, redaction: Redaction) {
        if redaction.tombstone.is_refused() {
            self.note_refusal(redaction.tombstone.index.value(), format!("it is {}", redaction.cause));
        }
        if redaction.decision().is_none() {
            self.withheld.get_or_insert(redaction);
        }
    }

    pub(super) fn check_decision(&self, erasure: &Erasure) -> Result<(), String> {
        let payload = self.registry.decided_erasure(&ProposalId(erasure.proposal)).unwrap_or_default();
        let is_approved = Tombstone::decode_all(&payload).is_some_and(|all| all.contains(&erasure.tombstone));
        is_approved.then_some(()).ok_or_else(|| "an erasure that no quorum has approved".into())
    }

    /// Returns true if an entry is a refused proposal to erase, and the log does not show all its tombstones to be true.
    fn has_false_tombstone(&self, log: &OpenedLog, entry: &[u8]) -> Result<bool, Failure> {
        let Some(payload) = self.refused_erasure(entry) else { return Ok(false) };
        let Some(tombstones) = Tombstone::decode_all(&payload) else { return Ok(true) };
        for tombstone in tombstones {
            if tombstone.index.value() >= self.batch_start {
                return Ok(true);
            }
            let item = log.entry(tombstone.index.value())?;
            let actual = match log.redaction(&item) {
                Some(redaction) => redaction.decision().map(|_| redaction.tombstone),
                None => Tombstone::of(tombstone.index, &item).filter(|_| is_erasable(&item)),
            };
            if actual != Some(tombstone) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the payload of a refused proposal to erase entries.
    fn refused_erasure(&self, entry: &[u8]) -> Option<Vec<u8>> {
        let refused = is_refused(entry).then(|| Entry::decode(entry))?;
        let Ok(Entry::Refused(RefusedEntry::RegistryOperation(operation))) = refused else { return None };
        match &SignedOperation::decode(operation.as_bytes()).ok()?.operation().act {
            Act::Propose(draft) if self.registry.erases(draft) => Some(draft.payload().to_vec()),
            _ => None,
        }
    }
}
