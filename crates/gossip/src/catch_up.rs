//! Catching up after an absence: a node asks its peers, one after the other, for the items it lacks.
//!
//! Each side asks for itself. So the node that lacks an item fetches it at its own pace, and nobody receives
//! anything unrequested.

use alloc::{
    collections::{BTreeMap, VecDeque},
    vec::Vec,
};

use jurat_crypto::Digest;

use crate::{
    Answer, Initiator, Progress, ReconcileError, ReconcileMessage, ReconcileSalt, Responder, ShortId,
};

/// Maximum number of items requested at once.
const WANTED_AT_ONCE: usize = 256;
/// Time to wait for an answer, in milliseconds.
const PATIENCE_MILLIS: u64 = 10_000;
/// Time until a peer is asked again after a success, in milliseconds.
const AGAIN_MILLIS: u64 = 300_000;
/// Time until a peer is asked again after a failure, in milliseconds.
const AGAIN_AFTER_FAILURE_MILLIS: u64 = 10_000;
/// Minimum time between two sessions begun by the same peer, in milliseconds: each costs a hash for every item
/// here.
const BEGINNING_MILLIS: u64 = 2_000;
/// Maximum number of sessions answered at a time; each holds about 64 bytes for every item here.
const MAX_ANSWERED: usize = 8;
/// Time after which a session without questions is over, in milliseconds.
const IDLE_MILLIS: u64 = 30_000;

/// The sessions of a node: one in which it asks, several in which it answers. `P` identifies a peer.
#[derive(Debug)]
pub struct CatchUp<P> {
    due: BTreeMap<P, u64>,
    asking: Option<Asking<P>>,
    answering: BTreeMap<P, Answering>,
    begun: BTreeMap<P, u64>,
    counts: SessionCounts,
}

/// The outcomes of a node's sessions.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct SessionCounts {
    /// Number of sessions in which the node got all that it could take.
    pub completed: u64,
    /// Number of its sessions that failed, and of peers' sessions that it refused.
    pub failed: u64,
}

#[derive(Debug)]
struct Asking<P> {
    peer: P,
    initiator: Initiator,
    wanted: VecDeque<ShortId>,
    /// Number of items requested by the last message.
    asked: usize,
    fetched: Vec<Digest>,
    /// True if items were refused here, so the two sets stay different for a while.
    refused: bool,
    deadline: u64,
}

#[derive(Debug)]
struct Answering {
    responder: Responder,
    until: u64,
}

/// The response to a peer that asks.
pub enum Reply {
    /// Send this message.
    Say(ReconcileMessage),
    /// Send these items.
    Give {
        /// The requested items that are here.
        items: Vec<Digest>,
        /// Number of requested items.
        wanted: usize,
    },
    /// Send nothing: the peer asks too often, or too many peers ask at once.
    Nothing,
}

/// An error caused by a message that no honest peer sends.
#[derive(Debug, PartialEq, Eq)]
pub struct Misbehaved;

impl<P> Default for CatchUp<P> {
    fn default() -> Self {
        Self {
            due: BTreeMap::new(),
            asking: None,
            answering: BTreeMap::new(),
            begun: BTreeMap::new(),
            counts: SessionCounts::default(),
        }
    }
}

impl<P: Copy + Ord> CatchUp<P> {
    /// Returns the outcomes of all sessions so far.
    pub const fn counts(&self) -> SessionCounts {
        self.counts
    }

    /// Returns true if this node is finding out what it lacks.
    pub const fn is_under_way(&self) -> bool {
        self.asking.is_some()
    }

    /// Schedules a session with a peer, from `now` on.
    pub fn due(&mut self, peer: P, now: u64) {
        self.due.insert(peer, now);
    }

    /// Forgets a peer whose link is gone.
    pub fn lost(&mut self, peer: P) {
        self.retain(|other| *other != peer);
    }

    /// Forgets all peers except those for which `stays` is true.
    pub fn retain(&mut self, stays: impl Fn(&P) -> bool) {
        self.due.retain(|peer, _| stays(peer));
        self.answering.retain(|peer, _| stays(peer));
        self.begun.retain(|peer, _| stays(peer));
        self.asking.take_if(|asking| !stays(&asking.peer));
    }

    /// Returns true if a peer has not yet sent items that it was asked for.
    pub fn is_awaiting(&self, peer: P) -> bool {
        self.asking.as_ref().is_some_and(|asking| asking.peer == peer && asking.asked > 0)
    }

    /// Returns the peer to begin a session with now, if any.
    pub fn turn(&mut self, now: u64) -> Option<P> {
        self.answering.retain(|_, answering| answering.until > now);
        if self.asking.as_ref().is_some_and(|asking| asking.deadline <= now) {
            self.finish(false, now);
        }
        let mut due = self.due.iter().filter(|(_, at)| **at <= now);
        if self.asking.is_some() { None } else { due.next().map(|(peer, _)| *peer) }
    }

