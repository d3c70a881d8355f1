//! The one way into the pool: decides which checked entries are stored, and whose room they take.

use std::collections::BTreeSet;

use jurat_crypto::Digest;
use jurat_pbft::{Input, ReplicaId, RequestDigest, Source};

use super::{Core, MembershipState};
use crate::LedgerError;
use crate::{
    CheckedEntry, EntryRefusal, Ledger,
    pool::{Account, Extra},
    recovery::{entry_records, foreign_records, unverified_records},
    window::Load,
};
use jurat_codec::EntryBytes;

/// The origin of checked entries.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// A client of this node, who was promised room.
    Client,
    /// Another member, who sent them for this account.
    Member(Account),
    /// A decided batch, whose entries are never refused.
    Decision,
}

/// Result of storing received entries.
#[derive(Default)]
pub(super) struct Held {
    /// Entries that were new, or that a client submitted while they were waiting for another member.
    new: Vec<EntryBytes>,
    /// New entries that are [unverified](CheckedEntry::is_unverified). They are not among the others.
    unverified: Vec<EntryBytes>,
    /// New entries that may be ordered, each with its lane and its [weight](Core::weight_of).
    pub(super) requests: Vec<(Source, RequestDigest, usize)>,
    /// Entries that were waiting already, each with the account of its latest sender.
    repeated: Vec<(Account, Digest)>,
    /// Entries that are already in the log.
    logged: Vec<RequestDigest>,
}

impl Held {
    /// Adds the requests of later entries.
    pub(super) fn append(&mut self, later: Self) {
        self.requests.extend(later.requests);
        self.repeated.extend(later.repeated);
        self.logged.extend(later.logged);
    }
}

impl<L: Ledger> Core<L> {
    pub(super) fn on_submitted(&mut self, entries: Vec<CheckedEntry>) -> Held {
        let entries = self.within_budget(self.own_account(), entries);
        let entries = self.keep_possible_changes(self.replica.id(), entries);
        let mut held = self.hold_new(Origin::Client, entries);
        self.spread_new(std::mem::take(&mut held.new));
        held
    }

    pub(super) fn on_checked(
        &mut self,
        from: ReplicaId,
        mut entries: Vec<CheckedEntry>,
        refused: usize,
    ) -> Held {
        self.counters.bad_entries += refused as u64;
        let relay = Account::Relay(from);
        let relayed: Vec<_> =
            entries.extract_if(.., |entry| self.checks.end(from, entry.leaf()) == Some(relay)).collect();

        let mut held = self.hold_checked(Account::Share(from), entries);
        if !relayed.is_empty() {
            held.append(self.hold_checked(relay, relayed));
        }
        held
    }

    fn hold_checked(&mut self, account: Account, entries: Vec<CheckedEntry>) -> Held {
        let from = account.member();
        let entries = self.within_budget(account, entries);
        let entries = self.keep_possible_changes(from, entries);
        self.hold_new(Origin::Member(account), entries)
    }

    /// Stores entries of decided batches, given with their leaf hashes. A quorum has checked them, so this program is
    /// at fault if it can't read one.
    pub(super) fn hold_decided(&mut self, decided: Vec<(Digest, EntryBytes)>) -> Held {
        if let Err(forgery) = self.verify_solo_entries(&decided) {
            self.halt(forgery);
            return Held::default();
        }
        let network = self.genesis().network();
        let mut entries = Vec::with_capacity(decided.len());
        for (leaf, entry) in decided {
            match CheckedEntry::assume_checked(leaf, entry, network, &mut self.attestors) {
                Ok(entry) => entries.push(entry.unverified()),
                // A faulty primary may name any logged entry again, even one that the council wrote. Executing the
                // earlier batches puts it in the log here too.
                Err(EntryRefusal::MadeInOrder) => self.counters.repeated_entries += 1,
                Err(error) => self.halt(LedgerError(format!(
                    "the council decided entry {leaf}, which this program can't read ({error}): install a newer one"
                ))),
            }
        }

        self.note_decided_changes(&entries);
        self.hold_new(Origin::Decision, entries)
    }

    /// Removes private commitments of members that submit too many. No signature shows their author, so the
    /// members that forward or propose them are responsible.
    fn within_budget(&mut self, account: Account, mut entries: Vec<CheckedEntry>) -> Vec<CheckedEntry> {
        // Otherwise a backup could spend the primary's allowance on copies of a proposed commitment.
        let mut seen = BTreeSet::new();
        entries.retain(|entry| !entry.is_commitment() || seen.insert(*entry.leaf()));

        entries.retain(|entry| {
            let taken = !entry.is_commitment() || self.pay_for_commitment(account, *entry.leaf());
            self.counters.overflowed_commitments += u64::from(!taken);
            taken
        });
        entries
    }

