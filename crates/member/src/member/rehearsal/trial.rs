//! The execution of unproven batches on a [draft](super::draft) of the log and a copy of the registry.

use std::collections::BTreeMap;

use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Redaction, UnixMillis};
use jurat_pbft::{Batch, CommitProof, RequestDigest, Sequence, StateDigest};
use jurat_trust::Registry;
use serde::{Deserialize, Serialize};

use super::draft::{Draft, Overlay};
use crate::{CheckedEntry, Core, DecidedBatch, Keys, Ledger};
use jurat_codec::EntryBytes;
use jurat_council::state_digest;

/// Approximate memory for a batch without its signatures and entries, in bytes.
const BATCH_MEMORY: usize = 384;
/// Memory for a signature with its signer, in bytes.
const SIGNATURE_MEMORY: usize = 66;
/// Approximate memory for the digests of an entry, in bytes.
const ENTRY_MEMORY: usize = 192;
/// Maximum memory of any trial, in bytes. The records of its batches are smaller, and must fit one segment of the journal.
const MAX_TRIAL_MEMORY: usize = 1 << 30;

/// The reason for which a trial is given up.
pub(super) enum Failure {
    /// A batch can't be the decided one.
    Invalid,
    /// The batches need more memory than a trial may have.
    TooLarge,
}

/// A batch that a trial has executed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Rehearsed {
    pub(super) batch: Batch,
    pub(super) proof: CommitProof,
    /// Those of its new entries that were kept, each with the digest by which the batch names it.
    pub(super) entries: Vec<(Digest, EntryBytes)>,
}

/// The result of the batches so far.
#[derive(Debug)]
pub(super) struct Trial {
    draft: Draft,
    registry: Registry,
    stamp: Option<BatchStamp>,
    has_ended: bool,
    pub(super) batches: Vec<Rehearsed>,
    /// The stand-ins whose erasure is not proven, by their names. Only that decision ties the name by which a batch finds a
    /// stand-in to the leaf hash that enters the tree, so any batch could otherwise lead to the true root.
    pub(super) unproven: BTreeMap<Digest, Redaction>,
    /// Approximate memory for digests, proofs, stand-ins and the registry's growth, in bytes.
    needed_bytes: usize,
    /// Size of the entries that are kept only to save a second download, in bytes.
    spare_bytes: usize,
}

impl Trial {
    /// Returns the state at the end of the epoch, if the last batch has ended it.
    pub(super) fn final_state(&self) -> Option<StateDigest> {
        let (size, root) = self.draft.head();
        self.has_ended.then(|| state_digest(size, &root, &self.registry.digest()))
    }

    /// Settles the stand-ins whose decisions belong to this epoch. Returns false if one of them is false.
    pub(super) fn settle_erasures(&mut self) -> bool {
        let (size, _) = self.draft.head();
        let mut is_sound = true;
        self.unproven.retain(|_, stand_in| match stand_in.proving_leaf() {
            Some((index, _)) if !size.contains(index) => true,
            decision => {
                is_sound &= decision.is_some_and(|(index, hash)| self.draft.has_decision(index, &hash));
                false
            }
        });
        is_sound
    }
}

impl<L: Ledger> Core<L> {
    /// Begins a trial after the executed batches.
    pub(super) fn begin_trial(&self) -> Option<Trial> {
        Some(Trial {
            draft: Draft::after(&self.ledger)?,
            registry: self.registry.clone(),
            stamp: self.stamp,
            has_ended: false,
            batches: Vec::new(),
            unproven: BTreeMap::new(),
            needed_bytes: 0,
            spare_bytes: 0,
        })
    }

    /// Returns the memory that a trial may need, in bytes. Only a step shows how many entries its epoch has, and a link
    /// alone would let a liar fill every batch.
    fn trial_memory(&self) -> usize {
        let step = self.given_history().and_then(|given| given.steps().get(self.history.steps().len()));
        let Some(step) = step else { return self.limits.max_waiting_bytes };
        let times =
            |count: u64, bytes: usize| usize::try_from(count).unwrap_or(usize::MAX).saturating_mul(bytes);
        let batches = step.link.sequence().0.saturating_sub(self.replica.executed().0);
        let entries = step.size.value().saturating_sub(self.ledger.head().0.value());
        let digests = times(batches, self.batch_memory()).saturating_add(times(entries, ENTRY_MEMORY));
        self.limits.max_waiting_bytes.saturating_add(digests).min(MAX_TRIAL_MEMORY)
    }

    fn batch_memory(&self) -> usize {
        BATCH_MEMORY + SIGNATURE_MEMORY * self.replica.council().size()
    }

