//! The board: the bulletins that a node keeps, and the subscribers to their topics.
//!
//! Every bulletin, whether from the node's own users, from peers, or from its own disk after a start, passes
//! the one check in [`Board::check`], the cheap questions first: a flood of bad bulletins costs its sender more
//! than the node.
//!
//! Make an accepted bulletin durable before it is delivered or passed on. A crash in between loses nothing: the
//! bulletin is read back, or comes again from a peer.

mod tiers;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::ops::Bound;

use jurat_crypto::{SolutionError, has_sealed_shape};

use crate::{
    Bulletin, BulletinError, ContentId, Effort, Header, Load, MAX_CONTENT_BYTES, Posting, Rules, TopicId,
    UnixSeconds,
    posting::{split, subject},
    price,
    price::{TRUST_DISCOUNT, price_for_length},
    promise::{self, Promise},
    rules::{NotNow, timely},
};
use tiers::{Tiers, is_in_reserve};

/// Limits on the contents of a board.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BoardLimits {
    /// Maximum number of bulletins of one topic.
    pub per_topic: usize,
    /// Maximum number of bulletins in all.
    pub bulletins: usize,
    /// Maximum size of all contents together, in bytes.
    pub bytes: usize,
    /// Maximum number of subscriptions in all.
    pub subscriptions: usize,
}

impl Default for BoardLimits {
    /// 4 096 bulletins of a topic, 65 536 in all, 256 MiB, 16 384 subscriptions.
    fn default() -> Self {
        Self { per_topic: 4096, bulletins: 65_536, bytes: 256 << 20, subscriptions: 16_384 }
    }
}

/// The reason for refusing a bulletin. Nothing was stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The bytes are not a bulletin, or the content does not belong to the header.
    #[error(transparent)]
    Bulletin(#[from] BulletinError),
    /// The bulletin has expired.
    #[error("the bulletin of {time} has expired")]
    Expired {
        /// Time of the bulletin.
        time: u32,
    },
    /// The bulletin's time is too far ahead.
    #[error("the bulletin's time {time} is too far ahead")]
    Future {
        /// Time of the bulletin.
        time: u32,
    },
    /// This content is already on this topic, whatever time and stamp it came with now.
    #[error("the topic has this content already")]
    Duplicate,
    /// The bulletin promises less work than the price.
    #[error(
        "the bulletin promises effort {promised}, {asked} is asked for; it may be less in {retry_after} seconds"
    )]
    Cheap {
        /// The promised effort.
        promised: u32,
        /// The price.
        asked: u32,
        /// Seconds until the topic is less crowded; 0 if that would not help.
        retry_after: u32,
    },
    /// There is no room for the bulletin.
    #[error("there is no room for the bulletin, try again in {retry_after} seconds")]
    Full {
        /// Seconds until the next bulletin expires.
        retry_after: u32,
    },
    /// The bulletin is a sealed letter, which must not go where everybody reads.
    #[error("the bulletin is a sealed letter; those go over links between members only")]
    Private,
    /// The network's function has solutions and this bulletin has none, or the other way round.
    #[error(transparent)]
    Solution(#[from] SolutionError),
    /// The promised work was not done.
    #[error("the bulletin's stamp does not show the work that it promises")]
    NoWork,
}

impl Refusal {
    /// The name of the reason, for counters.
    #[must_use]
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Bulletin(BulletinError::Truncated(_)) => "truncated",
            Self::Bulletin(BulletinError::TooLong(_)) => "too_long",
            Self::Bulletin(BulletinError::WrongContent) => "wrong_content",
            Self::Bulletin(BulletinError::Solution(_)) => "solution_length",
            Self::Solution(error) => promise::reason(*error),
            Self::Expired { .. } => "expired",
            Self::Future { .. } => "future",
            Self::Duplicate => "duplicate",
            Self::Cheap { .. } => "cheap",
            Self::Full { .. } => "full",
            Self::Private => "private",
            Self::NoWork => "no_work",
        }
    }
}

/// The origin of a bulletin, which decides the price that it must have paid.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    /// The author, who pays the current price. For a peer, use [`Board::receive_relayed`].
    Sender {
        /// The node's trust in the sender, from 0 to 10 000.
        trust: u16,
    },
    /// The node's own disk. The bulletin was paid for at the price of its time, which is no longer known, so it
    /// must have paid the lowest possible price.
    Disk,
}

/// A subscriber to topics: an open stream, a command, a handler in the node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Subscriber(pub u64);

