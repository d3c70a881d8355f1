//! A replica that holds the link which ends its epoch, and still lacks batches of that epoch.
//!
//! Keys leak after their members have left, and members turn bad after the council has grown. So the replica relies only on
//! the newest council that it knows. It casts no more votes in the ended epoch, and passes the link on. If too many of that
//! epoch's keys may be in faulty hands, a commit proof no longer shows a decision, and the application has to confirm
//! each batch.

use alloc::collections::BTreeMap;

use super::{MAX_LINKS_AHEAD, Replica};
use crate::{BatchDigest, Council, EpochChain, EpochLink, Message, ReplicaId, Sequence};

/// The knowledge with which a replica crosses epochs that have ended.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct EpochCatchUp {
    /// The last council of the chain that the application trusts.
    trusted: Option<Council>,
    /// True if the application confirms the batches of exposed epochs.
    confirms: bool,
    /// The confirmed batches of the current epoch that are not delivered yet.
    pub(super) confirmed: BTreeMap<Sequence, BatchDigest>,
}

impl Council {
    /// Returns true if more than f of this council's keys may be in faulty hands by the time of a later council. Those are
    /// the keys of all members that have left since, and of as many others as the later council tolerates.
    #[must_use]
    pub fn is_exposed_under(&self, later: &Self) -> bool {
        let retired = self.members().filter(|id| !later.contains(*id)).count();
        retired + later.max_faulty() > self.max_faulty()
    }
}

/// # Guarding against retired keys
///
/// See [the guards](crate#guards) for when and how to call these.
impl Replica {
    /// Returns the link that ends this replica's epoch, if the replica has it before it has executed the last batch.
    #[must_use]
    pub fn closing_link(&self) -> Option<&EpochLink> {
        self.links_ahead().next()
    }

    /// Returns the verified links that this replica has not reached yet, in order.
    pub fn links_ahead(&self) -> impl Iterator<Item = &EpochLink> {
        self.lag.links.iter().map(|(link, _)| link)
    }

    pub(super) fn is_epoch_over(&self) -> bool {
        !self.lag.links.is_empty()
    }

    /// Returns true if this replica may propose, prepare and commit.
    pub(super) fn may_vote(&self) -> bool {
        self.is_active() && !self.is_epoch_over()
    }

    /// Returns the newest council that this replica knows, or its own if it was removed.
    #[must_use]
    pub fn newest_council(&self) -> &Council {
        let furthest = self.furthest_council();
        match &self.catch_up.trusted {
            Some(trusted) if self.is_epoch_over() && trusted.epoch() > furthest.epoch() => trusted,
            _ => furthest,
        }
    }

    /// Returns true if a member belongs to this replica's council, or to the newest one.
    pub(super) fn is_peer(&self, member: ReplicaId) -> bool {
        self.council.contains(member) || self.newest_council().contains(member)
    }

    /// Takes the links of a chain that the application trusts, so that no others can take their place. The chain must
    /// agree with all epochs that have begun here. Call this after each start.
    pub fn trust_chain(&mut self, chain: &EpochChain) {
        self.catch_up.trusted = Some(chain.last().clone());
        if self.is_retired() || chain.last().epoch() <= self.council.epoch() {
            return;
        }
        self.lag.links.clear();
        self.lag.ahead = None;
        let base = self.council.base();
        let steps = chain.links_from(Sequence(0)).zip(chain.councils().skip(1));
        for (link, next) in steps.filter(|(link, _)| link.sequence() > base) {
            if self.is_retired() || self.ready.halt.is_some() || !self.goes_beyond(self.furthest_council()) {
                break;
            }
            self.add_link(link.clone(), next.clone());
        }
    }

    /// Returns true if this replica needs further links of the [trusted](Self::trust_chain) chain. It takes them only up to
    /// the end of its key's membership, and may have got another key since.
    #[must_use]
    pub fn lacks_trusted_links(&self) -> bool {
        let furthest = self.furthest_council();
        self.catch_up.trusted.as_ref().is_some_and(|trusted| trusted.epoch() > furthest.epoch())
            && !self.is_retired()
            && self.goes_beyond(furthest)
    }

    /// Takes a link that the application has stored, if it is valid and the next one.
    pub fn recall_link(&mut self, link: EpochLink) {
        if !self.is_retired() {
            self.on_epoch(link);
        }
    }

    /// Sends the links to a member that reports the ended epoch.
    pub(super) fn pass_links_on(&mut self, to: ReplicaId) {
        let links: alloc::vec::Vec<_> = self.links_ahead().take(MAX_LINKS_AHEAD).cloned().collect();
        for link in links {
            self.answer(to, Message::Epoch(link));
        }
    }

    /// Makes this replica accept the decisions of an [exposed](Council::is_exposed_under) epoch only after the application
    /// has [confirmed](Self::confirm) them.
    pub const fn require_confirmations(&mut self) {
        self.catch_up.confirms = true;
    }

    /// Returns true if the decisions of the current epoch need a confirmation.
    #[must_use]
    pub fn needs_confirmations(&self) -> bool {
        self.catch_up.confirms && self.is_epoch_over() && self.council.is_exposed_under(self.newest_council())
    }

    /// Returns the last sequence up to which all batches are delivered or confirmed.
    #[must_use]
    pub fn confirmed(&self) -> Sequence {
        let last = self.catch_up.confirmed.last_key_value().map(|(sequence, _)| *sequence);
        last.map_or(self.delivered, |last| last.max(self.delivered))
    }

    /// Names the batch that was decided after the [confirmed](Self::confirmed) ones. The replica fetches it from its next
    /// step on.
    pub fn confirm(&mut self, batch: BatchDigest) {
        let sequence = self.confirmed().next();
        self.catch_up.confirmed = self.catch_up.confirmed.split_off(&self.delivered.next());
        self.catch_up.confirmed.insert(sequence, batch);
        self.lag.stalled = 0;
        self.lag.fetching.get_or_insert_default();
    }

    /// Forgets all that speaks for an undelivered batch, because keys that no longer count may have supplied it. The true
    /// batches are confirmed and fetched again.
    pub(super) fn forget_undelivered(&mut self) {
        self.catch_up.confirmed.clear();
        self.slots.range_mut(self.delivered.next()..).for_each(|(_, slot)| slot.forget_decision());
        // The answers to open requests would be refused, and their senders blamed for that.
        if let Some(fetching) = &mut self.lag.fetching {
            fetching.forget_requests();
        }
    }

    /// Returns true if a valid commit proof shows that this batch was decided.
    pub(super) fn is_credible(&self, sequence: Sequence, batch: BatchDigest) -> bool {
        !self.needs_confirmations() || self.catch_up.confirmed.get(&sequence) == Some(&batch)
    }

    /// Returns true for a message that no longer counts, because the signers' epoch is over.
    pub(super) fn is_outdated(&self, message: &Message) -> bool {
        match message {
            Message::PrePrepare(..)
            | Message::Checkpoint(_)
            | Message::ViewChange(_)
            | Message::NewView(_)
            | Message::Complaint(..) => self.is_epoch_over(),
            // The Commits of the others may still bring the last decisions.
            Message::Vote(_) => self.needs_confirmations(),
            Message::Stable(_)
            | Message::Status(_)
            | Message::FetchDecided(..)
            | Message::Decided(..)
            | Message::FetchBatch(..)
            | Message::Batch(..)
            | Message::Epoch(_) => false,
        }
    }
}
