//! The standing of a content whose entries a node doesn't show, judged by the receipts at hand.
//!
//! An honest node that has pruned its log looks like one that hides a withdrawn statement. But the subject map outlasts
//! pruning, and a receipt has the statement whose withdrawal it would list.

use std::collections::BTreeSet;

use jurat_log::{Attestation, validate_attestation, withdrawal_subject};
use jurat_verify::{
    rules::{Need, WithdrawalStatus, manifest},
    source::EntryList,
};

use super::{NodeAnswer, NodeLog, Plain, suspects::Suspects};
use crate::{Digest, Failure, Vkey, changes::Entry, place};

/// A file or a manifest with its receipts.
pub(crate) struct Held<'a> {
    pub(crate) digest: Digest,
    pub(crate) receipts: Vec<&'a Entry>,
    /// The entry of the signer's last manifest, if that lists it. An older withdrawal was overruled then.
    pub(crate) listed_by: Option<u64>,
    /// True if no request may name it, unless the log has a claim to withdraw one of its statements.
    pub(crate) is_unnamed: bool,
}

impl Held<'_> {
    fn statements(&self) -> impl Iterator<Item = &Attestation> {
        self.receipts.iter().map(|it| &it.attestation)
    }

    /// Returns the entry after which a withdrawal matters.
    fn since(&self) -> u64 {
        self.listed_by.or_else(|| self.receipts.iter().map(|it| it.index).min()).unwrap_or(0)
    }
}

impl NodeLog {
    /// Returns the contents that a new statement is proven not to revive.
    pub(crate) fn cleared(
        &self,
        all: &[Held<'_>],
        signer: &Vkey,
    ) -> Result<NodeAnswer<BTreeSet<Digest>>, Failure> {
        self.check_age()?;
        self.lookup.lag().map_or(Ok(()), Err)?;
        let mut starts: Vec<_> = all.iter().filter(|it| it.is_unnamed).map(Held::since).collect();
        starts.sort_unstable();
        let start = starts.get(starts.partition_point(|start| self.has_pruned(*start))).copied();
        let mut suspects = Suspects::starting_at(start.unwrap_or(0));
        if start.is_some() {
            suspects.catch_up(&self.lookup, usize::MAX)?;
        }

        let mut cleared = BTreeSet::new();
        for some in all.chunks(Need::ENTRIES_AT_ONCE) {
            self.prefetch_withdrawals(some.iter().filter(|it| !it.is_unnamed).flat_map(Held::statements));
            for held in
                some.iter().filter(|it| !it.is_unnamed || start.is_some_and(|start| start <= it.since()))
            {
                let mut last = None;
                for statement in
                    held.statements().filter(|it| !held.is_unnamed || suspects.include_statement(it))
                {
                    last = last.max(self.possible_withdrawal(statement)?);
                }
                let is_cleared = match held.listed_by {
                    Some(manifest) => last.is_none_or(|withdrawal| withdrawal < manifest),
                    None => last.is_none() && held.receipts.iter().any(|it| self.vouches(it, signer)),
                };
                cleared.extend(is_cleared.then_some(held.digest));
            }
        }
        Ok(NodeAnswer { is_final: all.iter().all(|it| cleared.contains(&it.digest)), value: cleared })
    }

    /// Returns the entry that has withdrawn a statement, or the last that may have.
    fn possible_withdrawal(&self, statement: &Attestation) -> Result<Option<u64>, Failure> {
        let withdrawal = self.lookup.withdrawal(statement);
        match withdrawal.status {
            WithdrawalStatus::Withdrawn => Ok(Some(withdrawal.index.unwrap_or(u64::MAX))),
            WithdrawalStatus::NotWithdrawn if !withdrawal.is_hearsay => Ok(None),
            WithdrawalStatus::NotWithdrawn | WithdrawalStatus::Unknown => {
                let EntryList { indexes, shortfall } = self.list(&withdrawal_subject(statement), None)?;
                Ok(if shortfall.is_some() { Some(u64::MAX) } else { indexes.into_iter().max() })
            }
        }
    }

    /// Returns true if a key's author has vouched in this log by a receipt. The author's withdrawal would spare any other.
    fn vouches(&self, Entry { receipt, attestation, .. }: &Entry, signer: &Vkey) -> bool {
        let key = attestation.attestor().key();
        let is_manifest = || {
            validate_attestation(attestation).is_ok_and(|it| it.predicate_type() == manifest::PREDICATE_TYPE)
        };
        let is_endorsed = |note| self.anchor.as_ref().is_some_and(|anchor| anchor.endorse(&note).is_ok());
        (Plain::of(attestation).is_some() || is_manifest())
            && (key == signer.key() || self.are_colleagues(signer, key) == Ok(true))
            && place::checkpoint_at(receipt).is_some_and(is_endorsed)
    }
}