    /// Executes further batches in a trial. Nothing changes in this node.
    pub(super) fn continue_trial(
        &self,
        mut trial: Trial,
        batches: Vec<DecidedBatch>,
    ) -> Result<Trial, Failure> {
        let max_bytes = self.trial_memory();
        let mut core = Core::assemble(
            self.history.clone(),
            self.electorate.clone(),
            self.limits,
            &Keys { seed: self.rejoin.seed.clone() },
            self.replica.clone(),
            Overlay { base: &self.ledger, draft: trial.draft },
            trial.registry,
        );
        core.stamp = trial.stamp;

        for DecidedBatch { batch, proof, entries } in batches {
            let new = core.new_entries(&batch, &entries).ok_or(Failure::Invalid)?;
            // Honest members hold each batch to one costly operation, which bounds its records.
            if trial.has_ended || new.iter().filter(|entry| entry.is_costly()).count() > 1 {
                return Err(Failure::Invalid);
            }
            let mut kept = Vec::new();
            for entry in &new {
                let (name, bytes) = (*entry.leaf(), entry.bytes());
                // A stand-in is always kept, since its source may have no certified checkpoint that proves it.
                let is_kept = if let Some(stand_in) = Redaction::decode(&bytes.0) {
                    trial.unproven.insert(name, stand_in);
                    trial.needed_bytes += 2 * bytes.0.len();
                    true
                } else {
                    trial.spare_bytes = trial.spare_bytes.saturating_add(bytes.0.len() + ENTRY_MEMORY);
                    trial.spare_bytes <= self.limits.max_waiting_bytes
                };
                if is_kept {
                    kept.push((name, bytes.clone()));
                }
                if entry.is_operation() {
                    trial.needed_bytes += bytes.0.len();
                }
            }

            let size_before = core.ledger.head().0.value();
            trial.has_ended = !batch.is_null()
                && core.rehearse_batch(proof.sequence, &batch, new).ok_or(Failure::Invalid)?;
            let logged =
                usize::try_from(core.ledger.head().0.value() - size_before).map_err(|_| Failure::TooLarge)?;
            trial.needed_bytes += self.batch_memory() + ENTRY_MEMORY * logged.max(batch.requests.len());
            if trial.needed_bytes + core.ledger.draft.record_bytes() > max_bytes {
                return Err(Failure::TooLarge);
            }
            trial.batches.push(Rehearsed { batch, proof, entries: kept });
        }
        Ok(Trial { draft: core.ledger.draft, registry: core.registry, stamp: core.stamp, ..trial })
    }
}

impl Core<Overlay<'_>> {
    /// Returns the entries of a batch that are not logged yet, or `None` if one is missing or can't be read.
    fn new_entries(&mut self, batch: &Batch, entries: &[EntryBytes]) -> Option<Vec<CheckedEntry>> {
        let by_name: BTreeMap<Digest, &EntryBytes> =
            entries.iter().map(|entry| (name_of(entry), entry)).collect();
        let network = self.genesis().network();
        let mut new = Vec::new();
        for RequestDigest(name) in &batch.requests {
            if self.ledger.index_of(name).ok()?.is_none() {
                let bytes = EntryBytes::clone(by_name.get(name)?);
                new.push(CheckedEntry::assume_checked(*name, bytes, network, &mut self.attestors).ok()?);
            }
        }
        Some(new)
    }

    /// Applies a batch to the draft and the registry, as [`execute`](Core::execute) does. Returns true if the batch ends the
    /// epoch, and `None` if it can't be executed.
    fn rehearse_batch(&mut self, sequence: Sequence, batch: &Batch, new: Vec<CheckedEntry>) -> Option<bool> {
        // The registry keeps the revocations within the draft, and gets the earlier ones from the log.
        for key in new.iter().flat_map(CheckedEntry::signers) {
            if self.registry.may_be_unlisted(&key)
                && let Some(notice) = self.ledger.earlier_revocation(&key).ok()?
            {
                self.registry.recall(notice);
            }
        }

        let time = UnixMillis(batch.time.0.max(self.registry.time().0.saturating_add(1)));
        let logged = self.fold(sequence, time, new).logged;
        let ends_epoch = self.change_in(&logged).is_some();
        if !logged.is_empty() {
            let (epoch, registry) = (self.history.epoch().0, self.registry.digest());
            self.stamp = Some(BatchStamp { epoch, sequence: sequence.0, time, registry });
        }
        self.ledger.append(sequence.0, time, Vec::new(), logged).ok()?;
        self.effects.halt.is_none().then_some(ends_epoch)
    }
}

/// Returns the digest by which a batch names an entry.
fn name_of(entry: &EntryBytes) -> Digest {
    Redaction::decode(&entry.0).map_or_else(|| jurat_log::leaf_hash(&entry.0), |erased| erased.tombstone.name)
}
