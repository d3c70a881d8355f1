//! The growth of a solo log into a council: the founder's wait for its three newcomers, and their doubt about a past
//! that one operator signed.
//!
//! `docs/internals/membership.md`, "Growing", has the argument.

use std::collections::BTreeMap;

use jurat_crypto::Digest;
use jurat_log::{PrivateCommitment, Redaction, UnixMillis};
use jurat_pbft::{EpochLink, Message, Recipient, ReplicaId, Sequence};
use serde::{Deserialize, Serialize};

use super::{Core, MembershipState};
use crate::LedgerError;
use crate::{CheckedEntry, Event, Frame, Ledger, Record, Sealed, validation::find_forgery};
use jurat_codec::EntryBytes;
use jurat_council::{CouncilChange, CouncilHistory};

/// Label whose digest is the tag of a new council's commitment to the state that it took over.
const TAKEOVER: &[u8] = b"jurat/v1/takeover\n";
/// Maximum number of claimed erasures in one record.
const ERASURES_PER_RECORD: usize = 1 << 14;

/// A newcomer's report to a solo log.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Copied {
    /// The last sequence that it has verified and executed.
    pub sequence: Sequence,
    /// The size of the log up to which it has the original checkpoints.
    pub dated: u64,
}

/// A node's part in the growth of a solo log.
#[derive(Debug, Default)]
pub(super) struct Growth {
    /// Invitations up to this time are void.
    called_off: Option<UnixMillis>,
    /// The last report of each newcomer on its present link.
    pub(super) reports: BTreeMap<ReplicaId, Copied>,
    /// The decisions that a sole operator has claimed for erased entries, by their leaf hashes.
    erasures: Vec<Digest>,
}

/// The founder's side.
impl<L: Ledger> Core<L> {
    /// Voids all invitations that were signed up to this time. The caller must repeat this after each start.
    pub fn call_off(&mut self, time: UnixMillis) {
        self.growth.called_off = self.growth.called_off.max(Some(time));
        self.void_invitations();
    }

    pub(super) fn is_called_off(&self, change: &CouncilChange) -> bool {
        change.invited_at().is_some_and(|time| Some(time) <= self.growth.called_off)
    }

    /// Calls off all waiting invitations but the latest, since their newcomers would compete for the same ids.
    pub(super) fn keep_latest_invitation(&mut self) {
        let latest = self.possible_changes().filter_map(CouncilChange::invited_at).max();
        if let Some(before) = latest.and_then(|latest| latest.0.checked_sub(1)) {
            self.call_off(UnixMillis(before));
        }
    }

    pub(super) fn on_copied(&mut self, from: ReplicaId, report: Copied) {
        self.growth.reports.insert(from, report);
    }

    /// Returns the link that ends the solo log, if this node is its founder, has no vote, and has no later batch. It may
    /// have lost its disk before any newcomer learned of that link, and can't rejoin until they have their seats.
    pub(super) fn link_to_hand_over(&self) -> Option<&EpochLink> {
        let step = self.history.growth()?;
        let is_founder = *self.history.sole_operator(step.size)?.member.link.key() == self.rejoin.link;
        let is_last = step.link.sequence() == self.replica.executed();
        (is_founder && is_last && self.replica.is_following()).then_some(&step.link)
    }

    /// Repeats the link that ends the solo log, since a newcomer can verify it only after it has executed the invitation.
    pub(super) fn hand_over_link(&mut self) {
        if let Some(link) = self.link_to_hand_over().cloned() {
            self.effects.sealed.push(Sealed::Send(Recipient::All, Frame::Consensus(Message::Epoch(link))));
        }
    }
}

/// The newcomers' side.
impl<L: Ledger> Core<L> {
    fn copies_solo_log(&self) -> bool {
        self.replica.is_following() && self.replica.council().size() == 1
    }

    /// Verifies the signatures in decided entries if one operator decided them. Every other quorum has an honest member
    /// that did so.
    pub(super) fn verify_solo_entries(&self, decided: &[(Digest, EntryBytes)]) -> Result<(), LedgerError> {
        if !self.copies_solo_log() {
            return Ok(());
        }
        find_forgery(decided, self.genesis().network()).map_or(Ok(()), |leaf| {
            Err(LedgerError(format!(
                "its sole operator has logged entry {leaf} with a forged signature: don't join this log"
            )))
        })
    }

