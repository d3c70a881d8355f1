//! A member that misses many batches and replacements, and then catches up. Drawn histories are too short to reach the
//! windows, leads and limits of that.

use std::sync::Arc;

use jurat_codec::EntryBytes;
use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_log::{Entry, PrivateCommitment, TreeSize};
use jurat_member::{Effects, Event, Frame, Incarnation, Ledger as _, Limits, MembershipState, Neighbour};
use jurat_pbft::{Config, ReplicaId, max_faulty};

use crate::{
    Attestor, Plan, Scenario,
    dice::Dice,
    plan::{Crash, Membership, Wanted},
    process::Process,
    ticked::{self, Script},
};

/// Time at which the laggard stops and the first batch is submitted, in milliseconds.
const BEGINNING: u64 = 1_000;
/// Time between two batches, in milliseconds.
const INTERVAL: u64 = 100;
/// Minimum time between the last of those batches and the laggard's return, in milliseconds.
const PAUSE: u64 = 6_000;

/// The batches that a member misses, and the conditions under which it catches up.
#[derive(Clone, Copy, Debug)]
pub struct Gap {
    /// Size of the council.
    pub members: usize,
    /// Number of batches.
    pub batches: u64,
    /// Number of entries in each batch.
    pub entries: u64,
    /// True if the entries are private commitments, which are the smallest ones. Otherwise they are attestations.
    pub is_private: bool,
    /// Number of replacements after these batches. Each newcomer has to copy them too.
    pub replacements: usize,
    /// The state in which the laggard returns.
    pub laggard: Laggard,
    /// True if f other members stop when the laggard returns, so that the council needs it.
    pub is_needed: bool,
    /// Time in which the laggard or a newcomer executes one batch, in milliseconds, if it is slow.
    pub execution_time: Option<u64>,
    /// Number of batches after which the laggard is killed, again and again.
    pub kill_interval: Option<u64>,
    /// Maximum size of the waiting entries in bytes, if it is smaller than usual. It also limits a rehearsal.
    pub pool_bytes: Option<usize>,
}

/// The state in which a member returns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Laggard {
    /// It was given the newest history.
    Informed,
    /// It has only the history that it has executed.
    Uninformed,
    /// It has lost its disk, and rejoins.
    Wiped,
}

impl Default for Gap {
    fn default() -> Self {
        Self {
            members: 4,
            batches: 100,
            entries: 1,
            is_private: false,
            replacements: 0,
            laggard: Laggard::Informed,
            is_needed: false,
            execution_time: None,
            kill_interval: None,
            pool_bytes: None,
        }
    }
}

struct Crossing<'a> {
    gap: Gap,
    /// Number of replacements that were submitted.
    requested: usize,
    has_returned: bool,
    /// The laggard's sequence at its last kill.
    killed_at: u64,
    /// Size up to which the laggard has all certified checkpoints of the first member.
    dated: TreeSize,
    /// The sum of all executed sequences and the dated size. The time limit counts from its last change.
    progress: u64,
    /// The entry that is submitted to the laggard once it has caught up.
    last_entry: Option<Digest>,
    received_bytes: &'a mut u64,
}

type World<'a> = ticked::World<Crossing<'a>>;

