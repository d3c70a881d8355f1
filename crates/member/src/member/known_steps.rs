//! The steps that a node knows before it has executed them: those of the history that its operator gave it, and the links
//! that other nodes have sent. The node never contradicts them.
//!
//! `docs/internals/membership.md`, "Ended epochs", has the argument.

use jurat_pbft::{Council, Epoch, EpochLink, ReplicaId, Sequence, StateDigest};

use super::{Core, MembershipState};
use crate::{Event, Halt, Ledger, Record};
use jurat_council::{CouncilHistory, EpochStep, Seat, StepError};

/// A history contradicts the one that a node knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("it contradicts the history that this node knows")]
pub struct OtherHistory;

/// The sources of a node's knowledge about later epochs.
#[derive(Debug, Default)]
pub(super) struct KnownSteps {
    /// The history that the operator has given this node.
    given: Option<CouncilHistory>,
    /// The journaled links from other nodes. The replica may have refused some of them at the start.
    early: Vec<EpochLink>,
}

impl<L: Ledger> Core<L> {
    /// Gives a node a history that its operator trusts. The node halts if it has executed other steps. Call this after each
    /// start.
    pub fn expect_history(&mut self, given: &CouncilHistory) {
        self.known_steps.given = Some(given.clone());
        match self
            .history
            .steps()
            .iter()
            .enumerate()
            .try_for_each(|(place, step)| self.check_given_step(place, step))
        {
            Ok(()) => self.load_known_steps(),
            Err(halt) => self.halt(halt),
        }
    }

    /// Gives a running node a history that its operator trusts. Returns true if it is longer than the
    /// [known one](Self::known_history), and otherwise changes nothing. Fails if it contradicts the known one.
    pub fn extend_history(&mut self, given: &CouncilHistory) -> Result<bool, OtherHistory> {
        let known = self.known_history();
        if known.continues(given) {
            return Ok(false);
        }
        if !given.continues(known) {
            return Err(OtherHistory);
        }
        self.expect_history(given);
        Ok(true)
    }

    /// Returns the longer of the given history and the executed one. It names the nodes to which this one links.
    #[must_use]
    pub fn known_history(&self) -> &CouncilHistory {
        self.given_history().filter(|given| given.epoch() > self.history.epoch()).unwrap_or(&self.history)
    }

    /// Fails if the given history has another step at the place of an executed one.
    pub(super) fn check_given_step(&self, place: usize, own: &EpochStep) -> Result<(), Halt> {
        match self.given_history().and_then(|given| given.steps().get(place)) {
            Some(given) if !is_same_link(&own.link, &given.link) => {
                Err(Halt::Step { sequence: own.link.sequence(), error: Box::new(StepError::State(own.size)) })
            }
            _ => Ok(()),
        }
    }

    /// Passes the given links to the replica, and then those of the journal that continue them.
    fn load_known_steps(&mut self) {
        let Some(given) = &self.known_steps.given else { return };
        self.replica.trust_chain(given.chain());
        let outdated = self.confirmation.take();

        let base = given.council().base();
        let mut early = std::mem::take(&mut self.known_steps.early);
        early.retain(|link| link.sequence() > base);
        self.recall_links(early);
        self.known_steps.early.retain(|link| self.replica.links_ahead().any(|held| is_same_link(held, link)));
        self.take_over_download(outdated);
    }

    /// Loads the given links again if this node has changed its voting key, and so needs more of them.
    pub(super) fn review_known_steps(&mut self) {
        if self.effects.halt.is_none() && self.replica.lacks_trusted_links() {
            self.load_known_steps();
        }
    }

    /// Passes the journal's early links to the replica.
    pub(crate) fn recall_links(&mut self, mut links: Vec<EpochLink>) {
        links.sort_by_key(EpochLink::sequence);
        for link in &links {
            self.replica.recall_link(link.clone());
        }
        self.known_steps.early = links;
        self.apply_output();
    }

    /// Journals the links that the replica has just learned. Otherwise a restart would make it trust the old keys again.
    pub(super) fn journal_early_links(&mut self) {
        let given = self.given_history().map_or(Sequence(0), |given| given.council().base());
        if !self.is_behind_step() || self.replica.newest_council().base() <= given {
            return;
        }
        let (early, base) = (&mut self.known_steps.early, self.history.council().base());
        early.retain(|link| link.sequence() > base);
        for link in self.replica.links_ahead().filter(|link| link.sequence() > given) {
            if !early.iter().any(|journaled| is_same_link(journaled, link)) {
                self.effects.records.push(Record::EarlyLink(link.clone()));
                early.push(link.clone());
            }
        }
    }

    /// Returns the records of the early links that this node has not reached.
    pub(crate) fn early_link_records(&self) -> impl Iterator<Item = Record> {
        let base = self.replica.council().base();
        let ahead = self.known_steps.early.iter().filter(move |link| link.sequence() > base);
        ahead.map(|link| Record::EarlyLink(link.clone()))
    }

