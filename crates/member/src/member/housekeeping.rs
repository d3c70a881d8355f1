//! Periodic tasks: compares clocks, and sends overdue messages again.

use jurat_crypto::Digest;
use jurat_pbft::{Recipient, ReplicaId, RequestDigest};

use super::{
    Core, Standing,
    entries::{FETCH_ANSWER_BYTES, FETCH_LIMIT},
};
use crate::{ClockTrouble, EntryBytes, Frame, Halt, Ledger, pool::Account};

/// Multiple of [`Limits::overdue`](crate::Limits::overdue) after which a member without a view sends an entry to
/// all others. Most view changes are over sooner.
const OVERDUE_WITHOUT_VIEW: u64 = 5;
/// Maximum size of the entries that a member sends at a time while it wants a new view, in bytes. The new view needs
/// the links.
const BYTES_WITHOUT_VIEW: usize = 128 << 10;
/// Number of times that overdue entries are forwarded in one interval of housekeeping.
const FORWARDINGS: u64 = 5;

impl<L: Ledger> Core<L> {
    pub(super) fn on_clock(&mut self, member: ReplicaId, wall: u64) {
        let offset = i64::try_from(i128::from(wall) - i128::from(self.now.wall.0)).unwrap_or(i64::MAX);
        if self.replica.council().contains(member) {
            self.clocks.hear(member, offset, self.max_clock_offset(), self.now);
            self.clocks.compare(self.max_clock_offset(), self.replica.council().max_faulty(), self.now);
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
        self.clocks.retain(|member| self.replica.council().contains(member));
        let (limit, max_faulty) = (self.max_clock_offset(), self.replica.council().max_faulty());
        let now = self.now.elapsed;
        if self.clocks.is_past_patience(limit, max_faulty, now)
            && let Some((offset, members)) = self.clocks.verdict(limit, max_faulty, now)
        {
            self.halt(Halt::Clock { offset, members });
        }
    }

    /// Returns the problem with this machine's clock, if there is one.
    #[must_use]
    pub fn clock_trouble(&self) -> Option<ClockTrouble> {
        let (limit, max_faulty) = (self.max_clock_offset(), self.replica.council().max_faulty());
        if let Some((offset, members)) = self.clocks.verdict(limit, max_faulty, self.now.elapsed) {
            return Some(ClockTrouble::OffMembers { offset, members });
        }
        let behind = self.registry.time().0.saturating_sub(self.now.wall.0);
        (behind > self.limits.max_behind_log()).then_some(ClockTrouble::BehindLog(behind))
    }

    fn max_clock_offset(&self) -> i64 {
        i64::try_from(self.limits.max_clock_offset).unwrap_or(i64::MAX)
    }

    /// Sends overdue entries. A slow link carries each only once, but it must do that: a faulty member may have given
    /// them to the backups alone, so that they would depose an honest primary.
    fn spread_overdue(&mut self, to: Recipient, overdue: &[(Digest, EntryBytes)]) {
        let is_meant = |id: &ReplicaId| match to {
            Recipient::One(member) => *id == member,
            Recipient::All => self.replica.is_connected(*id),
        };
        let members: Vec<_> = self.history.council().members().filter(is_meant).collect();
        for member in members {
            let (own, is_slow) = (self.replica.id(), self.slow_links.contains(&member));
            let needed =
                overdue.iter().filter(|(leaf, _)| self.pool.note_sent(leaf, member, own) || !is_slow);
            let entries = needed.cloned().collect();
            self.pass_on(member, entries);
        }
    }

    /// Sends the primary the overdue entries of other members for the first time, which starts their timers.
    pub(super) fn forward_overdue(&mut self) {
        let now = self.now.elapsed;
        if now < self.next_forwarding || self.replica.waiting_requests() == 0 {
            return;
        }
        self.next_forwarding = now + self.limits.housekeeping / FORWARDINGS;

        let primary = self.replica.primary();
        self.replica.set_primary_lacks_lanes(self.primary_lacks_lanes());
        let due = self.replica.forward(self.now, self.limits.overdue);
        let due: Vec<_> = due.into_iter().filter_map(|request| self.pool.restart(request.0, now)).collect();
        self.spread_overdue(Recipient::One(primary), &due);
        self.apply_output();
    }

    pub(super) fn keep_house(&mut self) {
        if self.now.elapsed < self.next_housekeeping {
            return;
        }
        self.next_housekeeping = self.now.elapsed + self.limits.housekeeping;
        self.effects.frames.push((Recipient::All, Frame::Clock(self.now.wall.0)));
        self.compare_clocks();
        self.repeat_roll_call();
        self.pursue_rejoin();
        self.review_changes();
        self.settle_loans();
        self.sweep_admission();
        self.refresh_cosignature();
        self.checks.sweep(self.now.elapsed);
        self.requested.retain(|leaf, _| self.replica.is_wanted_for_decision(&RequestDigest(*leaf)));
        // A link may have dropped messages when it was full, so the primary may not know all waiting entries.
        let (primary, is_former) = (self.replica.primary(), self.standing() == Standing::Former);
        let is_changing = self.replica.is_changing_view();
        let has_primary = self.standing() == Standing::Member && primary != self.replica.id();
        let own = Account::Share(self.replica.id());
        let may_repeat = |leaf: &Digest, account| {
            is_former || account == own || self.replica.may_repeat(&RequestDigest(*leaf))
        };
        if !is_former && (is_changing || self.replica.is_complaining()) {
            // This member may be alone with its wish. The others join it only if they wait for its entries too.
            let age = self.limits.overdue.saturating_mul(if is_changing { OVERDUE_WITHOUT_VIEW } else { 1 });
            let before = self.now.elapsed.saturating_sub(age);
            let overdue =
                self.pool.overdue(before, self.now.elapsed, FETCH_LIMIT, BYTES_WITHOUT_VIEW, may_repeat);
            self.spread_overdue(Recipient::All, &overdue);
        } else if is_former || has_primary {
            let before = self.now.elapsed.saturating_sub(self.limits.overdue);
            let overdue =
                self.pool.overdue(before, self.now.elapsed, FETCH_LIMIT, FETCH_ANSWER_BYTES, may_repeat);
            // A former member does not know the current primary, so it sends its waiting entries to all.
            self.spread_overdue(if is_former { Recipient::All } else { Recipient::One(primary) }, &overdue);
        }
        if let Some(size) = self.cosigning.pending_sizes().next_back() {
            let last = self.cosigning.own_pending(self.replica.id()).next_back().cloned();
            self.effects
                .frames
                .extend(last.map(|signatures| (Recipient::All, Frame::Signatures(signatures))));
            self.effects.frames.push((Recipient::All, Frame::FetchCheckpoint(size.value())));
        }
    }
}
