//! The recipients and times of messages from a conspirator's node.

use jurat_member::Frame;
use jurat_pbft::{Council, Epoch, Message, Phase, ReplicaId, Sequence, View};

use super::{Scene, plot::fingerprint};

/// The topic of a frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Topic {
    Proposals,
    Prepares,
    Commits,
    Checkpoints,
    Calls,
    NewViews,
    /// The signatures on the log's checkpoints.
    Cosignatures,
    /// Entries, batches and decisions.
    Answers,
    Everything,
}

impl Topic {
    fn of(frame: &Frame) -> Option<Self> {
        match frame {
            Frame::Entries(_) | Frame::Relayed(_) => Some(Self::Answers),
            Frame::Signatures(_) | Frame::Checkpoint(_) => Some(Self::Cosignatures),
            Frame::Consensus(message) => match message {
                Message::PrePrepare(..) => Some(Self::Proposals),
                Message::Vote(vote) => match vote.statement.phase {
                    Phase::PrePrepare => Some(Self::Proposals),
                    Phase::Prepare => Some(Self::Prepares),
                    Phase::Commit => Some(Self::Commits),
                },
                Message::Checkpoint(_) | Message::Stable(_) | Message::Epoch(_) => Some(Self::Checkpoints),
                Message::ViewChange(_) | Message::Complaint(..) => Some(Self::Calls),
                Message::NewView(_) => Some(Self::NewViews),
                Message::Decided(..) | Message::Batch(..) => Some(Self::Answers),
                _ => None,
            },
            _ => None,
        }
    }
}

/// A group of honest members that get a message. Smaller groups are parts of larger ones.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Audience {
    Nobody,
    One,
    /// As many members as make a quorum together with the conspirators.
    Quorum,
    All,
}

impl Audience {
    /// Returns true if a member belongs to the group on this occasion.
    pub(super) fn contains(
        self,
        scene: &Scene<'_>,
        council: &Council,
        member: ReplicaId,
        occasion: (View, Sequence),
    ) -> bool {
        let place = |id: ReplicaId| fingerprint((scene.setting.plan.seed, council.epoch(), occasion, id));
        let honest = council.members().filter(|id| scene.setting.is_honest(*id));
        let before = honest.filter(|id| place(*id) < place(member)).count();
        let accomplices = scene.accomplices(council).count();
        match self {
            Self::Nobody => false,
            Self::One => before < 1,
            Self::Quorum => before < council.quorum().saturating_sub(accomplices),
            Self::All => true,
        }
    }
}

/// The time at which a message is sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Moment {
    AtOnce,
    /// This number of milliseconds before the first honest member would call for another view.
    AtLast(u64),
    /// This number of milliseconds late.
    After(u64),
}

/// Sends some messages of their nodes only to some members, or late.
#[derive(Clone, Debug)]
pub(crate) struct Telling {
    pub(crate) topic: Topic,
    pub(crate) audience: Audience,
    pub(crate) moment: Moment,
    /// The first epoch in which they do so.
    pub(crate) epoch: Epoch,
    /// Time from which they do so, in milliseconds from the start.
    pub(crate) since: u64,
}

impl Telling {
    pub(super) fn is_about(&self, scene: &Scene<'_>, frame: &Frame) -> bool {
        let is_topic = self.topic == Topic::Everything || Topic::of(frame) == Some(self.topic);
        is_topic && scene.now >= self.since && scene.council().epoch() >= self.epoch
    }

    /// Returns the delay of a message to a member in milliseconds, or `None` if the member never gets it.
    pub(super) fn delay(&self, scene: &Scene<'_>, to: ReplicaId, frame: &Frame) -> Option<u64> {
        let occasion = match frame {
            Frame::Consensus(Message::PrePrepare(vote, _) | Message::Vote(vote)) => {
                (vote.statement.view, vote.statement.sequence)
            }
            Frame::Consensus(Message::Checkpoint(checkpoint)) => (View(0), checkpoint.statement.sequence),
            Frame::Consensus(Message::ViewChange(change)) => (change.statement.view, Sequence(0)),
            Frame::Consensus(Message::NewView(new_view)) => (new_view.statement.view, Sequence(0)),
            _ => (View(0), Sequence(0)),
        };
        if !self.audience.contains(scene, scene.council(), to, occasion) {
            return None;
        }
        Some(match self.moment {
            Moment::AtOnce => 0,
            Moment::After(delay) => delay,
            Moment::AtLast(margin) => scene.patience().map_or(0, |patience| patience.saturating_sub(margin)),
        })
    }
}
