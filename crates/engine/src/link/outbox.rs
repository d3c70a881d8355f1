//! The queue of frames for one member.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use jurat_member::Frame;
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};

use super::congestion::Congestion;

/// The queue for a frame. Votes overtake entries, or a flood of entries would starve consensus.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Lane {
    /// Votes, signatures and clocks.
    Urgent,
    /// Entries, and decisions for members that fall behind.
    Bulk,
    /// Bulletins, which are sent after everything that the council needs.
    Mail,
}

/// An encoded frame that can be sent to any number of members.
#[derive(Clone, Debug)]
pub(crate) struct Parcel {
    lane: Lane,
    /// True if the frame has entries or decisions for one member alone, as an answer does.
    may_be_answer: bool,
    bytes: Arc<[u8]>,
}

impl Parcel {
    pub(crate) fn new(frame: &Frame) -> Self {
        let lane = match frame {
            Frame::Mail(_) | Frame::Addresses(_) => Lane::Mail,
            _ if frame.is_bulk() => Lane::Bulk,
            _ => Lane::Urgent,
        };
        Self { lane, may_be_answer: false, bytes: frame.encode().into() }
    }

    /// Marks a frame that goes to a single member.
    pub(crate) fn for_one(self) -> Self {
        Self { may_be_answer: self.lane == Lane::Bulk, ..self }
    }
}

/// Maximum size of each lane in bytes. Frames that don't fit are dropped and counted. The core
/// repeats or requests those that it still needs.
const URGENT_BYTES: usize = 20 << 20;
const BULK_BYTES: usize = 24 << 20;
const MAIL_BYTES: usize = 8 << 20;

/// Time after which answers that are not written yet show a slow line. On a fast one, requests may overlap.
const LATE: Duration = Duration::from_millis(250);
/// Time after a request within which its answer is queued. Later entries were not requested.
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// A bounded queue for one member. It is open only while there is a link.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    state: Mutex<OutboxState>,
    changed: Notify,
    /// The link that was opened last.
    newest: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct OutboxState {
    /// The link that drains the queue. A new link replaces the previous one.
    link: Option<u64>,
    urgent: LaneQueue,
    bulk: LaneQueue,
    mail: LaneQueue,
    /// The load of `urgent` and `bulk`.
    congestion: Congestion,
    /// Time of the member's last admitted request.
    asked_at: Option<Instant>,
    /// Answers that are not written yet, each with its number in `bulk` and the time at which it was queued.
    answers: VecDeque<(usize, Instant)>,
    dropped: u64,
}

impl OutboxState {
    fn is_of(&self, link: u64) -> bool {
        self.link == Some(link)
    }

    /// Returns true if all frames for the council are written, provided that the link's task is not writing.
    fn is_drained(&self) -> bool {
        self.urgent.frames.is_empty() && self.bulk.frames.is_empty()
    }
}

#[derive(Debug, Default)]
struct LaneQueue {
    frames: VecDeque<Arc<[u8]>>,
    bytes: usize,
    /// Number of frames that have left the queue.
    popped: usize,
}

impl LaneQueue {
    fn push(&mut self, frame: Arc<[u8]>, limit: usize) -> bool {
        if self.bytes + frame.len() > limit {
            return false;
        }
        self.bytes += frame.len();
        self.frames.push_back(frame);
        true
    }

    fn pop(&mut self) -> Option<Arc<[u8]>> {
        let frame = self.frames.pop_front()?;
        self.bytes -= frame.len();
        self.popped += 1;
        Some(frame)
    }
}

impl Outbox {
    fn state(&self) -> MutexGuard<'_, OutboxState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues a frame if there is a link, and room.
    pub(crate) fn push(&self, Parcel { lane, may_be_answer, bytes }: Parcel) {
        let mut state = self.state();
        if state.link.is_none() {
            return;
        }
        let fits = match lane {
            Lane::Urgent | Lane::Bulk if !state.congestion.admit(&bytes) => false,
            Lane::Urgent => state.urgent.push(bytes, URGENT_BYTES),
            Lane::Bulk => state.bulk.push(bytes, BULK_BYTES),
            Lane::Mail => state.mail.push(bytes, MAIL_BYTES),
        };
        if !fits {
            state.dropped += 1;
        } else if may_be_answer && state.asked_at.is_some_and(|at| at.elapsed() < ANSWER_TIME) {
            let number = state.bulk.popped + state.bulk.frames.len();
            state.answers.push_back((number, Instant::now()));
        }
        drop(state);
        self.changed.notify_one();
    }

    /// Records a request of the member, unless an earlier answer is late. Returns true if it is to be answered.
    pub(super) fn admit_request(&self) -> bool {
        let mut state = self.state();
        let is_admitted = state.answers.front().is_none_or(|(_, queued)| queued.elapsed() <= LATE);
        if is_admitted {
            state.asked_at = Some(Instant::now());
        }
        is_admitted
    }

    /// Waits until a newer link has replaced this one.
    pub(super) async fn replaced(&self, link: u64) {
        // The sender lives as long as the outbox.
        let _ = self.newest.subscribe().wait_for(|newest| *newest != link).await;
    }

    /// Returns true if the link can't keep up with its frames, or recently couldn't.
    pub(super) fn is_slow(&self) -> bool {
        self.state().congestion.is_slow()
    }

    /// Returns true if frames are piling up at this moment.
    pub(super) fn is_behind(&self) -> bool {
        self.state().congestion.is_behind()
    }

    /// Returns true if there is a link.
    pub(super) fn is_open(&self) -> bool {
        self.state().link.is_some()
    }

