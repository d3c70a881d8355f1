//! Changes of the council that wait to be ordered.
//!
//! A change stays in the log for ever, and judging it takes signature checks. Therefore it is stored only
//! while the council would make it. It is proposed only once the resulting council could decide; the joining
//! node counts for this as soon as it has caught up. Until then, the node is a learner: it has links to the
//! members but no vote, and the current council continues without it. Even a council that could do without the
//! learner waits for its [`Arrival`]. A solo log waits for all of its newcomers, however long they take.

use jurat_crypto::Digest;
use jurat_pbft::{Council, Epoch, Input, ReplicaId, RequestDigest, Sequence};

use super::{Core, MembershipState, arrival::Arrival};
use crate::{CheckedEntry, Ledger};
use jurat_council::{CouncilChange, Newcomer};

/// Maximum number of waiting changes. The same number again is reserved for changes that can be made
/// immediately, so that requests of nodes that never appear can't prevent the replacement of a dead member.
const MAX_WAITING: usize = 16;
/// Maximum number of sequences by which a node may be behind and still count as caught up.
const MAX_LAG: u64 = 16;
/// Number of timeouts between two rejoins of a member, for each faulty primary that may have to be replaced meanwhile.
const REJOIN_PAUSE: u64 = 5;

/// Time for which members call an unresponsive node before they call another one that wants to join, in
/// milliseconds.
const TURN: u64 = 30_000;

/// A change of the council that waits to be ordered.
#[derive(Debug)]
pub(crate) struct WaitingChange {
    /// The change with the resulting council; `None` if it can't be made any more.
    possible: Option<(CouncilChange, Council)>,
    /// State in which the change was last judged: the epoch, and the number of applied operations.
    judged: (Epoch, u64),
    /// True if the replica may propose the change.
    is_offered: bool,
    arrival: Arrival,
    /// Size of the certified log when a solo log's newcomers first had its entries. They need its checkpoints up to there.
    dated: Option<u64>,
}

impl WaitingChange {
    fn joining_id(&self) -> Option<ReplicaId> {
        let (change, next) = self.possible.as_ref()?;
        next.id_of(change.newcomers().next()?.vote())
    }

    fn is_invitation(&self) -> bool {
        self.possible.as_ref().is_some_and(|(change, _)| change.invited_at().is_some())
    }
}

/// A node that will join once it has caught up.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Learner {
    /// Id that the node will have.
    pub id: ReplicaId,
    /// Name, keys and addresses of the node.
    pub node: Newcomer,
}

impl Learner {
    /// Returns the nodes that a change adds to the next council.
    pub(super) fn all_of(change: &CouncilChange, next: &Council) -> Vec<Self> {
        let learner = |node: &Newcomer| Some(Self { id: next.id_of(node.vote())?, node: node.clone() });
        change.newcomers().filter_map(learner).collect()
    }
}

impl<L: Ledger> Core<L> {
    /// Returns the node that is catching up before it joins, if there is one. Of several
    /// [learners](Self::learners), it is the one that is furthest behind.
    #[must_use]
    pub fn learner(&self) -> Option<Learner> {
        let progress = |id| self.growth.reports.get(&id).map(|report| (report.sequence, report.dated));
        self.learners().into_iter().min_by_key(|learner| progress(learner.id))
    }

    /// Returns all nodes that are catching up before they join: at most one, or the three that a solo log has invited.
    #[must_use]
    pub fn learners(&self) -> Vec<Learner> {
        self.learner.map_or_else(Vec::new, |leaf| self.learners_of(&leaf))
    }

    fn learners_of(&self, leaf: &Digest) -> Vec<Learner> {
        match self.changes.get(leaf).and_then(|waiting| waiting.possible.as_ref()) {
            Some((change, next)) => Learner::all_of(change, next),
            None => self.overtaken.get(leaf).and_then(|it| it.learner.clone()).into_iter().collect(),
        }
    }

    /// Returns the waiting changes that the council would make.
    pub(super) fn possible_changes(&self) -> impl Iterator<Item = &CouncilChange> {
        self.changes.values().filter_map(|waiting| Some(&waiting.possible.as_ref()?.0))
    }

