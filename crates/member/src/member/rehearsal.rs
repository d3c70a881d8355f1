//! The rehearsal of an ended epoch's last batches, for a node that finds too few members to
//! [confirm](super::confirmation) them.
//!
//! The node downloads all batches up to the link from one source, and executes them in a [trial]. If that gives the state in
//! the link, they have the decided entries, whoever sent them. So one honest source is enough.

mod draft;
mod proven;
mod trial;

use std::collections::BTreeSet;

use jurat_crypto::Digest;
use jurat_log::Redaction;
use jurat_pbft::{Checkpoint, EpochLink, Recipient, ReplicaId, Sequence};

pub use self::proven::JournaledBatch;
pub(crate) use self::proven::ProvenBatches;
use self::trial::{Failure, Trial};
use super::{Core, entries::FETCH_LIMIT};
use crate::{DecidedBatch, Frame, Ledger, ledger::MAX_DERIVED_ENTRIES};
use jurat_codec::EntryBytes;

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
    download: Option<Box<Download>>,
    /// The source of the last download. Sources take turns.
    source: ReplicaId,
    failures: u32,
    /// Earliest time of the next download.
    retry_at: u64,
    /// The sources whose batches were false or too large.
    refused: BTreeSet<ReplicaId>,
}

/// The progress of a node that downloads the rest of an ended epoch from one neighbour, to check it as a whole.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RehearsalProgress {
    /// The neighbour.
    pub source: ReplicaId,
    /// Number of batches that it has sent.
    pub downloaded: u64,
    /// Number of batches that the node lacks of the epoch.
    pub batches: u64,
}

#[derive(Debug)]
struct Download {
    /// The last sequence that was executed when the trial began.
    after: Sequence,
    /// The end of the epoch, to which the trial must lead.
    end: Checkpoint,
    trial: Trial,
    /// Time of the open request, if there is one.
    asked_at: Option<u64>,
    /// Number of times that the open request may still be repeated.
    repeats_left: u32,
    /// True if a checkpoint of the present council has proven one of the stand-ins.
    has_later_erasure: bool,
}

impl Download {
    /// The sequence of the next batch.
    fn next(&self) -> Sequence {
        self.trial.batches.last().map_or(self.after, |last| last.proof.sequence).next()
    }
}

impl Rehearsal {
    /// Returns true if the rehearsal needs the proof that the entry with this name was erased.
    pub(super) fn lacks_erasure(&self, name: &Digest) -> bool {
        self.download.as_ref().is_some_and(|download| download.trial.unproven.contains_key(name))
    }

    /// Records a stand-in whose erasure a certified checkpoint has proven.
    pub(super) fn note_erasure(&mut self, name: &Digest, stand_in: &EntryBytes) {
        if let Some(download) = &mut self.download
            && download.trial.unproven.get(name) == Redaction::decode(&stand_in.0).as_ref()
            && download.trial.unproven.remove(name).is_some()
        {
            download.has_later_erasure = true;
            download.asked_at = None;
            download.repeats_left = MAX_REPEATS;
        }
    }

    fn fail(&mut self, retry_at: u64) {
        self.download = None;
        self.failures = (self.failures + 1).min(MAX_DOUBLINGS);
        self.retry_at = retry_at;
    }
}

impl<L: Ledger> Core<L> {
    /// Returns the progress of a rehearsal that is worth waiting for: its source has sent batches, and never any that were
    /// refused. A restart would discard the download.
    #[must_use]
    pub fn rehearsal(&self) -> Option<RehearsalProgress> {
        let Rehearsal { download, source, refused, .. } = &self.confirmation.as_ref()?.rehearsal;
        let download = download.as_ref()?;
        let downloaded = download.trial.batches.len() as u64;
        let batches = self.replica.closing_link()?.sequence().0.saturating_sub(download.after.0);
        (downloaded > 0 && !refused.contains(source)).then_some(RehearsalProgress {
            source: *source,
            downloaded,
            batches,
        })
    }

    /// Takes the next step of a rehearsal, or begins one if the confirmations have stalled or can't suffice.
    pub(super) fn pursue_rehearsal(&mut self) {
        let Some(last) = self.replica.closing_link().map(EpochLink::sequence) else { return };
        let is_only_way = self.other_present_members() <= self.present_council().max_faulty();
        let Some(state) = &mut self.confirmation else { return };
        let has_stalled =
            is_only_way || self.now.elapsed >= state.progressed_at.saturating_add(self.limits.overdue);
        let mut rehearsal = std::mem::take(&mut state.rehearsal);

        if let Some(download) = rehearsal.download.take() {
            self.continue_download(&mut rehearsal, download, last);
        } else if has_stalled && self.now.elapsed >= rehearsal.retry_at && !self.is_rehearsed() {
            self.begin_download(&mut rehearsal, last);
        }
        if let Some(state) = &mut self.confirmation {
            state.rehearsal = rehearsal;
        }
    }

    /// Returns true if a source's word is the best that this node may ever get.
    ///
    /// The link doesn't fix the division of the entries into batches, nor most of their times, so old keys can forge those.
    /// But if an honest quorum has at most f members who can confirm, then quorum - f of its members are the source or are
    /// unable to. The f faulty members alone can't feign that. A member that is down doesn't count, since cutting a link
    /// would then be enough.
    fn is_last_resort(&self, source: ReplicaId, last: Sequence) -> bool {
        let present = self.present_council();
        let is_unable = |id: ReplicaId| {
            let is_behind = self.replica.status_of(id).is_some_and(|status| status.executed < last);
            !self.is_present_member(id) || (self.replica.is_connected(id) && is_behind)
        };
        let count = present.members().filter(|id| *id == source || is_unable(*id)).count();
        count + present.max_faulty() >= present.quorum()
    }

