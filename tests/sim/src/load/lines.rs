//! Links that share each member's line. Their rules and times are those of `jurat-engine`: votes overtake entries, a
//! slow link leaves out repeated frames, and drops requests.

use std::{
    collections::{BTreeMap, VecDeque},
    hash::{DefaultHasher, Hasher as _},
    rc::Rc,
};

use jurat_member::Frame;
use jurat_pbft::{Message, Recipient};

use super::Setting;
use crate::links::Lane;

// Times in milliseconds, named as in the engine's `congestion` and `outbox`.
const BUSY: u64 = 500;
const REST: u64 = 5_000;
const LINGER: u64 = 1_000;
const LATE: u64 = 250;
const ANSWER_TIME: u64 = 1_000;

/// Size in bytes below which repeated frames are never left out.
const SMALL: u64 = 512;
/// Maximum size of the frames that wait for one link, in bytes.
const OUTBOX_BYTES: u64 = 24 << 20;
/// Bytes that framing and encryption add to a frame.
const OVERHEAD: u64 = 22;

/// A frame on its way to any number of members.
pub(super) struct Parcel {
    pub(super) frame: Frame,
    pub(super) size: u64,
    /// The name under which its bytes are reported.
    pub(super) kind: &'static str,
    hash: u64,
    may_be_answer: bool,
}

impl Parcel {
    /// `is_new` says that any entries in the frame were submitted just now.
    pub(super) fn new(to: Recipient, frame: Frame, is_new: bool) -> Rc<Self> {
        let may_be_answer = Lane::of(&frame) == Lane::Bulk && to != Recipient::All;
        let kind = match &frame {
            _ if may_be_answer && !is_new => "copies",
            Frame::Entries(_) => "entries",
            Frame::Consensus(Message::PrePrepare(..)) => "proposals",
            Frame::Consensus(Message::ViewChange(_) | Message::NewView(_)) => "views",
            _ => "votes",
        };
        let bytes = frame.encode();
        let mut hasher = DefaultHasher::new();
        hasher.write(&bytes);
        Rc::new(Self {
            frame,
            size: bytes.len() as u64 + OVERHEAD,
            kind,
            hash: hasher.finish(),
            may_be_answer,
        })
    }
}

/// One direction of a connection.
#[derive(Default)]
pub(super) struct Link {
    /// Votes, and entries. Each is marked if it answers a request.
    queues: [VecDeque<(Rc<Parcel>, bool)>; 2],
    queued: [u64; 2],
    /// Frames that nothing overtakes any more, with their unsent bytes.
    wire: VecDeque<(Rc<Parcel>, u64)>,
    unsent: u64,
    /// The times at which the waiting answers were queued.
    answers: VecDeque<u64>,
    /// True if the first answer is being written. It counts as waiting until the buffer has taken all of it.
    writes_answer: bool,
    asked_at: Option<u64>,
    busy_since: Option<u64>,
    drained_at: Option<u64>,
    /// Hashes of the frames that were queued while the link was slow, with their times.
    recent: BTreeMap<u64, u64>,
    pub(super) last_arrival: u64,
}

impl Link {
    pub(super) fn is_slow(&self, now: u64) -> bool {
        self.was_behind(REST, now)
    }

    fn was_behind(&self, within: u64, now: u64) -> bool {
        self.busy_since.is_some_and(|at| now - at > BUSY)
            || self.drained_at.is_some_and(|at| now - at < within)
    }

    pub(super) fn push(&mut self, parcel: &Rc<Parcel>, now: u64) {
        if parcel.size >= SMALL && self.is_slow(now) {
            if self.was_behind(LINGER, now) && self.recent.get(&parcel.hash).is_some_and(|at| now - at < REST)
            {
                return;
            }
            self.recent.insert(parcel.hash, now);
        }

        let lane = Lane::of(&parcel.frame) as usize;
        if self.queued[lane] + parcel.size <= OUTBOX_BYTES {
            let is_answer = parcel.may_be_answer && self.asked_at.is_some_and(|at| now - at < ANSWER_TIME);
            self.answers.extend(is_answer.then_some(now));
            self.busy_since.get_or_insert(now);
            self.queued[lane] += parcel.size;
            self.queues[lane].push_back((parcel.clone(), is_answer));
        }
    }

    /// Returns false for a request of the other end that is dropped.
    pub(super) fn admits(&mut self, frame: &Frame, now: u64) -> bool {
        match frame {
            Frame::FetchEntries(_) if self.was_behind(0, now) => false,
            Frame::FetchEntries(_) | Frame::FetchBatches(..) => {
                let is_admitted = self.answers.front().is_none_or(|at| now - at <= LATE);
                if is_admitted {
                    self.asked_at = Some(now);
                }
                is_admitted
            }
            _ => true,
        }
    }

    /// Writes frames until the `buffer` is full. Returns true if any bytes wait for the line.
    fn write(&mut self, buffer: u64, now: u64) -> bool {
        while self.unsent < buffer {
            self.answers.drain(..usize::from(std::mem::take(&mut self.writes_answer)));
            let lane = usize::from(self.queued[0] == 0);
            let Some((parcel, is_answer)) = self.queues[lane].pop_front() else {
                if self.busy_since.take().is_some_and(|at| now - at > BUSY) {
                    self.drained_at = Some(now);
                }
                break;
            };
            self.writes_answer = is_answer;
            self.queued[lane] -= parcel.size;
            self.unsent += parcel.size;
            self.wire.push_back((parcel.clone(), parcel.size));
        }
        self.unsent > 0
    }
}

/// The open links, by sender and receiver.
pub(super) type Links = BTreeMap<(u16, u16), Link>;

/// Moves one millisecond of bytes among the first `working` members, and returns the frames that have left. Busy links
/// share the lines at both ends equally.
pub(super) fn transmit(
    links: &mut Links,
    working: u16,
    setting: &Setting,
    now: u64,
) -> Vec<((u16, u16), Rc<Parcel>)> {
    let mut sent = Vec::new();
    let mut left = vec![[setting.kbit / 8; 2]; working.into()];
    let mut busy: Vec<_> = links.iter_mut().filter(|((from, to), _)| *from.max(to) < working).collect();
    // The second round divides what the first has left.
    for _ in 0..2 {
        busy.retain_mut(|(_, link)| link.write(setting.buffer << 10, now));
        let mut users = vec![[0; 2]; working.into()];
        for ((from, to), _) in &busy {
            users[usize::from(*from)][0] += 1;
            users[usize::from(*to)][1] += 1;
        }

        for (ends, link) in &mut busy {
            let (from, to) = (usize::from(ends.0), usize::from(ends.1));
            let mut share = (left[from][0] / users[from][0]).min(left[to][1] / users[to][1]).min(link.unsent);
            for (member, direction) in [(from, 0), (to, 1)] {
                users[member][direction] -= 1;
                left[member][direction] -= share;
            }

            link.unsent -= share;
            while let Some((parcel, rest)) = link.wire.pop_front_if(|(_, rest)| *rest <= share) {
                share -= rest;
                sent.push((**ends, parcel));
            }
            if let Some((_, rest)) = link.wire.front_mut() {
                *rest -= share;
            }
        }
    }
    sent
}
