//! Certification: signs checkpoints and collects the signatures of a quorum.

use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Checkpoint, Note, TreeSize};
use jurat_pbft::{EpochLink, Recipient, ReplicaId, Sequence};
use jurat_trust::RulesVersion;

use super::{Core, MembershipState, refresh::is_old};
use crate::{Event, Frame, Halt, Ledger, MemberSignatures, Sealed, cosigning::Progress};

impl<L: Ledger> Core<L> {
    /// Signs the checkpoint of the log's current state.
    pub(crate) fn cosign(&mut self, size: TreeSize, root: Digest, stamp: BatchStamp) -> Result<(), Halt> {
        let subjects = self.ledger.subjects();
        let mut checkpoint =
            Checkpoint::stamped(self.genesis().origin().clone(), size, root, stamp, &subjects);
        // A log that began with the first rules may contain attestations without SHA-256 digests, even if its
        // rules have changed since.
        if self.genesis().rules_version() >= RulesVersion::SECOND {
            checkpoint = checkpoint.with_all_digests();
        }
        let electorate = self.electorate_for(stamp.epoch)?;
        let is_mine = electorate.member(self.replica.id()).is_some()
            && !self.was_absent_after(Sequence(stamp.sequence));
        let early = self.cosigning.expect(&checkpoint, electorate);
        if is_mine {
            self.sign_postponed()?;
            self.sign(checkpoint)?;
        }
        for (member, signatures) in early {
            self.on_signatures(member, signatures);
        }
        Ok(())
    }

    fn sign(&mut self, checkpoint: Checkpoint) -> Result<(), Halt> {
        // Only the last batch of the epoch shows that this log leads to the step.
        let stamp = BatchStamp::of(&checkpoint).ok().flatten();
        let is_last = |link: &EpochLink| stamp.is_some_and(|stamp| stamp.sequence == link.sequence().0);
        if self.replica.closing_link().is_some_and(|link| !is_last(link)) {
            return Ok(());
        }

        let now = self.now.wall.0 / 1000;
        let Some(time) = self.cosigning.may_sign(checkpoint.size(), *checkpoint.root(), now)? else {
            return Ok(());
        };

        // A member that catches up must not date the past: f liars would complete a fresh "as of" for it.
        let is_late = is_old(stamp, time.min(now));
        if is_late && checkpoint.size() < self.ledger.head().0 {
            return Ok(());
        }

        // A former member gets no statuses, and the last checkpoint of its epoch may need it.
        let is_ready = !is_late || self.is_up_to_date() || self.membership() == MembershipState::Former;
        if is_ready && self.may_date() {
            self.send_signatures(&checkpoint, time);
        } else {
            self.cosigning.postpone(checkpoint);
        }
        Ok(())
    }

    fn sign_postponed(&mut self) -> Result<(), Halt> {
        if !self.may_date() {
            return Ok(());
        }
        self.cosigning.take_postponed().into_iter().try_for_each(|checkpoint| self.sign(checkpoint))
    }

    /// Signs a checkpoint with an allowed date. The signatures leave once their record is durable.
    pub(super) fn send_signatures(&mut self, checkpoint: &Checkpoint, time: u64) {
        if let Some((record, mut signatures)) = self.cosigning.sign(checkpoint, time) {
            // A former member can't tell whether the log has grown since. Its record still keeps the date.
            if self.membership() == MembershipState::Former && is_old(self.stamp, time) {
                self.cosigning.remove_date(checkpoint, &mut signatures);
            }
            self.effects.records.push(record);
            self.effects.sealed.push(Sealed::Send(Recipient::All, Frame::Signatures(signatures.clone())));
            self.effects.sealed.push(Sealed::Back(Event::Signed(signatures)));
        }
    }

    pub(super) fn on_signed(&mut self, signatures: MemberSignatures) {
        self.on_refreshed(self.replica.id(), &signatures);
        self.cosigning.count_own(self.replica.id(), signatures);
    }

    /// Promises a date for one more cosignature on the whole log. No larger tree was signed by then, and none will get
    /// an earlier date, even if the clock is set back. `now` is in seconds since the Unix epoch. Returns `None` if the
    /// log has a different tree, or if the other members have not confirmed this machine's clock and log.
    ///
    /// The date may be used once the records of the next [`take_effects`](Self::take_effects) are durable.
    pub fn date_again(&mut self, size: TreeSize, root: Digest, now: u64) -> Option<u64> {
        let is_latest = !is_old(self.stamp, now) || self.is_up_to_date();
        if self.ledger.head() != (size, root) || !is_latest || !self.may_date() || self.is_behind_step() {
            return None;
        }
        let (time, record) = self.cosigning.date_again(size, root, now)?;
        self.effects.records.extend(record);
        Some(time)
    }

    pub(super) fn on_signatures(&mut self, member: ReplicaId, signatures: MemberSignatures) {
        let Ok(size) = TreeSize::new(signatures.size) else {
            self.counters.bad_signatures += 1;
            return;
        };
        self.cosigning.forgive(member);
        if size > self.ledger.head().0 {
            return self.cosigning.keep_early(member, signatures);
        }
        self.on_refreshed(member, &signatures);
        if self.cosigning.needs(member, size) {
            self.cosigning.take(member, signatures);
        }
    }

    /// Certifies all checkpoints that have their quorum.
    pub(super) fn certify(&mut self) {
        if let Err(halt) = self.sign_postponed() {
            return self.halt(halt);
        }

        self.next_certification = None;
        let sizes: Vec<TreeSize> = self.cosigning.pending_sizes().collect();
        for size in sizes {
            let (replica, grace) = (&self.replica, self.limits.cosign_grace);
            let is_here = |id| id == replica.id() || replica.is_connected(id);
            match self.cosigning.progress(size, is_here, self.now.elapsed, grace) {
                Progress::Open => {}
                Progress::Grace(until) => {
                    self.next_certification = Some(self.next_certification.map_or(until, |at| at.min(until)));
                }
                Progress::Certified(note) => self.settle(size, &note),
            }
        }
        self.counters.bad_signatures += self.cosigning.take_refused();
    }

    pub(super) fn settle(&mut self, size: TreeSize, note: &Note) {
        if let Err(error) = self.ledger.certify(size, &note.to_string()) {
            return self.halt(error);
        }
        self.cosigning.settle(size);
        self.effects.certified = Some(size);
    }

    pub(super) fn on_fetch_checkpoint(&mut self, from: ReplicaId, size: u64) {
        let Ok(size) = TreeSize::new(size) else { return };
        let now = self.now.elapsed;
        if !self.allowance(from).may_ask_for_checkpoint(now) {
            self.counters.refused_fetches += 1;
            return;
        }
        match self.ledger.certified_from(size) {
            Ok(Some(note)) => self.effects.frames.push((Recipient::One(from), Frame::Checkpoint(note))),
            Ok(None) => {}
            Err(_) => self.counters.refused_fetches += 1,
        }
    }

    /// Accepts a certified checkpoint from another member if one of this size is pending here.
    pub(super) fn on_checkpoint(&mut self, from: ReplicaId, note: &str) {
        let now = self.now.elapsed;
        if !self.allowance(from).may_send_checkpoint(now) {
            self.counters.bad_checkpoints += 1;
            return;
        }
        let certified = Note::parse(note.as_bytes()).ok().and_then(|note| self.cosigning.certified_by(&note));
        match certified {
            Some((size, note)) if !self.is_backdated(&note) => self.settle(size, &note),
            _ => self.counters.bad_checkpoints += 1,
        }
    }
}