    /// Chooses the change whose nodes catch up. There is only one at a time, because all would give the next id.
    /// Several nodes may want to join, and a node may apply twice if its first address was wrong.
    /// Unresponsive ones therefore take turns, which change at the same time at all members.
    fn choose_learner(&mut self) {
        let leaves = self.changes.keys().chain(self.overtaken.keys());
        let joins = leaves.map(|leaf| (leaf, self.learners_of(leaf)));
        let joins: Vec<(&Digest, Vec<Learner>)> = joins.filter(|(_, nodes)| !nodes.is_empty()).collect();
        let is_here = |(leaf, nodes): &&(&Digest, Vec<Learner>)| {
            Some(**leaf) == self.learner && nodes.iter().any(|node| self.replica.is_connected(node.id))
        };
        let turn = usize::try_from(self.now.wall.0 / TURN).unwrap_or(0) % joins.len().max(1);
        let chosen = joins.iter().find(is_here).or(joins.get(turn)).map(|(leaf, _)| **leaf);
        // The step has given the next id away, perhaps to another node.
        let chosen = chosen.filter(|_| !self.is_behind_step());
        if chosen != self.learner {
            self.learner = chosen;
            self.growth.reports.clear();
            self.effects.learner_changed = true;
        }
    }

    /// Returns the number of sequences by which a node is behind this one, according to its last status.
    #[must_use]
    pub fn lag_of(&self, id: ReplicaId) -> Option<u64> {
        Some(self.replica.executed().0.saturating_sub(self.replica.status_of(id)?.executed.0))
    }

    /// Removes changes that the council would not make now. Honest members don't forward such changes, so
    /// they are counted as a sign of a faulty or slow member. This also holds for the changes in a proposal,
    /// unless a quorum has prepared it.
    pub(super) fn keep_possible_changes(
        &mut self,
        from: ReplicaId,
        mut entries: Vec<CheckedEntry>,
    ) -> Vec<CheckedEntry> {
        entries.retain_mut(|entry| {
            if !entry.is_council_change() || self.changes.contains_key(entry.leaf()) {
                return true;
            }
            let request = RequestDigest(*entry.leaf());
            let is_wanted = self.replica.is_wanted(&request);
            let possible = if is_wanted { None } else { self.possible_change(from, entry) };
            let is_taken = possible.is_some()
                || (is_wanted
                    && (self.replica.is_wanted_by_quorum(&request) || self.is_authorised(from, entry)));
            if is_taken {
                // A change named by a proposal is needed as long as the proposal exists, even if it can't be
                // made.
                self.changes.insert(*entry.leaf(), self.waiting_change(possible, is_wanted));
            }
            self.counters.refused_changes += u64::from(!is_taken);
            self.changes.contains_key(entry.leaf())
        });
        entries
    }

    /// Returns true if the council would make a proposed change. One that depends on a batch in flight is judged again
    /// when the replica asks for it again.
    fn is_authorised(&mut self, from: ReplicaId, entry: &CheckedEntry) -> bool {
        let now = self.now.elapsed;
        self.allowance(from).may_hand_in_change(now)
            && entry.council_change().is_some_and(|change| self.council_after(&change).is_some())
    }

    /// Withdraws all waiting changes at the end of their epoch, because backups would refuse them in the next.
    pub(super) fn void_changes(&mut self) {
        self.changes.values_mut().for_each(|waiting| waiting.possible = None);
        self.replica.withdraw_all(&self.changes.keys().copied().map(RequestDigest).collect::<Vec<_>>());
    }

    /// Marks the invitations that are called off, for the next review to remove.
    pub(super) fn void_invitations(&mut self) {
        let mut changes = std::mem::take(&mut self.changes);
        // One that the replica has got may be decided already.
        for waiting in changes.values_mut().filter(|waiting| !waiting.is_offered) {
            waiting.possible.take_if(|(change, _)| self.is_called_off(change));
        }
        self.changes = changes;
    }

