//! A gate of this node, with the posts and changes for its reader.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem,
};

use jurat_crypto::{Digest, VerifyingKey};
use jurat_gates::{Advance, Gate, GateId, GateName, Post, Written};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::{
    GateRow, GateState, GateView, PlainRow,
    numbering::Numbering,
    outage::Outage,
    readers::Readers,
    reading::{MAX_FILES, MAX_FILES_BYTES, OWN},
    removing::{Expulsion, Removal},
};
use crate::old_formats;
use jurat_codec as codec;

/// Maximum number of unread notes in a gate. Further messages wait as they came, sealed, until there is room.
pub const MAX_UNREAD: usize = 1_024;
/// Maximum size of the unread notes in a gate, in bytes.
pub const MAX_UNREAD_BYTES: usize = 4 << 20;

/// Maximum number of this node's successful changes that are remembered, for callers that ask about them.
const MAX_WON: usize = 16;
/// Time within which read notes share one mark, and so expire together, in seconds.
const MARK_SECONDS: u32 = 3_600;
/// Number of log entries after which the place in the log is stored.
const STORED_EVERY: u64 = 16_384;

/// A note for the reader.
#[derive(Debug, Clone)]
pub struct GateNote {
    /// The post's id, which is the same for all members. Earlier versions stored none.
    pub id: Option<Digest>,
    /// Time at which this node received it, in seconds since the Unix epoch.
    pub time: u32,
    /// Time at which a post was written, if its author states one.
    pub written: Option<Written>,
    /// The epoch in which it was posted, or which it began.
    pub epoch: u64,
    /// The author.
    pub by: VerifyingKey,
    /// The content.
    pub said: Said,
}

/// The content of a note.
#[derive(Clone)]
pub enum Said {
    /// A post of a member.
    Post(Zeroizing<Vec<u8>>),
    /// A member added or removed others, or changed only its own keys.
    Change {
        /// The new members.
        added: Vec<VerifyingKey>,
        /// The removed members.
        removed: Vec<VerifyingKey>,
    },
    /// A member invited this node, which has now joined.
    Joined,
}

impl std::fmt::Debug for Said {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Posts are secret.
        f.write_str(match self {
            Self::Post(_) => "Post",
            Self::Change { .. } => "Change",
            Self::Joined => "Joined",
        })
    }
}

impl GateNote {
    /// Approximate size in memory, in bytes.
    pub(super) fn bytes(&self) -> usize {
        128 + match &self.said {
            Said::Post(content) => content.len(),
            Said::Change { added, removed } => 32 * (added.len() + removed.len()),
            Said::Joined => 0,
        }
    }
}

/// An invitation that could not be sealed yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Unsent {
    pub(super) to: Vec<[u8; 32]>,
    pub(super) invitation: Vec<u8>,
}

/// A gate of this node.
#[derive(Debug)]
pub(super) struct HeldGate {
    pub(super) name: GateName,
    /// `None` once this node was removed.
    pub(super) gate: Option<Gate>,
    /// Index of the next log entry that may concern the gate.
    pub(super) cursor: u64,
    pub(super) notes: BTreeMap<u64, GateNote>,
    pub(super) last_note: u64,
    /// The numbers up to which notes were read, with the times of reading in seconds.
    read: VecDeque<(u64, u32)>,
    /// Numbers of the notes that stay unread whatever the marks say, such as files that were not saved.
    pub(super) aside: BTreeSet<u64>,
    /// This node's own posts, by numbers with the bit [`OWN`].
    pub(super) own: BTreeMap<u64, GateNote>,
    pub(super) numbering: Numbering,
    pub(super) outage: Outage,
    pub(super) readers: Readers,
    pub(super) expulsion: Expulsion,
    /// The last successful changes of this node.
    pub(super) won: VecDeque<[u8; 32]>,
    pub(super) unsent: Vec<Unsent>,
    pub(super) removal: Option<Removal>,
    /// True if the gate differs from its stored row.
    pub(super) is_dirty: bool,
    /// Numbers of the notes that are not stored yet.
    fresh: Vec<u64>,
    /// Number of the first note that has arrived since the last sorting.
    first_unsorted: Option<u64>,
    /// Time of this node's last post since its start.
    last_written: Option<Written>,
}

