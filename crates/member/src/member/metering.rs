//! Counts executed entries against their allowances, and keeps the terms of admission up to date.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

use jurat_crypto::Digest;
use jurat_log::UnixMillis;
use jurat_pbft::{Batch, Epoch, Sequence};
use jurat_trust::{
    KeyBytes, OrderedTime, Registry, SequenceDomain,
    quota::{QuotaAccount, QuotaAccounts},
};

use super::{Core, admitting::Purpose};
use crate::{
    CheckedEntry, Ledger, Limits,
    admission::{AdmissionPolicy, Records, Terms, Usage, Writing},
    validation::Content,
};
use jurat_council::CouncilHistory;

/// Approximate size of a batch's record without its list of entries, in bytes.
const RECORD_BYTES: usize = 1024;

/// Terms that have ended. An honest primary's batches in flight may still follow them.
#[derive(Debug)]
struct Ended {
    terms: Arc<Terms>,
    /// The sequence after which they no longer held.
    sequence: Sequence,
    /// Elapsed time of their end, in milliseconds.
    at: u64,
}

/// The terms of admission, and the day's use of each allowance.
#[derive(Debug)]
pub(super) struct Meter {
    pub(super) admission_policy: AdmissionPolicy,
    /// True if the admission policy has changed since the runtime took its copy.
    pub(super) has_changed: bool,
    /// The epoch whose members the terms know.
    epoch: Epoch,
    /// At most one for each batch in flight, and one for a new epoch.
    ended: VecDeque<Ended>,
}

impl Meter {
    pub(super) fn new(registry: &Registry, history: &CouncilHistory, limits: &Limits, usage: Usage) -> Self {
        let payers = QuotaAccounts::of(registry, history.roster(history.epoch()), usage.as_of);
        let spent = spent(&payers, &usage.bytes, limits);
        let admission_policy = AdmissionPolicy {
            terms: Arc::new(Terms { payers, spent }),
            used: usage.bytes,
            records: usage.records,
            waiting: BTreeMap::new(),
            renewal_delay: Purpose::Await.renewal_delay(limits),
        };
        Self { admission_policy, has_changed: true, epoch: history.epoch(), ended: VecDeque::new() }
    }

    /// Returns the state to store. An open log has none.
    pub(super) fn usage(&self) -> Option<Usage> {
        let AdmissionPolicy { terms, used, records, .. } = &self.admission_policy;
        (!terms.is_open()).then(|| Usage {
            as_of: terms.payers.as_of,
            bytes: used.clone(),
            records: records.clone(),
        })
    }

    /// Returns the terms that have ended only just, latest first.
    pub(super) fn recent(&self) -> impl Iterator<Item = &Terms> {
        self.ended.iter().rev().map(|ended| &*ended.terms)
    }

    fn charge(&mut self, payer: QuotaAccount, bytes: usize) {
        *self.admission_policy.used.entry(payer).or_default() += bytes as u64;
        self.admission_policy
            .waiting
            .entry(payer)
            .and_modify(|waiting| *waiting = waiting.saturating_sub(bytes as u64));
        self.has_changed = true;
    }
}

/// Returns the payers that are a batch above their allowance. Members that accept entries at the same moment don't know
/// of each other's, and this margin lets them keep their promises.
fn spent(
    payers: &QuotaAccounts,
    used: &BTreeMap<QuotaAccount, u64>,
    limits: &Limits,
) -> BTreeSet<QuotaAccount> {
    let limit = |payer| payers.allowance(payer).saturating_add(limits.consensus.max_batch_bytes as u64);
    used.iter().filter(|(payer, used)| **used >= limit(**payer)).map(|(payer, _)| *payer).collect()
}

/// Returns true for an operation about its author's own keys or settings. The records of any other follow from a
/// decision, such as an adoption of rules, which must not spend the allowance of whoever casts the last vote.
fn pays_for_records(entry: &CheckedEntry) -> bool {
    let Content::Operation(checked) = entry.content() else { return false };
    matches!(checked.operation().act.domain(), SequenceDomain::Federation | SequenceDomain::Keys)
}

impl<L: Ledger> Core<L> {
    /// The present terms for clients.
    #[must_use]
    pub const fn admission_policy(&self) -> &AdmissionPolicy {
        &self.meter.admission_policy
    }

    /// Returns the [admission policy](Self::admission_policy) if it has changed since the last call.
    pub fn take_admission_policy(&mut self) -> Option<AdmissionPolicy> {
        std::mem::take(&mut self.meter.has_changed).then(|| self.meter.admission_policy.clone())
    }