/// An accepted bulletin.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Accepted {
    /// The bulletin's place on the board.
    pub key: BulletinKey,
    /// The subscribers to notify once the bulletin is durable.
    pub subscribers: Vec<Subscriber>,
}

/// Identifies a bulletin on a board. Keys sort in the order in which a topic is read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct BulletinKey {
    /// Topic of the bulletin.
    pub topic: TopicId,
    /// Time of the bulletin.
    pub time: UnixSeconds,
    /// Digest of the bulletin's content.
    pub content: ContentId,
}

/// An error: there is no room for a subscription.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("there are {0} subscriptions already; close one, or raise the limit")]
pub struct TooManySubscriptions(pub usize);

/// The bulletins that a node keeps.
#[derive(Debug)]
pub struct Board {
    rules: Rules,
    /// Cost of a bulletin without congestion.
    least: Effort,
    limits: BoardLimits,
    topics: BTreeMap<TopicId, Shelf>,
    /// All bulletins, sorted by expiry.
    by_time: BTreeSet<(UnixSeconds, TopicId, ContentId)>,
    bytes: usize,
    tiers: Tiers,
    subscribers: BTreeSet<(TopicId, Subscriber)>,
    refused: BTreeMap<&'static str, u64>,
}

/// The bulletins of one topic.
#[derive(Debug, Default)]
struct Shelf {
    by_time: BTreeMap<(UnixSeconds, ContentId), Posting>,
    contents: BTreeSet<ContentId>,
}

impl Board {
    /// Creates an empty board.
    #[must_use]
    pub const fn new(rules: Rules, limits: BoardLimits) -> Self {
        Self {
            rules,
            least: rules.work.bulletins,
            limits,
            topics: BTreeMap::new(),
            by_time: BTreeSet::new(),
            bytes: 0,
            tiers: Tiers::new(rules.work.bulletins, rules.work.rule),
            subscribers: BTreeSet::new(),
            refused: BTreeMap::new(),
        }
    }

    /// Sets the cost of a bulletin without congestion, in place of the network's.
    pub const fn ask_at_least(&mut self, least: Effort) {
        self.least = least;
    }

    /// Cost of a bulletin without congestion.
    #[must_use]
    pub const fn least(&self) -> Effort {
        self.least
    }

    /// Accepts a posting from its bytes, or returns the reason for refusing it. A refusal is counted and
    /// changes nothing else.
    ///
    /// Expired bulletins count until [`Board::expire`] drops them.
    pub fn receive(&mut self, now: UnixSeconds, bytes: &[u8], origin: Origin) -> Result<Accepted, Refusal> {
        self.record(self.check(now, bytes, origin))
    }

    /// Like [`Board::receive`], for a posting that another node has accepted and passes on.
    ///
    /// The posting may be from a time when the price was lower. It is accepted if it and the bulletins here, taken
    /// cheapest first, would each have met the price for a [trusted](crate::TRUSTED) sender. So an empty board accepts
    /// all bulletins of another board with the same limits and base price, in any order.
    pub fn receive_relayed(&mut self, now: UnixSeconds, bytes: &[u8]) -> Result<Accepted, Refusal> {
        if self.tiers.base != self.least {
            self.tiers = Tiers::new(self.least, self.rules.work.rule);
            for posting in self.topics.values().flat_map(|shelf| shelf.by_time.values()) {
                self.tiers.add(posting);
            }
        }
        let checked =
            self.check_at(now, bytes, |topic, length| self.tiers.price(&self.limits, topic, length));
        self.record(checked)
    }

    /// Stores a posting that passed the check, or counts its refusal.
    fn record(&mut self, checked: Result<Posting, Refusal>) -> Result<Accepted, Refusal> {
        match checked {
            Ok(posting) => Ok(self.insert(posting)),
            Err(refusal) => {
                *self.refused.entry(refusal.reason()).or_default() += 1;
                Err(refusal)
            }
        }
    }

    /// Checks everything that must hold before a posting is accepted. Nothing is hashed until all checks that
    /// need no hash have passed.
    pub fn check(&self, now: UnixSeconds, bytes: &[u8], origin: Origin) -> Result<Posting, Refusal> {
        self.check_at(now, bytes, |topic, length| match origin {
            Origin::Sender { trust } => self.price_for(topic, length, trust),
            Origin::Disk => {
                self.least.min(self.rules.work.bulletins).halved(self.rules.work.rule, TRUST_DISCOUNT)
            }
        })
    }

