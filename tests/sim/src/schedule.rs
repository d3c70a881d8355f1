//! The events of a history, and their order.

use std::cmp::Ordering;

use jurat_member::{Event, Frame};
use jurat_pbft::ReplicaId;

use super::{bytes::Bytes, links::LinkId};

/// An event in a history.
#[expect(clippy::large_enum_variant, reason = "most events are of the largest kind")]
pub(super) enum Happening {
    /// A fault begins.
    Trouble(usize),
    /// A fault is over.
    Over(usize),
    /// Flapping links go up or down.
    Flap(usize),
    /// All faults are over.
    Calm,
    /// A client submits its entry, for the first time or again.
    Submit(usize),
    /// Operators attend to the next change of the council.
    Change,
    /// A process is started.
    Start(usize),
    /// An event within one life of a process.
    Node(usize, u32, Inner),
    /// The two ends try to connect.
    Connect(LinkId),
    /// An end learns that a link of this epoch is up, or that it is down.
    Up(LinkId, usize, u64),
    Down(LinkId, usize, u64),
    /// A connection of this epoch breaks.
    Broken(LinkId, u64),
    /// A connection of this epoch is closed if nothing gets through.
    Silence(LinkId, u64),
    /// A frame arrives.
    Frame {
        link: LinkId,
        epoch: u64,
        to: usize,
        bytes: Bytes,
    },
    /// A traitor acts on its own initiative.
    Treason(usize),
    /// Conspirators look at the council and act.
    Conspire,
    /// A process sends a frame that a conspirator chose.
    Whisper(usize, ReplicaId, Box<Frame>),
}

impl Happening {
    /// The process in which the event takes place.
    pub(super) const fn process(&self) -> Option<usize> {
        match self {
            Self::Node(process, ..)
            | Self::Up(_, process, _)
            | Self::Down(_, process, _)
            | Self::Frame { to: process, .. }
            | Self::Treason(process) => Some(*process),
            _ => None,
        }
    }
}

/// An event within one life of a process.
#[expect(clippy::large_enum_variant, reason = "most events are of the largest kind")]
pub(super) enum Inner {
    Wake,
    Store,
    JournalDone,
    FlushDone,
    /// The check of this many entries has ended.
    Checked(usize, Event),
}

/// A scheduled event. Events are ordered by time and then by number.
pub(super) struct Scheduled {
    pub(super) at: u64,
    pub(super) number: u64,
    /// Boxed, because the queue moves its elements often.
    pub(super) what: Box<Happening>,
}

impl Ord for Scheduled {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.at, self.number).cmp(&(other.at, other.number))
    }
}

impl PartialOrd for Scheduled {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Scheduled {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Scheduled {}
