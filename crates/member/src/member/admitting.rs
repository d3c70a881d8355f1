//! Admission among members: which entries this one waits for, proposes and votes for.
//!
//! Members execute a batch at different moments, so they may disagree about an entry. That must not change the view:
//!
//! - A member that is behind keeps a refused entry in memory for a moment, and judges it again after each batch.
//! - A member that is ahead votes for an entry that the terms of the last few batches allowed.
//! - A waiting entry that the terms no longer allow is withdrawn from the replica, which stops its timer.

use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet},
};

use jurat_crypto::Digest;
use jurat_pbft::{ReplicaId, RequestDigest, Sequence};
use jurat_trust::{RulesVersion, quota::QuotaAccount};

use super::{Core, intake::Origin, reserved_quota::ReservedQuota};
use crate::{
    CheckedEntry, Ledger, Limits,
    admission::{Charge, Denial, Records, Search, Terms, Writing},
    pool::Account,
    validation::Content,
};

/// Number of refused entries of one member for which the log is searched, in each interval of housekeeping.
const MAX_VAIN_SEARCHES: usize = 256;

/// The purpose of a judgement. Each allows whatever the ones before it allow at any honest member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Purpose {
    /// A backup will hold the primary to the entry.
    Await,
    Propose,
    Vote,
}

impl Purpose {
    /// Returns the time after midnight at which the calendar renews allowances, in milliseconds. Usually a batch has
    /// done so before. From the earliest of these times on, no new batch can be dated the day before.
    pub(super) const fn renewal_delay(self, limits: &Limits) -> u64 {
        let oldest_batch = limits.consensus.max_clock_skew + limits.consensus.max_view_change_timeout;
        oldest_batch + (Self::Vote as u64 - self as u64) * 2 * limits.max_clock_offset
    }
}

/// The entries of one member that were refused a moment ago. They are in no journal.
#[derive(Debug, Default)]
struct Doubts {
    /// At most a batch, each with the elapsed time of its refusal.
    entries: BTreeMap<Digest, (CheckedEntry, u64)>,
    bytes: usize,
    /// Counted for each [`Purpose`], so that refusing to wait for entries never costs a vote.
    vain_searches: [usize; 3],
}

/// The entries that admission holds back.
#[derive(Debug, Default)]
pub(super) struct Admitting {
    /// Entries of the pool that the replica doesn't wait for. They stay while a batch names them.
    suspended: BTreeSet<Digest>,
    /// The entry of the pool that stands for each [original](Charge::original).
    originals: BTreeMap<Digest, Digest>,
    /// True if a batch has displaced one of these.
    needs_review: bool,
    doubts: BTreeMap<ReplicaId, Doubts>,
    /// The executed sequence at which the doubts were last judged.
    judged_at: Option<Sequence>,
    /// Refused entries of this node's clients, until the runtime takes them. At most as many as the pool holds.
    denied: Vec<(Digest, Denial)>,
    /// Number of refused entries of other members. It is public, so it leaves out private commitments.
    refused: u64,
    pub(super) reserved_quota: ReservedQuota,
}

impl<L: Ledger> Core<L> {
    /// Returns the entries of clients that admission has refused or dropped since the last call.
    pub fn take_denied(&mut self) -> Vec<(Digest, Denial)> {
        std::mem::take(&mut self.admitting.denied)
    }

    /// Number of other members' entries that admission has refused.
    #[must_use]
    pub const fn inadmissible_entries(&self) -> u64 {
        self.admitting.refused
    }

    pub(crate) fn is_suspended(&self, leaf: &Digest) -> bool {
        self.admitting.suspended.contains(leaf)
    }

    /// Returns true if every entry is admissible. Rules before the fourth don't limit a large registry's growth.
    fn admits_all(&self) -> bool {
        self.meter.admission_policy.terms.is_open()
            && (self.registry.version() >= RulesVersion::FOURTH || !self.registry.is_stored_in_parts())
    }

    /// Refuses an entry that members with earlier programs can't decode, while the rules allow such members.
    fn require_readable(&self, entry: &CheckedEntry) -> Result<(), Denial> {
        let Content::Operation(operation) = entry.content() else { return Ok(()) };
        self.registry.refuse_early_requests(operation).map_err(|_| Denial::EarlyRequest)
    }

