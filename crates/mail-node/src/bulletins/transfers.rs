//! Moves sealed files between this node's disk and its links, as its letters and gates require.

use std::collections::BTreeSet;

use jurat_mail::{BlobTransfer, BulletinEffects, BulletinExchange, FileId, FileMessage, Offer};
use jurat_pbft::{Now, ReplicaId};

use super::{files::Files, seconds};

/// The transfers of the thread that keeps the bulletins.
#[derive(Debug, Default)]
pub(super) struct Transfers {
    courier: BlobTransfer,
    /// The last second in which the files were compared with what is needed; `None` if that is due.
    settled: Option<u32>,
}

impl Transfers {
    /// Handles a member's message about files.
    pub(super) fn hear(
        &mut self,
        files: &Files,
        exchange: &BulletinExchange,
        from: ReplicaId,
        message: FileMessage,
        now: Now,
    ) {
        if matches!(message, FileMessage::Offers(_) | FileMessage::Copies(_)) {
            self.settled = None;
        }
        let read = |id: &FileId, index| {
            files.read(id, index, 1).inspect_err(|_| files.count_refusal("disk")).ok().flatten()
        };
        let store = |id: &FileId, index, chunk: &[u8]| {
            files.append(id, index, chunk, seconds(now)).is_ok_and(|have| have > index)
        };

        self.courier.set_links(&exchange.file_links(), now.elapsed);
        if !self.courier.hear(from, message, read, store, now.elapsed) {
            files.count_refusal("member");
        }
    }

    /// Forgets what was under way on a link.
    pub(super) fn reset(&mut self, member: ReplicaId) {
        self.courier.reset(member);
    }

    /// Removes and admits files, and adds the messages about them to `effects`. Those must be durable, or a crash could
    /// bring back a letter whose file is gone.
    pub(super) fn tend(
        &mut self,
        files: &Files,
        exchange: &BulletinExchange,
        effects: &mut BulletinEffects,
        now: Now,
    ) {
        self.courier.set_links(&exchange.file_links(), now.elapsed);
        let second = seconds(now);
        if self.settled.replace(second) != Some(second)
            || !effects.mail.is_empty()
            || !effects.gates.is_empty()
        {
            self.settle(files, exchange, second);
            let shelf = files.shelf();
            self.courier.offer(
                shelf.offers(),
                shelf.copies(|letter| exchange.mail().is_under_way(letter)),
                now.elapsed,
            );
        }

        let messages = self.courier.poll(&files.missing(), now.elapsed);
        effects.send.extend(messages.into_iter().map(|(member, message)| (member, message.wrapped())));
    }

    fn settle(&self, files: &Files, exchange: &BulletinExchange, now: u32) {
        let is_wanted = |offer: &Offer| {
            offer.until >= now && offer.letter.is_none_or(|letter| exchange.keeps_file(&offer.id, &letter))
        };
        files.shelf().dismiss(&exchange.dismissed_guests());
        files.settle(&exchange.needed_files(), |file, letter| exchange.keeps_file(file, letter), now);

        let mut shelf = files.shelf();
        let mut full = BTreeSet::new();
        for (member, offer) in self.courier.offered().filter(|(_, offer)| is_wanted(offer)) {
            if !shelf.accept(member, offer, now) {
                full.insert(member);
            }
        }
        for member in &full {
            shelf.withdraw(member, |id| self.courier.is_offered_by(member, id));
        }

        let mut all_fit = full.is_empty();
        for (member, copy) in self.courier.copied().filter(|(_, copy)| is_wanted(copy)) {
            all_fit &= shelf.accept_copy(member, copy, now);
        }
        if !all_fit {
            files.count_refusal("full");
        }
    }
}
