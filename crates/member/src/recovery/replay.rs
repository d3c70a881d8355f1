//! The records of a journal, sorted by their use.

use std::collections::BTreeMap;

use jurat_crypto::{Digest, SigningKey, VerifyingKey};
use jurat_log::Redaction;
use jurat_pbft::{EpochLink, Record as Promise, Roster, Sequence};

use crate::{Incarnation, JournaledBatch, Keys, Record, RecoverError};
use jurat_codec::EntryBytes;
use jurat_council::{CouncilChange, CouncilHistory};

/// The reason for which a node has stored an entry, the weakest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Voucher {
    /// A decision named it, so it was not verified.
    Decision,
    /// Another member sent it.
    Member,
    /// A client of this node submitted it.
    Client,
}

/// The content of a journal.
#[derive(Default)]
pub(super) struct Replay {
    /// Entries and stand-ins, by the digests with which batches name them.
    pub(super) entries: BTreeMap<Digest, (EntryBytes, Voucher)>,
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
    /// The batches that rehearsals have proven, in the journal's order.
    pub(super) rehearsed: Vec<JournaledBatch>,
}

impl FromIterator<Record> for Replay {
    fn from_iter<I: IntoIterator<Item = Record>>(records: I) -> Self {
        let mut replay = Self::default();
        let mut records = records.into_iter().peekable();
        while let Some(record) = records.next() {
            match record {
                Record::Incarnation(incarnation) => replay.incarnation = Some(incarnation),
                Record::Roster(roster) => replay.roster = Some(roster),
                Record::JoinerKeys(keys) => replay.companions = keys,
                Record::ClaimedErasures(leaves) => replay.erasures.extend(leaves),
                Record::EarlyLink(link) => replay.early_links.push(link),
                Record::Overtaken(renewal) => replay.overtaken.extend(renewal.change()),
                Record::Rehearsed(batch) => replay.rehearsed.push(batch),
                Record::Entries(mut new) => {
                    let voucher = if new.first().is_some_and(|first| first.0[..] == *super::UNVERIFIED) {
                        new.remove(0);
                        Voucher::Decision
                    } else if records.next_if_eq(&super::FOREIGN).is_some() {
                        Voucher::Member
                    } else {
                        Voucher::Client
                    };
                    for (leaf, entry) in jurat_log::leaf_hashes(&new).into_iter().zip(new) {
                        replay.add_entry(leaf, entry, voucher);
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
    /// Keeps the last body of each name. A body is journaled when it enters the pool, so the earlier ones had been dropped.
    fn add_entry(&mut self, leaf: Digest, entry: EntryBytes, voucher: Voucher) {
        let stand_in = Redaction::decode(&entry.0);
        let (name, voucher) = stand_in.map_or((leaf, voucher), |of| (of.tombstone.name, Voucher::Decision));
        match self.entries.get_mut(&name) {
            Some((known, best)) if *known == entry => *best = voucher.max(*best),
            _ => drop(self.entries.insert(name, (entry, voucher))),
        }
    }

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
