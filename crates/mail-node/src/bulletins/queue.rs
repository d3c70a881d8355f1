//! Jobs for the thread that keeps the bulletins.
//!
//! Each member has a queue of its own, and so do posters, so that a flood from one does not delay the others.
//! A full queue drops new jobs and counts them. Dropped bulletins arrive again by spreading and
//! reconciliation.

use std::{
    collections::{BTreeMap, VecDeque},
    net::IpAddr,
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use jurat_bulletin::{BulletinKey, Refusal, TopicId};
use jurat_crypto::Digest;
use jurat_mail::{BulletinExchange, BulletinMessage, NotReceived};
use jurat_pbft::{Now, ReplicaId};
use tokio::sync::oneshot;

use super::{
    files::Staged,
    owner::{OwnerAnswer, OwnerRequest},
    reader_requests::{ReaderAnswer, ReaderRequest},
    streams::{LastSeen, StreamQueue},
};

/// Maximum number of a member's waiting messages, and their total size in bytes.
const MEMBER_MESSAGES: usize = 2_048;
const MEMBER_BYTES: usize = 8 << 20;
/// Maximum number of waiting postings, messages from strangers and visits.
const POSTS: usize = 1_024;
/// Maximum number of jobs taken from each queue at once. They share one sync of the disk.
const AT_ONCE: usize = 64;

/// Work on the exchange. It returns the function that answers its caller, once everything is durable.
pub(super) type Call = Box<dyn FnOnce(&mut BulletinExchange, Now) -> Box<dyn FnOnce()> + Send>;

/// A waiting job.
pub(super) enum Job {
    /// Check and store a posting. The number is this node's trust in the sender, 0 to 10 000.
    Post(Vec<u8>, u16, oneshot::Sender<Result<BulletinKey, Refusal>>),
    /// Accept a message from a stranger.
    Message(Vec<u8>, oneshot::Sender<Result<Digest, NotReceived>>),
    /// Handle a member's message of this many bytes.
    Heard(ReplicaId, BulletinMessage, usize),
    /// Note that the link to a member was established (true) or lost (false).
    Linked(ReplicaId, bool),
    /// Open a stream of topics for a reader at an address, after the bulletin seen last. The answer is `None`
    /// if there are too many streams.
    Subscribe(Vec<TopicId>, IpAddr, Option<LastSeen>, oneshot::Sender<Option<Arc<StreamQueue>>>),
    /// Do a step of a guest's visit.
    Call(Call),
    /// Close a stream.
    Unsubscribe(u64),
    /// Answer the node's owner, whose content may be a sealed file.
    Owner(OwnerRequest, Option<Box<Staged>>, oneshot::Sender<OwnerAnswer>),
    /// Answer a command.
    Reader(ReaderRequest, oneshot::Sender<ReaderAnswer>),
}

#[derive(Default)]
pub(super) struct Queue {
    state: Mutex<QueueState>,
    changed: Condvar,
}

#[derive(Default)]
struct QueueState {
    posts: VecDeque<Job>,
    members: BTreeMap<ReplicaId, Waiting>,
    /// Subscriptions and requests of the owner. Their number is limited elsewhere.
    others: VecDeque<Job>,
    stopped: bool,
    dropped: u64,
}

#[derive(Default)]
struct Waiting {
    jobs: VecDeque<Job>,
    bytes: usize,
}

impl Queue {
    /// Adds a job. Returns false if the queue is full or stopped.
    pub(super) fn push(&self, job: Job) -> bool {
        let mut state = self.state();
        if state.stopped {
            return false;
        }
        match job {
            Job::Post(..) | Job::Message(..) | Job::Call(_) if state.posts.len() >= POSTS => return false,
            Job::Post(..) | Job::Message(..) | Job::Call(_) => state.posts.push_back(job),
            Job::Linked(member, _) => state.members.entry(member).or_default().jobs.push_back(job),
            Job::Heard(member, _, bytes) => {
                let waiting = state.members.entry(member).or_default();
                if waiting.jobs.len() >= MEMBER_MESSAGES || waiting.bytes + bytes > MEMBER_BYTES {
                    state.dropped += 1;
                    return false;
                }
                waiting.bytes += bytes;
                waiting.jobs.push_back(job);
            }
            Job::Subscribe(..) | Job::Unsubscribe(_) | Job::Owner(..) | Job::Reader(..) => {
                state.others.push_back(job);
            }
        }
        drop(state);
        self.changed.notify_one();
        true
    }

    /// Waits for the next jobs. Returns no jobs at the deadline, and `None` after the stop.
    pub(super) fn take(&self, deadline: Instant) -> Option<Vec<Job>> {
        let mut state = self.state();
        loop {
            if state.stopped {
                return None;
            }
            let jobs = state.next();
            let left = deadline.saturating_duration_since(Instant::now());
            if !jobs.is_empty() || left.is_zero() {
                return Some(jobs);
            }
            state = self.changed.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// Stops the queue. Waiting jobs are dropped, which notifies their senders.
    pub(super) fn stop(&self) {
        let mut state = self.state();
        *state = QueueState { stopped: true, dropped: state.dropped, ..QueueState::default() };
        drop(state);
        self.changed.notify_all();
    }

    /// Returns the number of members' messages that were dropped because the queue was full.
    pub(super) fn dropped(&self) -> u64 {
        self.state().dropped
    }

    fn state(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl QueueState {
    fn next(&mut self) -> Vec<Job> {
        let mut jobs: Vec<Job> = self.others.drain(..).collect();
        for waiting in self.members.values_mut() {
            let taken = waiting.jobs.len().min(AT_ONCE);
            for job in waiting.jobs.drain(..taken) {
                if let Job::Heard(_, _, bytes) = &job {
                    waiting.bytes -= bytes;
                }
                jobs.push(job);
            }
        }
        self.members.retain(|_, waiting| !waiting.jobs.is_empty());
        let taken = self.posts.len().min(AT_ONCE);
        jobs.extend(self.posts.drain(..taken));
        jobs
    }
}

#[cfg(test)]
mod tests {
    use jurat_gossip::SpreadMessage;

    use super::*;

    fn heard(member: u16, bytes: usize) -> Job {
        Job::Heard(ReplicaId(member), BulletinMessage::Spread(SpreadMessage::Join), bytes)
    }

    #[test]
    fn a_member_that_floods_takes_nobody_elses_room() {
        let queue = Queue::default();
        for _ in 0..MEMBER_MESSAGES {
            assert!(queue.push(heard(1, 10)));
        }
        assert!(!queue.push(heard(1, 10)));
        assert!(queue.push(heard(2, MEMBER_BYTES)));
        assert!(!queue.push(heard(2, 1)));
        assert_eq!(queue.dropped(), 2);
        let posts: Vec<_> =
            (0..=POSTS).map(|_| queue.push(Job::Post(vec![], 0, oneshot::channel().0))).collect();
        assert_eq!(posts.iter().filter(|taken| !**taken).count(), 1);
        // Each queue has its share of the jobs taken at once.
        assert_eq!(queue.take(Instant::now()).unwrap().len(), AT_ONCE + 1 + AT_ONCE);
        assert!(queue.push(heard(2, 1)));
    }

    #[test]
    fn who_waits_is_told_when_nothing_is_taken_any_more() {
        let queue = Queue::default();
        let (asker, mut answer) = oneshot::channel();
        assert!(queue.push(Job::Post(vec![], 0, asker)));
        queue.stop();
        assert!(answer.try_recv().is_err_and(|error| error == oneshot::error::TryRecvError::Closed));
        assert!(queue.take(Instant::now()).is_none());
        assert!(!queue.push(heard(1, 1)));
    }
}
