//! Letters that stand for sealed files.
//!
//! The recipient confirms such a letter only when it has the whole file. So the members keep both until then, and
//! "delivered" is true of the file.

use jurat_crypto::Digest;

use super::{Arrival, LossReason, MailExchange, Writer, inbox::Filed};
use crate::files::{Account, Attachment, FileId, Need};

impl MailExchange {
    /// Returns the file that a letter to this node stands for, if it does.
    #[must_use]
    pub fn attachment(&self, id: &Digest) -> Option<(Attachment, Need)> {
        attachment_of(self.inbox.get(id)?)
    }

    /// Returns true if a letter waits here for another node, or is for this one and still lacks its file.
    #[must_use]
    pub fn is_under_way(&self, id: &Digest) -> bool {
        self.waits(id) || self.unconfirmed.contains_key(id)
    }

    pub(crate) fn needed_files(&self) -> impl Iterator<Item = (FileId, Need)> {
        self.inbox.values().filter_map(attachment_of).map(|(file, need)| (file.id, need))
    }

    /// Returns the letters whose files have become whole since the last call.
    pub(crate) fn confirm_files(&mut self, is_whole: impl Fn(&FileId) -> bool) -> Vec<Digest> {
        let whole = self.unconfirmed.extract_if(.., |_, file| is_whole(file));
        let letters: Vec<Digest> = whole.map(|(letter, _)| letter).collect();
        for id in &letters {
            self.records.awaited.remove(id);
            self.records.losses.remove(id);
            self.report_tip(id, None);
        }
        letters
    }

    /// Records that the file or the message of a letter in the inbox will never be whole.
    pub(super) fn give_up(&mut self, id: &Digest) {
        let Some(filed) = self.inbox.get(id) else { return };
        let message = *filed.first().unwrap_or(id);
        if self.loss_mark(&message).is_none() {
            self.lose(message, filed.loss(LossReason::Incomplete));
            self.report_tip(id, Some(LossReason::Incomplete));
        }
    }

    /// Returns what the members are told of a letter that is filed here.
    pub(super) fn confirmation(&self, id: Digest) -> Arrival {
        if self.unconfirmed.contains_key(&id) { Arrival::Spooled } else { Arrival::Filed(id) }
    }
}

fn attachment_of(letter: &Filed) -> Option<(Attachment, Need)> {
    let account = match letter.writer {
        Writer::Member => Account::Node(*letter.from.as_bytes()),
        Writer::Anybody => Account::Sources,
    };
    Some((
        Attachment::of(&letter.content)?,
        Need { account, since: letter.arrived, is_read: letter.read.is_some(), is_secret: false },
    ))
}
