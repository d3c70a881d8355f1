//! The conspirators' view of the council, which includes everything.

use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_member::Core;
use jurat_pbft::{BatchTime, Council, Input, Now, Replica, ReplicaId, Signed, Statement, View};

use crate::{
    plant::Tampered,
    process::{EPOCH, Setting},
    treason::sign,
    world::World,
};

/// Maximum time for which conspirators predict the end of a member's patience, in milliseconds.
const HORIZON: u64 = 20_000;

/// A running node.
pub(crate) struct Node<'a> {
    /// The number of its process.
    pub(crate) process: usize,
    pub(crate) member: ReplicaId,
    pub(crate) core: &'a Core<Tampered>,
    /// The current time on its clocks.
    clocks: Now,
}

impl Node<'_> {
    pub(crate) fn replica(&self) -> &Replica {
        self.core.replica()
    }

    /// Returns the number of milliseconds until it calls for another view if it receives nothing.
    fn patience(&self) -> Option<u64> {
        let mut replica = self.replica().clone();
        let (calls, _) = replica.view_changes();
        let Now { elapsed, wall } = self.clocks;
        loop {
            let after = replica.next_deadline().saturating_sub(elapsed);
            if after > HORIZON {
                return None;
            }
            let now = Now { elapsed: elapsed + after, wall: BatchTime(wall.0 + after) };
            replica.step(now, Input::Tick);
            if replica.view_changes().0 > calls {
                return Some(after);
            }
            if replica.next_deadline() <= now.elapsed {
                return None;
            }
            let _ = replica.take_ready();
        }
    }
}

/// The council at one moment.
pub(crate) struct Scene<'a> {
    pub(crate) setting: &'a Setting,
    pub(crate) now: u64,
    /// The history of the council, as known to the first honest member.
    pub(crate) history: &'a CouncilHistory,
    /// The names of all entries that were executed.
    pub(crate) executed: &'a [Digest],
    nodes: Vec<Node<'a>>,
}

impl World {
    pub(super) fn scene(&self) -> Scene<'_> {
        let nodes = self.processes.iter().enumerate().filter_map(|(process, at)| {
            Some(Node { process, member: at.member, core: at.core()?, clocks: at.clock(self.now) })
        });
        Scene {
            setting: &self.setting,
            now: self.now,
            history: &self.history,
            executed: &self.log.leaves,
            nodes: nodes.collect(),
        }
    }
}

impl<'a> Scene<'a> {
    /// The council of the last epoch.
    pub(crate) fn council(&self) -> &'a Council {
        self.history.council()
    }

    /// The correct calendar time.
    pub(crate) const fn wall(&self) -> u64 {
        EPOCH + self.now
    }

    /// The running conspirators, including those that have left or have yet to join.
    pub(crate) fn conspirators(&self) -> impl Iterator<Item = &Node<'a>> {
        self.nodes.iter().filter(|node| !self.setting.is_honest(node.member))
    }

    /// The running honest members of a council.
    pub(crate) fn honest(&self, council: &Council) -> impl Iterator<Item = &Node<'a>> {
        self.nodes.iter().filter(|node| self.setting.is_honest(node.member) && council.contains(node.member))
    }

    /// The conspirators among a council's members, whether they are running or not.
    pub(crate) fn accomplices(&self, council: &Council) -> impl Iterator<Item = ReplicaId> {
        council.members().filter(|member| !self.setting.is_honest(*member))
    }

    /// Signs as a conspirator.
    pub(crate) fn sign<S: Statement>(&self, council: &Council, signer: ReplicaId, statement: S) -> Signed<S> {
        sign(self.setting, council, signer, statement)
    }

    /// The honest members that take part in the last epoch.
    pub(crate) fn arrived(&self) -> impl Iterator<Item = &Node<'a>> {
        self.taking_part(self.council())
    }

    fn taking_part(&self, council: &Council) -> impl Iterator<Item = &Node<'a>> {
        let epoch = council.epoch();
        self.honest(council).filter(move |node| {
            let replica = node.replica();
            replica.council().epoch() == epoch && !replica.is_following() && !replica.is_retired()
        })
    }

    /// Returns the highest view of an honest member in the last epoch, and true if the member is waiting for it
    /// to begin.
    pub(crate) fn view(&self) -> Option<(View, bool)> {
        self.view_in(self.council())
    }

    /// Like [`view`](Self::view), for the honest members that are in this council's epoch.
    pub(crate) fn view_in(&self, council: &Council) -> Option<(View, bool)> {
        let views =
            self.taking_part(council).map(|node| (node.replica().view(), node.replica().is_changing_view()));
        views.max_by_key(|(view, changing)| (*view, !changing))
    }

    /// Returns the number of milliseconds until the first honest member calls for another view.
    pub(crate) fn patience(&self) -> Option<u64> {
        self.arrived().filter(|node| !node.replica().is_changing_view()).filter_map(Node::patience).min()
    }
}