    fn is_told_of_growth(&self) -> bool {
        self.given_history().is_some_and(|given| given.growth().is_some())
    }

    /// Returns true if a history has a growth that only the founder vouches for. It can sign one with keys of its own, so
    /// a newcomer that was told of none believes none.
    pub(super) fn has_doubtful_growth(&self, other: &CouncilHistory) -> bool {
        other.growth().is_some() && self.copies_solo_log() && !self.is_told_of_growth()
    }

    /// Journals the decisions behind stand-ins, if only a sole operator's checkpoint has proven them.
    pub(super) fn note_solo_erasures(&mut self, erased: &[(Digest, EntryBytes)]) {
        if self.copies_solo_log() && !self.is_told_of_growth() {
            let decisions = erased.iter().filter_map(|(_, item)| Redaction::decode(&item.0)?.proving_leaf());
            let claimed: Vec<_> = decisions.map(|(_, leaf)| leaf).collect();
            self.growth.erasures.extend(&claimed);
            self.effects.records.push(Record::ClaimedErasures(claimed));
        }
    }

    pub(crate) fn restore_solo_erasures(&mut self, decisions: Vec<Digest>) {
        self.growth.erasures = decisions;
    }

    /// Returns the records of the claimed erasures, as long as this node may have to check them.
    pub(crate) fn solo_erasure_records(&self) -> Vec<Record> {
        let open = if self.copies_solo_log() { self.growth.erasures.as_slice() } else { &[] };
        open.chunks(ERASURES_PER_RECORD).map(|part| Record::ClaimedErasures(part.to_vec())).collect()
    }

    /// Returns true for a time that no honest voter would have accepted yet. It would bind all later batches.
    fn is_in_future(&self, time: UnixMillis) -> bool {
        time.0 > self.now.wall.0.saturating_add(self.limits.consensus.max_clock_skew)
    }

    /// Checks what only the founder has claimed, before a newcomer executes the batch with the invitation.
    pub(super) fn check_solo_past(&self, time: UnixMillis, batch: &[Digest]) -> Result<(), LedgerError> {
        if !self.copies_solo_log() {
            return Ok(());
        }
        if self.is_in_future(time) {
            return Err(LedgerError(
                "its sole operator has dated the invitation in the future: check both clocks".into(),
            ));
        }
        for decision in self.growth.erasures.iter().filter(|decision| !batch.contains(decision)) {
            if self.ledger.index_of(decision)?.is_none() {
                return Err(LedgerError(
                    "its sole operator has passed off an entry as erased without a decision: don't join this log".into(),
                ));
            }
        }
        Ok(())
    }

    /// Passes the further newcomers of an invitation to the replica, and journals them before its own records.
    pub(super) fn note_companions(&mut self, change: &CouncilChange) {
        if change.invited_at().is_some() {
            self.replica.set_companions(change.companions());
            self.effects.records.extend(self.companions_record());
        }
    }

    pub(crate) fn companions_record(&self) -> Option<Record> {
        let keys = self.replica.companions();
        (!keys.is_empty()).then(|| Record::JoinerKeys(keys.to_vec()))
    }

    /// Reports a newcomer's progress.
    pub(super) fn pursue_growth(&mut self) {
        if self.copies_solo_log() && !self.stamp.is_some_and(|last| self.is_in_future(last.time)) {
            let report = Copied { sequence: self.replica.executed(), dated: self.dated_size() };
            let founder = Recipient::One(self.replica.primary());
            self.effects.frames.push((founder, Frame::Copied(report)));
        }
    }

    /// Gives a new council its first entry, so that the log's head doesn't rest on the signatures of an ended epoch. A rejoin
    /// needs none, since it leaves the keys that sign checkpoints as they are.
    pub(super) fn take_over(&mut self) {
        let Some(step) = self.history.steps().last().filter(|step| step.size == self.ledger.head().0) else {
            return;
        };
        if step.change.rejoin().is_some() {
            return;
        }
        let commitment = step.link.certificate.checkpoint.state.0;
        let entry = CheckedEntry::commitment(PrivateCommitment { commitment, tag: Digest::of(TAKEOVER) });
        if self.membership() == MembershipState::Member && self.pool.get(entry.leaf()).is_none() {
            self.effects.sealed.push(Sealed::Back(Event::Submitted(vec![entry])));
        }
    }
}
