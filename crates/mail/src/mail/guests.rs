//! The part of mail that only the exchange with guests needs.

use jurat_bulletin::{Effort, Inbox, Load, Message, PrivatePayload, UnixSeconds, price};
use jurat_crypto::{Digest, SignedPrekey, VerifyingKey};
use jurat_log::PrivateCommitment;

use super::{
    Cargo, EARLY, INBOX_LIFE, Loss, LossReason, MailExchange, MailRefusal, MailRow, Writer, entry_of,
    inbox::Filed,
};
use crate::files::{Attachment, FileId};

/// The end of a source's message to this guest.
#[derive(Debug)]
pub(crate) struct TipOutcome {
    pub(crate) id: Digest,
    pub(crate) source: VerifyingKey,
    /// The sealed file that the members need not keep any more.
    pub(crate) file: Option<FileId>,
    /// `None` if the message is delivered.
    pub(crate) lost: Option<LossReason>,
}

impl MailExchange {
    /// Returns this node's prekey, and the number of sources' messages that it takes.
    pub(crate) fn own_terms(&self) -> Option<(&SignedPrekey, usize)> {
        Some((self.own_prekey()?, self.max_messages))
    }

    /// Queues the report on a message in the inbox, if a source wrote it.
    pub(super) fn report_tip(&mut self, id: &Digest, lost: Option<LossReason>) {
        if let Some(filed) = self.inbox.get(id).filter(|filed| filed.writer == Writer::Anybody) {
            let file = Attachment::of(&filed.content).map(|file| file.id);
            self.tip_outcomes.push(TipOutcome {
                id: *filed.first().unwrap_or(id),
                source: filed.from,
                file,
                lost,
            });
        }
    }

    /// Takes the prekey from a node's card. It may have ended, since the node may be off.
    pub(crate) fn adopt(&mut self, owner: &VerifyingKey, prekey: &[u8]) {
        let Some(prekey) =
            SignedPrekey::decode(prekey, self.rules.network).ok().filter(|prekey| prekey.owner() == owner)
        else {
            self.refuse(MailRefusal::BadPrekey);
            return;
        };
        self.keep_prekey(prekey);
    }

    /// Returns the author, the recipient and the commitment of a letter that passes the checks.
    pub(crate) fn envelope_of(
        &self,
        letter: &[u8],
    ) -> Option<(VerifyingKey, [u8; 32], Option<PrivateCommitment>)> {
        let (event, _) = self.judge(letter).ok()?;
        let PrivatePayload::Mail { recipient, .. } = event.payload else { return None };
        Some((event.author, recipient, entry_of(&event)))
    }

    /// Returns id, author and recipient of the letters that wait here, in the order of writing.
    pub(crate) fn envelopes(&self) -> Vec<(Digest, [u8; 32], [u8; 32])> {
        let mut letters: Vec<_> = self.spooled.iter().collect();
        letters.sort_by_key(|(_, letter)| letter.sequence);
        letters.into_iter().map(|(id, letter)| (*id, letter.author, letter.recipient)).collect()
    }

    /// Returns the author of a letter to this node, for as long as members may hold the letter.
    pub(crate) fn recent_author(&self, id: &Digest) -> Option<VerifyingKey> {
        self.member_who_wrote(id).filter(|_| self.filed.contains(id))
    }

    /// Shows a letter without waiting for its commitment, which a node without the log would never find.
    pub(crate) fn show_unordered(&mut self, id: &Digest) {
        if let Some(filed) = self.inbox.get_mut(id)
            && filed.order.take().is_some()
        {
            self.changes.push(filed.row(*id));
        }
    }

    /// Returns true if this letter and all dearer unread ones pay for their places, with the cheapest placed first.
    /// Members hand letters over in any order, and each of them sells the cheap places while the guest is off.
    fn pays_for_place(&self, cargo: Cargo, paid: Effort, least: Effort) -> bool {
        let unread = self.unread_of_anybody(cargo).filter_map(|id| self.inbox.get(id));
        let mut efforts: Vec<_> = unread.map(|filed| filed.paid).chain([paid]).collect();
        efforts.sort_unstable();

        let asked = |used| price(least, self.rules.work.rule, &[Load { used, quota: self.max_messages }], 0);
        efforts.into_iter().enumerate().all(|(used, effort)| effort < paid || effort >= asked(used))
    }

    /// Opens a source's message that the members have held since `accepted`. Returns false if it has to wait for room.
    pub(crate) fn receive_held(
        &mut self,
        id: Digest,
        message: &[u8],
        least: Effort,
        accepted: UnixSeconds,
        now: UnixSeconds,
    ) -> bool {
        if self.received.contains_key(&id) || self.loss_mark(&id).is_some() {
            return true;
        }
        let opened =
            Inbox::new(self.rules, &self.key.verifying_key(), 1).restore(accepted, message, self.ring.keys());
        let Ok(received) = opened else {
            self.refuse(MailRefusal::Sealed);
            self.lose(id, Loss::new(None, accepted.0, LossReason::Unopened));
            let outcome = |source| TipOutcome { id, source, file: None, lost: Some(LossReason::Unopened) };
            self.tip_outcomes.extend(Message::sender_of(message).map(outcome));
            return true;
        };
        let cargo = Cargo::of(&received.opened.letter.content);
        let paid = Message::id_and_effort(message).map_or(least, |(_, effort)| effort);
        if self.is_full(cargo) || !self.pays_for_place(cargo, paid, least) {
            self.defer(id, None, accepted);
            return false;
        }

        let until = UnixSeconds(now.0.saturating_add(INBOX_LIFE + EARLY));
        self.received.insert(id, until);
        self.store(MailRow::Received(id), until.0.to_be_bytes().to_vec());
        self.counts.messages += 1;
        // It gets no sequence, so the time that the source has signed orders it, and not the member that hands it over.
        let mut filed = Filed::message(received, now);
        filed.paid = paid;
        let first = *filed.first().unwrap_or(&id);
        self.keep(id, filed);
        if self.letters_of(&first).is_some() && !self.unconfirmed.contains_key(&first) {
            self.report_tip(&first, None);
        }
        self.store_unless_sealed(MailRow::Message, id, message);
        self.bound_unfinished();
        true
    }
}