/// The first part of a gate's row, before the state of the gate itself. A [`Removal`] follows it if there is one.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(Debug))]
struct Header {
    name: String,
    cursor: u64,
    last_note: u64,
    won: VecDeque<[u8; 32]>,
    unsent: Vec<Unsent>,
    is_removed: bool,
}

#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(Debug))]
struct StoredNote {
    gate: [u8; 32],
    number: u64,
    time: u32,
    epoch: u64,
    by: [u8; 32],
    said: StoredSaid,
}

#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(Debug))]
enum StoredSaid {
    Post(Vec<u8>),
    Change {
        added: Vec<[u8; 32]>,
        removed: Vec<[u8; 32]>,
    },
    Joined,
    /// A post with its id.
    Named {
        id: [u8; 32],
        content: Vec<u8>,
    },
    /// A post with its id and the time of writing.
    Dated {
        id: [u8; 32],
        second: u32,
        count: u32,
        content: Vec<u8>,
    },
}

impl HeldGate {
    pub(super) fn new(gate: Gate, cursor: u64) -> Self {
        Self {
            name: gate.name().clone(),
            gate: Some(gate),
            cursor,
            notes: BTreeMap::new(),
            last_note: 0,
            read: VecDeque::new(),
            aside: BTreeSet::new(),
            own: BTreeMap::new(),
            numbering: Numbering::default(),
            outage: Outage::default(),
            readers: Readers::default(),
            expulsion: Expulsion::default(),
            won: VecDeque::new(),
            unsent: Vec::new(),
            removal: None,
            is_dirty: true,
            fresh: Vec::new(),
            first_unsorted: None,
            last_written: None,
        }
    }

    pub(super) fn view(&self, id: GateId) -> GateView {
        let state = match &self.gate {
            None => GateState::Removed,
            Some(gate) => match gate.stopped() {
                Some(stopped) => GateState::Stopped(stopped),
                None => GateState::Open {
                    epoch: gate.epoch(),
                    members: gate.members(),
                    proposed: self.removal.is_some() || gate.proposed().is_some(),
                    awaits_commit: gate.awaits_commit(),
                },
            },
        };
        let read = self.read_through();
        let unread = self.notes.range(read + 1..).count() + self.aside.range(..=read).count();
        GateView { id, name: self.name.clone(), state, unread, read }
    }

    /// Returns true if log entries can concern the gate: this node is a member, and the gate goes on.
    pub(super) fn follows_log(&self) -> bool {
        self.gate.as_ref().is_some_and(|gate| gate.stopped().is_none() && !gate.awaits_commit())
    }

    /// Returns true if the gate goes on, and the log has decided for a commit that it lacks.
    pub(super) fn awaits_commit(&self) -> bool {
        self.gate.as_ref().is_some_and(|gate| gate.stopped().is_none() && gate.awaits_commit())
    }

    /// Returns true if the unread words or the unread files fill their room.
    pub(super) fn is_full(&self) -> bool {
        let mut words = (0, 0);
        let mut files = (0, 0);
        for (_, note) in self.notes.range(self.read_through() + 1..) {
            let size = if note.is_file() { &mut files } else { &mut words };
            *size = (size.0 + 1, size.1 + note.bytes());
        }
        words.0 >= MAX_UNREAD
            || words.1 >= MAX_UNREAD_BYTES
            || files.0 >= MAX_FILES
            || files.1 >= MAX_FILES_BYTES
    }

    /// Number of the last note that was read.
    pub(super) fn read_through(&self) -> u64 {
        self.read.back().map_or(0, |(through, _)| *through)
    }

    /// Records that everything up to a number was read. Returns true if that is new.
    pub(super) fn mark_read(&mut self, through: u64, now: u32) -> bool {
        let through = through.min(self.last_note);
        if through <= self.read_through() {
            return false;
        }
        match self.read.back_mut() {
            // One mark an hour is enough to know when to erase.
            Some(last) if last.1.saturating_add(MARK_SECONDS) > now => last.0 = through,
            _ => self.read.push_back((through, now)),
        }
        true
    }