    fn own_purpose(&self) -> Purpose {
        if self.replica.primary() == self.replica.id() { Purpose::Propose } else { Purpose::Await }
    }

    /// Returns true if an entry may enter the pool.
    pub(super) fn admit(&mut self, origin: Origin, entry: &CheckedEntry) -> bool {
        if origin == Origin::Client
            && let Err(denial) = self.take_place(entry)
        {
            self.deny(entry, denial);
            return false;
        }
        if (self.admits_all() && self.require_readable(entry).is_ok())
            || self.pool.get(entry.leaf()).is_some()
        {
            return true;
        }

        match origin {
            Origin::Client => self.admit_for_client(entry).map_err(|denial| self.deny(entry, denial)).is_ok(),
            Origin::Member(account) => {
                let from = account.member();
                let is_admitted = self.admit_for_member(from, entry);
                if !is_admitted {
                    self.admitting.refused += u64::from(!entry.is_commitment());
                    self.doubt(from, entry.clone(), self.now.elapsed);
                }
                is_admitted
            }
            Origin::Decision => {
                self.note_waiting(entry, self.judge(entry, Purpose::Vote).unwrap_or(Charge::FREE));
                true
            }
        }
    }

    fn admit_for_client(&mut self, entry: &CheckedEntry) -> Result<(), Denial> {
        let charge = self.judge(entry, Purpose::Await).or_else(|denial| {
            self.take_reserve(self.replica.id(), entry, Purpose::Await).then_some(Charge::FREE).ok_or(denial)
        })?;
        // A commitment needs no margin, since its holders submit it until it is logged.
        if charge.payer != Some(QuotaAccount::Commitments) {
            self.meter.admission_policy.require_room(
                charge,
                0,
                entry.bytes().0.len() as u64,
                self.now.wall.0,
            )?;
        }
        self.note_waiting(entry, charge);
        Ok(())
    }

    fn admit_for_member(&mut self, from: ReplicaId, entry: &CheckedEntry) -> bool {
        if let Some(charge) = self.judge_for(from, entry, self.own_purpose()) {
            self.note_waiting(entry, charge);
            return true;
        }

        let Some(charge) = self.judge_wanted(from, entry) else { return false };
        self.note_waiting(entry, Charge { payer: None, ..charge });
        self.admitting.suspended.insert(*entry.leaf());
        true
    }

    /// Judges an entry for the batch that lacks it, if there is one.
    fn judge_wanted(&mut self, from: ReplicaId, entry: &CheckedEntry) -> Option<Charge> {
        let request = RequestDigest(*entry.leaf());
        if !self.replica.is_wanted(&request) {
            return None;
        }
        self.judge_for(from, entry, Purpose::Vote)
            .or_else(|| self.replica.is_wanted_by_quorum(&request).then_some(Charge::FREE))
    }

    /// Returns true if a batch that lacks a suspended entry may have it.
    pub(super) fn may_supply(&mut self, leaf: &Digest) -> bool {
        let Some(entry) = self.pool.find(leaf).cloned() else { return false };
        let Some(charge) = self.judge_wanted(self.replica.primary(), &entry) else { return false };
        self.note_waiting(&entry, Charge { payer: None, ..charge });
        true
    }

    /// Returns true if a batch may name a logged entry again, as an honest one rarely does.
    pub(super) fn may_name_again(&self, request: &RequestDigest) -> bool {
        !self.is_spent(&self.meter.admission_policy.terms, QuotaAccount::Repeats, Purpose::Vote)
            || self.replica.is_wanted_by_quorum(request)
    }

    /// Like [`judge`](Self::judge), but limits the searches of the log that a member causes in vain, and draws on
    /// its reserves.
    fn judge_for(&mut self, from: ReplicaId, entry: &CheckedEntry, purpose: Purpose) -> Option<Charge> {
        let may_search = self
            .admitting
            .doubts
            .get(&from)
            .is_none_or(|doubts| doubts.vain_searches[purpose as usize] < MAX_VAIN_SEARCHES);
        let searches = Cell::new(0);
        let verdict = self.judge_with(entry, purpose, &|term, limit| {
            searches.set(searches.get() + 1);
            if may_search { self.ledger.starts_of(term, limit) } else { Vec::new() }
        });

        let charge = verdict.ok().filter(|_| may_search || searches.get() == 0);
        if charge.is_none() {
            self.admitting.doubts.entry(from).or_default().vain_searches[purpose as usize] += searches.get();
        }
        charge.or_else(|| self.take_reserve(from, entry, purpose).then_some(Charge::FREE))
    }