/// Plays a gap until the laggard certifies a new entry. Returns the size of all frames that it receives until it has the
/// missing batches and their checkpoints, in bytes.
///
/// # Panics
///
/// Panics if nothing progresses for a minute.
#[must_use]
pub fn cross(gap: Gap) -> u64 {
    let all = gap.members + gap.replacements;
    let replacement = |joins| {
        let leaves = if joins == gap.members { 1 } else { joins - 1 };
        Wanted::new(0, Membership::Replaces { leaves, joins })
    };
    let mut plan = Plan::draw(0, Scenario::OldKeys);
    plan.members = gap.members;
    plan.changes = (gap.members..all).map(replacement).collect();
    plan.skews = vec![0; all];
    plan.traitors.clear();
    plan.consensus = Config::default();
    plan.pool = gap.pool_bytes.map(|bytes| (Limits::default().max_waiting_entries, bytes));
    plan.latency = 1..=3;
    plan.store_interval = 1_000;
    plan.rotate_bytes = 1 << 18;
    plan.calm_from = BEGINNING + gap.batches * INTERVAL + PAUSE;

    let members: Vec<_> = (0..all).map(|p| (p, (p < gap.members).then_some(0))).collect();
    let mut received_bytes = 0;
    let script = Crossing {
        gap,
        requested: 0,
        has_returned: false,
        killed_at: 0,
        dated: TreeSize::EMPTY,
        progress: 0,
        last_entry: None,
        received_bytes: &mut received_bytes,
    };
    let outcome =
        World::new(crate::world::setting(plan), &members, script, Dice::new(0, "gaps", 0), false).play();
    assert_eq!(outcome.violation, None, "{gap:?}");
    received_bytes
}

fn executed(process: &Process) -> u64 {
    process.core().map_or(0, |core| core.replica().executed().0)
}

impl World<'_> {
    const fn laggard(&self) -> usize {
        self.script.gap.members - 1
    }

    fn newest_history(&self) -> Arc<CouncilHistory> {
        self.processes[0].core().expect("a running member").history().clone()
    }

    fn is_member(&self, p: usize) -> bool {
        self.processes[p].core().is_some_and(|core| {
            core.membership() == MembershipState::Member
                && core.history().epoch() == self.newest_history().epoch()
        })
    }

    /// Submits the entries of a batch to a process, and returns the last one's leaf hash.
    fn submit_batch(&mut self, p: usize, batch: u64) -> Option<Digest> {
        let Gap { entries, is_private, .. } = self.script.gap;
        let attestor = Attestor::named("client.example/ana");
        let entry = |number: u64| {
            let entry = if is_private {
                let commitment = Digest::of(&number.to_be_bytes());
                Entry::PrivateCommitment(PrivateCommitment { commitment, tag: commitment })
            } else {
                Entry::Attestation(attestor.attest(&number.to_string()))
            };
            EntryBytes(entry.encode().into())
        };
        let entries = self.checked((batch * entries..(batch + 1) * entries).map(entry).collect());
        let last = entries.last().map(|entry| *entry.leaf());
        self.step(p, Event::Submitted(entries), Vec::new());
        last
    }

    /// Makes the replacements one after the other, and stops the nodes that have left. Returns true once all are made.
    fn replace_members(&mut self) -> bool {
        let (history, requested) = (self.newest_history(), self.script.requested);
        let newcomer = self.script.gap.members + requested;
        if requested > 0 && !self.is_member(newcomer - 1) {
            return false;
        }
        for process in &mut self.processes {
            if process.running.is_some() && !history.council().contains(process.member) {
                process.end(Crash::Stop);
            }
        }
        let Some(wanted) = self.setting.plan.changes.get(requested) else { return true };

        let change = self.setting.signed(self.setting.change(&history, wanted.change, None, &[]), &history);
        self.script.requested += 1;
        self.processes[newcomer].given = Some(history);
        self.starts[newcomer] = Some(self.now);
        self.offer(0, &change.to_entry().expect("a short change"), Vec::new());
        false
    }

    fn start_laggard(&mut self) {
        let (gap, laggard) = (self.script.gap, self.laggard());
        if gap.laggard != Laggard::Uninformed {
            self.processes[laggard].given = Some(self.newest_history());
        }
        if gap.laggard == Laggard::Wiped {
            self.processes[laggard].disk = self.setting.new_disk(&Incarnation::new(Digest::of(b"nonce")));
        }
        if gap.is_needed {
            self.processes[2..][..max_faulty(gap.members)]
                .iter_mut()
                .for_each(|other| other.end(Crash::Stop));
        }
        self.starts[laggard] = Some(self.now);
        self.script.has_returned = true;
    }

    /// Slows down and kills the nodes that catch up.
    fn hinder(&mut self) {
        let (gap, laggard) = (self.script.gap, self.laggard());
        if let Some(time) = gap.execution_time {
            for running in self.processes[laggard..].iter_mut().filter_map(|slow| slow.running.as_mut()) {
                let is_behind = running.core.replica().executed().0 < gap.batches;
                running.core.ledger_mut().room = is_behind.then_some(self.now.is_multiple_of(time).into());
            }
        }

        let sequence = executed(&self.processes[laggard]);
        if gap.kill_interval.is_some_and(|batches| sequence >= self.script.killed_at + batches) {
            self.script.killed_at = sequence;
            self.processes[laggard].end(Crash::Kill);
            self.starts[laggard] = Some(self.now + INTERVAL);
        }
    }

    /// Returns the size of a process's first certified checkpoint of at least `from` entries.
    fn certified_from(&self, p: usize, from: u64) -> Option<TreeSize> {
        let note = self.processes[p].core()?.ledger().certified_from(TreeSize::new(from).ok()?).ok()??;
        Some(jurat_verify::rules::checkpoint(&note)?.size())
    }
}

