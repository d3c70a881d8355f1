//! The one rule that decides whether a client's entry is passed on to the council.

use std::sync::Arc;

use jurat_codec::EntryBytes;
use jurat_council::{CouncilHistory, OrderRefusal};
use jurat_crypto::NetworkId;
use jurat_member::{CheckedEntry, EntryRefusal, check_entries};
use jurat_store::LogReader;
use jurat_trust::{OrderedTime, Registry};
use tokio::sync::watch;

use crate::{Outcome, RegistryView, attestors, unix_millis};

/// The result of checking an entry's form and signatures.
pub(crate) type Verdict = Result<CheckedEntry, EntryRefusal>;

/// The refused entries of a submission, each with its position.
pub(crate) type Refusals = Vec<(usize, Outcome)>;

/// The state that admission reads.
pub(crate) struct Admission {
    pub(crate) network: NetworkId,
    pub(crate) registry: Arc<RegistryView>,
    pub(crate) history: watch::Receiver<Arc<CouncilHistory>>,
    pub(crate) reader: LogReader,
}

impl Admission {
    /// Checks the form and signatures of entries, as every member does.
    pub(crate) fn check(&self, entries: Vec<EntryBytes>) -> Vec<Verdict> {
        attestors::with_keys(|keys| check_entries(entries, self.network, rand::rng(), keys))
    }

    /// Adds a client's acceptable entries to `admitted`, and refuses the others. For an operation, this may wait
    /// for other admissions, but never for a query.
    pub(crate) fn admit(
        &self,
        verdicts: impl IntoIterator<Item = Verdict>,
        admitted: &mut Vec<CheckedEntry>,
    ) -> Refusals {
        self.registry.for_admission().catch_up_operations();
        let mut refusals = Refusals::new();
        for (position, verdict) in verdicts.into_iter().enumerate() {
            match verdict.and_then(|entry| Ok(entry.check_findable().map(|()| entry)?)) {
                Ok(entry) => match self.foresee(&entry) {
                    Ok(()) => admitted.push(entry),
                    Err(refusal) => refusals.push((position, Outcome::Futile(refusal))),
                },
                Err(refusal) => refusals.push((position, Outcome::Invalid(refusal))),
            }
        }
        refusals
    }

    /// Returns the refusal that an entry would meet if it were ordered at this moment.
    fn foresee(&self, entry: &CheckedEntry) -> Result<(), OrderRefusal> {
        let history = self.history.borrow().clone();
        crate::former_links::check(entry, &history, &self.registry, &self.reader)?;
        let judge = |registry: &Registry| {
            for key in entry.signers().filter(|key| registry.may_be_unlisted(key)) {
                if let Ok(Some(notice)) = self.reader.self_revocation(&key)
                    && !entry.takes_date_back(registry, &notice)
                {
                    return Err(OrderRefusal::RevokedKey {
                        key,
                        grace_until: notice.revocation().grace_until,
                    });
                }
            }
            entry.judge(registry, &history, registry.time().max(OrderedTime(unix_millis())))
        };
        if !entry.is_operation() {
            // Retired keys never come back, so a slightly older state of the registry suffices.
            return self.registry.for_admission().glance().map_or(Ok(()), |seen| judge(&seen.registry));
        }

        let judged = judge(&self.registry.for_admission().read().registry);
        // Meanwhile, another copy of the entry may have taken effect.
        let is_logged = self.reader.index_of(entry.leaf()).is_ok_and(|index| index.is_some());
        if is_logged { Ok(()) } else { judged }
    }
}
