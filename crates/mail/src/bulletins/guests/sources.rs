//! Messages from sources to guests. Any member checks the stamp, and all hold the message unopened until the guest has it.

use jurat_bulletin::{Effort, Inbox, Load, Message, MessageRefusal, UnixSeconds, price};
use jurat_crypto::{Digest, SignedPrekey, VerifyingKey};
use jurat_pbft::Now;

use super::{
    BulletinExchange, Content, Guests, Key, NOBODY, Notice, NoticeKind, Slot, intake::Refused, unix_seconds,
};
use crate::{EntryBytes, MAX_UNREAD_MESSAGES, NotReceived, files::FileId};

/// The members that hold a source's message for a guest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Custody {
    /// Number of members that have stored the message, including this one.
    pub copies: usize,
    /// Number of members that are linked, including this one.
    pub linked: usize,
    /// Number of all members.
    pub members: usize,
    /// The last second in which the message is sure to wait.
    pub until: UnixSeconds,
}

impl Guests {
    /// Tells the members that this guest needs a source's file no more.
    pub(in crate::bulletins) fn confirm_file(&mut self, file: &FileId, now: Now) {
        self.confirm(&NOBODY, file.mark(), now);
    }

    /// Returns true if a node has a card, and has not confirmed a source's file.
    pub(in crate::bulletins) fn awaits_file(&self, guest: &Key, file: &FileId) -> bool {
        self.card_of(guest).is_some() && !self.notices.is_confirmed(guest, file.mark())
    }

    /// Returns the lowest price that a guest has asked within the life of a message.
    fn lowest_price(&self, guest: &Key) -> Option<u32> {
        let present = self.card_of(guest)?.effort;
        Some(match self.notices.get(&Slot::only(NoticeKind::FormerPrice, *guest)) {
            Some(Notice { content: Content::FormerPrice(former), .. }) => present.min(*former),
            _ => present,
        })
    }

    /// Keeps the waiting messages good if this guest's next card has a higher price.
    pub(super) fn note_price(&mut self, effort: u32, now: Now) {
        let rises = self.is_visitor() && self.card_of(&self.own).is_some_and(|card| card.effort < effort);
        if rises && let Some(lowest) = self.lowest_price(&self.own) {
            self.publish(Content::FormerPrice(lowest), now);
        }
    }

    /// Returns the use of the room for one guest's messages. Each member has its own, so none can fill that of another.
    fn load(&self, member: Key, guest: &Key) -> Load {
        let is_theirs =
            |notice: &&Notice| matches!(&notice.content, Content::Message { to, .. } if to == guest);
        let quota = self.card_of(guest).map_or(0, |card| card.from_anybody as usize);
        Load {
            used: self.notices.of_author(NoticeKind::Message, member).filter(is_theirs).count(),
            quota: quota.min(MAX_UNREAD_MESSAGES),
        }
    }

    fn held(&self, guest: Key, message: Digest) -> impl Iterator<Item = &Notice> {
        self.notices.of_kind(NoticeKind::Message).filter(move |notice| {
            matches!(notice.content, Content::Message { to, id, .. } if to == guest && id == message)
        })
    }

    pub(super) fn drop_message(&mut self, guest: &Key, id: Digest) {
        for slot in self.held(*guest, id).map(Notice::slot).collect::<Vec<_>>() {
            self.notices.remove(&slot);
        }
    }

    /// Checks a message as of a time, without opening it. Returns its id.
    fn check_stamp(
        &self,
        to: &Key,
        message: &[u8],
        asked: Effort,
        time: UnixSeconds,
    ) -> Result<Digest, MessageRefusal> {
        let to = VerifyingKey::from_bytes(*to).map_err(|_| MessageRefusal::NotForUs)?;
        Inbox::new(self.rules, &to, 1).check_unopened(time, message, asked)
    }
}

impl BulletinExchange {
    /// Returns the terms for writing to a guest: its prekey, the price, and the price without congestion.
    #[must_use]
    pub fn guest_terms(&self, guest: &[u8; 32], now: Now) -> Option<(&SignedPrekey, Effort, Effort)> {
        if self.mail.contact.has_left {
            return None;
        }
        let card =
            self.guests.card_of(guest).filter(|card| card.from_anybody > 0 && self.guests.is_guest(guest))?;
        let (prekey, _) = self.me.and(self.mail.usable_prekey(guest, unix_seconds(now)))?;
        let least = Effort::new(card.effort);
        let load = self.guests.load(self.guests.own, guest);
        let of_inbox = match self.guests.notices.get(&Slot::only(NoticeKind::Price, *guest)) {
            Some(Notice { content: Content::Price(effort), .. }) => Effort::new(*effort),
            _ => least,
        };
        Some((prekey, price(least, self.guests.rules.work.rule, &[load], 0).max(of_inbox), least))
    }