    /// Returns the number up to which notes must be erased, because they were read long ago or have to make
    /// room.
    pub(super) fn to_erase(&self, now: u32, life: u32) -> u64 {
        let old = self.read.iter().filter(|(_, read)| read.saturating_add(life) < now);
        let old = old.map(|(through, _)| *through).max().unwrap_or_default();
        let read =
            self.notes.range(..=self.read_through()).rev().filter(|(number, _)| !self.aside.contains(number));
        let sizes = read.scan((0, 0), |size, (number, note)| {
            *size = (size.0 + 1, size.1 + note.bytes());
            Some((*number, *size))
        });
        let over = sizes.filter(|(_, (notes, bytes))| *notes > MAX_UNREAD || *bytes > MAX_UNREAD_BYTES);
        over.map(|(number, _)| number).max().unwrap_or_default().max(old)
    }

    /// Returns the row that stores which notes were read, which posts are missing, and who can't follow the gate.
    pub(super) fn read_row(&self, id: &GateId) -> PlainRow {
        let stored = (&self.read, &self.aside, &self.numbering, &self.outage, &self.readers);
        PlainRow::open(GateRow::Read(*id), codec::encode(&stored))
    }

    pub(super) fn restore_read(&mut self, value: &[u8], now: u32) -> bool {
        if let Ok(stored) = codec::decode(value) {
            (self.read, self.aside, self.numbering, self.outage, self.readers) = stored;
            return true;
        }
        // A row with fewer fields doesn't say who was invited again, so only later restores count.
        self.readers.joined = now;
        self.is_dirty = true;
        old_formats::read_marks(value)
            .map(|stored| (self.read, self.aside, self.numbering) = stored)
            .is_some()
    }

    /// Records that a commit by this node took effect. While a removal waits, the node proposes nothing else.
    pub(super) fn has_won(&mut self, commit: &Digest) {
        let change = self.removal.take().map_or(*commit, |removal| removal.change());
        self.won.truncate(MAX_WON - 1);
        self.won.push_front(*change.as_bytes());
    }

    pub(super) fn note(&mut self, note: GateNote) {
        self.last_note += 1;
        self.fresh.push(self.last_note);
        self.first_unsorted.get_or_insert(self.last_note);
        self.notes.insert(self.last_note, note);
        self.is_dirty = true;
    }

    /// Puts the notes that arrived together into the order of writing. Call this before they are read or stored, since
    /// it exchanges their numbers.
    pub(super) fn sort_new(&mut self) {
        let Some(first) = self.first_unsorted.take() else { return };
        // Posts of earlier versions have no time, and their order of arrival is the best guess.
        let is_undated = |note: &GateNote| note.written.is_none() && matches!(note.said, Said::Post(_));
        if self.notes.range(first..).any(|(_, note)| is_undated(note)) {
            return;
        }
        let (numbers, mut notes): (Vec<_>, Vec<_>) = self.notes.split_off(&first).into_iter().unzip();
        // A change has no time of writing, so it comes first in the epoch that it began.
        notes.sort_by_key(|note| (note.epoch, note.written));
        self.notes.extend(numbers.into_iter().zip(notes));
    }

    /// Returns the time for a new post, which comes after all known posts of this second.
    pub(super) fn next_written(&mut self, second: u32) -> Written {
        let known = self.notes.values().filter_map(|note| note.written).chain(self.last_written);
        let last = known.filter(|written| written.second == second).max();
        let count = last.map_or(0, |last| last.count.saturating_add(1));
        *self.last_written.insert(Written { second, count })
    }

    /// Adds a post.
    pub(super) fn note_post(&mut self, mut post: Post, time: u32) {
        self.numbering.receive(&mut post);
        let Post { id, author: by, epoch, written, content } = post;
        self.readers.note_activity(&by, epoch, written.map_or(time, |written| written.second.min(time)));
        self.note(GateNote { id: Some(id), time, written, epoch, by, said: Said::Post(content) });
    }

    /// Adds a post of this node.
    pub(super) fn note_own(&mut self, number: u64, note: GateNote) {
        self.fresh.push(number);
        self.own.insert(number, note);
    }

    /// Adds the notes of a new epoch: a change by another member, and the posts that came before it.
    pub(super) fn note_advance(&mut self, advance: Advance, me: &VerifyingKey, time: u32) {
        let Advance { epoch, by, added, removed, posts, .. } = advance;
        added.iter().chain(&removed).for_each(|member| self.numbering.forget(member.as_bytes()));
        if by != *me {
            self.note(GateNote {
                id: None,
                written: None,
                time,
                epoch,
                by,
                said: Said::Change { added, removed },
            });
        }
        for post in posts {
            self.note_post(post, time);
        }
    }