    /// Empties the queue and opens it for a link. An older link ends when it notices that it was replaced.
    pub(super) fn open(&self, link: u64) {
        let mut state = self.state();
        let dropped = state.dropped;
        *state = OutboxState { link: Some(link), dropped, ..OutboxState::default() };
        self.newest.send_replace(link);
        drop(state);
        self.changed.notify_waiters();
    }

    /// Closes the queue for a link. Returns true if it was the current one.
    pub(super) fn close(&self, link: u64) -> bool {
        let mut state = self.state();
        let current = state.is_of(link);
        if current {
            let dropped = state.dropped;
            *state = OutboxState { dropped, ..OutboxState::default() };
        }
        current
    }

    /// Waits for the next frames for a link, up to about `bytes`. Returns none if another link has replaced
    /// it. The link must have written the frames that it took before.
    pub(super) async fn take(&self, link: u64, bytes: usize) -> Vec<Arc<[u8]>> {
        loop {
            let changed = self.changed.notified();
            tokio::pin!(changed);
            changed.as_mut().enable();
            {
                let mut state = self.state();
                if !state.is_of(link) {
                    return Vec::new();
                }
                let written = state.answers.partition_point(|(number, _)| *number <= state.bulk.popped);
                state.answers.drain(..written);
                if state.is_drained() {
                    state.congestion.drain();
                }
                let (mut frames, mut taken) = (Vec::new(), 0);
                while taken < bytes {
                    let OutboxState { urgent, bulk, mail, .. } = &mut *state;
                    let frame = urgent.pop().or_else(|| bulk.pop()).or_else(|| mail.pop());
                    let Some(frame) = frame else { break };
                    taken += frame.len();
                    frames.push(frame);
                }
                if !frames.is_empty() {
                    return frames;
                }
            }
            changed.await;
        }
    }

    /// Returns the number of frames that were dropped because the queue was full, or as copies on a slow link.
    pub(crate) fn dropped(&self) -> u64 {
        self.state().dropped
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parcel(lane: Lane, size: usize, first: u8) -> Parcel {
        let mut bytes = vec![0; size];
        bytes[0] = first;
        Parcel { lane, may_be_answer: false, bytes: bytes.into() }
    }

    fn firsts(frames: &[Arc<[u8]>]) -> Vec<u8> {
        frames.iter().map(|frame| frame[0]).collect()
    }

    #[tokio::test]
    async fn votes_overtake_entries_and_those_overtake_bulletins() {
        let outbox = Outbox::default();
        outbox.open(1);
        outbox.push(parcel(Lane::Mail, 10, 4));
        outbox.push(parcel(Lane::Bulk, 10, 1));
        outbox.push(parcel(Lane::Urgent, 10, 2));
        outbox.push(parcel(Lane::Bulk, 10, 3));
        assert_eq!(firsts(&outbox.take(1, 15).await), [2, 1]);
        assert_eq!(firsts(&outbox.take(1, 15).await), [3, 4]);
    }

    #[tokio::test]
    async fn what_does_not_fit_is_dropped_and_counted() {
        let outbox = Outbox::default();
        outbox.push(parcel(Lane::Urgent, 10, 1));
        assert_eq!(outbox.dropped(), 0, "without a link nothing is kept, and nothing is lost");
        outbox.open(1);
        outbox.push(parcel(Lane::Urgent, URGENT_BYTES, 2));
        outbox.push(parcel(Lane::Urgent, 1, 3));
        outbox.push(parcel(Lane::Bulk, 1, 4));
        assert_eq!(outbox.dropped(), 1);
        assert_eq!(firsts(&outbox.take(1, usize::MAX).await), [2, 4]);
        outbox.push(parcel(Lane::Urgent, URGENT_BYTES, 5));
        assert_eq!(firsts(&outbox.take(1, 1).await), [5]);
    }

    #[tokio::test(start_paused = true)]
    async fn requests_are_refused_until_late_answers_are_written() {
        let outbox = Outbox::default();
        outbox.open(1);
        assert!(outbox.admit_request());
        outbox.push(parcel(Lane::Bulk, 1, 1));
        outbox.push(parcel(Lane::Urgent, 1, 2).for_one());
        tokio::time::sleep(2 * LATE).await;
        outbox.push(parcel(Lane::Bulk, 1, 3).for_one());
        assert!(outbox.admit_request());
        tokio::time::sleep(2 * ANSWER_TIME).await;
        // Nobody asked for this one.
        outbox.push(parcel(Lane::Bulk, 1, 4).for_one());
        tokio::time::sleep(2 * LATE).await;
        for (first, is_admitted) in [(2, false), (1, false), (3, false), (4, true)] {
            assert_eq!(firsts(&outbox.take(1, 1).await), [first]);
            assert_eq!(outbox.admit_request(), is_admitted, "while {first} is written");
        }
    }

    #[tokio::test]
    async fn a_new_link_takes_over() {
        let outbox = Arc::new(Outbox::default());
        outbox.open(1);
        let old = tokio::spawn({
            let outbox = outbox.clone();
            async move { outbox.take(1, 100).await }
        });
        tokio::task::yield_now().await;
        let is_replaced =
            async |link| tokio::time::timeout(Duration::ZERO, outbox.replaced(link)).await.is_ok();
        assert!(!is_replaced(1).await);
        outbox.open(2);
        assert!(is_replaced(1).await && !is_replaced(2).await);
        assert!(old.await.unwrap().is_empty());
        assert!(!outbox.close(1), "the old link's end is not the new one's");
        outbox.push(parcel(Lane::Bulk, 1, 6));
        assert_eq!(firsts(&outbox.take(2, 100).await), [6]);
        assert!(outbox.close(2));
    }
}
