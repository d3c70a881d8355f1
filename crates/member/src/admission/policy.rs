//! Admission of clients' entries. It is stricter than that among members, so that an accepted entry gets ordered.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use jurat_council::judge_attestation;
use jurat_log::Entry;
use jurat_trust::{
    Act, MILLIS_PER_DAY, OrderedTime, Registry, Rejection, SignedOperation,
    quota::{QuotaAccount, QuotaAccounts},
};

use super::{
    Charge, Denial, Envelope, QuotaScope, Records, Search, Terms, Writing, writing::MAX_LASTING_BYTES,
};
use jurat_codec::EntryBytes;
use jurat_council::OrderRefusal;

/// Time in which a member's reserve grows by several revocations.
const RESERVE_WAIT: Duration = Duration::from_secs(10);

/// The terms for clients at one moment. A runtime keeps a copy, to refuse entries before it checks their signatures.
#[derive(Clone, Debug)]
pub struct AdmissionPolicy {
    pub(crate) terms: Arc<Terms>,
    /// The bytes of each payer's entries that were logged on the day of the terms.
    pub(crate) used: BTreeMap<QuotaAccount, u64>,
    /// The bytes of records of standing that those entries have cost. Members of earlier releases don't count them, so
    /// they are never held against another member's entry.
    pub(crate) records: BTreeMap<QuotaAccount, u64>,
    /// The bytes of each payer's entries in the pool.
    pub(crate) waiting: BTreeMap<QuotaAccount, u64>,
    /// Time after midnight at which the allowances of an idle log are renewed, in milliseconds.
    pub(crate) renewal_delay: u64,
}

/// The verdict on an unchecked entry: its payer, if it needs one.
pub type Screened = Result<Option<QuotaAccount>, Denial>;

impl AdmissionPolicy {
    /// The policy, and the known federations.
    #[must_use]
    pub fn payers(&self) -> &QuotaAccounts {
        &self.terms.payers
    }

    /// Returns the bytes of a payer's entries that wait or were logged today, with their records. `wall` is the calendar,
    /// in milliseconds.
    #[must_use]
    pub fn taken(&self, payer: QuotaAccount, wall: u64) -> u64 {
        self.taken_by_entries(payer, wall) + self.today(&self.records, payer, wall)
    }

    fn taken_by_entries(&self, payer: QuotaAccount, wall: u64) -> u64 {
        self.today(&self.used, payer, wall) + self.waiting.get(&payer).copied().unwrap_or(0)
    }

    fn today(&self, counts: &BTreeMap<QuotaAccount, u64>, payer: QuotaAccount, wall: u64) -> u64 {
        let is_today = wall.saturating_sub(self.renewal_delay) < self.terms.end_of_day();
        counts.get(&payer).copied().filter(|_| is_today).unwrap_or(0)
    }

    pub(crate) fn forget_use(&mut self) {
        self.used.clear();
        self.records.clear();
    }

    /// Checks that an entry fits its allowance, behind others of `ahead` bytes.
    pub(crate) fn require_room(
        &self,
        charge: Charge,
        ahead: u64,
        bytes: u64,
        wall: u64,
    ) -> Result<(), Denial> {
        let Some(payer) = charge.payer else { return Ok(()) };
        let allowance = self.payers().allowance(payer);
        if bytes > allowance {
            return Err(Denial::AboveAllowance);
        }
        let taken = match charge.scope {
            // The margin among members has room for it, and a key in use has a reserve beyond that.
            QuotaScope::Nothing => return Ok(()),
            QuotaScope::Entries => self.taken_by_entries(payer, wall),
            QuotaScope::EntriesAndRecords => self.taken(payer, wall),
        };
        if taken + ahead + bytes > allowance { Err(self.spent(payer, wall)) } else { Ok(()) }
    }

    pub(crate) fn spent(&self, payer: QuotaAccount, wall: u64) -> Denial {
        if payer == QuotaAccount::Guests {
            return Denial::Spent { payer, wait: RESERVE_WAIT };
        }

        let now = wall.saturating_sub(self.renewal_delay);
        let wait = self.terms.end_of_day().checked_sub(now).unwrap_or(MILLIS_PER_DAY - now % MILLIS_PER_DAY);
        Denial::Spent { payer, wait: Duration::from_millis(wait) }
    }