    /// Checks a posting, at the price that `price` returns for its topic and length.
    fn check_at(
        &self,
        now: UnixSeconds,
        bytes: &[u8],
        price: impl FnOnce(&TopicId, usize) -> Effort,
    ) -> Result<Posting, Refusal> {
        let (Promise { effort, solution }, bytes) = split(bytes)?;
        let (header, content) = Header::split(bytes)?;
        self.rules.work.function.suits(solution.as_ref())?;
        timely(now, header.time, self.rules.bulletin_life, self.rules.ahead).map_err(
            |not_now| match not_now {
                NotNow::Expired => Refusal::Expired { time: header.time.0 },
                NotNow::Future => Refusal::Future { time: header.time.0 },
            },
        )?;
        if has_sealed_shape(content) {
            return Err(Refusal::Private);
        }
        let shelf = self.topics.get(&header.topic);
        if shelf.is_some_and(|shelf| shelf.contents.contains(&header.content_id)) {
            return Err(Refusal::Duplicate);
        }
        if let Some(retry_after) = self.full(now, &header.topic, content.len()) {
            return Err(Refusal::Full { retry_after });
        }
        let asked = price(&header.topic, content.len());
        if effort < asked {
            let crowded = asked > price_for_length(self.least, self.rules.work.rule, content.len());
            let retry_after = if crowded { self.relief(now, &header.topic) } else { 0 };
            return Err(Refusal::Cheap { promised: effort.amount(), asked: asked.amount(), retry_after });
        }
        if !subject(&header, effort, &self.rules).is_stamped(header.nonce, solution, &self.rules.work) {
            return Err(Refusal::NoWork);
        }
        // This comes last, since the content can be a thousand times as long as the header.
        Ok(Posting { effort, solution, bulletin: Bulletin::decode(bytes)? })
    }

    /// Returns the effort that a bulletin of this topic with `length` bytes of content must promise now.
    /// [`Board::check`] asks a sender with this `trust` for exactly that. Trust earns no discount in the last 1/32
    /// of a limit.
    #[must_use]
    pub fn price_for(&self, topic: &TopicId, length: usize, trust: u16) -> Effort {
        let loads = [
            Load { used: self.shelf_len(topic), quota: self.limits.per_topic },
            Load { used: self.by_time.len(), quota: self.limits.bulletins },
            Load { used: self.bytes, quota: self.limits.bytes },
        ];
        let trust = if loads.into_iter().any(is_in_reserve) { 0 } else { trust };
        let rule = self.rules.work.rule;
        price_for_length(price(self.least, rule, &loads, trust), rule, length)
    }

    /// Maximum size of a bulletin's content on this board, in bytes.
    #[must_use]
    pub fn max_content_bytes(&self) -> usize {
        MAX_CONTENT_BYTES.min(self.limits.bytes)
    }

    /// Returns true if the board as a whole can hold another bulletin of `length` bytes. Its topic may still be full.
    #[must_use]
    pub fn has_capacity(&self, length: usize) -> bool {
        self.by_time.len() < self.limits.bulletins && self.bytes.saturating_add(length) <= self.limits.bytes
    }

    /// Drops the bulletins that have expired at `now`, and returns their keys, so that they can be removed from
    /// the disk.
    pub fn expire(&mut self, now: UnixSeconds) -> Vec<BulletinKey> {
        let mut expired = Vec::new();
        while let Some((time, topic, content)) = self.by_time.first().copied() {
            if self.end(time) >= now.0 {
                break;
            }
            self.by_time.remove(&(time, topic, content));
            if let Some(shelf) = self.topics.get_mut(&topic) {
                shelf.contents.remove(&content);
                if let Some(posting) = shelf.by_time.remove(&(time, content)) {
                    self.bytes -= posting.bulletin.content().len();
                    self.tiers.remove(&posting);
                }
                if shelf.by_time.is_empty() {
                    self.topics.remove(&topic);
                }
            }
            expired.push(BulletinKey { topic, time, content });
        }
        expired
    }

    /// Time at which [`Board::expire`] next has something to do.
    #[must_use]
    pub fn next_wakeup(&self) -> Option<UnixSeconds> {
        self.by_time.first().map(|(time, ..)| UnixSeconds(self.end(*time).saturating_add(1)))
    }

