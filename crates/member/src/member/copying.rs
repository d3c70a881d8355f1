//! Catching up from far behind: decided batches are copied together with their entries, from several members
//! at once.
//!
//! The replica decides which ranges to request from which member, as it does for decisions without entries. A
//! node that is only slightly behind requests only the decisions, because it already has most entries. So does
//! one that has reached the batches whose entries the members have sent it: with every entry arriving twice, it would
//! never catch up on a line that is half full.

use std::collections::BTreeSet;

use jurat_crypto::Digest;
use jurat_log::StandingEntry;
use jurat_pbft::{Input, Message, ProvenBatch, Recipient, ReplicaId, RequestDigest, Sequence, Serve};

use super::{Core, entries::FETCH_ANSWER_BYTES};
use crate::LedgerError;
use crate::{DecidedBatch, Frame, Ledger, Sealed, pool::Account};
use jurat_codec::EntryBytes;

/// Number of sequences behind a member above which a node requests the entries too.
pub(super) const FAR: u64 = 32;
/// Size of the entries in one answer, in bytes, above which no further batch is added.
const ANSWER_BYTES: usize = 1 << 20;
/// Maximum size of the entries sent with one batch, in bytes. Honest primaries propose smaller batches.
const BATCH_BYTES: usize = 8 << 20;

impl<L: Ledger> Core<L> {
    /// Returns false while the council may have batches that this node lacks, so that its refusals may be outdated. The
    /// usual lag of a member that votes doesn't count.
    pub const fn is_current(&self) -> bool {
        self.is_current
    }

    /// Returns the lowest sequence that no member of some quorum with this node has passed, once enough have reported.
    /// Every decision has an honest voter among them, which a single report that is low or false can't hide.
    fn reported_by_quorum(&self) -> Option<Sequence> {
        // A member's status precedes its answer to the roll call, so neither is from an earlier link.
        let council = self.replica.council();
        let reports = council.members().filter_map(|id| Some(self.survivor(id)?.executed));
        let mut reports: Vec<_> = reports.chain([Sequence(0)]).collect();
        reports.sort_unstable();
        reports.get(council.quorum() - 1).copied()
    }

    /// Returns the sequence that this node has to reach, as far as it knows, or `None` while it is current.
    pub fn goal(&self) -> Option<Sequence> {
        (!self.is_current).then(|| {
            let reported = self.replica.reached().max(self.reported_by_quorum().unwrap_or(Sequence(0)));
            reported.max(self.present_council().base())
        })
    }

    /// Returns true if a known step proves that this node lacks batches, or if f + 1 members report such batches. Unlike
    /// the [goal](Self::goal), liars can't feign that.
    pub fn is_surely_behind(&self) -> bool {
        self.is_behind_step() || (!self.is_current && self.replica.reached() > self.replica.executed())
    }

    /// A node is current from the moment at which it has all that a quorum reports, until it has to fetch decisions or
    /// its links change.
    pub(super) fn review_currency(&mut self) {
        if self.is_current {
            // The line may be another by the time that this node is behind again.
            if !self.replica.is_following() {
                self.pace.expire(self.now.elapsed);
                self.share_pace();
            }
            self.is_current = !self.is_catching_up();
            return;
        }
        let has = |reported: Sequence| reported.max(self.replica.reached()) <= self.replica.executed();
        self.is_current = self.reported_by_quorum().is_some_and(has) && !self.is_catching_up();
    }

    /// Tells the replica how long copies have recently taken.
    fn share_pace(&mut self) {
        self.replica.expect_answers_within(self.pace.slow_answer(self.replica.council().max_faulty()));
    }

    /// Returns true while this node lacks so much of the log that it can't tell what the log contains.
    pub fn is_copying(&self) -> bool {
        let is_far = self.replica.reached() > self.replica.executed().plus(FAR);
        // A voting member that falls behind under load keeps answering.
        if self.replica.is_following() {
            is_far || !self.has_caught_up
        } else {
            is_far && !self.has_caught_up
        }
    }

    /// Notes the first moment at which this node has all that its neighbours have reported.
    pub(super) fn note_progress(&mut self) {
        if self.has_caught_up || self.is_behind_step() {
            return;
        }
        let reported: Vec<_> =
            self.roll.answers.keys().filter_map(|id| Some(self.survivor(*id)?.executed)).collect();
        // The first neighbour may be behind too, or lie.
        let needed = self.replica.council().max_faulty() + 1;
        self.has_caught_up =
            reported.len() >= needed && reported.iter().all(|executed| *executed <= self.replica.executed());
    }

