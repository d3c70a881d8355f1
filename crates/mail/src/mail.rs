//! Mail between members: sealed for its recipient by the sender's node, passed over links only, and kept by all
//! members until the recipient has it.
//!
//! A letter is a private event ([`PrivateRules`]). Every member keeps it until the recipient confirms that it
//! is stored there, for thirty days at most ([`spool`]). The recipient files each letter once, however often and
//! from whomever it comes, and keeps it until it is erased ([`inbox`]). The sender remembers the state of each
//! letter ([`sent`]). Messages from non-members wait in the same inbox ([`messages`]).
//! A letter that the reader will never get is not confirmed, and both ends are told ([`losses`]).
//! If the node can't know what it has missed, it names the period ([`gaps`]).

mod attachments;
mod capabilities;
mod contact;
mod filings;
mod gap_notices;
mod gaps;
mod guests;
mod inbox;
mod losses;
mod messages;
mod names;
mod parts;
mod prekeys;
mod records;
mod refusal;
mod ring;
mod rows;
mod sending;
mod sent;
mod shares;
mod spool;
mod thefts;
mod unsealed;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jurat_bulletin::{
    Authors, Freshness, Inbox, PrivateEvent, PrivatePayload, PrivateRefusal, PrivateRules, Rules, UnixSeconds,
};
use jurat_crypto::{Digest, SealError, SignedPrekey, SigningKey, VerifyingKey};
use jurat_log::PrivateCommitment;

pub(crate) use self::{
    capabilities::capabilities, filings::Filing, gaps::GapStart, guests::TipOutcome, names::Claims,
    parts::Cargo, sent::read_mark,
};
use self::{
    contact::Contact,
    filings::ReplayCache,
    inbox::Filed,
    messages::MAX_REMEMBERED_MESSAGES,
    names::Names,
    records::Records,
    ring::Ring,
    sent::SentLetters,
    shares::{RESERVE, Shares},
    spool::Spool,
    unsealed::Unsealed,
};
pub use self::{
    gaps::{Gap, GapCause},
    inbox::{LetterHead, MAX_READ_BYTES, READ_LIFE, Writer},
    losses::{Loss, LossReason},
    messages::{MAX_UNREAD_MESSAGES, NoWriter, NotReceived},
    names::NotNamed,
    parts::{Incoming, MAX_FILE_NAME_BYTES, MAX_MESSAGE_BYTES, MAX_SHARED_BYTES, NotShared, Outgoing},
    prekeys::end_of_use,
    records::{RecordChange, RecordName},
    refusal::MailRefusal,
    rows::{MailChange, MailRow},
    sending::SentLetter,
    sent::{MAX_SENT, SENT_LIFE, SentState, SentView},
    shares::{MAX_INBOX_BYTES_OF_ONE, MAX_INBOX_OF_ONE},
};
#[cfg(test)]
pub(crate) use self::{names::MAX_KNOWN_GUESTS, thefts::MAX_THEFTS};
use super::{
    commitments::entry_of,
    files::FileId,
    sealed_rows::{PlainRow, SealedRows},
};

/// Time for which a prekey is used while its owner is in touch with the council, in seconds.
pub const PREKEY_LIFE: u32 = 24 * 3600;
/// Maximum time for the delivery of a letter, in seconds.
pub const INBOX_LIFE: u32 = 30 * 24 * 3600;
pub(crate) const WEEK: u32 = 7 * 24 * 3600;
/// Maximum time by which the beginning of a prekey may be in the future, in seconds: clocks differ.
pub(crate) const EARLY: u32 = 120;
/// Time by which the clocks of a sender and a recipient that was away may differ, in seconds. A letter expires
/// this much earlier than the secret that opens it.
const CLOCKS: u32 = 2 * 3600;

