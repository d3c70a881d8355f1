//! The checks of parcels. Each parcel proves its own origin, so it hardly matters who hands it over.

use jurat_crypto::{Digest, VerifyingKey};
use jurat_pbft::Now;

use super::{
    BulletinExchange, Content, Notice, NoticeKind, Part, Slot, admission::MAX_GUESTS, feed::Parcel,
    unix_seconds,
};
use crate::{Arrival, ItemRefusal, bulletins::item::Item};

/// The reason for not taking a parcel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Refused {
    /// It depends on a card, a claim, a file or a time that has not come yet.
    Early,
    Full,
    /// No honest node hands it over.
    Bad,
}

impl BulletinExchange {
    /// Takes a parcel. Returns false if it should come again later.
    pub(super) fn take_parcel(&mut self, from: &VerifyingKey, parcel: Parcel, now: Now) -> bool {
        let taken = match parcel {
            Parcel::Notice(notice) => self.take_notice(from, notice, now),
            Parcel::Letter(letter) => self.take_letter(from, &letter.0, now),
            Parcel::Item(item) => self.take_item(from, &item.0, now),
        };
        let Err(refused) = taken else { return true };
        self.guests.count_refusal(match refused {
            Refused::Early => "early",
            Refused::Full => "full",
            Refused::Bad => "bad",
        });
        refused == Refused::Bad
    }

    fn take_notice(&mut self, from: &VerifyingKey, notice: Notice, now: Now) -> Result<(), Refused> {
        let slot = notice.slot();
        let is_known = self.guests.notices.get(&slot).is_some_and(|known| known.time >= notice.time);
        self.detect_own_gap(&notice, is_known, now);
        if is_known || notice.until() < now.wall.0 {
            return Ok(());
        }
        if notice.time > now.wall.0 + u64::from(self.guests.rules.ahead) * 1_000 {
            return Err(Refused::Early);
        }
        let author = notice.verify(self.guests.rules.network).ok_or(Refused::Bad)?;
        if (author != *from || slot.kind == NoticeKind::Message) && !self.has_seat(from.as_bytes()) {
            return Err(Refused::Bad);
        }
        if slot.kind == NoticeKind::Message {
            return self.take_message(notice, now);
        }
        self.check_author(&notice)?;

        self.detect_gap_of_host(&notice);
        self.guests.notices.keep(notice);
        match slot.kind {
            NoticeKind::List => self.count_lists(),
            NoticeKind::Card => self.admit_guests(),
            NoticeKind::Confirmation => {
                self.mail.take_notice(&author, &slot.subject, unix_seconds(now));
                self.guests.drop_message(&slot.author, slot.subject);
            }
            NoticeKind::FormerPrice | NoticeKind::Price | NoticeKind::Claim | NoticeKind::Message => {}
        }
        Ok(())
    }

    fn check_author(&mut self, notice: &Notice) -> Result<(), Refused> {
        let author = notice.author;
        let has_seat = self.has_seat(&author);
        let guests = &mut self.guests;
        let is_allowed = match &notice.content {
            Content::List(_) | Content::Message { .. } => has_seat,
            Content::Claim(_) | Content::FormerPrice(_) | Content::Price(_) => {
                guests.is_guest(&author) && !guests.is_visitor()
            }
            _ if has_seat || author == guests.own => true,
            Content::Confirmation { .. } => guests.is_guest(&author),
            // A member's card has no name, and may come before the news that it has joined.
            Content::Card(card) if card.name.0.is_empty() && !guests.standings.contains_key(&author) => false,
            Content::Card(card) => {
                card.name().ok_or(Refused::Bad)?;
                if guests.standings.contains_key(&author) {
                    guests.applicants.remove(&author);
                } else {
                    guests.applicants.insert(author);
                }
                if guests.applicants.len() > MAX_GUESTS {
                    guests.applicants.clear();
                }
                guests.has_place_for(&author)
            }
        };
        if is_allowed { Ok(()) } else { Err(Refused::Early) }
    }

    fn take_letter(&mut self, from: &VerifyingKey, letter: &[u8], now: Now) -> Result<(), Refused> {
        let (author, recipient, order) = self.mail.envelope_of(letter).ok_or(Refused::Early)?;
        let is_own = recipient == self.guests.own;
        // Only a member can have kept a letter from the time before its author left.
        if self.mail.has_departed(author.as_bytes()) && !(is_own && self.has_seat(from.as_bytes())) {
            return Err(Refused::Early);
        }
        // Members' letters to each other have no confirmations that would keep old ones out.
        if !is_own && (self.guests.is_visitor() || !self.guests.is_guest(author.as_bytes())) {
            return Err(Refused::Bad);
        }
        // The author has yet to learn of the theft. It would offer the letter again and again if that were refused.
        if !is_own && self.mail.is_stolen(&recipient) {
            return Ok(());
        }
        let id = Digest::of(letter);
        if self.guests.notices.acknowledgement(&recipient, id).is_some() {
            return Ok(());
        }

        let arrival = self.mail.arrive_from(&author, letter, unix_seconds(now));
        if matches!(self.guests.part, Part::Guest { has_log: false, .. }) {
            self.mail.show_unordered(&id);
        }
        let is_settled = self.acknowledge(letter, arrival, now);
        match arrival {
            Arrival::Refused if is_settled => return Ok(()),
            Arrival::Refused => return Err(Refused::Full),
            Arrival::Spooled if is_own => return Err(Refused::Early),
            Arrival::Spooled | Arrival::Filed(_) => {}
        }
        self.effects.order.extend(order);
        Ok(())
    }

    fn take_item(&mut self, from: &VerifyingKey, item: &[u8], now: Now) -> Result<(), Refused> {
        let subject = Digest::of(item);
        let taken = if self.guests.is_visitor() {
            self.gates.arrive_through(from, item, unix_seconds(now))
        } else {
            let has_claimed = |guest: &&VerifyingKey| {
                self.guests
                    .notices
                    .get(&Slot { kind: NoticeKind::Claim, author: *guest.as_bytes(), subject })
                    .is_some()
            };
            // A guest whose share is full must not hold up the item of another by claiming it too.
            let mut claimants = self.guests.admitted.iter().filter(has_claimed).peekable();
            claimants.peek().ok_or(Refused::Early)?;
            claimants
                .map(|guest| self.gates.arrive(item, guest, unix_seconds(now)))
                .find(|taken| *taken != Err(ItemRefusal::Full))
                .ok_or(Refused::Full)?
        };

        match taken {
            Ok(id) => {
                self.items.insert(id, Item::Gate(id));
                Ok(())
            }
            Err(ItemRefusal::Again | ItemRefusal::Expired) => Ok(()),
            Err(ItemRefusal::TooLong) => Err(Refused::Early),
            Err(ItemRefusal::Full) => Err(Refused::Full),
            Err(ItemRefusal::Shape) => Err(Refused::Bad),
        }
    }
}
