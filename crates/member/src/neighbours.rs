//! The nodes to which a node keeps links: the members, those that left last, and the next one to join.

use jurat_pbft::{Message, ReplicaId};

use super::Frame;
use jurat_council::CouncilHistory;

/// Relation of a linked node to the council.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Neighbour {
    /// The node is a member.
    Member,
    /// The node is catching up before it joins.
    Learner,
    /// The node has left the council.
    Former,
}

/// Number of former members that keep their links.
pub const MAX_FORMER_MEMBERS: usize = 4;

/// Returns the members that left last. Their links stay open, to inform them of their removal however late
/// they return, and to collect signatures that checkpoints of their epochs may still lack.
#[must_use]
pub fn former_members(history: &CouncilHistory) -> Vec<ReplicaId> {
    let mut left: Vec<_> = history.seats().filter_map(|seat| Some((seat.left?, seat.id))).collect();
    left.sort_unstable_by(|a, b| b.cmp(a));
    left.into_iter().take(MAX_FORMER_MEMBERS).map(|(_, id)| id).collect()
}

impl Frame {
    /// Returns true if a frame for all members is also sent to former ones: frames that keep a link alive,
    /// and those needed to certify checkpoints of their epochs.
    #[must_use]
    pub const fn is_for_former_members(&self) -> bool {
        matches!(self, Self::Clock(_) | Self::Signatures(_) | Self::FetchCheckpoint(_))
    }

    /// Returns true if a frame for all is also sent to this neighbour. A learner must know the members'
    /// progress.
    #[must_use]
    pub const fn is_for(&self, neighbour: Neighbour) -> bool {
        match neighbour {
            Neighbour::Member => true,
            Neighbour::Learner => matches!(self, Self::Clock(_) | Self::Consensus(Message::Status(_))),
            Neighbour::Former => self.is_for_former_members(),
        }
    }
}