/// An error sending a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotSent {
    /// No member of the council has this key.
    #[error("the recipient is not a member of the council")]
    Nobody,
    /// There is no key of the recipient to seal to.
    #[error(
        "this node has no key of the recipient to seal to: the recipient has been away for a month or never was linked, or this node has to reach the council first"
    )]
    NoPrekey,
    /// The message is too long.
    #[error("a message has at most {MAX_MESSAGE_BYTES} bytes, this one has {0}; nothing was sent")]
    TooLong(usize),
    /// The file's name is too long.
    #[error("a file's name has at most {MAX_FILE_NAME_BYTES} bytes; nothing was sent")]
    FileName,
    /// Too many messages of this node are already waiting.
    #[error(
        "too many of your messages wait for members that are away: at most {MAX_INBOX_OF_ONE} letters and {} MiB; nothing was sent",
        MAX_INBOX_BYTES_OF_ONE >> 20
    )]
    Full,
    /// The letter can't be sealed.
    #[error(transparent)]
    Seal(#[from] SealError),
    /// The resulting event does not pass the checks.
    #[error(transparent)]
    Private(#[from] PrivateRefusal),
}

/// Counters since the start.
#[derive(Debug, Clone, Default)]
pub struct MailCounts {
    /// Letters filed for this node's reader.
    pub filed: u64,
    /// Letters spooled for other members.
    pub spooled: u64,
    /// Accepted messages from non-members.
    pub messages: u64,
    /// Messages from non-members that were not even looked at, by reason.
    pub messages_refused: BTreeMap<&'static str, u64>,
    /// Refused letters and prekeys, by reason.
    pub refused: BTreeMap<&'static str, u64>,
}

/// The members of the council, who are the only ones that may write.
struct Members<'a>(&'a BTreeSet<[u8; 32]>);

impl Authors for Members<'_> {
    fn may_write(&self, author: &VerifyingKey) -> bool {
        self.0.contains(author.as_bytes())
    }
}

/// The mail of a node, and the letters that it keeps for others.
#[derive(Debug)]
pub struct MailExchange {
    rules: Rules,
    key: SigningKey,
    members: BTreeSet<[u8; 32]>,
    /// The checks of letters. Letters are identified by their digests, so no sequences are remembered.
    letter_rules: PrivateRules,
    /// Letters waiting for other members.
    spooled: Spool,
    /// The latest letters that their recipients have and that did not come here, newest first.
    filed_elsewhere: BTreeMap<[u8; 32], VecDeque<Digest>>,
    /// Letters to this node whose files are not known to be whole.
    unconfirmed: BTreeMap<Digest, FileId>,
    /// Letters to this node, by the digest of the event.
    inbox: BTreeMap<Digest, Filed>,
    /// Letters that continue a message, by its author and first event, and then by number.
    parts: BTreeMap<([u8; 32], Digest), BTreeMap<u16, Digest>>,
    /// The room taken by unread letters, for each member that wrote them.
    unread_shares: Shares,
    filed: ReplayCache,
    sent: SentLetters,
    /// The checks of messages from non-members, and the memory of those that came.
    messages: Inbox,
    max_messages: usize,
    received: BTreeMap<Digest, UnixSeconds>,
    /// Messages that were refused after they were opened, by the digest of their bytes. One that comes again must not be
    /// called a replay, which tells its sender that it has arrived. `messages` bounds their number.
    turned_away: BTreeMap<Digest, (UnixSeconds, NotReceived)>,
    prekeys: BTreeMap<[u8; 32], SignedPrekey>,
    ring: Ring,
    pub(crate) contact: Contact,
    pub(crate) records: Records,
    pub(crate) names: Names,
    /// The stolen keys that this guest knows of from the members' lists.
    listed_thefts: BTreeSet<[u8; 32]>,
    /// The outcomes that this guest has yet to report to sources.
    pub(crate) tip_outcomes: Vec<TipOutcome>,
    sequence: u64,
    counts: MailCounts,
    /// The last second in which expired items were removed.
    woken: UnixSeconds,
    /// Time for which read letters are kept, in seconds.
    read_life: u32,
    rows: SealedRows,
    unsealed: Unsealed,
    changes: Vec<PlainRow<MailRow>>,
}