    /// Charges a commitment to the primary if a proposal lacks it, or else to its sender. Returns false if neither can pay.
    fn pay_for_commitment(&mut self, account: Account, leaf: Digest) -> bool {
        let now = self.now.elapsed;
        let from = account.member();
        let primary = self.replica.primary();
        let faulty = self.replica.council().max_faulty() as u64;

        if self.replica.is_wanted(&RequestDigest(leaf)) {
            let allowances = (1 + faulty) * self.replica.council().size() as u64;
            let pool = self.limits.max_waiting_entries as u64;
            let is_paid = self.pool.get(&leaf).is_some()
                || self.allowance(primary).may_propose_commitment(allowances, pool, now)
                || self.replica.is_wanted_by_quorum(&RequestDigest(leaf));
            // A member that only supplies it must not pay.
            if is_paid || !self.may_take_over(account) {
                return is_paid;
            }
        }

        let may_forward = primary == self.replica.id() && from != primary;
        self.allowance(from).may_hand_in_commitment(now)
            || (may_forward && self.allowance(from).may_forward_commitment(faulty, now))
    }

    /// Passes stored entries to the replica.
    pub(super) fn offer(&mut self, Held { mut requests, mut logged, repeated, .. }: Held) {
        logged.retain(|request| self.may_name_again(request));
        for request in logged {
            self.consensus(Input::Held(request));
        }

        let suspended = requests.extract_if(.., |(_, request, _)| self.is_suspended(&request.0));
        let suspended: Vec<_> = suspended.map(|(_, request, size)| (request, size)).collect();
        if !suspended.is_empty() {
            self.replica.supply_bodies(self.now, &suspended);
            self.apply_output();
        }
        if !requests.is_empty() {
            self.replica.submit(self.now, &requests);
            self.apply_output();
        }
        for (account, leaf) in repeated {
            self.claim(account, leaf);
        }
    }

    /// Lets a waiting entry also wait in the lane of a further sender. A lent one moves to its submitter's share, or a
    /// primary could take it out of that lane by a proposal that it abandons.
    pub(super) fn claim(&mut self, account: Account, leaf: Digest) {
        if matches!(self.pool.account_of(&leaf), Some(Account::Loan(_))) {
            let now = self.now.elapsed;
            let is_commitment = self.pool.find(&leaf).is_some_and(CheckedEntry::is_commitment);
            if !self.may_take_over(account)
                || !self.pool.find(&leaf).is_some_and(|entry| self.has_place_in(account, entry))
                || (is_commitment && !self.allowance(account.member()).may_hand_in_commitment(now))
            {
                return;
            }
            self.pool.transfer(&leaf, account.member());
        }

        let max_len = account.reserved(self.limits.max_waiting_entries, self.replica.council().size());
        self.replica.claim(account.source(), RequestDigest(leaf), max_len);
    }

    /// Returns true if a proposal's entry may be charged to its sender. A member that only supplies it must not pay:
    /// backups send it as relayed, but primaries don't.
    fn may_take_over(&self, account: Account) -> bool {
        let Account::Share(member) = account else { return false };
        member != self.replica.primary()
            && self.replica.council().contains(member)
            && self.has_room_in(account)
    }

    /// Passes an entry of the pool to the replica. Returns false if the pool lacks it.
    pub(super) fn offer_waiting(&mut self, leaf: Digest) -> bool {
        let Some((account, entry)) = self.pool.account_of(&leaf).zip(self.pool.find(&leaf)) else {
            return false;
        };
        let requests = vec![(account.source(), RequestDigest(leaf), self.weight_of(entry))];
        if !self.is_suspended(&leaf) || self.may_supply(&leaf) {
            self.offer(Held { requests, ..Held::default() });
        }
        true
    }

    /// Stores new entries, with a record for the journal.
    pub(super) fn hold_new(&mut self, origin: Origin, entries: Vec<CheckedEntry>) -> Held {
        let mut held = Held::default();
        held.new.reserve(entries.len());
        held.requests.reserve(entries.len());
        let may_be_logged =
            self.may_be_logged(&entries.iter().map(|entry| *entry.leaf()).collect::<Vec<_>>());
        let wants_bodies = self.replica.wants_bodies();

        for (entry, may_be_logged) in entries.into_iter().zip(may_be_logged) {
            match if may_be_logged { self.ledger.index_of(entry.leaf()) } else { Ok(None) } {
                Err(error) => {
                    self.halt(error);
                    return Held::default();
                }
                Ok(Some(_)) => held.logged.push(RequestDigest(*entry.leaf())),
                Ok(None) => match self.account_for(origin, &entry, wants_bodies) {
                    Some(_) if !self.admit(origin, &entry) => {}
                    Some(account) => self.store(origin, account, entry, &mut held),
                    None => self.counters.overflowed_entries += 1,
                },
            }
        }

        let records = if origin == Origin::Client { entry_records } else { foreign_records };
        self.effects.records.extend(records(&held.new));
        self.effects.records.extend(unverified_records(&held.unverified));
        held
    }