    /// Returns true if a download is as good as a new one, after this node has learned more about later councils. Their
    /// members may be able to confirm the batches, and the council that has proven an erasure may be retired.
    pub(super) fn may_continue(&self, rehearsal: &Rehearsal) -> bool {
        rehearsal.download.as_ref().is_some_and(|download| {
            self.known_end() == Some(download.end)
                && !download.has_later_erasure
                && self.is_last_resort(rehearsal.source, download.end.sequence)
        })
    }

    /// Asks the next neighbour in turn that claims to have the whole epoch. It needn't be a member.
    fn begin_download(&mut self, rehearsal: &mut Rehearsal, last: Sequence) {
        let after = self.replica.executed();
        if after < self.replica.confirmed() || after >= last {
            return;
        }
        let sources = self.heard.keys().copied().filter(|id| {
            self.replica.is_connected(*id)
                && self.replica.status_of(*id).is_some_and(|status| status.executed >= last)
                && self.is_last_resort(*id, last)
        });
        let Some(source) = sources.min_by_key(|id| (*id <= rehearsal.source, *id)) else { return };
        rehearsal.source = source;
        let Some((trial, end)) = self.begin_trial().zip(self.known_end()) else {
            return rehearsal.fail(self.now.elapsed.saturating_add(self.limits.overdue));
        };
        let download =
            Download { after, end, trial, asked_at: None, repeats_left: 0, has_later_erasure: false };
        self.continue_download(rehearsal, Box::new(download), last);
    }

    /// Requests the next batches, and after the last one the proofs of the erasures that later epochs have decided.
    fn continue_download(&mut self, rehearsal: &mut Rehearsal, mut download: Box<Download>, last: Sequence) {
        if self.replica.confirmed() != download.after {
            // The members confirm batches again, and the trial doesn't continue those.
            return;
        }
        let next = download.next();
        if next > last && download.trial.unproven.is_empty() {
            let relies_on = download.has_later_erasure.then(|| *self.present_council().digest());
            return self.keep_rehearsed(download.trial.batches, relies_on);
        }

        let now = self.now.elapsed;
        let patience = self.limits.overdue.saturating_mul(PATIENCE << rehearsal.failures);
        if download.asked_at.take_if(|asked_at| now >= asked_at.saturating_add(patience)).is_some() {
            let Some(left) = download.repeats_left.checked_sub(1) else { return rehearsal.fail(now) };
            download.repeats_left = left;
        }
        if download.asked_at.is_none() {
            let request = if next <= last {
                Frame::FetchBatches(next, last.min(next.plus(RANGE - 1)))
            } else {
                Frame::FetchEntries(download.trial.unproven.keys().copied().take(FETCH_LIMIT).collect())
            };
            self.effects.frames.push((Recipient::One(rehearsal.source), request));
            download.asked_at = Some(now);
        }
        rehearsal.download = Some(download);
    }

    /// Adds batches to the download if they are the response to its request. Otherwise returns them.
    pub(super) fn take_for_rehearsal(
        &mut self,
        from: ReplicaId,
        batches: Vec<DecidedBatch>,
    ) -> Option<Vec<DecidedBatch>> {
        let confirmed = self.replica.confirmed();
        let Some(state) = self.confirmation() else { return Some(batches) };
        let is_response = matches!(&state.rehearsal.download, Some(download)
            if download.after == confirmed
                && from == state.rehearsal.source
                && batches.first().is_some_and(|first| first.proof.sequence == download.next()));
        if !is_response {
            return Some(batches);
        }

        let mut rehearsal = std::mem::take(&mut state.rehearsal);
        if let Some(download) = rehearsal.download.take() {
            let (now, timeout) = (self.now.elapsed, self.limits.overdue);
            match self.extend_download(*download, batches) {
                Ok(download) => rehearsal.download = Some(Box::new(download)),
                Err(Failure::TooLarge) => {
                    self.counters.overflowed_entries += 1;
                    rehearsal.fail(now.saturating_add(timeout.saturating_mul(BACKOFF)));
                }
                Err(Failure::Invalid) => {
                    self.counters.bad_entries += 1;
                    rehearsal.fail(now.saturating_add(timeout));
                }
            }
            rehearsal.refused.extend(rehearsal.download.is_none().then_some(from));
        }
        if let Some(state) = &mut self.confirmation {
            state.rehearsal = rehearsal;
        }
        None
    }

    /// Executes a response in the trial. Its last batch must lead to the link.
    fn extend_download(&self, download: Download, batches: Vec<DecidedBatch>) -> Result<Download, Failure> {
        let end = self.replica.closing_link().ok_or(Failure::Invalid)?.certificate.checkpoint;
        let max_requests = self.limits.consensus.max_batch_requests;
        let mut next = download.next();
        let mut valid = Vec::new();
        for (decided, _) in batches.into_iter().zip(0..RANGE) {
            let DecidedBatch { batch, proof, entries } = &decided;
            // This node will serve the proofs to others.
            let is_valid = proof.sequence == next
                && proof.sequence <= end.sequence
                && (batch.is_null() || batch.is_well_formed(max_requests))
                && entries.len() <= batch.requests.len() + MAX_DERIVED_ENTRIES
                && batch.digest() == proof.batch
                && proof.verify(self.replica.council()).is_ok();
            if !is_valid {
                return Err(Failure::Invalid);
            }
            next = next.next();
            valid.push(decided);
        }

        let mut trial = self.continue_trial(download.trial, valid)?;
        if next > end.sequence && !(trial.final_state() == Some(end.state) && trial.settle_erasures()) {
            return Err(Failure::Invalid);
        }
        Ok(Download { trial, asked_at: None, repeats_left: MAX_REPEATS, ..download })
    }
}