/// The result of a letter's arrival.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Arrival {
    /// The letter is for this node, and is filed now or was before. Its sender and all other members can drop
    /// it.
    Filed(Digest),
    /// The letter is waiting for another member, or for its file.
    Spooled,
    /// The letter was refused, or is for this node and lost.
    Refused,
}

impl MailExchange {
    /// Creates the mail of the node with this link key.
    #[must_use]
    pub fn new(rules: Rules, key: SigningKey) -> Self {
        let messages = Inbox::new(rules, &key.verifying_key(), MAX_REMEMBERED_MESSAGES);
        Self {
            rules,
            key,
            members: BTreeSet::new(),
            letter_rules: PrivateRules::new(rules.network, rules.ahead),
            spooled: Spool::default(),
            filed_elsewhere: BTreeMap::new(),
            unconfirmed: BTreeMap::new(),
            inbox: BTreeMap::new(),
            parts: BTreeMap::new(),
            unread_shares: Shares::default(),
            filed: ReplayCache::default(),
            sent: SentLetters::default(),
            messages,
            max_messages: MAX_UNREAD_MESSAGES,
            received: BTreeMap::new(),
            turned_away: BTreeMap::new(),
            prekeys: BTreeMap::new(),
            ring: Ring::default(),
            contact: Contact::default(),
            records: Records::default(),
            names: Names::default(),
            listed_thefts: BTreeSet::new(),
            tip_outcomes: Vec::new(),
            sequence: 0,
            counts: MailCounts::default(),
            woken: UnixSeconds(0),
            read_life: READ_LIFE,
            rows: SealedRows::default(),
            unsealed: Unsealed::default(),
            changes: Vec::new(),
        }
    }