    /// Returns the account for an entry, or `None` if there is no room for it.
    fn account_for(&self, origin: Origin, entry: &CheckedEntry, wants_bodies: bool) -> Option<Account> {
        let loan = Account::Loan(self.replica.primary());
        match origin {
            Origin::Client => Some(self.own_account()),
            // The decisions after an epoch's last batch are void, and their entries would wait in the next epoch.
            Origin::Decision => (self.ending.is_none() || !entry.is_unverified()).then_some(loan),
            // Changes have their own limit.
            Origin::Member(account) if entry.is_council_change() => Some(account),
            // A commitment is claimed afterwards, since it must fit its sender's allowance.
            Origin::Member(account)
                if wants_bodies && self.replica.is_wanted(&RequestDigest(*entry.leaf())) =>
            {
                let fits = !entry.is_commitment() && self.has_place_in(account, entry);
                Some(if fits && self.may_take_over(account) { account } else { loan })
            }
            Origin::Member(account) => {
                (self.has_room_in(account) && self.has_place_in(account, entry)).then_some(account)
            }
        }
    }

    fn store(&mut self, origin: Origin, account: Account, entry: CheckedEntry, held: &mut Held) {
        let leaf = *entry.leaf();
        let bytes = entry.bytes().clone();
        let weight = self.weight_of(&entry);
        let member = account.member();
        let sender = if let Origin::Member(sender) = origin { sender } else { account };
        let is_unverified = entry.is_unverified();
        // A client's entry must outlast the decision that has brought a copy of it, or a stand-in.
        if origin == Origin::Client && self.pool.find(&leaf).is_some_and(CheckedEntry::is_unverified) {
            self.pool.remove(&leaf);
            held.repeated.push((account, leaf));
        }
        if self.pool.insert(entry, account, self.now.elapsed) {
            held.repeated.extend((sender != account).then_some((sender, leaf)));
            if !self.is_held_back(&leaf) {
                held.requests.push((account.source(), RequestDigest(leaf), weight));
            }
            return if is_unverified { held.unverified.push(bytes) } else { held.new.push(bytes) };
        }

        held.repeated.push((sender, leaf));
        // This node now answers for the entry: it must not drop it, nor rely on the first sender to spread it.
        if origin == Origin::Client && self.pool.transfer(&leaf, member) {
            held.new.push(bytes);
        }
    }

    /// Ends the loans for batches that were abandoned. Their entries stay as far as that primary's share has room.
    /// If an honest member accepted one from a client, it still has it.
    pub(super) fn settle_loans(&mut self) {
        let mut loans = self.pool.loans();
        if loans.is_empty() {
            return;
        }
        let decided = self.decisions.iter().flat_map(|decision| &decision.batch.requests);
        for needed in self.replica.named_requests().chain(decided) {
            loans.remove(&needed.0);
        }

        let mut dropped = Vec::new();
        for (leaf, primary) in loans {
            // A proposal's commitments are in nobody's allowance, so the next primary would refuse them.
            let fits = |entry: &CheckedEntry| {
                !entry.is_commitment() && self.has_place_in(Account::Share(primary), entry)
            };
            if (self.has_room_for(primary) && self.pool.find(&leaf).is_some_and(fits))
                || self.changes.contains_key(&leaf)
            {
                self.pool.transfer(&leaf, primary);
            } else {
                self.pool.remove(&leaf);
                dropped.push(RequestDigest(leaf));
            }
        }
        self.counters.overflowed_entries += dropped.len() as u64;
        self.replica.withdraw_all(&dropped);
    }

    /// Drops the [unverified](CheckedEntry::is_unverified) entries, except those of the batches that wait for their
    /// execution. Old keys may have forged a decision, so its entries must go whenever it is forgotten: at a start, after
    /// an epoch's last batch, and before the first confirmation under a newer council.
    ///
    /// No vote depends on this copy. The first quorum for a true entry has f + 1 honest members that have verified theirs.
    pub(crate) fn drop_unverified(&mut self) {
        let mut dropped = self.pool.unverified();
        for needed in self.decisions.iter().flat_map(|decision| &decision.batch.requests) {
            dropped.remove(needed);
        }
        for RequestDigest(leaf) in &dropped {
            self.pool.remove(leaf);
        }
        self.replica.lose_bodies(&dropped);
    }

    /// Returns the account of this node's clients.
    pub(super) const fn own_account(&self) -> Account {
        Account::Share(self.replica.id())
    }

    /// Returns the room that this node's window has for entries of its clients.
    #[must_use]
    pub fn room(&self) -> Load {
        let own = self.own_account();
        if self.has_room_in(own) { self.window.size().minus(self.pool.load_of(own)) } else { Load::default() }
    }

    /// Returns true if an unrequested entry from this member, or from a client of this node, can be accepted.
    pub(super) fn has_room_for(&self, from: ReplicaId) -> bool {
        self.has_room_in(Account::Share(from))
    }

    /// Returns true if an account has room for another entry.
    pub(super) fn has_room_in(&self, account: Account) -> bool {
        let extra = if account.member() == self.replica.id() { Extra::All } else { Extra::Half };
        let members = self.replica.council().size();
        self.membership() == MembershipState::Member
            && self.pool.has_room_for(account, extra, members, &self.limits)
    }
}