    /// Records the changes among the entries of decided batches. A batch that follows the end of its epoch is void, and
    /// then its changes must be withdrawn like any other that can't be made.
    pub(super) fn note_decided_changes(&mut self, entries: &[CheckedEntry]) {
        for entry in entries.iter().filter(|entry| entry.is_council_change()) {
            let void = self.waiting_change(None, true);
            self.changes.entry(*entry.leaf()).or_insert(void);
        }
    }

    fn waiting_change(&self, possible: Option<(CouncilChange, Council)>, is_offered: bool) -> WaitingChange {
        let arrival = Arrival::begin(self.now.elapsed, self.replica.executed());
        WaitingChange { possible, judged: self.time_of_judgement(), is_offered, arrival, dated: None }
    }

    /// Returns the change that an entry asks for, if the council would make it now and it is new. The
    /// cheapest checks come first.
    ///
    /// If the change waits with other signatures, that copy replaces the entry, and so gets a place in the sender's
    /// lane. A primary could otherwise bury its own removal in its own lane, which nobody times.
    fn possible_change(
        &mut self,
        from: ReplicaId,
        entry: &mut CheckedEntry,
    ) -> Option<(CouncilChange, Council)> {
        let (is_own, now) = (from == self.replica.id(), self.now.elapsed);
        let may_be = self.membership() == MembershipState::Member
            && self.ending.is_none()
            && (is_own || self.replica.council().contains(from))
            && self.changes.len() < 2 * MAX_WAITING
            && (is_own || self.allowance(from).may_hand_in_change(now));
        if !may_be {
            return None;
        }
        let change = entry.council_change()?;
        if change.epoch() < self.history.epoch() {
            self.keep_for_renewal(change);
            return None;
        }
        let is_same = |waiting: &WaitingChange| {
            let Some((waiting, _)) = &waiting.possible else { return false };
            // A member can sign any number of rejoins, and backups would not judge a batch of them in time.
            let has_same_seat =
                waiting.rejoin().zip(change.rejoin()).is_some_and(|(old, new)| old.id == new.id);
            (has_same_seat && waiting.epoch() == change.epoch()) || waiting.is_copy_of(&change)
        };
        if let Some((leaf, _)) = self.changes.iter().find(|(_, waiting)| is_same(waiting)) {
            entry.clone_from(self.pool.find(leaf)?);
            return None;
        }
        let next = self.council_after(&change)?;
        let has_room = self.changes.len() < MAX_WAITING || self.could_decide(&next, false);
        has_room.then_some((change, next))
    }

    /// Returns the council that results from a change, if the change can be made now.
    fn council_after(&self, change: &CouncilChange) -> Option<Council> {
        if change.rejoin().is_some_and(|rejoin| self.has_just_rejoined(rejoin.id))
            || self.is_called_off(change)
        {
            return None;
        }
        let made = change.authorise(&self.history, &self.registry).ok()?;
        change.successor_of(self.history.council(), &made).ok()
    }

    /// Returns true if a member must wait with its next rejoin. Each one voids the batches in flight and returns to
    /// view 0, so a series of them would stall the council.
    fn has_just_rejoined(&self, member: ReplicaId) -> bool {
        let timeouts = REJOIN_PAUSE * self.history.council().max_faulty() as u64;
        let pause = self.limits.consensus.view_change_timeout.saturating_mul(timeouts);
        let last = self.allowances.get(&member).and_then(|allowance| allowance.rejoined_at);
        last.is_some_and(|last| self.now.elapsed.saturating_sub(last) < pause)
    }

    /// Restores the waiting changes from the journal.
    pub(crate) fn resume_changes(&mut self, overtaken: Vec<CouncilChange>) {
        for change in overtaken {
            self.keep_for_renewal(change);
        }
        let waiting: Vec<_> =
            self.pool.entries().filter_map(|e| Some((*e.leaf(), e.council_change()?))).collect();
        for (leaf, change) in waiting {
            let possible = self.council_after(&change).map(|next| (change, next));
            self.changes.insert(leaf, self.waiting_change(possible, false));
        }
        self.choose_learner();
    }