    /// Erases the notes up to a number that are not set aside. Returns their numbers.
    pub(super) fn erase(&mut self, through: u64) -> Vec<u64> {
        self.notes
            .extract_if(..=through, |number, _| !self.aside.contains(number))
            .map(|(number, _)| number)
            .collect()
    }

    /// Returns the rows to store: the changed ones, or with `all` every row, to seal them with a new key.
    pub(super) fn rows(&mut self, id: &GateId, all: bool) -> Vec<PlainRow> {
        let numbers = mem::take(&mut self.fresh);
        let numbers = if all { self.notes.keys().chain(self.own.keys()).copied().collect() } else { numbers };
        let notes = numbers
            .iter()
            .filter_map(|number| Some((number, self.notes.get(number).or(self.own.get(number))?)));
        let mut rows: Vec<PlainRow> = notes
            .map(|(number, note)| PlainRow::open(GateRow::note(id, *number), encode(id, *number, note)))
            .collect();
        if all || mem::take(&mut self.is_dirty) {
            self.is_dirty = false;
            rows.push(PlainRow::open(GateRow::Gate(*id), self.encode()));
            rows.push(self.read_row(id));
        }
        rows
    }

    fn encode(&self) -> Vec<u8> {
        let mut header = codec::encode(&Header {
            name: self.name.as_str().into(),
            cursor: self.cursor,
            last_note: self.last_note,
            won: self.won.clone(),
            unsent: self.unsent.clone(),
            is_removed: self.gate.is_none(),
        });
        header.extend(self.removal.iter().flat_map(codec::encode));
        let length = u32::try_from(header.len()).unwrap_or(u32::MAX);
        let state = self.gate.as_ref().map_or_default(Gate::to_bytes);
        [&length.to_be_bytes()[..], &header, &state].concat()
    }

    /// Decodes a stored gate. [`restore_note`](Self::restore_note) adds its notes.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (length, rest) = bytes.split_first_chunk()?;
        let (header, state) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        let (header, removal): (Header, _) = match codec::decode(header) {
            Ok(header) => (header, None),
            Err(_) => codec::decode(header).map(|(header, removal)| (header, Some(removal))).ok()?,
        };
        let gate = if header.is_removed { None } else { Some(Gate::from_bytes(state).ok()?) };
        Some(Self {
            name: GateName::new(&header.name)?,
            gate,
            cursor: header.cursor,
            notes: BTreeMap::new(),
            last_note: header.last_note,
            read: VecDeque::new(),
            aside: BTreeSet::new(),
            own: BTreeMap::new(),
            numbering: Numbering::default(),
            outage: Outage::default(),
            readers: Readers::default(),
            expulsion: Expulsion::default(),
            won: header.won,
            unsent: header.unsent,
            removal,
            is_dirty: false,
            fresh: Vec::new(),
            first_unsorted: None,
            last_written: None,
        })
    }

    /// Takes over the notes of a former membership in the same gate.
    pub(super) fn follow(&mut self, former: Self) {
        self.last_note = former.last_note;
        self.read = former.read;
        self.aside = former.aside;
        self.own = former.own;
        self.fresh = former.fresh;
        for (number, note) in former.notes {
            self.restore_note(number, note);
        }
    }

    /// Records that all entries before `cursor` were handled. This is stored only now and then, since handling
    /// them again does no harm.
    pub(super) fn move_to(&mut self, cursor: u64) {
        self.is_dirty |= cursor / STORED_EVERY > self.cursor / STORED_EVERY;
        self.cursor = self.cursor.max(cursor);
    }

    pub(super) fn restore_note(&mut self, number: u64, note: GateNote) {
        let notes = if number & OWN == 0 { &mut self.notes } else { &mut self.own };
        notes.insert(number, note);
    }
}

fn encode(id: &GateId, number: u64, note: &GateNote) -> Vec<u8> {
    let keys = |keys: &[VerifyingKey]| keys.iter().map(|key| *key.as_bytes()).collect();
    codec::encode(&StoredNote {
        gate: *id.0.as_bytes(),
        number,
        time: note.time,
        epoch: note.epoch,
        by: *note.by.as_bytes(),
        said: match &note.said {
            Said::Post(content) => match (note.id.map(|id| *id.as_bytes()), note.written) {
                (Some(id), Some(Written { second, count })) => {
                    StoredSaid::Dated { id, second, count, content: content.to_vec() }
                }
                (Some(id), None) => StoredSaid::Named { id, content: content.to_vec() },
                (None, _) => StoredSaid::Post(content.to_vec()),
            },
            Said::Change { added, removed } => {
                StoredSaid::Change { added: keys(added), removed: keys(removed) }
            }
            Said::Joined => StoredSaid::Joined,
        },
    })
}

