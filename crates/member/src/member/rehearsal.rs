//! The rehearsal of an ended epoch's last batches, for a node that finds too few members to
//! [confirm](super::confirmation) them.
//!
//! The node downloads all batches up to the link from one source, and executes them on a draft of its log and a copy of its
//! registry. If that gives the state in the link, they are the decided ones, whoever sent them. So one honest source is
//! enough, as long as the batches fit into memory.

mod draft;

use std::collections::{BTreeMap, VecDeque};

use jurat_crypto::Digest;
use jurat_log::{BatchStamp, LeafIndex, UnixMillis, internal::Redaction};
use jurat_pbft::{Recipient, ReplicaId, RequestDigest, Sequence, StateDigest};

use self::draft::Draft;
use super::{Core, Keys};
use crate::{CheckedEntry, DecidedBatch, EntryBytes, Frame, Ledger, ProtocolVersion, state_digest};

/// Maximum size of the downloaded batches, in bytes.
const MAX_BYTES: usize = 128 << 20;
/// Approximate memory for a batch with its proof, and for each of its entries apart from the content, in bytes.
const BATCH_OVERHEAD: usize = 2048;
const ENTRY_OVERHEAD: usize = 256;
/// Maximum number of entries that come with a batch although it doesn't name them. Execution derives these, and a source
/// sends them if that saves it single reads.
const MAX_DERIVED: usize = 4096;
/// Maximum number of batches that are requested at once, and of proven ones that wait for their execution.
const RANGE: u64 = 32;
/// Number of timeouts within which the first source must respond. It doubles with each source that fails.
const PATIENCE: u64 = 2;
const MAX_DOUBLINGS: u32 = 4;
/// Maximum number of times that a request is repeated to a source which has answered earlier ones. A source drops the
/// requests that exceed its allowance, so a fast node would never finish if it began again each time.
const MAX_REPEATS: u32 = 3;
/// Number of timeouts between a download that was too large and the next one.
const BACKOFF: u64 = 32;

/// The state of a rehearsal.
#[derive(Debug, Default)]
pub(super) struct Rehearsal {
    stage: Stage,
    /// The source of the last download. Sources take turns.
    source: ReplicaId,
    failures: u32,
    /// Earliest time of the next download.
    retry_at: u64,
}

#[derive(Debug, Default)]
enum Stage {
    #[default]
    Idle,
    Downloading(Download),
    /// These batches lead to the link, and have not been passed to the replica yet.
    Proven(VecDeque<DecidedBatch>),
}

#[derive(Debug)]
struct Download {
    batches: VecDeque<DecidedBatch>,
    bytes: usize,
    /// The sequence of the next batch.
    next: Sequence,
    /// Time of the open request, if there is one.
    asked_at: Option<u64>,
    /// Number of times that the request for the next batch may still be repeated.
    repeats_left: u32,
}

impl Rehearsal {
    pub(super) const fn is_proven(&self) -> bool {
        matches!(self.stage, Stage::Proven(_))
    }

    fn fail(&mut self, retry_at: u64) {
        self.stage = Stage::Idle;
        self.failures = (self.failures + 1).min(MAX_DOUBLINGS);
        self.retry_at = retry_at;
    }
}

impl<L: Ledger> Core<L> {
    /// Takes the next step of a rehearsal, or begins one if the confirmations have stalled or can't suffice.
    pub(super) fn pursue_rehearsal(&mut self) {
        let Some(last) = self.replica.closing_link().map(jurat_pbft::EpochLink::sequence) else { return };
        let is_only_way = self.other_present_members() <= self.present_council().max_faulty();
        let Some(state) = &mut self.confirmation else { return };
        let has_stalled =
            is_only_way || self.now.elapsed >= state.progressed_at.saturating_add(self.limits.overdue);
        let mut rehearsal = std::mem::take(&mut state.rehearsal);

        match std::mem::take(&mut rehearsal.stage) {
            Stage::Idle if has_stalled && self.now.elapsed >= rehearsal.retry_at => {
                self.begin_download(&mut rehearsal, last);
            }
            Stage::Idle => {}
            Stage::Downloading(download) => self.continue_download(&mut rehearsal, download, last),
            proven @ Stage::Proven(_) => rehearsal.stage = proven,
        }
        if let Stage::Proven(batches) = &mut rehearsal.stage {
            self.pass_on_proven(rehearsal.source, batches);
        }
        if let Some(state) = &mut self.confirmation {
            state.rehearsal = rehearsal;
        }
    }

