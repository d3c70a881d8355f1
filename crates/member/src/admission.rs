//! The rule for who may write. It reads only executed state, so members agree once they have executed the same batches.
//!
//! A refused entry is never ordered, so nothing here is certified. `docs/internals/admission.md` derives the bounds.

mod denial;
mod policy;
mod writing;

use std::collections::{BTreeMap, BTreeSet};

use jurat_codec as codec;
use jurat_crypto::Digest;
use jurat_log::SearchTerm;
use jurat_trust::{
    CheckedOperation, MILLIS_PER_DAY, OrderedTime, Registry, WriterMode, envelope_mark,
    quota::{QuotaAccount, QuotaAccounts},
    revocation_mark,
};
use serde::{Deserialize, Serialize};

pub use denial::Denial;
use jurat_codec::EntryBytes;
pub use policy::{AdmissionPolicy, Screened};
pub(crate) use writing::Writing;
use writing::{Envelope, Naming, signer_of};

/// Maximum number of entries about one file that are compared with an envelope. The index finds copies by their marks,
/// but an index that was built after an erasure lacks the mark of that entry.
const MAX_COMPARED: usize = 16;

/// Returns the log's first entries with a search term, up to a limit. The payloads of attestations may be cut off.
pub type Search<'a> = &'a dyn Fn(SearchTerm, usize) -> Vec<EntryBytes>;

/// The bytes that each payer has added to the log on one day of batch time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Usage {
    /// Time of the last batch that began a day or changed the registry.
    pub(crate) as_of: OrderedTime,
    pub(crate) bytes: BTreeMap<QuotaAccount, u64>,
    /// The bytes of records of standing. They are stored after the rest, and earlier programs stored none.
    #[serde(skip)]
    pub(crate) records: BTreeMap<QuotaAccount, u64>,
}

impl Usage {
    pub(crate) fn encode(&self) -> Vec<u8> {
        if self.records.is_empty() { codec::encode(self) } else { codec::encode(&(self, &self.records)) }
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, codec::DecodeError> {
        let with_records = codec::decode(bytes).map(|(usage, records)| Self { records, ..usage });
        with_records.or_else(|_| codec::decode(bytes))
    }
}

/// The terms of admission after some batch.
#[derive(Debug)]
pub(crate) struct Terms {
    pub(crate) payers: QuotaAccounts,
    /// The accounts whose entries are not ordered for the rest of the day.
    pub(crate) spent: BTreeSet<QuotaAccount>,
}

/// The state that an entry is judged against, besides the terms.
#[derive(Clone, Copy)]
pub(crate) struct Records<'a> {
    pub(crate) registry: &'a Registry,
    pub(crate) search: Search<'a>,
    /// Returns true if another entry with this [original](Charge::original) is ahead of the judged one.
    pub(crate) has_rival: &'a dyn Fn(&Digest) -> bool,
}

impl Records<'_> {
    fn has_mark(&self, mark: Digest) -> bool {
        !(self.search)(SearchTerm::Attestor(mark), 1).is_empty()
    }
}

/// The payer of an entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Charge {
    /// The payer; `None` if the entry always gets through.
    pub(crate) payer: Option<QuotaAccount>,
    /// The mark that all variants of the entry share, if only the first of them has this payer.
    pub(crate) original: Option<Digest>,
    /// True if the entry is a known writer's envelope under another name.
    pub(crate) is_copy: bool,
    pub(crate) scope: QuotaScope,
}

/// The part of a payer's use that keeps a client's entry out once it fills the allowance. Members don't check this of
/// each other.
#[derive(Clone, Copy, Debug)]
pub(crate) enum QuotaScope {
    /// The entry is a key's first revocation.
    Nothing,
    /// The entry is the business of known admins, which the records of a long chain must not lock out.
    Entries,
    EntriesAndRecords,
}

impl Charge {
    pub(crate) const FREE: Self =
        Self { payer: None, original: None, is_copy: false, scope: QuotaScope::EntriesAndRecords };
    const COPY: Self = Self { is_copy: true, ..Self::to(QuotaAccount::Strangers) };

    const fn to(payer: QuotaAccount) -> Self {
        Self { payer: Some(payer), ..Self::FREE }
    }
}

impl Terms {
    pub(crate) fn is_open(&self) -> bool {
        self.payers.policy.mode == WriterMode::Open
    }