    /// Offers the replica the changes that can be made without stopping the council.
    pub(super) fn offer_changes(&mut self) {
        if self.changes.values().all(|waiting| waiting.is_offered) {
            return;
        }
        let is_due = |(leaf, waiting): &(&Digest, &WaitingChange)| {
            !waiting.is_offered && self.is_change_due(leaf, waiting)
        };
        let due: Vec<Digest> = self.changes.iter().filter(is_due).map(|(leaf, _)| *leaf).collect();
        for leaf in due {
            if self.offer_waiting(leaf)
                && let Some(waiting) = self.changes.get_mut(&leaf)
            {
                waiting.is_offered = true;
            }
        }
    }

    fn is_change_due(&self, leaf: &Digest, waiting: &WaitingChange) -> bool {
        let Some((_, next)) = &waiting.possible else { return false };
        if waiting.is_invitation() {
            return self.learner == Some(*leaf) && self.have_all_copied(waiting, next);
        }
        let request = RequestDigest(*leaf);
        // Nobody else could give a solo log's successor the rest, so it must show that it can copy the log.
        let may_lag = self.history.council().size() > 1;
        let has_caught_up = self.linked_learner(leaf).is_some_and(|id| {
            (may_lag && self.lag_of(id).is_some_and(|lag| lag <= MAX_LAG))
                || self
                    .replica
                    .status_of(id)
                    .is_some_and(|status| waiting.arrival.is_reached(status.executed))
        });

        let is_primary = self.replica.primary() == self.replica.id();
        let is_awaited = waiting.joining_id().is_some()
            && !has_caught_up
            && !waiting.arrival.is_given_up(self.now.elapsed, is_primary);
        // Once the primary has proposed the change, waiting would only hold up the batches behind it.
        let may_vote = !is_awaited || self.replica.is_wanted(&request);
        (may_vote && self.could_decide(next, has_caught_up)) || self.replica.is_wanted_by_quorum(&request)
    }

    /// Returns true if each newcomer of an invitation reports that it has the entries and the dates. A liar among them
    /// is the one fault that the new council survives.
    fn have_all_copied(&self, waiting: &WaitingChange, next: &Council) -> bool {
        next.members().filter(|id| *id != self.replica.id()).all(|id| {
            let report = self.growth.reports.get(&id);
            report.is_some_and(|report| {
                waiting.arrival.is_reached(report.sequence)
                    && waiting.dated.is_some_and(|size| report.dated >= size)
            })
        })
    }

    /// Returns the id of a change's joining node, if that is the one that is catching up, and has a link.
    fn linked_learner(&self, leaf: &Digest) -> Option<ReplicaId> {
        let id = self.changes.get(leaf)?.joining_id()?;
        (self.learner == Some(*leaf) && self.replica.is_connected(id)).then_some(id)
    }

    fn observe_arrivals(&mut self) {
        let linked = self.learner.and_then(|leaf| self.linked_learner(&leaf));
        let reported =
            linked.map(|id| self.replica.status_of(id).map_or(Sequence(0), |status| status.executed));
        for (leaf, waiting) in &mut self.changes {
            let reported = reported.filter(|_| self.learner == Some(*leaf));
            waiting.arrival.observe(self.now.elapsed, self.replica.executed(), reported);

            let reports = self.growth.reports.values();
            let has_entries = reports.filter(|report| waiting.arrival.is_reached(report.sequence)).count();
            if waiting.possible.as_ref().is_some_and(|(change, _)| has_entries >= change.newcomers().count())
            {
                waiting.dated.get_or_insert(self.cosigning.certified().value());
            }
        }
    }

    /// Returns true if enough members of a council are connected to decide. The joining node counts only if
    /// it has caught up, and a member that is rejoining only with its new key.
    fn could_decide(&self, next: &Council, has_caught_up: bool) -> bool {
        let is_here = |id: &ReplicaId| {
            let will_vote = match self.replica.council().key(*id) {
                Some(key) if next.key(*id) != Some(key) => true,
                // A new link doesn't show yet whether the member has its journal.
                Some(_) if self.roll.entropy.is_some() => self.is_known_voter(*id),
                Some(_) => self.has_vote(*id),
                None => has_caught_up,
            };
            *id == self.replica.id() || (self.replica.is_connected(*id) && will_vote)
        };
        next.members().filter(is_here).count() >= next.quorum()
    }

