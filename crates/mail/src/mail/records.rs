//! Stored facts about the fate of mail.
//!
//! They hold neither content nor a source's key. No storage key seals them, so they outlast the loss of that key.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    ops::Deref,
};

use jurat_codec as codec;
use jurat_crypto::Digest;
use serde::{Serialize, de::DeserializeOwned};

use super::{Gap, Loss, LossReason};
use crate::gates::GapNotice;

/// The name of a record's row: the kind of the row, and its subject.
pub type RecordName = (u8, Digest);
/// A record to store, or `None` to remove it.
pub type RecordChange = (RecordName, Option<Vec<u8>>);

/// The records of one kind.
#[derive(Debug)]
pub(super) struct Table<V> {
    rows: BTreeMap<Digest, V>,
    changed: BTreeSet<Digest>,
}

impl<V> Default for Table<V> {
    fn default() -> Self {
        Self { rows: BTreeMap::new(), changed: BTreeSet::new() }
    }
}

impl<V> Deref for Table<V> {
    type Target = BTreeMap<Digest, V>;

    fn deref(&self) -> &Self::Target {
        &self.rows
    }
}

impl<V> Table<V> {
    pub(super) fn insert(&mut self, id: Digest, value: V) {
        self.rows.insert(id, value);
        self.changed.insert(id);
    }

    pub(super) fn remove(&mut self, id: &Digest) -> Option<V> {
        let value = self.rows.remove(id)?;
        self.changed.insert(*id);
        Some(value)
    }

    /// Removes and returns the records that are over.
    pub(super) fn expire(&mut self, is_over: impl Fn(&V) -> bool) -> Vec<(Digest, V)> {
        let over: Vec<_> = self.rows.extract_if(.., |_, value| is_over(value)).collect();
        self.changed.extend(over.iter().map(|(id, _)| *id));
        over
    }
}

trait StoredRecords {
    fn restore(&mut self, id: Digest, row: &[u8]);
    fn take_changes(&mut self, kind: u8) -> Vec<RecordChange>;
}

impl<V: Serialize + DeserializeOwned> StoredRecords for Table<V> {
    fn restore(&mut self, id: Digest, row: &[u8]) {
        self.rows.extend(codec::decode(row).map(|value| (id, value)));
    }

    fn take_changes(&mut self, kind: u8) -> Vec<RecordChange> {
        let changed = mem::take(&mut self.changed);
        changed.into_iter().map(|id| ((kind, id), self.rows.get(&id).map(codec::encode))).collect()
    }
}

/// All records. Times are seconds since the Unix epoch.
#[derive(Debug, Default)]
pub(crate) struct Records {
    /// A single row: the last time at which this node caught up with the council.
    pub(super) reached: Table<u32>,
    /// The time at which the successor of a prekey was published, by the digest of the public key.
    pub(super) replaced: Table<u32>,
    /// Messages to this node that are lost.
    pub(super) losses: Table<Loss>,
    /// Messages for which the inbox had no room, each as the loss that it becomes when it expires.
    pub(super) deferred: Table<Loss>,
    /// The time of arrival of each letter in the inbox whose file has never been whole.
    pub(super) awaited: Table<u32>,
    /// Letters in the inbox that arrived after their authors had left.
    pub(super) orphans: Table<()>,
    /// This node's messages that their recipients have reported as lost, with the time of the report.
    pub(super) returned: Table<(LossReason, u32)>,
    /// The time of writing of this node's letters, items and files that no other member has yet.
    pub(super) unsent: Table<u32>,
    /// A single row: the time at which a member first had this guest's card, and so began to accept its mail.
    pub(super) introduced: Table<u32>,
    /// The periods for which this node can't account.
    pub(super) gaps: Table<Gap>,
    /// The time at which the notice of a gap was last spread.
    pub(super) announced: Table<u32>,
    /// The notices of other nodes' gaps, by their link keys.
    pub(super) notices: Table<Vec<GapNotice>>,
    /// The keys of members and guests that are reported stolen.
    pub(super) thefts: Table<()>,
    /// The sealed [names](super::names) of the guests that this node has met.
    pub(super) names: Table<Vec<u8>>,
}

impl Records {
    /// Returns each table with the kind of its rows. Lower kinds belong to mail, gates and notices.
    fn tables(&mut self) -> [(u8, &mut dyn StoredRecords); 14] {
        [
            (33, &mut self.reached),
            (34, &mut self.replaced),
            (35, &mut self.losses),
            (36, &mut self.deferred),
            (37, &mut self.awaited),
            (38, &mut self.orphans),
            (39, &mut self.returned),
            (40, &mut self.unsent),
            (41, &mut self.gaps),
            (42, &mut self.introduced),
            (43, &mut self.announced),
            (44, &mut self.notices),
            (45, &mut self.thefts),
            (46, &mut self.names),
        ]
    }

    pub(crate) fn restore(&mut self, (kind, id): RecordName, row: &[u8]) {
        if let Some((_, table)) = self.tables().into_iter().find(|(of, _)| *of == kind) {
            table.restore(id, row);
        }
    }

    pub(crate) fn take_changes(&mut self) -> Vec<RecordChange> {
        self.tables().into_iter().flat_map(|(kind, table)| table.take_changes(kind)).collect()
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{check_enum, digest, pinned};

    use super::*;
    use crate::gates::GapScope;

    fn table<V>(value: V) -> Table<V> {
        Table { rows: [(digest(0), value)].into(), changed: [digest(0)].into() }
    }

    fn records() -> Records {
        let loss = |time| Loss { author: Some([1; 32]), time, reason: LossReason::Away(2), seen: Some(3) };
        Records {
            reached: table(4),
            replaced: table(5),
            losses: table(loss(6)),
            deferred: table(loss(7)),
            awaited: table(8),
            orphans: table(()),
            returned: table((LossReason::NoRoom, 9)),
            unsent: table(10),
            introduced: table(11),
            gaps: table(codec::decode(&pinned("gap")[0]).unwrap()),
            announced: table(12),
            notices: table(vec![GapNotice {
                author: [13; 32],
                scope: GapScope::Absence,
                from: 14,
                until: 15,
            }]),
            thefts: table(()),
            names: table(vec![16]),
        }
    }

    #[test]
    fn enums() {
        check_enum("gap scope", &[GapScope::Own, GapScope::Everybody, GapScope::Absence]);
        check_enum(
            "loss reason",
            &[
                LossReason::Unopened,
                LossReason::Incomplete,
                LossReason::NoRoom,
                LossReason::Unreadable,
                LossReason::RolledBack,
                LossReason::Away(1),
            ],
        );
    }

    /// Each pin is the kind of a row, followed by its value.
    #[test]
    fn a_row_of_each_table() {
        let (mut written, mut restored) = (records(), Records::default());
        let rows = written
            .take_changes()
            .into_iter()
            .map(|((kind, _), value)| [vec![kind], value.unwrap()].concat());
        let rows: Vec<_> = rows.collect();
        assert_eq!(rows, pinned("mail record"));
        for row in rows {
            restored.restore((row[0], digest(0)), &row[1..]);
        }
        assert_eq!(format!("{restored:?}"), format!("{written:?}"));
    }
}