    /// Requests the entries together with the decisions if this node is far behind.
    pub(super) fn with_entries(&mut self, (to, frame): (Recipient, Frame)) -> (Recipient, Frame) {
        let (Recipient::One(member), &Frame::Consensus(Message::FetchDecided(first, last))) = (to, &frame)
        else {
            return (to, frame);
        };
        let Some(last) = self.last_to_copy(member, first, last) else { return (to, frame) };
        let batches = self.pace.ask(member, self.now.elapsed);
        (to, Frame::FetchBatches(first, last.min(first.plus(batches - 1))))
    }

    /// Returns the end of the part of a range whose entries this node probably lacks, or `None` if it needs only decisions.
    fn last_to_copy(&mut self, member: ReplicaId, first: Sequence, last: Sequence) -> Option<Sequence> {
        let gap_end = self.end_of_gap();
        // Members' gaps end at slightly different batches, so a missing entry near there says nothing about later ones.
        if let Some(end) = gap_end.filter(|end| self.replica.executed() < end.plus(FAR)) {
            self.pooled_from = Some(self.pooled_from.map_or(end.next(), |pooled| pooled.min(end.next())));
        }

        let is_in_gap = gap_end.is_none_or(|end| first <= end);
        let is_skipped = is_in_gap && self.pauses.skipped_from.is_some_and(|skipped| skipped <= last);
        let is_pooled = self.pooled_from.is_some_and(|pooled| pooled <= first);
        if !is_skipped && (is_pooled || !self.is_far_behind(member)) {
            return None;
        }
        Some(gap_end.filter(|_| is_in_gap).map_or(last, |end| last.min(end)))
    }

    /// Returns true while a slow line is busy with entries that this node needs. The missing ones are then probably in
    /// its queues, and a request would bring them twice.
    pub(super) fn is_line_busy(&mut self) -> bool {
        let delay = self.line_delay();
        // The break between two holds lasts one delay, and must see the replica repeat its wishes.
        let shortest = self.limits.fetch_delay.max(self.limits.consensus.status_interval);
        delay > shortest && self.pace.holds_back(delay, self.now.elapsed)
    }

    /// Returns the time that copies have recently taken on this node's line, in milliseconds.
    pub(super) fn line_delay(&self) -> u64 {
        let measured = self.pace.slow_answer(self.replica.council().max_faulty());
        measured.min(self.limits.overdue.saturating_mul(2))
    }

    fn is_far_behind(&self, member: ReplicaId) -> bool {
        let executed = self.replica.status_of(member).map_or(0, |status| status.executed.0);
        self.replica.is_following() || executed > self.replica.executed().0.saturating_add(FAR)
    }

    pub(super) fn on_fetch_batches(&mut self, from: ReplicaId, first: Sequence, last: Sequence) {
        if let Some(link) = self.link_to_hand_over()
            && first <= link.sequence()
        {
            let through = last.min(link.sequence()).min(first.plus(self.limits.consensus.window - 1));
            return self.serve_batches(&Serve { to: from, from: first, through });
        }

        // A replica without a vote serves nothing. Its silence would cost another such node the time of a range.
        let now = self.now.elapsed;
        if self.replica.is_following() && self.allowance(from).may_be_declined(now) {
            return self.effects.frames.push((Recipient::One(from), Frame::Batches(Vec::new())));
        }

        // The replica decides which members may ask, and how often.
        self.replica.step(self.now, Input::Message(from, Message::FetchDecided(first, last)));
        let mut ready = self.replica.take_ready();
        let ranges = std::mem::take(&mut ready.serve);
        self.apply_ready(ready);
        for range in ranges {
            self.serve_batches(&range);
        }
    }

    fn serve_batches(&mut self, range: &Serve) {
        if !self.serve_links(range) {
            return;
        }
        let mut batches = Vec::new();
        // The other members have what this one can't read.
        if self.read_batches(range, &mut batches).is_err() {
            self.counters.refused_fetches += 1;
        }
        // The proofs may contain votes of this member that are not durable yet.
        self.effects.sealed.push(Sealed::Send(Recipient::One(range.to), Frame::Batches(batches)));
    }

