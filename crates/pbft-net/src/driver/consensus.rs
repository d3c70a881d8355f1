//! Steps the replica, and performs the actions that it returns.

use jurat_pbft::{
    Batch, Checkpoint, CommitProof, Decision, EpochLink, Halt, Input, MAX_LINKS_AHEAD, Message, Outbound,
    Ready, Recipient, Record, ReplicaId, Sequence, Serve,
};

use super::{Driver, peers::Peer};
use crate::{
    Counter, StopReason, bundle::Bundle, cluster::extend_chain, disk::Entry, frame::Frame,
    output_tree::Leaves,
};

/// Maximum number of bundles in a batch.
pub(super) const MAX_BATCH_BUNDLES: usize = 256;

impl Driver {
    pub(super) fn step(&mut self, input: Input) -> Result<(), StopReason> {
        self.replica.step(self.now(), input);
        self.process_ready()
    }

    /// Processes the replica's output until there is none. Afterwards every delivered batch is executed.
    pub(super) fn process_ready(&mut self) -> Result<(), StopReason> {
        loop {
            // `transfer` is unused: members offer a snapshot as soon as they lack the batches that this one needs.
            let Ready { records, messages, sealed, wanted, decisions, serve, links, evidence, halt, .. } =
                self.replica.take_ready();
            for evidence in evidence {
                if let Some(key) = self.state.roster.key(evidence.culprit()) {
                    tracing::error!(member = ?key, "a member has equivocated: replace it");
                    self.evidence.insert(*key, evidence);
                }
            }
            if let Some(halt) = halt {
                return Err(StopReason::of_halt(halt));
            }
            extend_chain(&mut self.chain, &links)
                .map_err(|error| StopReason::Consensus(Halt::Journal(error)))?;
            self.learn_own_chain();
            for record in records {
                self.observe(&record);
                if self.promises.allow(&record) {
                    self.writer.append(Entry::Consensus(Box::new(record)));
                }
            }
            for Outbound { to, message } in messages {
                if let (Recipient::One(member), &Message::FetchDecided(_, through)) = (to, &message) {
                    self.pace.note_request(member, through, self.clock.elapsed());
                }
                let frame = Frame::Consensus(Box::new(message)).encode();
                self.peers.links(to, self.replica.council()).for_each(|link| link.send(&frame));
            }
            for Outbound { to, message } in sealed {
                if self.promises.blocks(&message) {
                    continue;
                }
                let is_vote = matches!(message, Message::PrePrepare(..) | Message::Vote(_));
                let frame = Frame::Consensus(Box::new(message)).encode();
                for link in self.peers.links(to, self.replica.council()) {
                    if !is_vote || !self.peers.laggards.contains_key(&link.key) {
                        self.writer.when_durable(link.prepare(&frame));
                    }
                }
            }
            for range in serve {
                self.serve(range);
            }
            if wanted.is_empty() && decisions.is_empty() {
                return Ok(());
            }
            for wanted in wanted {
                self.find_bundles(wanted);
            }
            for decision in decisions {
                self.execute(decision)?;
            }
        }
    }

    /// Takes note of the checkpoints in a record of the replica.
    pub(super) fn observe(&mut self, record: &Record) {
        match record {
            Record::Stable(certificate) | Record::Epoch(EpochLink { certificate, .. }) => {
                self.snapshots.reach(certificate.clone());
                self.promises.forget_through(certificate.sequence());
            }
            Record::Checkpoint(own, _) => self.compare_states(own.signer, &own.statement),
            _ => {}
        }
    }

    fn compare_states(&mut self, member: ReplicaId, checkpoint: &Checkpoint) {
        let now = self.elapsed();
        self.divergence.record(member, checkpoint);
        self.divergence.check(self.replica.id(), self.replica.council(), now);
    }