    /// Returns true if this node knows that its epoch has ended, and still lacks batches of that epoch.
    pub fn is_behind_step(&self) -> bool {
        self.replica.closing_link().is_some()
    }

    /// Fails if an epoch's last batch has led to another state than its link names. The replica would notice that only
    /// after this node has cosigned the state.
    pub(super) fn check_known_end(&self, sequence: Sequence, own: StateDigest) -> Result<(), Halt> {
        match self.replica.closing_link().map(|link| link.certificate.checkpoint) {
            Some(end) if end.sequence == sequence && end.state != own => {
                Err(jurat_pbft::Halt::Diverged { sequence, certified: end.state, own }.into())
            }
            _ => Ok(()),
        }
    }

    /// The council whose limit on faulty members this node relies on.
    pub(super) fn present_council(&self) -> &Council {
        self.replica.newest_council()
    }

    /// Returns true if the neighbour with this id is a present member. A link names no keys for connections, so an id without
    /// a seat in a history may belong to a learner that an ended council has admitted.
    pub(super) fn is_present_member(&self, id: ReplicaId) -> bool {
        self.present_council().contains(id) && self.known_seat(id).is_some()
    }

    /// Returns true if a frame has come on the link of a learner whose id belongs to another node by now. The runtime closes
    /// that link, but must also drop the frames that are queued: they would count as the word of a present member.
    pub fn is_from_displaced_learner(&self, event: &Event, link_key: &[u8; 32]) -> bool {
        let Event::Frame(from, _) = event else { return false };
        self.known_seat(*from).is_some_and(|seat| seat.member.link.key().as_bytes() != link_key)
    }

    /// Returns the number of [present members](Self::is_present_member) apart from this node.
    pub(super) fn other_present_members(&self) -> usize {
        let seats = self.present_council().members().filter_map(|id| self.known_seat(id));
        seats.filter(|seat| *seat.member.link.key() != self.rejoin.link).count()
    }

    /// Returns a seat from the given history, or else from the executed one.
    pub fn known_seat(&self, id: ReplicaId) -> Option<&Seat> {
        self.given_history().and_then(|given| given.seat(id)).or_else(|| self.history.seat(id))
    }

    /// The history that the operator has given this node.
    pub(super) const fn given_history(&self) -> Option<&CouncilHistory> {
        self.known_steps.given.as_ref()
    }

    /// Returns true if faulty parties may hold more than f keys of an epoch that this node has reached.
    pub(super) fn is_exposed(&self, epoch: Epoch) -> bool {
        let council = self.history.chain().council_of(epoch);
        council.is_some_and(|council| council.is_exposed_under(self.present_council()))
    }

    /// Returns true if another node's history has all steps that this node knows of.
    pub(super) fn has_known_steps(&self, other: &CouncilHistory) -> bool {
        let has =
            |link: &EpochLink| other.steps().iter().any(|step: &EpochStep| is_same_link(&step.link, link));
        other.continues(&self.history)
            && self.given_history().is_none_or(|given| other.continues(given))
            && self.replica.links_ahead().all(has)
    }
}

/// The window in which old keys still matter, for operators.
impl<L: Ledger> Core<L> {
    /// Returns the other members that may take an exposed epoch for the present one. Only a member that is up to date can
    /// tell.
    pub fn members_in_older_epochs(&self) -> impl Iterator<Item = ReplicaId> {
        let council = self.replica.council();
        let can_tell = self.membership() == MembershipState::Member && !self.is_behind_step();
        let reported = |id: ReplicaId| self.replica.status_of(id).map_or(Epoch(0), |status| status.epoch);
        let exposed = (0..council.epoch().0).map(Epoch).rfind(|epoch| self.is_exposed(*epoch));
        council
            .members()
            .filter(move |id| can_tell && *id != self.replica.id() && Some(reported(*id)) <= exposed)
    }

    /// Returns true if this node should be given the newest history. Without it, a newcomer relies on the keys of an ended
    /// epoch, and a member can't link to those who have joined since. A [rehearsal](Self::rehearsal) may finish first.
    pub fn needs_newer_history(&self) -> bool {
        let known = self.known_history().epoch();
        let reported = self.heard.keys().filter_map(|id| Some(self.replica.status_of(*id)?.epoch));
        let is_outdated = reported.chain([self.present_council().epoch()]).any(|epoch| epoch > known);
        is_outdated
            && self.rehearsal().is_none()
            && (self.membership() == MembershipState::Newcomer || self.lacks_confirmation())
    }
}

/// Returns true if two links end an epoch in the same way. Different quorums may have signed them.
fn is_same_link(one: &EpochLink, other: &EpochLink) -> bool {
    one.certificate.checkpoint == other.certificate.checkpoint
}
