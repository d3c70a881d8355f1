//! The other members: their connections and statuses, and their allowances at this replica.

use alloc::collections::{BTreeMap, BTreeSet};

use super::allowance::Allowance;
use crate::{Config, Council, ReplicaId, Status};

/// Bytes sent to a member in answer to its requests: refill per millisecond, and burst.
const ANSWERS_PER_MS: u64 = 4 << 10;
const ANSWERS_AT_ONCE: u64 = 16 << 20;
/// Decisions served to a member: refill per millisecond, and burst as a number of windows.
const SERVED_PER_MS: u64 = 4;
const SERVED_AT_ONCE: u64 = 4;
/// Invalid signatures verified because of a member: milliseconds for the refill of one, and burst. Honest members
/// send some around a change of the council, for an epoch that is over or has not begun here.
pub(super) const MS_PER_MISTAKE: u64 = 4;
const MISTAKES_AT_ONCE: u64 = 1024;
/// Burst of a member's calls for a new view. On average, one is allowed per status interval.
const CALLS_AT_ONCE: u64 = 8;

#[derive(Clone, Hash, Debug)]
pub(super) struct Peers {
    /// Members whose link is up.
    pub(super) connected: BTreeSet<ReplicaId>,
    /// Other members that have complained about the current view.
    pub(super) complainers: BTreeSet<ReplicaId>,
    pub(super) statuses: BTreeMap<ReplicaId, Status>,
    /// Time at which each member was last helped. Helping costs more than asking, so not every request is
    /// answered.
    pub(super) helped: BTreeMap<ReplicaId, u64>,
    /// Earliest time at which each member is sent proposals, ViewChanges and NewViews again on its present link.
    pub(super) next_repeat: BTreeMap<ReplicaId, u64>,
    /// Members that were already helped when they entered this epoch.
    pub(super) welcomed: BTreeSet<ReplicaId>,
    /// Members against which evidence was published; this happens only once.
    pub(super) accused: BTreeSet<ReplicaId>,

    /// Limits the bytes of answers.
    pub(super) answers: Allowance,
    /// Limits the decisions that the application is asked to serve.
    pub(super) served: Allowance,
    /// Limits the invalid signatures that are verified.
    pub(super) mistakes: Allowance,
    /// Limits the ViewChanges; each costs one status interval.
    pub(super) calls: Allowance,
}

impl Peers {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            connected: BTreeSet::new(),
            complainers: BTreeSet::new(),
            statuses: BTreeMap::new(),
            helped: BTreeMap::new(),
            next_repeat: BTreeMap::new(),
            welcomed: BTreeSet::new(),
            accused: BTreeSet::new(),
            answers: Allowance::new(ANSWERS_PER_MS, ANSWERS_AT_ONCE),
            served: Allowance::new(SERVED_PER_MS, SERVED_AT_ONCE.saturating_mul(config.window)),
            mistakes: Allowance::new(1, MISTAKES_AT_ONCE * MS_PER_MISTAKE),
            calls: Allowance::new(1, CALLS_AT_ONCE.saturating_mul(config.status_interval)),
        }
    }

    /// Removes the records of replicas that are not in this council.
    pub(super) fn begin_epoch(&mut self, council: &Council) {
        let is_member = |member| council.contains(member);
        self.statuses.retain(|member, _| is_member(*member));
        self.helped.retain(|member, _| is_member(*member));
        self.next_repeat.clear();
        for allowance in [&mut self.answers, &mut self.served, &mut self.mistakes, &mut self.calls] {
            allowance.retain(is_member);
        }
    }
}