    fn judge(&self, entry: &CheckedEntry, purpose: Purpose) -> Result<Charge, Denial> {
        self.judge_with(entry, purpose, &|term, limit| self.ledger.starts_of(term, limit))
    }

    fn judge_with(
        &self,
        entry: &CheckedEntry,
        purpose: Purpose,
        search: Search<'_>,
    ) -> Result<Charge, Denial> {
        self.require_readable(entry)?;
        if self.admitting.reserved_quota.cover(entry.leaf(), purpose) {
            return Ok(Charge::FREE);
        }

        // The primary may have received the variants of an entry in another order, but proposes only one.
        let has_rival = |original: &Digest| {
            let rival = self.admitting.originals.get(original).filter(|rival| *rival != entry.leaf());
            rival.is_some_and(|rival| {
                self.pool.get(rival).is_some()
                    && (purpose != Purpose::Vote || self.replica.is_named(&RequestDigest(*rival)))
            })
        };
        let records = Records { registry: &self.registry, search, has_rival: &has_rival };
        let writing = Writing::of(entry);
        let judge = |terms| self.judge_by(terms, &writing, records, purpose);

        judge(&self.meter.admission_policy.terms).or_else(|denial| {
            let mut recent = self.meter.recent().filter(|_| purpose == Purpose::Vote);
            recent.find_map(|terms| judge(terms).ok()).ok_or(denial)
        })
    }

    fn judge_by(
        &self,
        terms: &Terms,
        writing: &Writing<'_>,
        records: Records<'_>,
        purpose: Purpose,
    ) -> Result<Charge, Denial> {
        if let Writing::Operation(operation) = writing {
            terms
                .payers
                .require_room(&self.registry, operation)
                .map_err(|full| Denial::Growth(full.into()))?;
        }
        if terms.is_open() {
            return Ok(Charge::FREE);
        }

        let charge = terms.charge(writing, records);
        terms.permit(writing, charge)?;
        match charge.payer {
            Some(payer) if self.is_spent(terms, payer, purpose) => {
                Err(self.meter.admission_policy.spent(payer, self.now.wall.0))
            }
            _ => Ok(charge),
        }
    }

    fn is_spent(&self, terms: &Terms, payer: QuotaAccount, purpose: Purpose) -> bool {
        terms.spent.contains(&payer)
            && self.now.wall.0.saturating_sub(purpose.renewal_delay(&self.limits)) < terms.end_of_day()
    }

    fn note_waiting(&mut self, entry: &CheckedEntry, charge: Charge) {
        if let Some(payer) = charge.payer {
            *self.meter.admission_policy.waiting.entry(payer).or_default() += entry.bytes().0.len() as u64;
            self.meter.has_changed = true;
        }
        if let Some(original) = charge.original {
            let displaced = self.admitting.originals.insert(original, *entry.leaf());
            self.admitting.needs_review |= displaced.is_some_and(|other| other != *entry.leaf());
        }
    }

    fn deny(&mut self, entry: &CheckedEntry, denial: Denial) {
        if !entry.is_commitment() && self.admitting.denied.len() < self.limits.max_waiting_entries {
            self.admitting.denied.push((*entry.leaf(), denial));
        }
    }

    fn doubt(&mut self, from: ReplicaId, entry: CheckedEntry, since: u64) {
        let config = &self.limits.consensus;
        let doubts = self.admitting.doubts.entry(from).or_default();
        let has_room =
            doubts.entries.len() < config.max_batch_requests && doubts.bytes < config.max_batch_bytes;
        // Old commitments would use up their sender's reserve, and a proposal's are fetched again.
        if has_room && !entry.is_commitment() && !doubts.entries.contains_key(entry.leaf()) {
            doubts.bytes += entry.bytes().0.len();
            doubts.entries.insert(*entry.leaf(), (entry, since));
        }
    }

