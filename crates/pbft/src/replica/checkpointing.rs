//! Checkpoints: agreement on the state, after which the watermarks move and everything below them is deleted
//! (section 4.3, "Garbage collection").

use super::{Halt, Refusal, Replica};
use crate::{
    Change, Checkpoint, CheckpointCertificate, Evidence, Message, Recipient, Record, ReplicaId, Sequence,
    Signed, StateDigest,
};

impl Replica {
    pub(super) fn on_executed(&mut self, sequence: Sequence, state: StateDigest, change: Option<Change>) {
        if sequence != self.executed.next() || sequence > self.delivered {
            return self.refuse(Refusal::Unasked);
        }
        self.executed = sequence;
        self.extra.latest = change.is_none().then_some(Checkpoint { sequence, state, next: None });
        self.requests.end_execution();
        self.note_execution(sequence);
        // After a restart, batches below a stable checkpoint may be executed again, including the last batch
        // of a previous epoch.
        if sequence > self.low() {
            if let Some(change) = change {
                self.note_ending(sequence, change);
            }
            // The state of an extra checkpoint from before a restart is compared too.
            if change.is_some() || self.is_regular(sequence) || self.states.contains_key(&sequence) {
                self.reach_checkpoint(sequence, state, change);
            }
        }
        let link = self.lag.links.first().filter(|(link, _)| link.sequence() <= sequence);
        if let Some(certificate) = link.map(|(link, _)| link.certificate.clone()) {
            self.adopt(certificate);
        }
        if self.lag.links.is_empty()
            && let Some(certificate) = self.lag.ahead.take()
        {
            self.adopt(certificate);
        }
    }

    pub(super) fn reach_checkpoint(
        &mut self,
        sequence: Sequence,
        state: StateDigest,
        change: Option<Change>,
    ) {
        // While decisions are executed again after a restart, the end of the epoch may be known in advance.
        let ending = self.epoch.ending.as_ref().filter(|ending| ending.sequence == sequence);
        let next = ending.map(|ending| *ending.next.digest());
        let checkpoint = Checkpoint { sequence, state, next };
        if self.is_following() && next.is_none() {
            return;
        }
        if let Some(earlier) = self.states.insert(sequence, checkpoint)
            && earlier != checkpoint
        {
            // The batch was executed again after a restart with a different result. Signing both states would
            // be equivocation.
            self.diverge(earlier, checkpoint);
            return;
        }
        let checkpoint = self.voter.sign(&self.council, checkpoint);
        self.ready.records.push(Record::Checkpoint(checkpoint.clone(), change));
        self.checkpoints.entry(sequence).or_default().insert(self.voter.id, checkpoint.clone());
        if self.is_following() {
            // Nobody counts this replica's Checkpoint. The record shows after a restart that further
            // decisions of this council are void.
            return;
        }
        self.send_sealed(Recipient::All, Message::Checkpoint(checkpoint));
        self.check_stable(sequence);
    }

    fn diverge(&mut self, certified: Checkpoint, own: Checkpoint) {
        let sequence = own.sequence;
        self.ready.halt = Some(if certified.state == own.state {
            Halt::EpochEnd(sequence)
        } else {
            Halt::Diverged { sequence, certified: certified.state, own: own.state }
        });
    }

    pub(super) fn on_checkpoint(&mut self, checkpoint: Signed<Checkpoint>) {
        let sequence = checkpoint.statement.sequence;
        if sequence <= self.low() || !self.is_possible(&checkpoint.statement) {
            return self.refuse(Refusal::OutOfWindow);
        }
        if checkpoint.signer == self.voter.id {
            return self.refuse(Refusal::NotNeeded);
        }
        let known = self.checkpoints.get(&sequence).and_then(|members| members.get(&checkpoint.signer));
        if let Some(known) = known {
            if known.statement == checkpoint.statement || self.peers.accused.contains(&checkpoint.signer) {
                return self.refuse(Refusal::NotNeeded);
            }
            let known = known.clone();
            if checkpoint.verify(&self.council).is_err() {
                return self.refuse(Refusal::BadSignature);
            }
            let evidence = Evidence::of_checkpoints(&self.council, known, checkpoint);
            return self.accuse(evidence);
        }
        if checkpoint.verify(&self.council).is_err() {
            return self.refuse(Refusal::BadSignature);
        }
        if sequence > self.low().plus(self.config.window) {
            self.forget_beyond_window(checkpoint.signer);
        }
        self.checkpoints.entry(sequence).or_default().insert(checkpoint.signer, checkpoint);
        self.check_stable(sequence);
    }