impl Script for World<'_> {
    fn act(&mut self) {
        let (gap, laggard) = (self.script.gap, self.laggard());
        let Some(since) = self.now.checked_sub(BEGINNING) else { return };
        if since == 0 {
            self.processes[laggard].end(Crash::Stop);
        }
        if since < gap.batches * INTERVAL {
            if since.is_multiple_of(INTERVAL) {
                self.submit_batch(0, since / INTERVAL);
            }
            return;
        }
        if !self.script.has_returned && self.replace_members() && since >= gap.batches * INTERVAL + PAUSE {
            self.start_laggard();
        }
        self.hinder();

        let progress = self.processes.iter().map(executed).sum::<u64>() + self.script.dated.value();
        if progress != self.script.progress {
            self.script.progress = progress;
            self.setting.plan.calm_from = self.setting.plan.calm_from.max(self.now);
        }
    }

    fn observe(&mut self, p: usize, effects: &Effects) {
        if let Some(halt) = &effects.halt {
            self.violate("sound", format!("member {p} stops: {halt}"));
        }
    }

    fn remaining_work(&mut self) -> Option<String> {
        let laggard = self.laggard();
        let sequences: Vec<u64> = self.processes.iter().map(executed).collect();
        if !self.script.has_returned || !self.is_member(laggard) || sequences[laggard] < sequences[0] {
            return Some(format!("a node has not caught up: the sequences are {sequences:?}"));
        }
        while let Some(size) = self.certified_from(0, self.script.dated.value() + 1) {
            if self.certified_from(laggard, size.value()) != Some(size) {
                return Some(format!("the laggard lacks the checkpoint of {size} entries"));
            }
            self.script.dated = size;
        }

        if self.script.last_entry.is_none() {
            self.script.last_entry = self.submit_batch(laggard, self.script.gap.batches);
        }
        let view = self.processes[laggard].core()?.view();
        let is_logged = self.script.last_entry.is_some_and(|leaf| self.has_logged(laggard, &leaf));
        (!is_logged || view.certified < view.head.0).then(|| "the laggard certifies no new entry".into())
    }

    fn neighbour(&self, p: usize, other: usize) -> Option<Neighbour> {
        self.processes[p].neighbour(self.id_at(p, other))
    }

    fn can_reach(&self, a: usize, b: usize) -> bool {
        self.processes[a].running.is_some() && self.processes[b].running.is_some()
    }

    fn id_at(&self, _: usize, other: usize) -> ReplicaId {
        self.processes[other].member
    }

    fn transmit(&mut self, _: usize, to: usize, frame: &Frame) -> Option<Frame> {
        if to == self.laggard() && self.script.has_returned && self.script.last_entry.is_none() {
            *self.script.received_bytes += frame.encode().len() as u64;
        }
        Some(frame.clone())
    }
}