    /// Suspends the waiting entries that the terms don't allow, and counts the others anew. Takes no step of the replica.
    pub(crate) fn review_pool(&mut self) {
        self.meter.admission_policy.waiting.clear();
        self.meter.has_changed = true;
        if self.admits_all() {
            return;
        }

        let offered: Vec<_> =
            self.pool.entries().filter(|entry| !self.is_suspended(entry.leaf())).cloned().collect();
        for entry in offered {
            if let Ok(charge) = self.judge(&entry, self.own_purpose()) {
                self.note_waiting(&entry, charge);
            } else {
                self.replica.withdraw_all(&[RequestDigest(*entry.leaf())]);
                self.admitting.suspended.insert(*entry.leaf());
            }
        }
    }

    /// Suspends the waiting variants of entries that a batch has named.
    pub(super) fn review_displaced(&mut self) {
        if std::mem::take(&mut self.admitting.needs_review) {
            self.review_pool();
        }
    }

    /// Judges again whatever this step's batches may have settled.
    pub(super) fn reconsider(&mut self) {
        self.follow_epoch();
        let executed = self.replica.executed();
        if self.admitting.judged_at.replace(executed) != Some(executed) {
            self.settle_doubts();
        }
    }

    fn settle_doubts(&mut self) {
        let patience = 2 * self.limits.consensus.view_change_timeout;
        for (from, Doubts { entries, vain_searches, .. }) in std::mem::take(&mut self.admitting.doubts) {
            self.admitting.doubts.insert(from, Doubts { vain_searches, ..Doubts::default() });
            let mut admissible = Vec::new();
            for (entry, since) in entries.into_values() {
                if self.judge_for(from, &entry, self.own_purpose()).is_some()
                    || self.judge_wanted(from, &entry).is_some()
                {
                    admissible.push(entry);
                } else if self.now.elapsed < since + patience {
                    self.doubt(from, entry, since);
                }
            }
            let held = self.hold_new(Origin::Member(Account::Share(from)), admissible);
            self.offer(held);
        }
    }

    /// Drops the suspended entries that no batch names, unless they are admissible again, and forgets old doubts.
    pub(super) fn sweep_admission(&mut self) {
        self.forget_ended_terms(self.replica.executed());
        self.settle_doubts();
        self.admitting.doubts.retain(|_, doubts| {
            doubts.vain_searches = [0; 3];
            !doubts.entries.is_empty()
        });
        self.admitting.originals.retain(|_, leaf| self.pool.get(leaf).is_some());
        self.admitting.reserved_quota.paid.retain(|leaf, _| self.pool.get(leaf).is_some());
        self.admitting.suspended.retain(|leaf| self.pool.get(leaf).is_some());
        // Entries also leave the pool when their loans end.
        if self.meter.admission_policy.waiting.values().sum::<u64>() > self.pool.bytes() as u64 {
            self.review_pool();
        }
        if self.admitting.suspended.is_empty() {
            return;
        }

        let mut unnamed = self.admitting.suspended.clone();
        let decided = self.decisions.iter().flat_map(|decision| &decision.batch.requests);
        for named in self.replica.named_requests().chain(decided) {
            unnamed.remove(&named.0);
        }
        // An offer is a step of the replica, which may name further entries, so all drops come first.
        unnamed.retain(|leaf| self.end_suspension(*leaf));
        for leaf in unnamed {
            self.offer_waiting(leaf);
        }
    }

    /// Returns true if the entry stays in the pool.
    fn end_suspension(&mut self, leaf: Digest) -> bool {
        self.admitting.suspended.remove(&leaf);
        let Some(entry) = self.pool.find(&leaf).cloned() else { return false };
        let Err(denial) =
            self.judge(&entry, self.own_purpose()).map(|charge| self.note_waiting(&entry, charge))
        else {
            return true;
        };

        if self.pool.account_of(&leaf) == Some(Account::Share(self.replica.id())) {
            self.deny(&entry, denial);
        } else {
            self.admitting.refused += u64::from(!entry.is_commitment());
        }
        self.pool.remove(&leaf);
        false
    }
}