    fn execute(&mut self, decision: Decision) -> Result<(), StopReason> {
        let sequence = decision.sequence;
        let bundles: Option<Vec<_>> =
            decision.batch.requests.iter().map(|digest| self.pool.get(digest).cloned()).collect();
        let bundles = bundles.ok_or_else(|| StopReason::Damaged(format!("a bundle of batch {sequence}")))?;
        let leaves_for = |bundle: &Bundle| {
            let encoder = self.settings.receipts?;
            let is_wanted = bundle.id.origin != self.replica.id() && self.peers.may_request(bundle);
            is_wanted.then(|| Leaves::new(encoder, &bundle.signature))
        };
        let applied =
            self.state.apply(&decision, &bundles, |bundle| self.calls.awaits(bundle), leaves_for)?;
        if applied.needs_snapshot {
            // Others may need this member's vote for the batch. Without it, they would begin their pause after this one.
            self.writer.flush();
            self.snapshots.add_candidate(self.state.take_snapshot());
        }
        let digest = self.state.digest();
        if let Some(certificate) = self.snapshots.ahead.take_if(|ahead| ahead.sequence() == sequence)
            && !self.is_epoch_over()
        {
            self.snapshots.reach(certificate);
        }
        // The replica does not compare states while it replays batches up to its stable checkpoint.
        if let Some(stable) = &self.snapshots.stable
            && stable.sequence() == sequence
            && stable.checkpoint.state != digest
        {
            return Err(StopReason::NotDeterministic(sequence.0));
        }

        for (bundle, outputs) in applied.outputs {
            self.certify(&decision, &bundle, &outputs);
            self.respond(&decision, bundle, outputs);
        }
        for (id, leaves) in applied.leaves {
            self.keep_outcome(&decision, &id, leaves);
        }
        self.note_execution(decision.time);
        self.transfer.executed_at = self.elapsed();
        self.history.push(decision, bundles, applied.skipped);
        // Other members drop bundles that can't be applied any more, so waiting for those would end the view.
        let spent = self.pool.withdraw(|bundle| !self.state.roster.is_fresh(&bundle.id));
        self.replica.withdraw_all(&spent);

        let input = match applied.change {
            Some(change) => {
                self.publish_contacts();
                Input::EpochEnded(sequence, digest, change)
            }
            None => Input::Executed(sequence, digest),
        };
        self.replica.step(self.now(), input);
        self.usual_term = self.replica.term_length();
        Ok(())
    }

    pub(super) fn on_message(&mut self, from: ReplicaId, message: Message) -> Result<(), StopReason> {
        // A member that is about to stop executes nothing more. Each further checkpoint would be one that it can't sign
        // after a correction.
        let is_too_late = self.divergence.is_found() && !matches!(message, Message::Status(_));
        if is_too_late || !self.admits(from, &message) {
            self.counters.add(Counter::IgnoredMessages);
            return Ok(());
        }
        match &message {
            // In an epoch that is over, a replaced key could contradict this member beside the f faulty ones.
            Message::Checkpoint(checkpoint) if !self.is_epoch_over() => {
                self.compare_states(from, &checkpoint.statement);
            }
            Message::Stable(certificate) => self.note_certificate(from, certificate),
            Message::Status(status) => self.note_progress_of(from, status.executed),
            Message::PrePrepare(_, batch) if from == self.replica.primary() => {
                self.compare_clocks(from, batch.time);
            }
            _ => {}
        }
        if self.promises.blocks(&message) {
            return Ok(());
        }
        self.step(Input::Message(from, message))
    }

    pub(super) fn on_decided(
        &mut self,
        from: ReplicaId,
        batch: Batch,
        proof: CommitProof,
        bundles: Vec<Bundle>,
    ) -> Result<(), StopReason> {
        let usual = self.pace.note_batch(from, proof.sequence, self.clock.elapsed(), self.replica.council());
        self.replica.expect_answers_within(usual);
        self.on_message(from, Message::Decided(batch, proof))?;
        for bundle in bundles.into_iter().take(MAX_BATCH_BUNDLES) {
            if self.replica.is_wanted_for_decision(&bundle.id.digest) {
                self.on_bundle(from, bundle)?;
            }
        }
        Ok(())
    }

    /// Sends executed batches. They wait for the journal, because their proofs may contain this member's votes.
    fn serve(&mut self, range: Serve) {
        let Some(Peer { link, live_after, .. }) = self.peers.member(range.to) else { return };
        let live_after = if self.peers.laggards.contains_key(&link.key) {
            self.state.executed.sequence
        } else {
            *live_after
        };
        if link.is_congested() {
            return self.counters.add(Counter::ThrottledResponses);
        }
        let mut send = |frame: Frame| self.writer.when_durable(link.prepare(&frame.encode()));
        for epoch in self.chain.links_from(Sequence(range.from.0.saturating_sub(1))).take(MAX_LINKS_AHEAD) {
            send(Frame::Consensus(Box::new(Message::Epoch(epoch.clone()))));
        }
        for decided in
            (range.from.0..=range.through.0).map_while(|sequence| self.history.get(Sequence(sequence)))
        {
            if !self.chain.council_at(decided.proof.sequence).contains(range.to) {
                return;
            }
            if link.is_congested() {
                self.counters.add(Counter::ThrottledResponses);
                return send(Frame::Truncated(range.from));
            }
            // The member probably has its own bundles, and those of a later batch from their origins. Otherwise it fetches them.
            let is_needed =
                |bundle: &&Bundle| decided.proof.sequence <= live_after && bundle.id.origin != range.to;
            let bundles = decided.bundles.iter().filter(is_needed).cloned().collect();
            send(Frame::Decided(decided.batch.clone(), decided.proof.clone(), bundles));
        }
    }
}