    /// Begins a session about the items that are here.
    pub fn begin(
        &mut self,
        peer: P,
        items: Vec<Digest>,
        salt: ReconcileSalt,
        now: u64,
    ) -> Option<ReconcileMessage> {
        let Ok((initiator, hello)) = Initiator::new(items, salt) else {
            self.due(peer, now + AGAIN_AFTER_FAILURE_MILLIS);
            return None;
        };
        let deadline = now + PATIENCE_MILLIS;
        let (wanted, fetched) = (VecDeque::new(), Vec::new());
        self.asking = Some(Asking { peer, initiator, wanted, asked: 0, fetched, refused: false, deadline });
        Some(hello)
    }

    /// Handles a question from a peer. `items` returns those that the peer may have.
    pub fn asked(
        &mut self,
        from: P,
        message: ReconcileMessage,
        items: impl FnOnce() -> Vec<Digest>,
        salt: ReconcileSalt,
        now: u64,
    ) -> Result<Reply, Misbehaved> {
        if matches!(message, ReconcileMessage::Hello { .. }) {
            let full = self.answering.len() >= MAX_ANSWERED && !self.answering.contains_key(&from);
            if full || self.begun.get(&from).is_some_and(|at| now < at + BEGINNING_MILLIS) {
                self.counts.failed += 1;
                return Ok(Reply::Nothing);
            }
            let Ok(responder) = Responder::new(items(), salt) else { return Ok(Reply::Nothing) };
            self.begun.insert(from, now);
            self.answering.insert(from, Answering { responder, until: 0 });
        }
        let wanted = match &message {
            ReconcileMessage::Want(ids) => ids.len().min(WANTED_AT_ONCE),
            _ => 0,
        };
        let Some(answering) = self.answering.get_mut(&from) else { return Ok(Reply::Nothing) };
        answering.until = now + IDLE_MILLIS;
        match answering.responder.receive(message) {
            Ok(Answer::Reply(reply)) => Ok(Reply::Say(reply)),
            Ok(Answer::Wanted(items)) => Ok(Reply::Give { items, wanted }),
            Err(error) => {
                self.answering.remove(&from);
                // Two names may collide by chance.
                if error == ReconcileError::Collision { Ok(Reply::Nothing) } else { Err(Misbehaved) }
            }
        }
    }

    /// Handles an answer from the asked peer. Returns the next message to send.
    pub fn answered(
        &mut self,
        from: P,
        message: Result<ReconcileMessage, ReconcileError>,
        now: u64,
    ) -> Option<ReconcileMessage> {
        let asking = self.asking.as_mut().filter(|asking| asking.peer == from)?;
        asking.deadline = now + PATIENCE_MILLIS;
        match message.and_then(|message| asking.initiator.receive(message)) {
            Ok(Progress::Ask(more)) => Some(more),
            Ok(Progress::Known(difference)) => {
                asking.wanted = difference.missing.into();
                self.want(now)
            }
            Err(_) => {
                self.finish(false, now);
                None
            }
        }
    }

    /// Returns true if the received items, and the number of wanted ones that they cover, answer the last
    /// question.
    pub fn expects(&self, from: P, covered: usize, items: usize) -> bool {
        self.asking.as_ref().is_some_and(|asking| {
            asking.peer == from && (1..=asking.asked).contains(&covered) && items <= covered
        })
    }

    /// Records that wanted items were accepted, or refused if `refused`. Returns the next message to send.
    pub fn fetched(
        &mut self,
        covered: usize,
        items: Vec<Digest>,
        refused: bool,
        now: u64,
    ) -> Option<ReconcileMessage> {
        let asking = self.asking.as_mut()?;
        asking.wanted.drain(..covered.min(asking.wanted.len()));
        asking.asked = 0;
        asking.deadline = now + PATIENCE_MILLIS;
        asking.fetched.extend(items);
        asking.refused |= refused;
        self.want(now)
    }

    fn want(&mut self, now: u64) -> Option<ReconcileMessage> {
        let asking = self.asking.as_mut()?;
        if asking.wanted.is_empty() {
            let done = asking.refused || asking.initiator.confirm(&asking.fetched).is_ok();
            self.finish(done, now);
            return None;
        }
        let ids: Vec<ShortId> = asking.wanted.iter().take(WANTED_AT_ONCE).copied().collect();
        asking.asked = ids.len();
        Some(ReconcileMessage::Want(ids))
    }

    /// Ends the session in which this node asks. Unless it is `done`, the peer is asked again soon.
    pub fn finish(&mut self, done: bool, now: u64) {
        if let Some(asking) = self.asking.take() {
            self.counts.completed += u64::from(done);
            self.counts.failed += u64::from(!done);
            let again = if done { AGAIN_MILLIS } else { AGAIN_AFTER_FAILURE_MILLIS };
            self.due(asking.peer, now + again);
        }
    }
}