    /// Returns the topics that have bulletins, with their numbers, in the order of their ids after `after`.
    pub fn list(&self, after: Option<TopicId>, limit: usize) -> impl Iterator<Item = (TopicId, usize)> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        let topics = self.topics.range((start, Bound::Unbounded)).take(limit);
        topics.map(|(topic, shelf)| (*topic, shelf.by_time.len()))
    }

    /// Returns a bulletin.
    #[must_use]
    pub fn retrieve(&self, key: &BulletinKey) -> Option<&Posting> {
        self.topics.get(&key.topic)?.by_time.get(&(key.time, key.content))
    }

    /// Returns the bulletins of a topic after `after`, sorted by time, at most `limit`.
    pub fn query(
        &self,
        topic: &TopicId,
        after: Option<(UnixSeconds, ContentId)>,
        limit: usize,
    ) -> impl Iterator<Item = &Posting> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        let shelf = self.topics.get(topic).into_iter();
        shelf
            .flat_map(move |shelf| shelf.by_time.range((start, Bound::Unbounded)))
            .take(limit)
            .map(|(_, p)| p)
    }

    /// Returns the bulletins of a topic before `before`, the newest first.
    pub fn newest_first(
        &self,
        topic: &TopicId,
        before: Option<(UnixSeconds, ContentId)>,
    ) -> impl Iterator<Item = &Posting> {
        let end = before.map_or(Bound::Unbounded, Bound::Excluded);
        let shelf = self.topics.get(topic).into_iter();
        shelf.flat_map(move |shelf| shelf.by_time.range((Bound::Unbounded, end)).rev()).map(|(_, p)| p)
    }

    /// Subscribes `subscriber` to a topic.
    pub fn subscribe(&mut self, topic: TopicId, subscriber: Subscriber) -> Result<(), TooManySubscriptions> {
        if self.subscribers.len() >= self.limits.subscriptions
            && !self.subscribers.contains(&(topic, subscriber))
        {
            return Err(TooManySubscriptions(self.subscribers.len()));
        }
        self.subscribers.insert((topic, subscriber));
        Ok(())
    }

    /// Ends a subscription.
    pub fn unsubscribe(&mut self, topic: TopicId, subscriber: Subscriber) {
        self.subscribers.remove(&(topic, subscriber));
    }

    /// Number of refused bulletins, by [`Refusal::reason`].
    #[must_use]
    pub const fn refused(&self) -> &BTreeMap<&'static str, u64> {
        &self.refused
    }

    /// Number of bulletins.
    #[must_use]
    pub fn len(&self) -> usize {
        self.by_time.len()
    }

    /// Returns true if there are no bulletins.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_time.is_empty()
    }

    fn insert(&mut self, posting: Posting) -> Accepted {
        let header = *posting.bulletin.header();
        let (topic, time, content) = (header.topic, header.time, header.content_id);
        self.bytes += posting.bulletin.content().len();
        self.tiers.add(&posting);
        self.by_time.insert((time, topic, content));
        let shelf = self.topics.entry(topic).or_default();
        shelf.contents.insert(content);
        shelf.by_time.insert((time, content), posting);
        let hearing = self.subscribers.range((topic, Subscriber(0))..=(topic, Subscriber(u64::MAX)));
        Accepted {
            key: BulletinKey { topic, time, content },
            subscribers: hearing.map(|(_, subscriber)| *subscriber).collect(),
        }
    }

    /// Returns the seconds until there is room, or `None` if there is room now.
    fn full(&self, now: UnixSeconds, topic: &TopicId, length: usize) -> Option<u32> {
        if self.shelf_len(topic) >= self.limits.per_topic {
            return Some(self.relief(now, topic));
        }
        let full = !self.has_capacity(length);
        let next = self.by_time.first().map_or(0, |(time, ..)| self.end(*time).saturating_add(1));
        full.then(|| next.saturating_sub(now.0))
    }

    /// Returns the seconds until the next bulletin of a topic expires.
    fn relief(&self, now: UnixSeconds, topic: &TopicId) -> u32 {
        let first = self.topics.get(topic).and_then(|shelf| shelf.by_time.first_key_value());
        first.map_or(0, |((time, _), _)| self.end(*time).saturating_add(1).saturating_sub(now.0))
    }

    fn shelf_len(&self, topic: &TopicId) -> usize {
        self.topics.get(topic).map_or(0, |shelf| shelf.by_time.len())
    }

    /// Returns the last second in which a bulletin of `time` counts.
    const fn end(&self, time: UnixSeconds) -> u32 {
        time.0.saturating_add(self.rules.bulletin_life)
    }
}

#[cfg(test)]
mod tests;