    /// Sets the members of the current council, by link key, who may write. This node is included if it is one.
    pub fn set_members<'a>(&mut self, is_member: bool, others: impl Iterator<Item = &'a VerifyingKey>) {
        let own = is_member.then(|| self.key.verifying_key());
        self.members = others.copied().chain(own).map(|key| *key.as_bytes()).collect();
        let members = &self.members;
        self.prekeys.retain(|owner, _| members.contains(owner));
        self.filed_elsewhere.retain(|recipient, _| members.contains(recipient));
    }

    /// Handles a letter that came over the link of a member. A letter to another member is accepted from its
    /// author only. Nobody else has to spread it, and someone who could would fill the author's share with
    /// letters that were delivered long ago.
    pub fn arrive_from(&mut self, from: &VerifyingKey, bytes: &[u8], now: UnixSeconds) -> Arrival {
        let id = Digest::of(bytes);
        if self.loss_mark(&id).is_some() {
            return Arrival::Refused;
        }
        if self.filed.contains(&id) {
            return self.confirmation(id);
        }
        if self.waits(&id) {
            return Arrival::Spooled;
        }
        match self.take(from, id, bytes, now) {
            Ok(arrival) => arrival,
            Err(refusal) => {
                self.refuse(refusal);
                Arrival::Refused
            }
        }
    }

    fn take(
        &mut self,
        from: &VerifyingKey,
        id: Digest,
        bytes: &[u8],
        now: UnixSeconds,
    ) -> Result<Arrival, MailRefusal> {
        let (event, own) = self.judge(bytes)?;
        if event.time.0.saturating_add(INBOX_LIFE) < now.0 {
            return Err(MailRefusal::Expired);
        }
        if event.time.0 > now.0.saturating_add(self.rules.ahead) {
            return Err(MailRefusal::Future);
        }
        if !own {
            if event.author != *from || self.has_departed(event.author.as_bytes()) {
                return Err(MailRefusal::PassedOn);
            }
            if self.was_filed(&event) {
                return Err(MailRefusal::Delivered);
            }
            self.spool(&event, bytes)?;
            self.store(MailRow::Letter(id), bytes.to_vec());
            return Ok(Arrival::Spooled);
        }
        let author = event.author.as_bytes();
        if self.filed.may_be_forgotten(author, event.sequence) {
            return Err(MailRefusal::Replayed);
        }
        let leaves_reserve = self.unread_shares.has_room(author, 1 + RESERVE.0, bytes.len() + RESERVE.1);
        if !self.unread_shares.has_room(author, 1, bytes.len()) || !(leaves_reserve || self.has_words(&event))
        {
            self.defer(id, Some(*author), event.time);
            return Err(MailRefusal::InboxFull);
        }
        self.file_once(&event, now)?;
        self.store_unless_sealed(MailRow::Letter, id, bytes);
        Ok(self.confirmation(id))
    }

    /// Files a letter to this node if it opens, and remembers it for as long as it may come again.
    fn file_once(&mut self, event: &PrivateEvent, now: UnixSeconds) -> Result<(), MailRefusal> {
        self.file(event.commitment, event, now)?;

        let until = UnixSeconds(event.time.0.saturating_add(INBOX_LIFE + EARLY));
        let filing = Filing { author: *event.author.as_bytes(), sequence: event.sequence, until };
        self.store(MailRow::Filed(event.commitment), filing.encode());
        if let Some(forgotten) = self.filed.add(event.commitment, filing) {
            self.remove(MailRow::Filed(forgotten));
        }
        Ok(())
    }

    /// Returns true if a key was a member's or a guest's, and is neither any more.
    pub(crate) fn has_departed(&self, key: &[u8; 32]) -> bool {
        self.contact.departed.contains(key) && !self.members.contains(key)
    }

    /// Checks an event except for its time. Also returns true if it is mail to this node. This changes nothing.
    fn judge(&self, bytes: &[u8]) -> Result<(PrivateEvent, bool), PrivateRefusal> {
        // A letter begins with its author.
        let has_departed = bytes.first_chunk().is_some_and(|author| self.has_departed(author));
        let authors = if has_departed { &self.contact.departed } else { &self.members };
        let event = self.letter_rules.check(bytes, Freshness::Stored, &Members(authors))?;
        let PrivatePayload::Mail { recipient, .. } = &event.payload else {
            return Err(PrivateRefusal::Schema);
        };
        let own = *recipient == *self.key.verifying_key().as_bytes();
        Ok((event, own))
    }

    /// Returns the commitments to order for all letters that are waiting here. The sender's node may have
    /// stopped before it submitted them.
    pub fn orders(&self) -> impl Iterator<Item = PrivateCommitment> {
        let spooled = self.spooled.iter().filter_map(|(_, letter)| letter.order);
        spooled.chain(self.unread_letters().filter_map(|filed| filed.order))
    }

    /// Removes expired items.
    pub fn wake(&mut self, now: UnixSeconds) {
        if now == self.woken {
            return;
        }
        self.woken = now;
        self.erase_secrets(now);
        self.expire_inbox(now);
        self.expire_unsealed(now);

        let now = self.agreed_time(now);
        self.expire_losses(now);
        self.expire_gaps(now);
        self.expire_gap_notices(now);
        self.records.unsent.expire(|written| written.saturating_add(INBOX_LIFE) < now.0);
        self.expire_sent(now);
        self.turned_away.retain(|_, (until, _)| *until >= now);
        let received =
            self.received.extract_if(.., |_, until| *until < now).map(|(id, _)| MailRow::Received(id));
        let mut over: Vec<MailRow> = received.collect();
        over.extend(self.spooled.expire(now).into_iter().map(MailRow::Letter));
        over.extend(self.filed.expire(now).into_iter().map(MailRow::Filed));
        for row in over {
            self.remove(row);
        }
    }

    /// Counters since the start.
    #[must_use]
    pub const fn counts(&self) -> &MailCounts {
        &self.counts
    }

    /// Counts a refusal and returns it.
    fn refuse(&mut self, refusal: MailRefusal) -> MailRefusal {
        *self.counts.refused.entry(refusal.reason()).or_default() += 1;
        refusal
    }
}

#[cfg(test)]
mod tests;