    /// Judges the waiting changes again, because the epoch may have ended or the registry may have undone a
    /// proposal. Changes that can't be made any more are removed, because no other member would accept them.
    pub(super) fn review_changes(&mut self) {
        self.observe_arrivals();
        self.keep_latest_invitation();
        let judged = self.time_of_judgement();
        for leaf in self.changes.keys().copied().collect::<Vec<_>>() {
            let stale = self.changes.get_mut(&leaf).filter(|waiting| waiting.judged != judged);
            if let Some((change, _)) = stale.and_then(|waiting| waiting.possible.take()) {
                let next = self.council_after(&change);
                if let Some(waiting) = self.changes.get_mut(&leaf) {
                    (waiting.possible, waiting.judged) = (next.map(|next| (change, next)), judged);
                }
            }
            let is_void = self.changes.get(&leaf).is_some_and(|waiting| waiting.possible.is_none());
            let request = RequestDigest(leaf);
            let is_decided = self.decisions.iter().any(|decision| decision.batch.requests.contains(&request));
            if !is_void || is_decided {
                continue;
            }
            // The primary is not judged by a change that other members refuse.
            self.replica.withdraw_all(&[request]);
            // A change named by a proposal may still be decided, and its body is then needed.
            if !self.replica.named_requests().any(|named| *named == request) {
                self.keep_if_possible(leaf);
            }
            // The step may count on the bodies in the pool, so it comes last.
            self.consensus(Input::Tick);
        }
        self.choose_learner();
    }

    /// Treats a change that no proposal names like a new one. If it came with a proposal that was abandoned, a client
    /// may have submitted it meanwhile.
    fn keep_if_possible(&mut self, leaf: Digest) {
        self.changes.remove(&leaf);
        let entry = self.pool.find(&leaf).cloned();
        let possible = entry.and_then(|mut entry| self.possible_change(self.replica.id(), &mut entry));
        if possible.is_some() {
            self.changes.insert(leaf, self.waiting_change(possible, false));
        } else {
            self.pool.remove(&leaf);
        }
    }

    /// Returns the state on which a judgement depends: the epoch, and the number of operations applied to the
    /// registry.
    pub(super) fn time_of_judgement(&self) -> (Epoch, u64) {
        (self.history.epoch(), self.counters.applied_operations)
    }

    /// Returns true if an entry waits until its change of the council can be made.
    pub(crate) fn is_held_back(&self, leaf: &Digest) -> bool {
        self.changes.get(leaf).is_some_and(|waiting| !waiting.is_offered)
    }

    /// Returns true if a submitted entry is waiting or logged. A change also counts if it waits with other signatures,
    /// or for its renewal.
    #[must_use]
    pub fn keeps(&self, entry: &jurat_codec::EntryBytes) -> bool {
        let leaf = jurat_log::leaf_hash(&entry.0);
        if self.pool.get(&leaf).is_some() || self.ledger.index_of(&leaf).is_ok_and(|index| index.is_some()) {
            return true;
        }

        let Ok(jurat_log::Entry::CouncilChange(bytes)) = jurat_log::Entry::decode(&entry.0) else {
            return false;
        };
        CouncilChange::decode(bytes.as_bytes()).is_ok_and(|new| {
            let is_renewable = new.is_renewable(&self.history);
            let is_same =
                |old: &CouncilChange| (is_renewable || old.epoch() == new.epoch()) && old.has_effect_of(&new);
            self.possible_changes().any(is_same) || (is_renewable && self.will_renew(&new))
        })
    }

    /// Removes a change that was ordered.
    pub(super) fn forget_change(&mut self, leaf: &Digest) {
        self.changes.remove(leaf);
    }
}