    /// Asks the next neighbour in turn that claims to have the whole epoch. It needn't be a member.
    fn begin_download(&mut self, rehearsal: &mut Rehearsal, last: Sequence) {
        let sources = self.heard.keys().copied().filter(|id| {
            self.replica.is_connected(*id)
                && self.version_of(*id) >= ProtocolVersion::COPIES
                && self.replica.status_of(*id).is_some_and(|status| status.executed >= last)
        });
        let Some(source) = sources.min_by_key(|id| (*id <= rehearsal.source, *id)) else { return };
        rehearsal.source = source;
        let next = self.replica.confirmed().next();
        self.continue_download(
            rehearsal,
            Download { batches: VecDeque::new(), bytes: 0, next, asked_at: None, repeats_left: 0 },
            last,
        );
    }

    fn continue_download(&mut self, rehearsal: &mut Rehearsal, mut download: Download, last: Sequence) {
        let (now, timeout) = (self.now.elapsed, self.limits.overdue);
        let confirmed = self.replica.confirmed();
        if confirmed >= download.next || confirmed >= last {
            // The members have confirmed more than this download has brought.
            return;
        }
        if download.bytes > MAX_BYTES {
            self.counters.overflowed_entries += 1;
            return rehearsal.fail(now.saturating_add(timeout.saturating_mul(BACKOFF)));
        }

        let patience = timeout.saturating_mul(PATIENCE << rehearsal.failures);
        if download.asked_at.take_if(|asked_at| now >= asked_at.saturating_add(patience)).is_some() {
            let Some(left) = download.repeats_left.checked_sub(1) else { return rehearsal.fail(now) };
            download.repeats_left = left;
        }
        match download.asked_at {
            None if download.next <= last => {
                let request = Frame::FetchBatches(download.next, last.min(download.next.plus(RANGE - 1)));
                self.effects.frames.push((Recipient::One(rehearsal.source), request));
                download.asked_at = Some(now);
            }
            // The draft begins where the confirmed batches end.
            None if self.replica.executed() == confirmed => {
                download.batches.retain(|decided| decided.proof.sequence > confirmed);
                let certified = self.replica.closing_link().map(|link| link.certificate.checkpoint.state);
                if self.rehearse(download.batches.make_contiguous()) == certified {
                    rehearsal.stage = Stage::Proven(download.batches);
                } else {
                    self.counters.bad_entries += 1;
                    rehearsal.fail(now.saturating_add(timeout));
                }
                return;
            }
            Some(_) | None => {}
        }
        rehearsal.stage = Stage::Downloading(download);
    }

    /// Adds batches to the download if they are the response to its request. Otherwise returns them.
    pub(super) fn take_for_rehearsal(
        &mut self,
        from: ReplicaId,
        batches: Vec<DecidedBatch>,
    ) -> Option<Vec<DecidedBatch>> {
        let (Some(state), Some(link)) = (&mut self.confirmation, self.replica.closing_link()) else {
            return Some(batches);
        };
        let rehearsal = &mut state.rehearsal;
        let Stage::Downloading(download) = &mut rehearsal.stage else { return Some(batches) };
        let is_next = batches.first().is_some_and(|first| first.proof.sequence == download.next);
        if from != rehearsal.source || !is_next || download.asked_at.take().is_none() {
            return Some(batches);
        }

        let max_requests = self.limits.consensus.max_batch_requests;
        for (decided, _) in batches.into_iter().zip(0..RANGE) {
            let DecidedBatch { batch, proof, entries } = &decided;
            // This node will serve the proofs to others.
            let is_valid = proof.sequence == download.next
                && proof.sequence <= link.sequence()
                && (batch.is_null() || batch.is_well_formed(max_requests))
                && entries.len() <= batch.requests.len() + MAX_DERIVED
                && batch.digest() == proof.batch
                && proof.verify(self.replica.council()).is_ok();
            if !is_valid {
                self.counters.bad_entries += 1;
                rehearsal.fail(self.now.elapsed.saturating_add(self.limits.overdue));
                break;
            }
            let content: usize = entries.iter().map(|entry| entry.0.len()).sum();
            download.bytes +=
                BATCH_OVERHEAD + ENTRY_OVERHEAD * batch.requests.len().max(entries.len()) + content;
            download.next = download.next.next();
            download.repeats_left = MAX_REPEATS;
            download.batches.push_back(decided);
        }
        None
    }

