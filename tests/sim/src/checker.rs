//! A node's checks of members' entries, timed by the engine's own batcher.

use std::time::Duration;

use jurat_codec::EntryBytes;
use jurat_engine::{Batcher, Demand};
use jurat_member::Event;
use jurat_pbft::ReplicaId;

use super::{
    plant::{Plant, Zeros},
    schedule::{Happening, Inner},
    world::World,
};

/// Maximum time for a check in every seventh history, in milliseconds. The entries may be requested again meanwhile.
const SLOW_CHECK: u64 = 150;

/// The entries of one frame, with their sender.
type Job = (ReplicaId, Vec<EntryBytes>);

/// Entries that wait for their check.
#[derive(Default)]
pub(super) struct Checker {
    pub(super) batcher: Batcher,
    queued: Vec<Job>,
}

impl Checker {
    /// Returns the millisecond at which the queued entries are due.
    pub(super) fn deadline(&self) -> Option<u64> {
        self.batcher.deadline()?.as_micros().div_ceil(1_000).try_into().ok()
    }
}

impl World {
    /// Queues the entries that a step has brought, and checks all queued ones if they are due.
    pub(super) fn dispatch_checks(&mut self, p: usize, jobs: Vec<Job>, has_executed: bool) {
        let Some(running) = &mut self.processes[p].running else { return };
        let Checker { batcher, queued } = &mut running.checker;
        let count = |jobs: &[Job]| jobs.iter().map(|(_, entries)| entries.len()).sum();
        let now = Duration::from_millis(self.now);
        batcher.push(now, count(&jobs));
        batcher.set_demand(Demand::of(&running.core, has_executed));
        queued.extend(jobs);

        if batcher.is_due(now) {
            batcher.begin(count(queued));
            for job in std::mem::take(queued) {
                self.begin_check(p, job);
            }
        }
    }

    fn begin_check(&mut self, p: usize, (from, entries): Job) {
        let count = entries.len();
        let network = self.setting.genesis.network();
        let entries = match self.setting.plan.plant.filter(|plant| plant.is_in(self.processes[p].member)) {
            Some(Plant::EndlessChecks) => return,
            Some(Plant::ZeroWeights) => self.verified.entries(entries, network, Zeros),
            _ => self.verified.entries(entries, network, self.dice.fork()),
        };

        let event = Event::Checked { from, refused: count - entries.len(), entries };
        let longest = if self.setting.plan.has_slow_checks() { SLOW_CHECK } else { 3 };
        let at = self.soon(0..=longest);
        self.at(at, Happening::Node(p, self.processes[p].life, Inner::Checked(count, event)));
    }
}
