//! What a gate keeps for its reader beside the run of posts: those that were set aside, and the reader's own.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::Digest;
use jurat_gates::GateId;
use rand::rngs::StdRng;

use super::{
    GateExchange, GateNote, GateRow, MAX_UNREAD, MAX_UNREAD_BYTES, NotDone, PlainRow, Said, held::HeldGate,
};
use crate::{
    files::{Account, Attachment, FileId, Need},
    mail::Cargo,
};

/// The bit that marks the number of an own post. The number of the last note before the post follows it, and then
/// [`ORDER_BITS`] that order the own posts between two notes.
pub(super) const OWN: u64 = 1 << 63;
const ORDER_BITS: u32 = 24;
/// Maximum number of unread files in a gate, and of notes that are set aside.
pub(super) const MAX_FILES: usize = 4_096;
/// Maximum size of either, in bytes. A sealed file counts only with its attachment.
pub(super) const MAX_FILES_BYTES: usize = 32 << 20;

impl GateNote {
    pub(super) fn is_file(&self) -> bool {
        matches!(&self.said, Said::Post(content) if Cargo::of(content) != Cargo::Words)
    }

    /// Returns the sealed file that a post stands for, if it does.
    #[must_use]
    pub fn attachment(&self, is_read: bool) -> Option<(Attachment, Need)> {
        let Said::Post(content) = &self.said else { return None };
        Some((
            Attachment::of(content)?,
            Need { account: Account::Node(*self.by.as_bytes()), since: self.time, is_read, is_secret: true },
        ))
    }
}

impl HeldGate {
    fn is_read(&self, number: u64) -> bool {
        number <= self.read_through() && !self.aside.contains(&number)
    }
}

impl GateExchange {
    /// Returns this node's own posts, each with the number of the last note before it.
    pub fn own_posts(&self, id: &GateId) -> impl Iterator<Item = (u64, &GateNote)> {
        let own = self.gates.get(id).into_iter().flat_map(|held| &held.own);
        own.map(|(number, note)| ((number & !OWN) >> ORDER_BITS, note))
    }

    /// Returns the numbers of the posts that stay unread although later ones may be read.
    #[must_use]
    pub fn aside(&self, id: &GateId) -> Vec<u64> {
        self.gates.get(id).into_iter().flat_map(|held| &held.aside).copied().collect()
    }

    /// Returns true if a note was read.
    #[must_use]
    pub fn is_read(&self, id: &GateId, number: u64) -> bool {
        self.gates.get(id).is_some_and(|held| held.is_read(number))
    }

    /// Returns the number of its author's posts that are known to be missing before a post.
    #[must_use]
    pub fn missing_before(&self, id: &GateId, post: &Digest) -> u32 {
        self.gates.get(id).map_or(0, |held| held.numbering.missing_before(post))
    }

    pub(crate) fn set_aside(&mut self, id: &GateId, number: u64, is_aside: bool) -> Result<bool, NotDone> {
        let held = self.gates.get_mut(id).ok_or(NotDone::NoSuchGate)?;
        if !is_aside {
            held.aside.remove(&number);
        } else if held.notes.contains_key(&number) && number > held.read_through() {
            let bytes: usize =
                held.aside.iter().filter_map(|number| held.notes.get(number)).map(GateNote::bytes).sum();
            if held.aside.len() >= MAX_FILES || bytes >= MAX_FILES_BYTES {
                return Ok(false);
            }
            held.aside.insert(number);
        }
        self.changes.push(held.read_row(id));
        Ok(true)
    }

    pub(crate) fn needed_files(&self) -> impl Iterator<Item = (FileId, Need)> {
        let files = self.gates.values().flat_map(|held| {
            held.notes.iter().filter_map(|(number, note)| note.attachment(held.is_read(*number)))
        });
        files.map(|(file, need)| (file.id, need))
    }

    /// Posts content, with its number, and keeps a copy as if it was read.
    pub(crate) fn publish(
        &mut self,
        id: &GateId,
        content: &[u8],
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) -> Result<Digest, NotDone> {
        let numbered = self.gates.get(id).ok_or(NotDone::NoSuchGate)?.numbering.numbered(content);
        let post = self.say(id, &numbered, Cargo::of(content), now, entropy)?;

        let held = self.gates.get_mut(id).ok_or(NotDone::NoSuchGate)?;
        let epoch = held.gate.as_ref().map_or(0, jurat_gates::Gate::epoch);
        held.numbering.count_own(epoch);
        if self.read_life > 0 {
            let after_last = held.own.last_key_value().map_or(0, |(number, _)| number + 1);
            let number = after_last.max(OWN | held.last_note << ORDER_BITS);
            let said = Said::Post(content.to_vec().into());
            let by = self.key.verifying_key();
            held.note_own(number, GateNote { id: Some(post), time: now.0, written: None, epoch, by, said });
        }
        Ok(post)
    }

    /// Erases the own posts from before a second, and the oldest of those that have no room.
    pub(super) fn erase_own(&mut self, id: &GateId, before: u32) {
        let Some(held) = self.gates.get_mut(id) else { return };
        let mut bytes: usize = held.own.values().map(GateNote::bytes).sum();
        while let Some((number, note)) = held.own.first_key_value()
            && (note.time < before || held.own.len() > MAX_UNREAD || bytes > MAX_UNREAD_BYTES)
        {
            bytes -= note.bytes();
            self.changes.push(PlainRow::removed(GateRow::note(id, *number)));
            held.own.pop_first();
        }
    }
}
