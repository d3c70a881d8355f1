//! Execution of proposals to erase entries.
//!
//! Each member compares the proposed tombstones with its own log, so nobody can approve a false one. The result is the
//! same for all: a member that lacks an entry has the tombstone that the others made from it.

use jurat_crypto::Digest;
use jurat_log::{Erasure, Tombstone};
use jurat_trust::{
    Act, ActionError, CheckedOperation, DecodeError, ERASE, Event, OrderedTime, ProposalStatus, Rejection,
};

use super::Core;
use crate::{CheckedEntry, Ledger};

impl<L: Ledger> Core<L> {
    /// Applies an operation, and returns the decisions to log if it completes an erasure.
    pub(super) fn apply_operation(
        &mut self,
        operation: &CheckedOperation,
        at: OrderedTime,
    ) -> Result<Vec<CheckedEntry>, Rejection> {
        if let Act::Propose(draft) = &operation.operation().act
            && self.registry.erases(draft)
        {
            self.registry.set_roster(self.history.roster(self.history.epoch()));
            self.registry.check(operation, at)?;
            self.true_tombstones(draft.payload())
                .map_err(|problem| ActionError::Payload { action: ERASE, problem: problem.into() })?;
        }

        let mut decisions = Vec::new();
        for event in self.registry.apply(operation, at)? {
            if let Event::ProposalEnded { proposal, status: ProposalStatus::Approved } = event
                && let Some(payload) = self.registry.decided_erasure(&proposal)
            {
                // The proposal may have been made under earlier rules, which compared nothing.
                for tombstone in self.true_tombstones(&payload).unwrap_or_default() {
                    decisions
                        .push(CheckedEntry::derived(Erasure { proposal: proposal.0, tombstone }.encode()));
                }
            }
        }
        Ok(decisions)
    }

    /// Decodes tombstones, if each is that of an erasable entry in an earlier batch. Halts if the log can't be read.
    fn true_tombstones(&mut self, payload: &[u8]) -> Result<Vec<Tombstone>, DecodeError> {
        let tombstones = Tombstone::decode_all(payload).ok_or(DecodeError::None("well-formed tombstone"))?;
        for tombstone in &tombstones {
            let index = tombstone.index;
            let refusal = |what| DecodeError::Value { what, value: index.value() };
            if !self.ledger.head().0.contains(index) {
                return Err(refusal("index in this log"));
            }

            let actual = self.ledger.tombstone_digest(index).map_err(|error| {
                self.halt(error);
                refusal("index of a readable entry")
            })?;
            let Some(actual) = actual else {
                return Err(refusal(
                    "entry to erase: only attestations other than withdrawals, and refused entries are",
                ));
            };
            if actual != Digest::of(&tombstone.encode()) {
                return Err(refusal("index for this tombstone, which describes another entry"));
            }
        }
        Ok(tombstones)
    }
}
