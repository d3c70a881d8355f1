//! No request waits for long while a quorum of honest members is up and undisturbed.
//!
//! Traitors that lead a view can cost its timeout each time, and no more. A newcomer that has not caught up is
//! not needed: the others already had a quorum before it came.

use std::collections::BTreeSet;

use jurat_crypto::Digest;
use jurat_member::MembershipState;
use jurat_pbft::{ReplicaId, quorum};

use super::{Facts, Violation};

#[derive(Default)]
pub(crate) struct Waiting {
    /// Time since which nothing has disturbed a quorum.
    quiet_since: Option<u64>,
    /// The names of the executed entries.
    logged: BTreeSet<Digest>,
}

impl Waiting {
    /// Checks the entries that honest members promised to order, with the times of their promises.
    pub(crate) fn look(
        &mut self,
        facts: &Facts<'_>,
        mut promised: impl Iterator<Item = (Digest, u64)>,
        up: &[(ReplicaId, MembershipState)],
        calm: bool,
    ) -> Result<(), Violation> {
        let council = facts.history.council();
        let ready = up.iter().filter(|(_, standing)| *standing == MembershipState::Member).count();
        let is_ready = |id: ReplicaId| up.contains(&(id, MembershipState::Member));
        let late = facts.history.seats().filter(|seat| {
            seat.joined.0 > 0 && seat.left.is_none() && facts.setting.is_honest(seat.id) && !is_ready(seat.id)
        });
        if !calm || ready < quorum(council.size() - late.count()) {
            self.quiet_since = None;
            return Ok(());
        }
        let quiet_since = *self.quiet_since.get_or_insert(facts.now);
        let bound = facts.setting.plan.bound();
        self.logged.extend(facts.log.leaves.iter().skip(self.logged.len()));
        let overdue = promised
            .find(|(leaf, since)| facts.now - quiet_since.max(*since) > bound && !self.logged.contains(leaf));
        overdue.map_or(Ok(()), |(leaf, since)| {
            let what = format!(
                "{leaf} was promised at {since} ms and is not ordered after {bound} ms with a quorum of {ready} up"
            );
            Err(Violation { invariant: "waiting", what })
        })
    }
}
