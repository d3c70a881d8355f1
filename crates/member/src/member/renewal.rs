//! A change by proposal is submitted again if a rejoin ends its epoch first. Otherwise a member could put off its own
//! removal by rejoining.
//!
//! Every member can renew a removal. A joining node has signed the epoch, so it stays a learner and is asked to sign again.

use jurat_crypto::Digest;
use jurat_log::leaf_hash;
use jurat_pbft::{Epoch, Recipient, ReplicaId};
use serde::{Deserialize, Serialize};

use super::{Core, Learner, MembershipState};
use crate::{CheckedEntry, Event, Frame, Ledger, Record, Sealed};
use jurat_codec::EntryBytes;
use jurat_council::CouncilChange;

/// Maximum number of overtaken changes: as many as can wait at once.
const MAX_OVERTAKEN: usize = 32;
/// Interval between attempts to renew a change, in milliseconds.
const REPEAT: u64 = 1_000;

/// An encoded change: an overtaken one in the journal and on its way to the learner, a renewed one on its way back.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Renewal(pub EntryBytes);

impl Renewal {
    fn of(change: &CouncilChange) -> Self {
        Self(EntryBytes(change.encode().into()))
    }

    /// Decodes the change.
    pub fn change(&self) -> Option<CouncilChange> {
        CouncilChange::decode(&self.0.0).ok()
    }
}

/// A change that waits for its renewal.
#[derive(Debug)]
pub(crate) struct StaleReconfiguration {
    change: CouncilChange,
    pub(super) learner: Option<Learner>,
    /// State in which the change was last judged.
    judged: (Epoch, u64),
    next_attempt: u64,
}

impl StaleReconfiguration {
    pub(crate) fn to_record(&self) -> Record {
        Record::Overtaken(Renewal::of(&self.change))
    }
}

/// Returns the entry of a change, with its leaf hash.
pub(super) fn entry_of(change: &CouncilChange) -> Option<(Digest, EntryBytes)> {
    let entry = change.to_entry().ok()?.encode();
    Some((leaf_hash(&entry), EntryBytes(entry.into())))
}

impl<L: Ledger> Core<L> {
    /// Keeps the changes that wait, or share a batch with the rejoin that ends the epoch.
    pub(super) fn overtake_changes(&mut self, batch: &[CheckedEntry]) {
        let waiting = self.changes.keys().filter_map(|leaf| self.pool.find(leaf));
        for change in waiting.chain(batch).filter_map(CheckedEntry::council_change).collect::<Vec<_>>() {
            self.keep_for_renewal(change);
        }
    }

    /// Keeps a change if it is new, and only its epoch stands in its way.
    pub(crate) fn keep_for_renewal(&mut self, change: CouncilChange) {
        if self.will_renew(&change) {
            return;
        }
        let Some(next) = change.council_if_renewed(&self.history, &self.registry) else { return };
        let Some((leaf, _)) = entry_of(&change).filter(|_| self.overtaken.len() < MAX_OVERTAKEN) else {
            self.counters.refused_changes += 1;
            return;
        };

        let learner = Learner::all_of(&change, &next).pop();
        let overtaken =
            StaleReconfiguration { change, learner, judged: self.time_of_judgement(), next_attempt: 0 };
        self.effects.records.push(overtaken.to_record());
        self.overtaken.insert(leaf, overtaken);
    }

    pub(super) fn will_renew(&self, change: &CouncilChange) -> bool {
        self.overtaken.values().any(|overtaken| overtaken.change.has_effect_of(change))
    }

    /// Tries to renew each overtaken change, until it waits again or has become impossible.
    pub(super) fn renew_changes(&mut self) {
        let judged = self.time_of_judgement();
        for (leaf, mut overtaken) in std::mem::take(&mut self.overtaken) {
            let change = &overtaken.change;
            let is_possible = std::mem::replace(&mut overtaken.judged, judged) == judged
                || change.council_if_renewed(&self.history, &self.registry).is_some();
            let is_renewed =
                |waiting: &CouncilChange| waiting.epoch() > change.epoch() && waiting.has_effect_of(change);
            if !is_possible || self.possible_changes().any(is_renewed) {
                continue;
            }

            if self.membership() == MembershipState::Member && self.now.elapsed >= overtaken.next_attempt {
                overtaken.next_attempt = self.now.elapsed + REPEAT;
                self.try_to_renew(leaf, &overtaken);
            }
            self.overtaken.insert(leaf, overtaken);
        }
    }

    fn try_to_renew(
        &mut self,
        leaf: Digest,
        StaleReconfiguration { change, learner, .. }: &StaleReconfiguration,
    ) {
        if let Some(learner) = learner {
            if self.learner == Some(leaf) {
                self.send_renewal(learner.id, change);
            }
        } else if let Some(renewed) = change.renewed(&self.history, &self.rejoin.seed) {
            self.submit_change(&renewed);
        }
    }

    fn send_renewal(&mut self, to: ReplicaId, change: &CouncilChange) {
        self.effects.frames.push((Recipient::One(to), Frame::Renewal(Renewal::of(change))));
    }

    pub(super) fn on_renewal(&mut self, from: ReplicaId, renewal: &Renewal) {
        let now = self.now.elapsed;
        let Some(change) = self.allowance(from).may_hand_in_change(now).then(|| renewal.change()).flatten()
        else {
            self.counters.refused_changes += 1;
            return;
        };

        if self.membership() == MembershipState::Newcomer {
            if let Some(renewed) = change.renewed(&self.history, &self.rejoin.seed) {
                self.send_renewal(from, &renewed);
            }
        } else if self.will_renew(&change) {
            self.submit_change(&change);
        }
    }

    /// Submits a change as a client of this node would.
    pub(super) fn submit_change(&mut self, change: &CouncilChange) {
        let network = self.genesis().network();
        if let Some((leaf, entry)) = entry_of(change)
            && let Ok(entry) = CheckedEntry::assume_checked(leaf, entry, network, &mut self.attestors)
        {
            self.effects.sealed.push(Sealed::Back(Event::Submitted(vec![entry])));
        }
    }
}