    /// Returns true if [screening](Self::screen) this entry neither parses it nor searches the log.
    #[must_use]
    pub fn is_quick(&self, entry: &EntryBytes, registry: &Registry) -> bool {
        let payers = self.payers();
        let parses_strangers = (!payers.policy.free_text || entry.0.len() > MAX_LASTING_BYTES)
            && payers.allowance(QuotaAccount::Strangers) > 0;
        Envelope::read(&entry.0).is_some_and(|envelope| match payers.of_key(registry, &envelope.key) {
            QuotaAccount::Strangers => !parses_strangers,
            _ => envelope.is_plainly_named(),
        })
    }

    /// Judges the entries of one request as if their signatures held.
    #[must_use]
    pub fn screen(
        &self,
        entries: &[EntryBytes],
        registry: &Registry,
        search: Search<'_>,
        wall: u64,
    ) -> Vec<Screened> {
        let records = Records { registry, search, has_rival: &|_| false };
        let mut ahead = BTreeMap::new();
        let screen = |entry: &EntryBytes| {
            let charge = self.charge(entry, records, wall)?;
            let Some(payer) = charge.payer else { return Ok(None) };
            let ahead = ahead.entry(payer).or_default();
            self.require_room(charge, *ahead, entry.0.len() as u64, wall)?;
            *ahead += entry.0.len() as u64;
            Ok(Some(payer))
        };
        entries.iter().map(screen).collect()
    }

    fn charge(&self, entry: &EntryBytes, records: Records<'_>, wall: u64) -> Result<Charge, Denial> {
        let operation;
        let writing = if let Some(envelope) = Envelope::read(&entry.0) {
            Writing::Attestation(envelope)
        } else if let Ok(Entry::RegistryOperation(opaque)) = Entry::decode(&entry.0)
            && let Ok(signed) = SignedOperation::decode(opaque.as_bytes())
        {
            operation = signed.assume_checked_with_requests(records.registry.network());
            Writing::Operation(&operation)
        } else {
            // The later checks settle all other entries.
            return Ok(Charge::FREE);
        };

        let charge = self.terms.charge(&writing, records);
        if let Err(denial) = self.terms.permit(&writing, charge) {
            let is_as_stranger = charge.payer == Some(QuotaAccount::Strangers);
            let fault = is_as_stranger.then(|| fault_of(&writing, records.registry, wall)).flatten();
            return Err(fault.map_or(denial, |fault| Denial::Futile(fault.into())));
        }

        // Members don't hold each other to this limit, since an older one would wait in vain for its clients' entries.
        if charge.payer == Some(QuotaAccount::Strangers)
            && !self.terms.is_open()
            && let excess @ 1.. = writing.lasting_excess()
        {
            return Err(Denial::TooLongToKeep(excess));
        }
        Ok(charge)
    }
}

/// Returns the fault that makes a known writer's entry look like a stranger's, such as a retired key or a used sequence
/// number. Anyone can name a known federation here, but learns only what the registry publishes, costs no verification of
/// a signature, and waits for the answer as for any other refusal.
fn fault_of(writing: &Writing<'_>, registry: &Registry, wall: u64) -> Option<OrderRefusal> {
    let checked = match writing {
        Writing::Attestation(envelope) => return judge_attestation(registry, envelope.key, || Ok(())).err(),
        Writing::Operation(checked) => checked,
        Writing::Commitment | Writing::ByCouncil => return None,
    };
    let operation = checked.operation();
    let is_known = registry.voucher(&operation.federation).is_ok_and(|federation| federation.admitted);
    let has_sponsor = || {
        let mut holders = checked.signers().filter_map(|key| registry.key_report(&key).federation);
        matches!(operation.act, Act::Register(_)) && holders.any(|holder| holder.admitted)
    };
    if !is_known && !has_sponsor() {
        return None;
    }
    let rejection = registry.check(checked, registry.time().max(OrderedTime(wall))).err()?;
    // The evidence is verified only after the admission policy, so it may well be sound.
    (rejection != Rejection::UnverifiedEvidence).then(|| rejection.into())
}