    /// Reads the first batches of a range with their entries, within the member's allowance.
    fn read_batches(&mut self, range: &Serve, batches: &mut Vec<DecidedBatch>) -> Result<(), LedgerError> {
        let (now, mut total) = (self.now.elapsed, 0);
        for sequence in range.from.0..=range.through.0 {
            if total >= ANSWER_BYTES {
                break;
            }
            // Reading a batch takes work too, so the allowance must cover the largest one first.
            let largest = 1 + self.limits.consensus.max_batch_requests as u64;
            if !self.allowance(range.to).covers(largest, FETCH_ANSWER_BYTES as u64, now) {
                self.counters.refused_fetches += 1;
                break;
            }
            let Some((batch, proof)) = self.executed_at(Sequence(sequence))? else { break };
            self.allowance(range.to).may_look_up(1 + batch.requests.len() as u64, 0, now);
            let leaves: Vec<Digest> = batch.requests.iter().map(|request| request.0).collect();
            let mut entries = self.ledger.entries_of(sequence, &leaves)?;
            // The receiver derives these itself, and they may outnumber the entries that it takes.
            entries.retain(|entry| StandingEntry::decode(&entry.0).is_none());
            let mut bytes = leaves.len() * size_of::<Digest>();
            entries.retain(|entry| {
                let fits = bytes + entry.0.len() <= BATCH_BYTES;
                bytes += if fits { entry.0.len() } else { 0 };
                fits
            });
            self.allowance(range.to).answered(bytes as u64, now);
            total += bytes;
            batches.push(DecidedBatch { batch, proof, entries });
        }
        Ok(())
    }

    /// Records whether the entries of a copied batch had arrived from their submitters.
    fn note_pooled(&mut self, sequence: Sequence, requests: &[RequestDigest]) {
        let is_pooled =
            |request: &RequestDigest| matches!(self.pool.account_of(&request.0), Some(Account::Share(_)));
        if !requests.iter().all(is_pooled) {
            self.pooled_from.take_if(|pooled| *pooled <= sequence);
        } else if !requests.is_empty() {
            self.pooled_from = Some(self.pooled_from.unwrap_or(sequence).min(sequence));
        }
    }

    pub(super) fn on_batches(&mut self, from: ReplicaId, batches: Vec<DecidedBatch>) {
        for (decided, _) in batches.iter().zip(0..self.limits.consensus.window) {
            self.note_report(from, &decided.proof);
        }
        let Some(batches) = self.take_for_rehearsal(from, batches) else { return };

        let first = batches.first().map(|decided| decided.proof.sequence);
        if first.is_some() {
            self.pace.note_answer(from, self.now.elapsed);
            self.share_pace();
        } else {
            self.pace.forget(from);
        }
        // One frame must not keep this member busy for seconds. No honest answer has more batches.
        for (decided, _) in batches.into_iter().zip(0..self.limits.consensus.window) {
            self.take_batch(from, decided);
        }
        self.consensus(Input::Answered(from, first));
    }

    /// Passes a copied batch to the replica with its entries, if it is proven and needed.
    fn take_batch(&mut self, from: ReplicaId, decided: DecidedBatch) {
        let DecidedBatch { batch, proof, mut entries } = decided;
        entries.truncate(self.limits.consensus.max_batch_requests.max(batch.requests.len()));
        let sequence = proof.sequence;
        let Some(proven) = self.replica.prove(self.now, from, batch, proof) else { return };
        self.note_pooled(sequence, &proven.batch().requests);
        self.hold_proven(proven, jurat_log::leaf_hashes(&entries).into_iter().zip(entries).collect());
    }

    /// Passes a proven batch to the replica, with those of the entries that it names. Each comes with its name.
    pub(super) fn hold_proven(&mut self, proven: ProvenBatch, mut entries: Vec<(Digest, EntryBytes)>) {
        let mut named: BTreeSet<&RequestDigest> = proven.batch().requests.iter().collect();
        // Parsing costs far more than hashing, so repeated entries are skipped first.
        entries.retain(|(leaf, _)| named.remove(&RequestDigest(*leaf)) && self.pool.get(leaf).is_none());
        self.pace.note_supply(self.now.elapsed);
        let held = self.hold_decided(entries).requests;
        let requests = held.into_iter().map(|(_, request, size)| (request, size)).collect();
        self.consensus(Input::Proven(proven, requests));
    }
}