    pub(crate) fn restore_usage(&mut self, usage: Option<Usage>) {
        let usage = usage.unwrap_or_else(|| Usage { as_of: self.registry.time(), ..Usage::default() });
        self.meter = Meter::new(&self.registry, &self.history, &self.limits, usage);
    }

    /// Charges the new entries of a batch, before they are executed. Returns those who pay for records, by the leaf
    /// hashes of their operations.
    pub(super) fn charge(
        &mut self,
        batch: &Batch,
        time: UnixMillis,
        entries: &[CheckedEntry],
    ) -> BTreeMap<Digest, QuotaAccount> {
        let mut payers = BTreeMap::new();
        self.follow_epoch();
        let terms = self.meter.admission_policy.terms.clone();
        if time.0 >= terms.end_of_day() {
            self.meter.admission_policy.forget_use();
        }
        if terms.is_open() {
            return payers;
        }

        let mut originals = BTreeSet::new();
        for entry in entries {
            // The members that executed the entry before its erasure have counted it.
            if let Content::Erased(tombstone) = entry.content() {
                let payer = terms.payers.of_key(&self.registry, &KeyBytes(tombstone.signer));
                self.meter.charge(payer, tombstone.length.into());
                continue;
            }

            let records = Records {
                registry: &self.registry,
                search: &|term, limit| self.ledger.starts_of(term, limit),
                has_rival: &|original| originals.contains(original),
            };
            let charge = terms.charge(&Writing::of(entry), records);
            originals.extend(charge.original);
            if let Some(payer) = charge.payer {
                self.meter.charge(payer, entry.bytes().0.len());
                if pays_for_records(entry) {
                    payers.insert(*entry.leaf(), payer);
                }
            }
        }

        let repeats = batch.requests.len() - entries.len();
        if repeats > 0 {
            self.meter.charge(QuotaAccount::Repeats, RECORD_BYTES + repeats * size_of::<Digest>());
        }
        payers
    }

    /// Charges the records of executed operations, given by leaf hash and size in bytes.
    pub(super) fn charge_records(
        &mut self,
        payers: &BTreeMap<Digest, QuotaAccount>,
        records: &[(Digest, usize)],
    ) {
        for (operation, bytes) in records {
            if let Some(payer) = payers.get(operation) {
                *self.meter.admission_policy.records.entry(*payer).or_default() += *bytes as u64;
            }
        }
    }

    /// Brings the terms up to date after a batch, before the replica can propose the next one.
    pub(super) fn update_terms(&mut self, sequence: Sequence, time: UnixMillis, has_operations: bool) {
        let AdmissionPolicy { terms, used, .. } = &self.meter.admission_policy;
        if has_operations || time.0 >= terms.end_of_day() {
            self.replace_terms(sequence, OrderedTime(time.0));
        } else if spent(&terms.payers, used, &self.limits) != terms.spent {
            self.replace_terms(sequence, terms.payers.as_of);
        }
        self.forget_ended_terms(sequence);
    }

    /// Updates the known federations if the council has changed.
    pub(super) fn follow_epoch(&mut self) {
        if self.meter.epoch != self.history.epoch() {
            self.replace_terms(self.replica.executed(), self.meter.admission_policy.payers().as_of);
        }
    }

    fn replace_terms(&mut self, sequence: Sequence, as_of: OrderedTime) {
        self.meter.epoch = self.history.epoch();
        let payers = QuotaAccounts::of(&self.registry, self.history.roster(self.meter.epoch), as_of);
        let spent = spent(&payers, &self.meter.admission_policy.used, &self.limits);
        let terms =
            std::mem::replace(&mut self.meter.admission_policy.terms, Arc::new(Terms { payers, spent }));

        if self.meter.admission_policy.terms.is_open() {
            self.meter.admission_policy.forget_use();
        }
        self.meter.ended.push_back(Ended { terms, sequence, at: self.now.elapsed });
        self.meter.has_changed = true;
        self.review_pool();
    }

    /// Forgets the terms that no honest primary's open proposal can follow.
    pub(super) fn forget_ended_terms(&mut self, executed: Sequence) {
        let config = &self.limits.consensus;
        self.meter.ended.retain(|ended| {
            executed.0 < ended.sequence.0.saturating_add(config.max_in_flight)
                && self.now.elapsed.saturating_sub(ended.at) < config.max_view_change_timeout
        });
    }
}