    /// Removes a member's Checkpoints above the high watermark before its latest one is stored. A flood of
    /// sequences from the far future therefore uses no memory.
    fn forget_beyond_window(&mut self, member: ReplicaId) {
        let high = self.low().plus(self.config.window);
        let mut forgotten = false;
        for members in self.checkpoints.range_mut(high.next()..).map(|(_, members)| members) {
            forgotten |= members.remove(&member).is_some();
        }
        self.checkpoints.retain(|_, members| !members.is_empty());
        if forgotten {
            self.refuse(Refusal::Overflow);
            // The removed Checkpoint's signature was verified for nothing.
            self.refused.checks += 1;
        }
    }

    fn check_stable(&mut self, sequence: Sequence) {
        let Some(members) = self.checkpoints.get(&sequence) else { return };
        let need = self.council.quorum();
        for candidate in members.values() {
            let checkpoint = candidate.statement;
            let agreeing = || members.values().filter(|other| other.statement == checkpoint);
            if agreeing().count() >= need {
                let signatures = agreeing().take(need).map(|c| (c.signer, c.signature)).collect();
                return self.adopt(CheckpointCertificate { checkpoint, signatures });
            }
        }
    }

    pub(super) fn on_stable(&mut self, certificate: CheckpointCertificate) {
        let ahead = self.lag.ahead.as_ref().map_or(Sequence(0), CheckpointCertificate::sequence);
        let council = self.furthest_council();
        let known = self.low().max(ahead).max(council.base());
        if certificate.sequence() <= known || !council.contains(self.voter.id) {
            return self.refuse(Refusal::NotNeeded);
        }
        if certificate.verify(council).is_err() {
            return self.refuse_certificate(certificate.signatures.len());
        }
        self.adopt(certificate);
    }

    /// Applies a verified certificate: moves the watermarks to it, or keeps it until this replica reaches the
    /// state.
    pub(super) fn adopt(&mut self, certificate: CheckpointCertificate) {
        let sequence = certificate.sequence();
        if sequence <= self.low() {
            return;
        }
        if sequence > self.executed {
            let known = self
                .lag
                .ahead
                .as_ref()
                .map_or(self.furthest_council().base(), CheckpointCertificate::sequence);
            if sequence > known {
                self.lag.ahead = Some(certificate);
            }
            return;
        }
        // A state from before a restart may be unknown here, but it was compared when it was computed.
        let continues_epoch = certificate.checkpoint.next.is_none();
        let latest = self.extra.latest.filter(|latest| continues_epoch && latest.sequence == sequence);
        if let Some(own) = self.states.get(&sequence).copied().or(latest)
            && own != certificate.checkpoint
        {
            return self.diverge(certificate.checkpoint, own);
        }
        if certificate.checkpoint.next.is_some() {
            return self.end_epoch(certificate);
        }
        self.make_stable(certificate);
    }

    /// Moves the low watermark and deletes everything below it.
    pub(super) fn make_stable(&mut self, certificate: CheckpointCertificate) {
        let sequence = certificate.sequence();
        self.ready.records.push(Record::Stable(certificate.clone()));
        self.stable = Some(certificate);
        self.slots.retain(|slot, _| *slot > sequence);
        self.checkpoints.retain(|checkpoint, _| *checkpoint > sequence);
        self.states.retain(|checkpoint, _| *checkpoint > sequence);
    }
}
