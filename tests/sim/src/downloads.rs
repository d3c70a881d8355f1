//! Measures what a member downloads to catch up, within the present epoch or across one that a replacement has ended.

use std::sync::Arc;

use jurat_codec as codec;
use jurat_crypto::Digest;
use jurat_log::{Entry, PrivateCommitment, TreeSize};
use jurat_member::{CouncilHistory, Effects, EntryBytes, Event, Frame, Ledger as _, Neighbour};
use jurat_pbft::{Config, ReplicaId};

use crate::{
    Attestor, Plan, Scenario,
    dice::Dice,
    plan::{Crash, Membership, Wanted},
    ticked::{self, Script},
};

/// Time at which the laggard stops and the first batch is submitted, in milliseconds.
const BEGINNING: u64 = 1_000;
/// Time between two batches, in milliseconds.
const INTERVAL: u64 = 100;
/// Time for the replacement, in milliseconds. The laggard returns after it.
const PAUSE: u64 = 6_000;

/// The batches that a member misses.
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
    /// True if a member is replaced after these batches.
    pub ends_epoch: bool,
}

struct Downloads<'a> {
    gap: Gap,
    received_bytes: &'a mut u64,
}

type World<'a> = ticked::World<Downloads<'a>>;

/// Returns the size of all frames that a member receives until it has the missing batches and their checkpoints, in bytes.
///
/// # Panics
///
/// Panics if the member doesn't catch up.
#[must_use]
pub fn measure(gap: Gap) -> u64 {
    let mut plan = Plan::draw(0, Scenario::OldKeys);
    plan.members = gap.members;
    plan.changes = vec![Wanted::new(0, Membership::Replaces { leaves: 1, joins: gap.members })];
    plan.skews = vec![0; gap.members + 1];
    plan.traitors.clear();
    plan.consensus = Config::default();
    plan.latency = 1..=3;
    plan.store_interval = 1_000;
    plan.rotate_bytes = 1 << 30;
    plan.calm_from = BEGINNING + gap.batches * INTERVAL + PAUSE;

    let members: Vec<_> = (0..=gap.members).map(|p| (p, (p < gap.members).then_some(0))).collect();
    let mut received_bytes = 0;
    let script = Downloads { gap, received_bytes: &mut received_bytes };
    let outcome =
        World::new(crate::world::setting(plan), &members, script, Dice::new(0, "downloads", 0), false).play();
    assert_eq!(outcome.violation, None, "{gap:?}");
    received_bytes
}

impl World<'_> {
    const fn laggard(&self) -> usize {
        self.script.gap.members - 1
    }

    fn newest_history(&self) -> Arc<CouncilHistory> {
        self.processes[0].core().expect("a running member").history().clone()
    }

    fn submit_batch(&mut self, batch: u64) {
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
        self.step(0, Event::Submitted(entries), Vec::new());
    }

    fn replace_member(&mut self) {
        let (history, newcomer) = (self.newest_history(), self.script.gap.members);
        let change = self.setting.change(&history, self.setting.plan.changes[0].change, None, &[]);
        let change = self.setting.signed(change, &history);
        self.processes[newcomer].given = Some(history);
        self.starts[newcomer] = Some(self.now);
        self.offer(0, &change.to_entry().expect("a short change"), Vec::new());
    }

    /// Returns the sizes of a process's certified checkpoints.
    fn certified_sizes(&self, p: usize) -> Vec<TreeSize> {
        let next = |size: &TreeSize| {
            let from = TreeSize::new(size.value() + 1).ok()?;
            let note = self.processes[p].core()?.ledger().certified_from(from).ok()??;
            Some(jurat_verify::internal::checkpoint(&note)?.size())
        };
        std::iter::successors(Some(TreeSize::EMPTY), next).collect()
    }
}

impl Script for World<'_> {
    fn act(&mut self) {
        let (gap, laggard) = (self.script.gap, self.laggard());
        let Some(since) = self.now.checked_sub(BEGINNING) else { return };
        if since == 0 {
            self.processes[laggard].end(Crash::Stop);
        }
        if since.is_multiple_of(INTERVAL) && since / INTERVAL < gap.batches {
            self.submit_batch(since / INTERVAL);
        }
        if since == gap.batches * INTERVAL && gap.ends_epoch {
            self.replace_member();
        }
        if self.now == self.setting.plan.calm_from {
            let history = self.newest_history();
            assert_eq!(history.steps().len(), usize::from(gap.ends_epoch));
            self.processes[laggard].given = Some(history);
            self.starts[laggard] = Some(self.now);
        }
    }

    fn observe(&mut self, p: usize, effects: &Effects) {
        if let Some(halt) = &effects.halt {
            self.violate("sound", format!("member {p} stops: {halt}"));
        }
    }

    fn remaining_work(&mut self) -> Option<String> {
        let own = self.certified_sizes(self.laggard());
        let lacking = self.certified_sizes(0).into_iter().find(|size| !own.contains(size))?;
        Some(format!("the laggard lacks the checkpoint of {lacking} entries"))
    }

    fn neighbour(&self, p: usize, other: usize) -> Option<Neighbour> {
        self.processes[p].neighbour(self.id_at(p, other))
    }

    fn can_reach(&self, _: usize, _: usize) -> bool {
        true
    }

    fn id_at(&self, _: usize, other: usize) -> ReplicaId {
        self.processes[other].member
    }

    fn transmit(&mut self, _: usize, to: usize, frame: &Frame) -> Option<Frame> {
        if to == self.laggard() && self.now >= self.setting.plan.calm_from {
            *self.script.received_bytes += codec::encode(frame).len() as u64;
        }
        Some(frame.clone())
    }
}
