//! Read access to a replica's state, for operators and applications.

use alloc::collections::BTreeMap;

use super::{Mode, Refusal, Replica, ViewChangeReason};
use crate::{Council, ReplicaId, RequestDigest, Sequence, Status, View, requests::Source};

/// # Observing a replica
impl Replica {
    /// Returns true if a proposal or decision waits for the body of a request.
    #[must_use]
    pub fn wants_bodies(&self) -> bool {
        self.slots.range(self.delivered.next()..).any(|(_, slot)| slot.misses_any())
    }

    /// Id of this replica. While [`is_following`](Self::is_following) is true, it is an id that no member
    /// has.
    #[must_use]
    pub const fn id(&self) -> ReplicaId {
        self.voter.id
    }

    /// Council of the current epoch, or of the last one to which this replica belonged if it was removed.
    #[must_use]
    pub const fn council(&self) -> &Council {
        &self.council
    }

    /// The current view.
    #[must_use]
    pub const fn view(&self) -> View {
        self.view
    }

    /// Returns true if the replica is waiting for its view to begin.
    #[must_use]
    pub const fn is_changing_view(&self) -> bool {
        matches!(self.mode, Mode::Changing { .. })
    }

    /// Returns true if the replica has called for a new view, but a quorum of the others continues in an earlier
    /// one. It copies their decisions, and votes again after their next view change.
    #[must_use]
    pub fn is_left_out(&self) -> bool {
        let continues = |status: &&Status| {
            status.epoch == self.council.epoch() && status.view < self.view && !status.changing
        };
        // A call arrives before the caller's next status.
        let has_called = |id| self.view_changes.get(id).is_some_and(|call| call.view() >= self.view);
        let members =
            self.peers.connected.iter().filter(|id| self.council.contains(**id) && !has_called(*id));
        let others = members.filter_map(|id| self.status_of(*id)).filter(continues);
        self.is_changing_view() && others.count() >= self.council.quorum()
    }

    /// Returns true if the replica has complained about the primary, and its requests are still overdue. The
    /// application should then send them to all members, who join the complaint only if they wait too.
    #[must_use]
    pub fn is_complaining(&self) -> bool {
        // Another member's flood must not make this one look unable to serve its clients.
        let own = [Source::Unknown, Source::Member(self.voter.id)];
        let terms = own.iter().filter_map(|source| self.term_deadline_of(self.requests.lanes.get(source)?));
        self.own_complaint().is_some() && terms.chain(self.idle_deadline()).any(|due| due <= self.now.elapsed)
    }

    /// Number of views about whose primary this replica has complained since it started.
    #[must_use]
    pub const fn complaints(&self) -> u64 {
        self.progress.complaints
    }

    /// Returns true if the replica was removed from the council.
    #[must_use]
    pub fn is_retired(&self) -> bool {
        self.mode == Mode::Retired
    }

    /// Returns true if the replica has not yet reached the first council to which it belongs.
    #[must_use]
    pub fn is_following(&self) -> bool {
        self.mode == Mode::Following
    }

    /// Returns true if the replica has executed the last batch of the epoch and is waiting for the others to
    /// certify the result.
    #[must_use]
    pub fn is_ending_epoch(&self) -> bool {
        self.epoch.ending.is_some() && !self.is_retired()
    }

    /// The primary of the current view.
    #[must_use]
    pub fn primary(&self) -> ReplicaId {
        self.council.primary(self.view)
    }

    /// Last executed sequence.
    #[must_use]
    pub const fn executed(&self) -> Sequence {
        self.executed
    }

    /// Sequence of the last stable checkpoint.
    #[must_use]
    pub fn stable(&self) -> Sequence {
        self.low()
    }

    /// Number of requests that are held and not yet executed.
    #[must_use]
    pub fn waiting_requests(&self) -> usize {
        self.requests.len()
    }

    /// Returns true if this request is held and not yet executed.
    #[must_use]
    pub fn is_waiting(&self, digest: &RequestDigest) -> bool {
        self.requests.contains(digest)
    }

    /// Returns true if the replica is fetching decisions that others have executed.
    #[must_use]
    pub const fn is_behind(&self) -> bool {
        self.lag.fetching.is_some()
    }

    /// Returns true if this request's body was requested with [`Ready::wanted`](crate::Ready::wanted) and has
    /// not arrived.
    #[must_use]
    pub fn is_wanted(&self, digest: &RequestDigest) -> bool {
        self.slots.values().any(|slot| slot.misses(digest))
    }

    /// Like [`is_wanted`](Self::is_wanted), but only for batches that a quorum has committed.
    #[must_use]
    pub fn is_wanted_for_decision(&self, digest: &RequestDigest) -> bool {
        self.slots.range(self.delivered.next()..).any(|(_, slot)| slot.decision_misses(digest))
    }

    /// Returns true if a proposal or decision known here contains this request.
    #[must_use]
    pub fn is_named(&self, digest: &RequestDigest) -> bool {
        self.slots.values().any(|slot| slot.names(digest))
    }

    /// Returns the last status received from a member.
    #[must_use]
    pub fn status_of(&self, member: ReplicaId) -> Option<&Status> {
        self.peers.statuses.get(&member)
    }

    /// Returns true if the link to a member is up.
    #[must_use]
    pub fn is_connected(&self, member: ReplicaId) -> bool {
        self.peers.connected.contains(&member)
    }

    /// Returns true if this replica and the connected members form a quorum.
    #[must_use]
    pub fn has_quorum(&self) -> bool {
        if self.is_following() {
            return false;
        }
        let connected = self.peers.connected.iter().filter(|id| self.council.contains(**id));
        connected.count() + 1 >= self.council.quorum()
    }

    /// Number of this replica's calls for a new view since it started, and the reason for the last one.
    #[must_use]
    pub const fn view_changes(&self) -> (u64, Option<ViewChangeReason>) {
        (self.progress.calls, self.progress.last_call)
    }

    /// Number of refused messages, by reason.
    #[must_use]
    pub const fn refused(&self) -> &BTreeMap<Refusal, u64> {
        &self.refused.by_reason
    }
}
