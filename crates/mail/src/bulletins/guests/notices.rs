//! The notices that a node keeps.

use std::collections::{BTreeMap, BTreeSet};

use jurat_codec as codec;
use jurat_crypto::Digest;

use super::{
    Key,
    notice::{Notice, NoticeKind, Slot},
};
use crate::mail::LossReason;

/// Maximum number of confirmations, and of claims, of one author. The oldest makes room.
const MAX_OF_ONE: usize = 8_192;

#[derive(Debug, Default)]
pub(super) struct Notices {
    /// Each notice with its name.
    kept: BTreeMap<Slot, (Digest, Notice)>,
    by_end: BTreeSet<(u64, Slot)>,
    changes: Vec<(Digest, Option<Vec<u8>>)>,
    /// Number of times that a notice was added or removed.
    pub(super) version: u64,
}

impl Notices {
    pub(super) fn get(&self, slot: &Slot) -> Option<&Notice> {
        self.kept.get(slot).map(|(_, notice)| notice)
    }

    pub(super) fn name_at(&self, slot: &Slot) -> Option<&Digest> {
        self.kept.get(slot).map(|(name, _)| name)
    }

    pub(super) fn named(&self) -> impl Iterator<Item = &(Digest, Notice)> {
        self.kept.values()
    }

    pub(super) fn of_kind(&self, kind: NoticeKind) -> impl Iterator<Item = &Notice> {
        self.starting_at(Slot::only(kind, [0; 32]))
    }

    pub(super) fn of_author(&self, kind: NoticeKind, author: Key) -> impl Iterator<Item = &Notice> {
        self.starting_at(Slot::only(kind, author)).take_while(move |notice| notice.author == author)
    }

    fn starting_at(&self, first: Slot) -> impl Iterator<Item = &Notice> {
        self.kept
            .range(first..)
            .take_while(move |(slot, _)| slot.kind == first.kind)
            .map(|(_, (_, notice))| notice)
    }

    pub(super) fn is_confirmed(&self, recipient: &Key, subject: Digest) -> bool {
        self.kept.contains_key(&Slot { kind: NoticeKind::Confirmation, author: *recipient, subject })
    }

    /// Returns the digest with which a recipient has confirmed a letter or its loss.
    pub(super) fn acknowledgement(&self, recipient: &Key, letter: Digest) -> Option<Digest> {
        let losses = LossReason::TOLD.into_iter().map(|reason| reason.mark(&letter));
        [letter].into_iter().chain(losses).find(|mark| self.is_confirmed(recipient, *mark))
    }

    /// Keeps a notice in place of an earlier one.
    pub(super) fn keep(&mut self, notice: Notice) {
        let slot = notice.slot();
        self.remove(&slot);
        self.changes.push((notice.name(), Some(codec::encode(&notice))));
        self.restore(notice);

        // A source has paid for its message, so those are refused instead.
        let alike = || self.of_author(slot.kind, slot.author);
        if slot.kind != NoticeKind::Message
            && alike().count() > MAX_OF_ONE
            && let Some(oldest) = alike().min_by_key(|notice| notice.time).map(Notice::slot)
        {
            self.remove(&oldest);
        }
    }

    pub(super) fn restore(&mut self, notice: Notice) {
        self.version += 1;
        self.by_end.insert((notice.until(), notice.slot()));
        self.kept.insert(notice.slot(), (notice.name(), notice));
    }

    pub(super) fn remove(&mut self, slot: &Slot) {
        if let Some((name, notice)) = self.kept.remove(slot) {
            self.version += 1;
            self.by_end.remove(&(notice.until(), *slot));
            self.changes.push((name, None));
        }
    }

    /// Removes expired notices. Returns true if there were any.
    pub(super) fn expire(&mut self, now: u64) -> bool {
        let over: Vec<Slot> =
            self.by_end.iter().take_while(|(end, _)| *end < now).map(|(_, slot)| *slot).collect();
        for slot in &over {
            self.remove(slot);
        }
        !over.is_empty()
    }

    pub(super) fn take_changes(&mut self) -> Vec<(Digest, Option<Vec<u8>>)> {
        std::mem::take(&mut self.changes)
    }
}