/// Decodes a stored note, with its gate and number.
pub(super) fn decode_note(bytes: &[u8]) -> Option<(GateId, u64, GateNote)> {
    let stored: StoredNote = codec::decode(bytes).ok()?;
    let key = |key: &[u8; 32]| VerifyingKey::from_bytes(*key).ok();
    let keys = |keys: &[[u8; 32]]| keys.iter().map(key).collect::<Option<Vec<_>>>();
    let (mut id, mut written) = (None, None);
    let said = match stored.said {
        StoredSaid::Post(content) => Said::Post(content.into()),
        StoredSaid::Named { id: named, content } => {
            id = Some(Digest::from_bytes(named));
            Said::Post(content.into())
        }
        StoredSaid::Dated { id: named, second, count, content } => {
            (id, written) = (Some(Digest::from_bytes(named)), Some(Written { second, count }));
            Said::Post(content.into())
        }
        StoredSaid::Change { added, removed } => {
            Said::Change { added: keys(&added)?, removed: keys(&removed)? }
        }
        StoredSaid::Joined => Said::Joined,
    };
    let note = GateNote { id, time: stored.time, written, epoch: stored.epoch, by: key(&stored.by)?, said };
    Some((GateId(Digest::from_bytes(stored.gate)), stored.number, note))
}

#[cfg(test)]
mod pins {
    use jurat_pins::{check, check_enum, check_with, digest, key, pinned};

    use super::*;

    fn sample<T: serde::de::DeserializeOwned>(name: &str) -> T {
        codec::decode(&pinned(name)[0]).unwrap()
    }

    /// Returns a gate that this node has left, and which therefore has no MLS state.
    fn gate(removal: Option<Removal>) -> HeldGate {
        let header = &pinned("gate header")[0];
        let length = u32::try_from(header.len()).unwrap().to_be_bytes();
        HeldGate { removal, ..HeldGate::decode(&[&length[..], header].concat()).unwrap() }
    }

    #[test]
    fn gate_row() {
        let unsent = vec![Unsent { to: vec![[5; 32]], invitation: vec![6] }];
        let header = Header {
            name: "desk".into(),
            cursor: 2,
            last_note: 3,
            won: [[4; 32]].into(),
            unsent,
            is_removed: true,
        };
        check("gate header", &[header]);
        check_with(
            "gate row",
            &[gate(None), gate(Some(sample("gate removal")))],
            HeldGate::encode,
            HeldGate::decode,
        );
    }

    #[test]
    fn read_row() {
        let held = HeldGate {
            read: [(1, 2)].into(),
            aside: [3].into(),
            numbering: sample("gate numbering"),
            outage: sample("gate outage"),
            readers: sample("gate readers"),
            ..gate(None)
        };
        let encode = |held: &HeldGate| held.read_row(&GateId(digest(4))).into_bytes();
        check_with("gate read row", &[held], encode, |bytes| {
            let mut held = gate(None);
            held.restore_read(bytes, 0).then_some(held)
        });
    }

    #[test]
    fn note_rows() {
        let content = || b"post".to_vec();
        let said = || {
            [
                StoredSaid::Post(content()),
                StoredSaid::Change { added: vec![*key(6).as_bytes()], removed: vec![*key(7).as_bytes()] },
                StoredSaid::Joined,
                StoredSaid::Named { id: [6; 32], content: content() },
                StoredSaid::Dated { id: [6; 32], second: 7, count: 8, content: content() },
            ]
        };
        check_enum("gate note content", &said());
        let note =
            |said| StoredNote { gate: [1; 32], number: 2, time: 3, epoch: 4, by: *key(5).as_bytes(), said };
        check("gate note row", &said().map(note));
        for row in pinned("gate note row") {
            let (gate, number, note) = decode_note(&row).unwrap();
            assert_eq!(encode(&gate, number, &note), row);
        }
    }
}
