//! Computation of stamps, a little at a time, so that a node keeps listening meanwhile.

use alloc::{collections::VecDeque, vec::Vec};

use jurat_bulletin::{Board, Bulletin, Effort, Message, Posting, Rules, StampSubject, TopicId, UnixSeconds};
use jurat_crypto::{NonceSearch, SigningKey, VerifyingKey, WorkFunction};

/// Maximum number of posts and messages waiting for their stamps.
pub const MAX_UNSTAMPED: usize = 1_024;

/// Number of attempts in one step. With tapehash they take about a millisecond; with Equihash a single one
/// takes longer.
const ATTEMPTS: u64 = 32;

/// Something that needs a stamp.
#[derive(Clone, Debug)]
pub(super) enum Unstamped {
    /// A bulletin.
    Post { topic: TopicId, content: Vec<u8> },
    /// A sealed letter, with the effort to promise.
    Letter { to: VerifyingKey, letter: Vec<u8>, effort: Effort },
}

/// A post or message with its stamp.
#[derive(Debug)]
pub(super) enum Stamped {
    Post(Posting),
    Message(Vec<u8>),
}

#[derive(Debug)]
struct Waiting {
    not_before: u64,
    what: Unstamped,
}

#[derive(Debug)]
struct Search {
    what: Stamping,
    nonces: NonceSearch<WorkFunction>,
    tried: u64,
}

#[derive(Debug)]
enum Stamping {
    Post(Posting),
    Message(Message, Effort),
}

/// Posts and messages waiting for stamps, first come, first served.
#[derive(Debug, Default)]
pub(super) struct StampQueue {
    waiting: VecDeque<Waiting>,
    search: Option<Search>,
}

impl StampQueue {
    pub(super) fn is_full(&self) -> bool {
        self.len() >= MAX_UNSTAMPED
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.len() + usize::from(self.search.is_some())
    }

    pub(super) fn push(&mut self, what: Unstamped, not_before: u64) {
        self.waiting.push_back(Waiting { not_before, what });
    }

    /// Returns true if a post with this content is already waiting.
    pub(super) fn has_post(&self, topic: TopicId, content: &[u8]) -> bool {
        let same = |other: TopicId, text: &[u8]| other == topic && text == content;
        let searched = self.search.as_ref().is_some_and(|search| match &search.what {
            Stamping::Post(posting) => same(posting.bulletin.topic(), posting.bulletin.content()),
            Stamping::Message(..) => false,
        });
        searched
            || self.waiting.iter().any(|waiting| match &waiting.what {
                Unstamped::Post { topic, content } => same(*topic, content),
                Unstamped::Letter { .. } => false,
            })
    }

    /// Time at which there is something to do.
    pub(super) fn next_due(&self) -> Option<u64> {
        if self.search.is_some() {
            Some(0)
        } else {
            self.waiting.iter().map(|waiting| waiting.not_before).min()
        }
    }

    /// Searches for a stamp for a moment. A post pays the current price of `board`; `first` is a
    /// random nonce to begin with.
    pub(super) fn work(
        &mut self,
        key: &SigningKey,
        rules: &Rules,
        board: &Board,
        now: (UnixSeconds, u64),
        first: u64,
    ) -> Option<Stamped> {
        if self.search.is_none() {
            let due = self.waiting.iter().position(|waiting| waiting.not_before <= now.1)?;
            let what = self.waiting.remove(due)?.what;
            let (what, subject) = begin(what, key, rules, board, now.0)?;
            let nonces = subject.search(&rules.work).ok()?.starting_at(first);
            self.search = Some(Search { what, nonces, tried: 0 });
        }
        let attempts = if rules.work.function == WorkFunction::Equihash { 1 } else { ATTEMPTS };
        let search = self.search.as_mut()?;
        let stamp = search.nonces.try_attempts(search.tried..search.tried + attempts);
        search.tried += attempts;
        if stamp.is_none() && search.tried >= search.nonces.attempts() {
            // The price takes days of work, which nobody can pay.
            self.search = None;
        }
        let stamp = stamp?;
        Some(match self.search.take()?.what {
            Stamping::Post(posting) => Stamped::Post(posting.stamped(&stamp)),
            Stamping::Message(message, effort) => Stamped::Message(message.stamped(&stamp).encode(effort)),
        })
    }
}

fn begin(
    what: Unstamped,
    key: &SigningKey,
    rules: &Rules,
    board: &Board,
    now: UnixSeconds,
) -> Option<(Stamping, StampSubject)> {
    Some(match what {
        Unstamped::Post { topic, content } => {
            let bulletin = Bulletin::new(topic, now, 0, content).ok()?;
            let posting = Posting::new(board.price_for(&topic, bulletin.content().len(), 0), bulletin);
            let subject = posting.subject(rules);
            (Stamping::Post(posting), subject)
        }
        Unstamped::Letter { to, letter, effort } => {
            let message = Message::sign(key, *to.as_bytes(), now, letter, rules);
            let subject = message.subject(effort, rules);
            (Stamping::Message(message, effort), subject)
        }
    })
}