    /// Returns the next midnight in UTC, in milliseconds since the Unix epoch.
    pub(crate) const fn end_of_day(&self) -> u64 {
        (self.payers.as_of.0 / MILLIS_PER_DAY + 1).saturating_mul(MILLIS_PER_DAY)
    }

    /// Finds the payer of an entry.
    pub(crate) fn charge(&self, writing: &Writing<'_>, records: Records<'_>) -> Charge {
        match writing {
            Writing::Attestation(envelope) => self.charge_attestation(envelope, records),
            Writing::Operation(operation) => self.charge_operation(operation, records),
            Writing::Commitment => Charge::to(QuotaAccount::Commitments),
            Writing::ByCouncil => Charge::FREE,
        }
    }

    fn charge_attestation(&self, envelope: &Envelope<'_>, records: Records<'_>) -> Charge {
        let payer = self.payers.of_key(records.registry, &envelope.key);
        if payer == QuotaAccount::Strangers {
            return Charge::to(payer);
        }

        match envelope.naming() {
            Naming::Signed => Charge::to(payer),
            Naming::Contradicted => Charge::COPY,
            // No search finds an entry that is logged as refused, so its copies would never end.
            Naming::Unsigned if envelope.is_unfindable => Charge::COPY,
            Naming::Unsigned => {
                let original = envelope_mark(envelope.signature);
                if (records.has_rival)(&original)
                    || records.has_mark(original)
                    || envelope
                        .about_same_file(records.search)
                        .iter()
                        .any(|logged| envelope.may_repeat(logged))
                {
                    return Charge::COPY;
                }
                Charge { original: Some(original), ..Charge::to(payer) }
            }
        }
    }

    /// Finds the payer of any operation but a key's revocation of itself.
    fn charge_federation(&self, operation: &CheckedOperation, registry: &Registry) -> Charge {
        let payer = self.payers.of_operation(registry, operation);
        let scope = if payer == QuotaAccount::Guests || self.payers.is_first_revocation(registry, operation) {
            QuotaScope::Nothing
        } else if matches!(payer, QuotaAccount::Admins(_)) && !operation.operation().act.is_chain_revocation()
        {
            QuotaScope::Entries
        } else {
            QuotaScope::EntriesAndRecords
        };
        Charge { scope, ..Charge::to(payer) }
    }

    fn charge_operation(&self, operation: &CheckedOperation, records: Records<'_>) -> Charge {
        let Some((key, _)) = operation.operation().as_self_revocation() else {
            return self.charge_federation(operation, records.registry);
        };

        let original = revocation_mark(&key.into());
        let has_attested = || {
            let term = operation.operation().revoked_attestor().map(SearchTerm::Attestor);
            let found = term.map_or_default(|term| (records.search)(term, 1));
            found.iter().any(|logged| signer_of(logged) == Some(key.into()))
        };
        if !(records.has_rival)(&original)
            && self.payers.is_free_revocation(records.registry, operation, || {
                let most = 1 + usize::from(records.registry.may_revoke_again(operation.operation()));
                has_attested() && (records.search)(SearchTerm::Attestor(original), most).len() < most
            })
        {
            return Charge { original: Some(original), ..Charge::FREE };
        }
        Charge::to(QuotaAccount::Strangers)
    }

    /// Checks everything about an entry except how much of its allowance is left.
    pub(crate) fn permit(&self, writing: &Writing<'_>, charge: Charge) -> Result<(), Denial> {
        let Some(payer) = charge.payer.filter(|_| !self.is_open()) else { return Ok(()) };
        let has_allowance = self.payers.allowance(payer) > 0;
        if payer != QuotaAccount::Strangers {
            return if has_allowance { Ok(()) } else { Err(Denial::AboveAllowance) };
        }

        match writing {
            _ if has_allowance && (self.payers.policy.free_text || writing.is_bare()) => Ok(()),
            _ if charge.is_copy => Err(Denial::Renamed),
            Writing::Operation(_) => Err(Denial::UnknownFederation),
            _ if has_allowance => Err(Denial::FreeText),
            _ => Err(Denial::UnknownKey),
        }
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::check_with;

    use super::*;

    #[test]
    fn usage() {
        let usage = Usage {
            as_of: OrderedTime(1),
            bytes: [(QuotaAccount::Federation(2), 3)].into(),
            records: [].into(),
        };
        let with_records = Usage { records: [(QuotaAccount::Admins(4), 5)].into(), ..usage.clone() };
        check_with("usage", &[usage, with_records], Usage::encode, |bytes| Usage::decode(bytes).ok());
    }
}
