//! The records of a journal, sorted by their use.

use std::collections::BTreeMap;

use jurat_crypto::{Digest, SigningKey, VerifyingKey};
use jurat_pbft::{EpochLink, Record as Promise, Sequence, internal::Roster};

use crate::{
    CouncilChange, CouncilHistory, EntryBytes, Keys, Record, RecoverError,
    incarnation::Incarnation,
    internal::Renewal,
    member::{
        growth::{ClaimedErasures, Companions},
        known_steps::EarlyLink,
    },
    record::Labelled as _,
};

/// The content of a journal.
#[derive(Default)]
pub(super) struct Replay {
    /// Entries by leaf hash, each with true if a client of this node submitted it.
    pub(super) entries: BTreeMap<Digest, (EntryBytes, bool)>,
    /// Records of the replica, in order.
    pub(super) promises: Vec<Promise>,
    /// Size, root and date of each cosignature.
    pub(super) marks: Vec<(u64, Digest, u64)>,
    pub(super) incarnation: Option<Incarnation>,
    /// The last roster that this member accepted after a disaster.
    pub(super) roster: Option<Roster>,
    /// Changes that waited for their renewal.
    pub(super) overtaken: Vec<CouncilChange>,
    /// The further newcomers with which a solo log grew.
    pub(super) companions: Vec<VerifyingKey>,
    /// The decisions that a sole operator has claimed for erased entries.
    pub(super) erasures: Vec<Digest>,
    /// The links that arrived before the last batches of their epochs.
    pub(super) early_links: Vec<EpochLink>,
}

impl FromIterator<Record> for Replay {
    fn from_iter<I: IntoIterator<Item = Record>>(records: I) -> Self {
        let mut replay = Self::default();
        let mut records = records.into_iter().peekable();
        while let Some(record) = records.next() {
            match record {
                _ if let Some(incarnation) = Incarnation::of_record(&record) => {
                    replay.incarnation = Some(incarnation);
                }
                _ if let Some(roster) = Roster::of_record(&record) => replay.roster = Some(roster),
                _ if let Some(Companions(keys)) = Companions::of_record(&record) => replay.companions = keys,
                _ if let Some(ClaimedErasures(leaves)) = ClaimedErasures::of_record(&record) => {
                    replay.erasures.extend(leaves);
                }
                _ if let Some(EarlyLink(link)) = EarlyLink::of_record(&record) => {
                    replay.early_links.push(link);
                }
                _ if let Some(renewal) = Renewal::of_record(&record) => {
                    replay.overtaken.extend(renewal.change());
                }
                Record::Entries(new) => {
                    let is_own = records.next_if_eq(&super::FOREIGN).is_none();
                    for (leaf, entry) in jurat_log::leaf_hashes(&new).into_iter().zip(new) {
                        replay.entries.entry(leaf).or_insert((entry, false)).1 |= is_own;
                    }
                }
                Record::Consensus(promise) => replay.promises.push(promise),
                Record::Cosigned { size, root, time } => replay.marks.push((size, root, time)),
            }
        }
        replay
    }
}

impl Replay {
    /// Refuses the journal of another member or network. The history has the councils of all sequences up to `known`.
    pub(super) fn check_owner(
        &self,
        history: &CouncilHistory,
        keys: &Keys,
        known: Sequence,
    ) -> Result<(), RecoverError> {
        let first_key = keys.vote().verifying_key();
        let mut authors = self.promises.iter().filter_map(|promise| match promise {
            Promise::Checkpoint(own, _) => history.seat(own.signer),
            Promise::ViewChange(own) => history.seat(own.signer),
            _ => None,
        });
        if let Some(other) = authors.find(|seat| *seat.member.vote.key() != first_key) {
            return Err(RecoverError::ForeignJournal(other.member.name.clone()));
        }

        let decision = self.promises.iter().find_map(|promise| match promise {
            Promise::Decided(_, proof) if proof.sequence <= known => Some(proof),
            _ => None,
        });
        if decision.is_some_and(|proof| !history.chain().councils().rev().any(|of| proof.verify(of).is_ok()))
        {
            return Err(RecoverError::OtherNetwork);
        }
        Ok(())
    }

    /// Derives the only key with which this journal may vote.
    pub(super) fn voting_key(&self, history: &CouncilHistory, keys: &Keys) -> SigningKey {
        let Some(incarnation) = &self.incarnation else { return keys.vote() };
        let journaled = self.promises.iter().filter_map(|promise| match promise {
            Promise::Epoch(link) => Some(link),
            _ => None,
        });
        incarnation.key_after(&keys.seed, history.chain().links_from(Sequence(0)).chain(journaled))
    }
}