    /// Returns the number of letters and sources' messages that wait here for other nodes.
    #[must_use]
    pub fn held_for_others(&self) -> usize {
        self.mail.spooled() + self.guests.notices.of_kind(NoticeKind::Message).count()
    }

    /// Returns the holders of a message that this member has just accepted for a guest. Returns `None` if `to` is no guest.
    #[must_use]
    pub fn custody(&self, to: &[u8; 32], id: Digest, now: Now) -> Option<Custody> {
        let guests = &self.guests;
        let (_, until) = self.mail.usable_prekey(to, unix_seconds(now)).filter(|_| guests.is_guest(to))?;
        let members = 1 + self.neighbours.len();
        let slot = Slot { kind: NoticeKind::Message, author: guests.own, subject: id };
        // The guest may have collected it already, and then no further copy is made.
        let Some(name) = guests.notices.name_at(&slot) else {
            return Some(Custody { copies: 1, linked: 1, members, until });
        };

        let holders = guests.sessions.values().filter(|(session, _)| session.has_given(name, &guests.feed));
        Some(Custody { copies: 1 + holders.count(), linked: 1 + guests.sessions.len(), members, until })
    }

    /// Accepts or refuses a source's message, if it is for a guest.
    pub(in crate::bulletins) fn hold_for_guest(
        &mut self,
        message: &[u8],
        now: Now,
    ) -> Option<Result<Digest, NotReceived>> {
        let to = Message::receiver_of(message).filter(|to| self.guests.is_guest(to))?;
        Some(self.hold(to, message, now).inspect_err(|_| self.guests.count_refusal("message")))
    }

    fn hold(&mut self, to: Key, message: &[u8], now: Now) -> Result<Digest, NotReceived> {
        let (_, asked, _) = self.guest_terms(&to, now).ok_or(NotReceived::Closed)?;
        let guests = &mut self.guests;
        // A source repeats a message if the line breaks. The first copy may have raised the price or filled the room.
        let is_same = |notice: &Notice| matches!(&notice.content, Content::Message { message: held, .. } if *held.0 == *message);
        if guests.notices.of_kind(NoticeKind::Message).any(is_same) {
            return Err(MessageRefusal::Replayed.into());
        }

        let load = guests.load(guests.own, &to);
        if load.used >= load.quota {
            return Err(NotReceived::InboxFull);
        }
        let id = guests.check_stamp(&to, message, asked, unix_seconds(now))?;
        if guests.notices.is_confirmed(&to, id) || guests.held(to, id).next().is_some() {
            return Err(MessageRefusal::Replayed.into());
        }

        guests.publish(Content::Message { to, id, message: EntryBytes(message.into()) }, now);
        Ok(id)
    }

    /// Takes a message that a member has accepted: a guest opens it, and another member holds it too.
    pub(super) fn take_message(&mut self, notice: Notice, now: Now) -> Result<(), Refused> {
        let Content::Message { to, id, message } = &notice.content else { return Err(Refused::Bad) };
        if self.guests.notices.is_confirmed(to, *id) {
            return Ok(());
        }
        let least = Effort::new(self.guests.lowest_price(to).ok_or(Refused::Early)?);
        let accepted = UnixSeconds(u32::try_from(notice.time / 1_000).map_err(|_| Refused::Bad)?);
        match self.guests.check_stamp(to, &message.0, least, accepted) {
            Ok(checked) if checked == *id => {}
            // The guest's notice of a lower price may still be on its way.
            Err(MessageRefusal::Cheap { .. }) => return Err(Refused::Early),
            _ => return Err(Refused::Bad),
        }

        if self.guests.is_visitor() && *to == self.guests.own {
            if !self.mail.receive_held(*id, &message.0, least, accepted, unix_seconds(now)) {
                return Err(Refused::Full);
            }
            // This only frees the members. The source learns from a sealed report whether the message opened.
            self.guests.confirm(to, *id, now);
            return Ok(());
        }
        let had_seat = self.has_seat(&notice.author) || self.guests.former_members.contains(&notice.author);
        if self.guests.is_visitor() || !had_seat || !self.guests.is_guest(to) {
            return Err(Refused::Early);
        }
        if self.guests.load(notice.author, to).used >= MAX_UNREAD_MESSAGES {
            return Err(Refused::Full);
        }
        self.guests.notices.keep(notice);
        Ok(())
    }
}