    /// Confirms the next proven batches, and passes them to the replica.
    fn pass_on_proven(&mut self, source: ReplicaId, batches: &mut VecDeque<DecidedBatch>) {
        let reach = self.replica.executed().plus(RANGE.min(self.limits.consensus.window));
        while let Some(decided) = batches.pop_front_if(|decided| decided.proof.sequence <= reach) {
            // A decision from before the link may have been delivered meanwhile.
            if decided.proof.sequence == self.replica.confirmed().next() {
                self.replica.confirm(decided.proof.batch);
                self.take_batch(source, decided);
            }
        }
    }

    /// Returns the state to which the next batches lead, if they are complete and end the epoch. Nothing changes here.
    fn rehearse(&self, batches: &[DecidedBatch]) -> Option<StateDigest> {
        let mut core = Core::assemble(
            self.history.clone(),
            self.electorate.clone(),
            self.limits,
            &Keys { seed: self.rejoin.seed.clone() },
            self.replica.clone(),
            Draft::on(&self.ledger)?,
            self.registry.clone(),
        );
        core.stamp = self.stamp;

        let mut has_ended = false;
        for decided in batches {
            if has_ended {
                return None;
            }
            has_ended = core.rehearse_batch(decided)?;
        }
        let (size, root) = core.ledger.head();
        let mut entries = batches.iter().flat_map(|decided| &decided.entries);
        let is_sound = has_ended && entries.all(|entry| !core.is_unproven_stand_in(entry));
        is_sound.then(|| state_digest(size, &root, &core.registry.digest()))
    }
}

impl Core<Draft<'_>> {
    /// Returns true for a stand-in whose erasure the draft doesn't have. Only that decision ties the name by which a batch
    /// finds the stand-in to the leaf hash that enters the tree, so any batch could otherwise lead to the true root.
    fn is_unproven_stand_in(&self, entry: &EntryBytes) -> bool {
        let is_logged = |(index, hash): (LeafIndex, Digest)| {
            self.ledger.item(index).is_ok_and(|decision| jurat_log::leaf_hash(&decision.0) == hash)
        };
        Redaction::decode(&entry.0).is_some_and(|stand_in| !stand_in.proving_leaf().is_some_and(is_logged))
    }

    /// Applies a batch to the draft and the registry, as [`execute`](Core::execute) does. Returns true if the batch ends the
    /// epoch, and `None` if it can't be executed.
    fn rehearse_batch(&mut self, decided: &DecidedBatch) -> Option<bool> {
        let DecidedBatch { batch, proof, entries } = decided;
        if batch.is_null() {
            return Some(false);
        }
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
        // The registry keeps the revocations within the draft, and gets the earlier ones from the log.
        for key in new.iter().flat_map(CheckedEntry::signers) {
            if self.registry.may_be_unlisted(&key)
                && let Some(notice) = self.ledger.earlier_revocation(&key).ok()?
            {
                self.registry.recall(notice);
            }
        }

        let time = UnixMillis(batch.time.0.max(self.registry.time().0.saturating_add(1)));
        let logged = self.fold(proof.sequence, time, new).logged;
        let ends_epoch = self.change_in(&logged).is_some();
        if !logged.is_empty() {
            let (epoch, registry) = (self.history.epoch().0, self.registry.digest());
            self.stamp = Some(BatchStamp { epoch, sequence: proof.sequence.0, time, registry });
        }
        self.ledger.append(proof.sequence.0, time, Vec::new(), logged).ok()?;
        self.effects.halt.is_none().then_some(ends_epoch)
    }
}

/// Returns the digest by which a batch names an entry.
fn name_of(entry: &EntryBytes) -> Digest {
    Redaction::decode(&entry.0).map_or_else(|| jurat_log::leaf_hash(&entry.0), |erased| erased.tombstone.name)
}
