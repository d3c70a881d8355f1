//! Periodic tasks: compares clocks, and sends pending cosignatures again.

use jurat_pbft::{Recipient, ReplicaId, RequestDigest};

use super::Core;
use crate::{ClockProblem, Frame, Halt, Ledger};

impl<L: Ledger> Core<L> {
    pub(super) fn on_clock(&mut self, member: ReplicaId, wall: u64) {
        let offset = i64::try_from(i128::from(wall) - i128::from(self.now.wall.0)).unwrap_or(i64::MAX);
        if self.is_present_member(member) {
            self.clocks.hear(member, offset, self.max_clock_offset(), self.now);
            self.clocks.compare(self.max_clock_offset(), self.present_council().max_faulty(), self.now);
        }
    }

    /// Returns true if this machine's clock may date a cosignature. Dates never go back, so one that is years ahead
    /// would stay for years. Nor can a member date anything while it may have forgotten larger checkpoints.
    pub(super) fn may_date(&self) -> bool {
        if self.replica.holds_votes() || (self.is_rejoining() && self.replica.is_following()) {
            return false;
        }
        self.replica.council().size() == 1 || self.clocks.is_vouched_for(self.max_clock_offset(), self.now)
    }

    /// Stops the member if more members than can be faulty report that this machine's clock is wrong.
    fn compare_clocks(&mut self) {
        // Former members keep their links, but must not count among the current ones.
        self.clocks.retain(|member| self.replica.newest_council().contains(member));
        let (limit, max_faulty) = (self.max_clock_offset(), self.present_council().max_faulty());
        let now = self.now.elapsed;
        if self.clocks.is_past_patience(limit, max_faulty, now)
            && let Some((offset, members)) = self.clocks.verdict(limit, max_faulty, now)
        {
            self.halt(Halt::Clock { offset, members });
        }
    }

    /// Returns the problem with this machine's clock, if there is one.
    #[must_use]
    pub fn clock_problem(&self) -> Option<ClockProblem> {
        let (limit, max_faulty) = (self.max_clock_offset(), self.present_council().max_faulty());
        if let Some((offset, members)) = self.clocks.verdict(limit, max_faulty, self.now.elapsed) {
            return Some(ClockProblem::OffMembers { offset, members });
        }
        // An idle log gets new dates without any batch, and they never go back either.
        let signed = self.cosigning.last_signed().map_or(0, |mark| mark.time.saturating_mul(1000));
        let behind = self.registry.time().0.max(signed).saturating_sub(self.now.wall.0);
        (behind > self.limits.max_behind_log()).then_some(ClockProblem::BehindLog(behind))
    }

    fn max_clock_offset(&self) -> i64 {
        i64::try_from(self.limits.max_clock_offset).unwrap_or(i64::MAX)
    }

    pub(super) fn keep_house(&mut self) {
        if self.now.elapsed < self.next_housekeeping {
            return;
        }
        self.next_housekeeping = self.now.elapsed + self.limits.housekeeping;
        self.effects.frames.push((Recipient::All, Frame::Clock(self.now.wall.0)));
        self.compare_clocks();
        self.repeat_roll_call();
        self.repeat_pause(Recipient::All);
        self.expire_pauses();
        self.watch_quorum();
        self.pursue_rejoin();
        self.renew_changes();
        self.review_changes();
        self.look_for_gaps();
        self.pursue_growth();
        self.take_over();
        self.settle_loans();
        self.sweep_admission();
        self.refresh_cosignature();
        self.checks.sweep(self.now.elapsed);
        self.requested.retain(|leaf, (at, _)| {
            self.now.elapsed < at.saturating_add(self.limits.overdue)
                || self.replica.is_wanted(&RequestDigest(*leaf))
        });
        if let Some(size) = self.cosigning.pending_sizes().next_back() {
            let last = self.cosigning.own_pending(self.replica.id()).next_back().cloned();
            self.effects
                .frames
                .extend(last.map(|signatures| (Recipient::All, Frame::Signatures(signatures))));
            self.effects.frames.push((self.source_of_checkpoints(), Frame::FetchCheckpoint(size.value())));
            self.was_pending = size;
        }
    }

    /// Returns the members to ask for a certified checkpoint. A node that is busy or catches up always lacks one, and the
    /// answers of all would take a large part of its line. So it asks them in turn, unless a checkpoint is overdue.
    fn source_of_checkpoints(&self) -> Recipient {
        let members = self.history.council().members().filter(|id| self.replica.is_connected(*id));
        let members: Vec<_> = members.collect();
        let is_overdue = self.cosigning.certified() < self.was_pending && !self.is_catching_up();
        if members.is_empty() || is_overdue {
            return Recipient::All;
        }
        let turn = usize::try_from(self.now.elapsed / self.limits.housekeeping.max(1)).unwrap_or(0);
        Recipient::One(members[turn % members.len()])
    }
}
