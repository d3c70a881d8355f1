//! The part of the exchange that deals with sealed files, for this workspace only.

use std::collections::BTreeMap;

use jurat_crypto::{Digest, VerifyingKey};
use jurat_gates::GateId;
use jurat_pbft::{Now, ReplicaId};

use super::{BulletinExchange, BulletinMessage, unix_seconds};
use crate::{
    INBOX_LIFE, NotDone, NotSent, Outgoing, SentLetter,
    files::{Addressee, Attachment, FileId, Need},
};

impl BulletinExchange {
    /// Sends a letter that stands for a sealed file.
    pub fn send_attachment(
        &mut self,
        to: &VerifyingKey,
        file: &Attachment,
        ordered: bool,
        now: Now,
    ) -> Result<SentLetter, NotSent> {
        let message = Outgoing { content: &file.encode(), ordered, ..Outgoing::default() };
        let sent = self.mail.send_letters(to, &message, true, now.wall.0, &mut self.entropy)?;
        self.note_outgoing(file.id.mark(), now);
        Ok(self.spread_letters(sent, now))
    }

    /// Makes a post that stands for a sealed file.
    pub fn post_attachment(&mut self, gate: &GateId, file: &Attachment, now: Now) -> Result<Digest, NotDone> {
        let id = self.gates.publish(gate, &file.encode(), unix_seconds(now), &mut self.entropy)?;
        self.note_outgoing(file.id.mark(), now);
        Ok(id)
    }

    /// Returns the files that the reader's letters and posts stand for.
    #[must_use]
    pub fn needed_files(&self) -> BTreeMap<FileId, Need> {
        let mut needs: Vec<_> = self.mail.needed_files().chain(self.gates.needed_files()).collect();
        // Of several claims to one file the last one stays, which must be an unread one if there is any.
        needs.sort_by_key(|(_, need)| (!need.is_read, need.since));
        needs.into_iter().collect()
    }

    /// Confirms the letters whose files have become whole. Returns true if there are any.
    pub fn confirm_files(&mut self, is_whole: impl Fn(&FileId) -> bool, now: Now) -> bool {
        let letters = self.mail.confirm_files(is_whole);
        for letter in &letters {
            self.send_to_all(&BulletinMessage::Filed(*letter));
            if let Some(author) = self.mail.recent_author(letter) {
                self.guests.confirm(author.as_bytes(), *letter, now);
            }
        }
        self.report_tips(now);
        !letters.is_empty()
    }

    /// Returns true if the recipient of a file has yet to confirm it. `letter` is that of the file's offer.
    #[must_use]
    pub fn keeps_file(&self, file: &FileId, letter: &Digest) -> bool {
        self.mail.is_under_way(letter) || self.guests.awaits_file(letter.as_bytes(), file)
    }

    /// Returns the addressee of a file that a source hands to this member.
    #[must_use]
    pub fn addressee(&self, to: &VerifyingKey, file: &FileId) -> Addressee {
        if !self.guests.is_guest(to.as_bytes()) {
            return Addressee::Host;
        }
        // A member that holds mail for only a week would take the address for an unknown letter, and keep no copy.
        let can_end = self.mail.holding_time() == INBOX_LIFE && self.guests.awaits_file(to.as_bytes(), file);
        Addressee::Guest(can_end.then(|| Digest::from_bytes(*to.as_bytes())))
    }

    /// Returns the linked members.
    #[must_use]
    pub fn file_links(&self) -> BTreeMap<ReplicaId, VerifyingKey> {
        let linked = self.neighbours.iter().filter(|(_, other)| other.is_up);
        linked.map(|(member, other)| (*member, other.key)).collect()
    }

    /// Returns true if there are other members, and none of them is linked.
    #[must_use]
    pub fn is_cut_off(&self) -> bool {
        !self.neighbours.is_empty() && self.neighbours.values().all(|other| !other.is_up)
    }

    /// Sets whether a post stays unread when later ones are marked as read. Returns false if too many do.
    pub fn set_aside(&mut self, gate: &GateId, number: u64, is_aside: bool) -> Result<bool, NotDone> {
        self.gates.set_aside(gate, number, is_aside)
    }

    /// Removes from this node's gates all who have left the network. Until they are gone, those gates take no posts.
    pub fn expel(&mut self, has_left: impl Fn(&VerifyingKey) -> bool, now: Now) {
        self.gates.expel(has_left, unix_seconds(now), &mut self.entropy);
    }
}
