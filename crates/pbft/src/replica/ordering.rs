//! The normal case: batches are proposed, prepared, committed and delivered (section 4.3 of the TOCS paper).

use alloc::{collections::BTreeSet, vec::Vec};

use super::{Decision, Refusal, Replica, Wanted};
use crate::{
    Batch, BatchDigest, BatchTime, Evidence, Message, Now, Phase, Recipient, Record, ReplicaId,
    RequestDigest, Sequence, Signed, Vote,
    requests::Source,
    slot::{Offered, Proposal, ProposalState},
};

impl Replica {
    pub(super) fn on_requests(&mut self, requests: &[(RequestDigest, usize)]) {
        for (digest, size) in requests {
            self.requests.insert(Source::Unknown, *digest, *size, self.term_clock());
        }
        self.on_held(requests);
    }

    /// Handles bodies that are available now. A size is 0 if the body was in the log already.
    pub(super) fn on_held(&mut self, bodies: &[(RequestDigest, usize)]) {
        let mut complete = BTreeSet::new();
        let mut waiting = Vec::new();
        for (sequence, slot) in self.slots.iter_mut().filter(|(_, slot)| slot.misses_any()) {
            waiting.push(*sequence);
            for (digest, size) in bodies {
                if slot.take_body(digest, *size) {
                    complete.insert(*sequence);
                }
            }
        }
        for sequence in waiting {
            self.refuse_oversized(sequence);
        }
        for sequence in &complete {
            self.try_accept_from(*sequence);
        }
        if !complete.is_empty() {
            self.begin_as_primary();
        }
    }

    /// Number of batches that are proposed and not yet delivered here.
    fn in_flight(&self) -> u64 {
        self.next_proposal.0.saturating_sub(self.delivered.0 + 1)
    }

    fn can_propose(&self) -> bool {
        self.may_vote()
            && self.primary() == self.voter.id
            && self.requests.unproposed() > 0
            && self.in_flight() < self.config.max_in_flight
            && self.in_window(self.next_proposal)
            && self.time_before(self.next_proposal).is_some()
    }

    /// Proposes only full batches for the next `delay` milliseconds, because the application expects more requests. This
    /// replaces an earlier delay, and takes effect at the next [`step`](Self::step): call that at once after shortening one.
    ///
    /// The delay is cut to an eighth of the timeout. A primary that defers again and again is replaced like any that is slow.
    pub fn defer_proposals(&mut self, now: Now, delay: u64) {
        self.deferred_until = now.elapsed.saturating_add(delay.min(self.config.view_change_timeout / 8));
    }

    /// Returns the time for a batch that is not full. Unless it is deferred, it waits only while another is in flight.
    fn partial_batch_time(&self) -> u64 {
        let paced = if self.in_flight() == 0 { 0 } else { self.last_proposal + self.config.batch_delay };
        paced.max(self.deferred_until)
    }

    /// Returns true if a batch should be proposed now.
    fn batch_is_due(&self) -> bool {
        self.requests.unproposed() >= self.config.max_batch_requests
            || self.requests.unproposed_bytes() >= self.config.max_batch_bytes
            || self.partial_batch_time() <= self.now.elapsed
    }

    pub(super) fn batch_deadline(&self) -> Option<u64> {
        (self.can_propose() && !self.batch_is_due()).then(|| self.partial_batch_time())
    }

    pub(super) fn propose(&mut self) {
        while self.can_propose() && self.batch_is_due() {
            let sequence = self.next_proposal;
            let Some(earlier) = self.time_before(sequence) else { return };
            let time = BatchTime(self.now.wall.0.max(earlier.0 + 1));
            let requests = self.requests.take(self.config.max_batch_requests, self.config.max_batch_bytes);
            let batch = Batch { time, requests };
            let vote = Vote { phase: Phase::PrePrepare, view: self.view, sequence, batch: batch.digest() };
            let vote = self.voter.sign(&self.council, vote);
            self.next_proposal = sequence.next();
            self.last_proposal = self.now.elapsed;
            let (since, state) = (self.now.elapsed, ProposalState::Waiting);
            let slot = self.slots.entry(sequence).or_default();
            slot.add_batch(vote.statement.batch, batch);
            slot.proposal = Some(Proposal { vote, inherited: false, since, state });
            self.try_accept_from(sequence);
        }
    }

    pub(super) fn on_pre_prepare(&mut self, from: ReplicaId, vote: Signed<Vote>, batch: Batch) {
        let Vote { phase, view, sequence, batch: digest } = vote.statement;
        if phase != Phase::PrePrepare || vote.signer != self.council.primary(view) {
            return self.refuse(Refusal::NotPrimary);
        }
        if view < self.view {
            return self.refuse(Refusal::StaleView);
        }
        // Batches above the limit are not worth their memory, whoever signed them.
        if batch.requests.len() > self.config.max_batch_requests {
            return self.refuse(Refusal::BadBatch);
        }
        if view > self.view || !self.is_active() {
            return self.keep_for_later(from, Message::PrePrepare(vote, batch));
        }
        if !self.in_window(sequence) {
            return self.refuse(Refusal::OutOfWindow);
        }
        if vote.signer == self.voter.id || sequence <= self.delivered {
            return self.refuse(Refusal::NotNeeded);
        }
        let known = self.slots.get(&sequence).and_then(|slot| slot.proposal.as_ref()).map(|p| p.vote.clone());
        if let Some(known) = known {
            if known.statement.batch == digest {
                return self.on_batch(sequence, batch);
            }
            return self.on_contradiction(known, vote);
        }
        // The batch is not signed, so a wrong one may come from a member that forwarded the proposal.
        if batch.digest() != digest {
            return self.refuse(Refusal::BadBatch);
        }
        if vote.verify(&self.council).is_err() {
            return self.refuse(Refusal::BadSignature);
        }
        let well_formed = batch.is_well_formed(self.config.max_batch_requests);
        let state = if well_formed { ProposalState::Waiting } else { ProposalState::Refused };
        let slot = self.slots.entry(sequence).or_default();
        slot.add_batch(digest, batch);
        slot.proposal = Some(Proposal { vote, inherited: false, since: self.now.elapsed, state });
        if !well_formed {
            return self.refuse(Refusal::BadBatch);
        }
        self.try_accept_from(sequence);
    }

    /// Handles a second, different vote by one member for one slot. If its signature is valid, the two votes
    /// are evidence.
    fn on_contradiction(&mut self, known: Signed<Vote>, vote: Signed<Vote>) {
        if self.peers.accused.contains(&vote.signer) {
            return self.refuse(Refusal::NotNeeded);
        }
        if vote.verify(&self.council).is_err() {
            return self.refuse(Refusal::BadSignature);
        }
        let evidence = Evidence::of_votes(&self.council, known, vote);
        self.accuse(evidence);
    }

    /// Accepts the proposal of `sequence` and the following ones, up to the first that is incomplete.
    pub(super) fn try_accept_from(&mut self, sequence: Sequence) {
        let mut next = sequence;
        while self.try_accept(next) {
            next = next.next();
        }
    }

    /// Tries to accept a proposal; returns true if it was accepted now. Proposals are accepted in order,
    /// because a batch's time is checked against that of the previous batch.
    fn try_accept(&mut self, sequence: Sequence) -> bool {
        if !self.may_vote() || sequence > self.high() {
            return false;
        }
        let Some(slot) = self.slots.get(&sequence) else { return false };
        let Some(proposal) = slot.proposal.as_ref().filter(|p| p.state == ProposalState::Waiting) else {
            return false;
        };
        let (digest, inherited, since) = (proposal.vote.statement.batch, proposal.inherited, proposal.since);
        let Some(batch) = slot.batch(&digest).cloned() else {
            let ask = self.first_to_ask(sequence);
            self.want_batch(sequence, digest, ask);
            return false;
        };
        let (decided, decided_otherwise) = (slot.decided.is_some(), slot.decided_otherwise(digest));
        let mut is_timely = true;
        if !inherited && !decided {
            if sequence > self.last_open() {
                return false;
            }
            let Some(earlier) = self.time_before(sequence) else { return false };
            is_timely = self.is_timely(batch.time, earlier, since);
        }
        if !is_timely || decided_otherwise {
            self.slots.entry(sequence).or_default().refuse_proposal();
            if !is_timely {
                self.refuse(Refusal::BadTime);
            }
            return false;
        }
        // Also called for decided batches: the batch itself may have arrived last, and nothing may be
        // delivered without its bodies.
        let lacks = self.lacks_bodies(sequence, digest);
        if self.refuse_oversized(sequence) || (lacks && !decided) {
            return false;
        }
        self.accept(sequence, batch);
        true
    }

    /// Returns true if a batch first seen at `since` may have this time: it must be later than the previous
    /// batch's, and close to this replica's clock.
    ///
    /// Clocks may be set back, and a faulty primary may date a batch as late as it can. Therefore a time one
    /// millisecond after the previous batch is never too late. It may be too early, though: a primary that
    /// follows an old batch so closely is backdating.
    fn is_timely(&self, time: BatchTime, earlier: BatchTime, since: u64) -> bool {
        let seen = self.now.wall.0.saturating_sub(self.now.elapsed.saturating_sub(since));
        let skew = self.config.max_clock_skew;
        let latest = seen.saturating_add(skew).max(earlier.0.saturating_add(1));
        // A proposal may have been in transit for a while, because its primary must store it before sending
        // it.
        let earliest = seen.saturating_sub(skew.saturating_add(self.timeout()));
        time > earlier && time.0 <= latest && time.0 >= earliest
    }

    fn accept(&mut self, sequence: Sequence, batch: Batch) {
        let Some(slot) = self.slots.get_mut(&sequence) else { return };
        let Some(proposal) = slot.proposal.as_mut() else { return };
        proposal.state = ProposalState::Accepted;
        let vote = proposal.vote.clone();
        self.ready.records.push(Record::Accepted(vote.clone(), batch.clone()));
        if vote.signer == self.voter.id {
            if proposal.inherited {
                // The NewView names the batch, and the few members that lack it ask for it.
                batch.requests.iter().for_each(|request| self.requests.mark_proposed(request));
            } else {
                self.send_sealed(Recipient::All, Message::PrePrepare(vote, batch));
            }
        } else {
            let prepare = Vote { phase: Phase::Prepare, ..vote.statement };
            self.cast(prepare);
        }
        self.check_prepared(sequence);
    }

    /// Signs a vote, counts it here and sends it to all members.
    fn cast(&mut self, vote: Vote) {
        let vote = self.sign_and_count(vote);
        self.send_sealed(Recipient::All, Message::Vote(vote));
    }

    /// Signs a vote and counts it here. Signing again after a crash gives the same bytes.
    pub(super) fn sign_and_count(&mut self, vote: Vote) -> Signed<Vote> {
        let vote = self.voter.sign(&self.council, vote);
        self.slots.entry(vote.statement.sequence).or_default().count(vote.clone());
        vote
    }

    pub(super) fn on_vote(&mut self, from: ReplicaId, vote: Signed<Vote>) {
        let Vote { phase, view, sequence, .. } = vote.statement;
        if phase == Phase::PrePrepare || vote.signer == self.voter.id {
            return self.refuse(Refusal::NotNeeded);
        }
        if phase == Phase::Prepare && vote.signer == self.council.primary(view) {
            return self.refuse(Refusal::NotPrimary);
        }
        if view < self.view {
            return self.refuse(Refusal::StaleView);
        }
        if view > self.view || !self.is_active() {
            return self.keep_for_later(from, Message::Vote(vote));
        }
        if !self.in_window(sequence) {
            return self.refuse(Refusal::OutOfWindow);
        }
        match self.slots.get(&sequence) {
            Some(slot) => match slot.offer(&vote) {
                Offered::New if slot.needs(phase, view) => {}
                Offered::New | Offered::Known => return self.refuse(Refusal::NotNeeded),
                Offered::Contradicts(known) => return self.on_contradiction(known, vote),
            },
            None if sequence <= self.delivered => return self.refuse(Refusal::NotNeeded),
            None => {}
        }
        if vote.verify(&self.council).is_err() {
            return self.refuse(Refusal::BadSignature);
        }
        self.slots.entry(sequence).or_default().count(vote);
        match phase {
            Phase::Prepare => self.check_prepared(sequence),
            _ => self.check_committed(sequence),
        }
    }

    pub(super) fn check_prepared(&mut self, sequence: Sequence) {
        if self.is_epoch_over() {
            return;
        }
        let view = self.view;
        let Some(slot) = self.slots.get_mut(&sequence) else { return };
        if !slot.needs(Phase::Prepare, view) {
            return;
        }
        let Some(certificate) = slot.prepared_now(&self.council) else { return };
        let batch = certificate.batch;
        slot.prepared = Some(certificate.clone());
        self.ready.records.push(Record::Prepared(certificate));
        self.cast(Vote { phase: Phase::Commit, view, sequence, batch });
        self.check_committed(sequence);
    }

    pub(super) fn check_committed(&mut self, sequence: Sequence) {
        let Some(slot) = self.slots.get_mut(&sequence) else { return };
        if slot.decided.is_some() {
            return;
        }
        let Some(proof) = slot.committed_now(&self.council, self.view, sequence) else { return };
        let digest = proof.batch;
        slot.decided = Some(proof);
        self.on_decision(sequence, digest);
    }

    /// Handles a decision: requests the batch or its bodies if they are missing, so that it can be delivered.
    pub(super) fn on_decision(&mut self, sequence: Sequence, digest: BatchDigest) {
        let Some(slot) = self.slots.get(&sequence) else { return };
        if slot.batch(&digest).is_some() {
            // A decision learned from Commits or from a proof may arrive before the bodies.
            self.lacks_bodies(sequence, digest);
        } else {
            let ask = self.first_to_ask(sequence);
            self.want_batch(sequence, digest, ask);
        }
    }

    /// Passes decisions to the application, in order and only with all their bodies.
    pub(super) fn deliver(&mut self) {
        while self.deliver_next() {
            self.try_accept_from(self.delivered.next());
            self.try_accept_from(self.last_open());
            // A new view does not need the batches that are now executed.
            self.begin_as_primary();
        }
    }

    fn deliver_next(&mut self) -> bool {
        // Only execution shows whether a batch changes the council, so the next one must wait for it.
        if self.delivered != self.executed {
            return false;
        }
        let sequence = self.delivered.next();
        if self.last_of_epoch().is_some_and(|last| sequence > last) {
            return false;
        }
        let Some(slot) = self.slots.get(&sequence) else { return false };
        let Some((batch, proof)) = slot.deliverable() else { return false };
        let (batch, proof) = (batch.clone(), proof.clone());
        // The decision was learned only from a proof, so no later view change needs this slot.
        if slot.proposal.is_none() && slot.prepared.is_none() {
            self.slots.remove(&sequence);
        }
        self.delivered_time = batch.time_after(self.delivered_time);
        self.delivered = sequence;
        self.next_proposal = self.next_proposal.max(sequence.next());
        self.note_delivery(&batch.requests);
        self.ready.records.push(Record::Decided(batch.clone(), proof.clone()));
        self.ready.decisions.push(Decision { sequence, time: self.delivered_time, batch, proof });
        true
    }

    /// Returns the time of the previous sequence, if all batches since the last delivered one are accepted.
    /// Every member computes the same time, whatever it has delivered.
    fn time_before(&self, sequence: Sequence) -> Option<BatchTime> {
        let mut time = self.delivered_time;
        for at in (self.delivered.next().0..sequence.0).map(Sequence) {
            time = self.slots.get(&at)?.accepted_batch()?.time_after(time);
        }
        Some(time)
    }

    /// Requests a batch of which only the digest is known.
    fn want_batch(&mut self, sequence: Sequence, digest: BatchDigest, ask: ReplicaId) {
        self.send(Recipient::One(ask), Message::FetchBatch(sequence, digest));
    }

    /// Returns true if bodies of a batch are missing. The first call records and requests them.
    pub(super) fn lacks_bodies(&mut self, sequence: Sequence, digest: BatchDigest) -> bool {
        let ask = self.first_to_ask(sequence);
        let Some(slot) = self.slots.get_mut(&sequence) else { return false };
        if let Some(missing) = slot.missing.get(&digest) {
            return !missing.is_empty();
        }
        let Some(batch) = slot.batch(&digest) else { return false };

        let mut missing = BTreeSet::new();
        let mut bytes = 0_usize;
        for (request, size) in batch.requests.iter().zip(self.requests.sizes_of(&batch.requests)) {
            if let Some(size) = size {
                bytes = bytes.saturating_add(size);
            } else {
                missing.insert(*request);
            }
        }
        if slot.proposed() == Some(digest) {
            slot.proposed_bytes = bytes;
        }

        let lacks = !missing.is_empty();
        if lacks {
            self.ready.wanted.push(Wanted { requests: missing.iter().copied().collect(), ask });
        }
        slot.missing.insert(digest, missing);
        lacks
    }

    /// Returns the member that most likely has a proposal's batch and bodies: its primary, or else one that
    /// voted for it. For a decision, this is the member that was asked for it, because it has executed it.
    fn first_to_ask(&self, sequence: Sequence) -> ReplicaId {
        let is_proposed = self.slots.get(&sequence).is_some_and(|slot| slot.proposal.is_some());
        let server = self.lag.fetching.as_ref().and_then(|fetching| fetching.asked_for(sequence));
        if let Some(server) = server.filter(|_| !is_proposed) {
            return server;
        }
        let primary = self.primary();
        // The member that proposed a batch comes last, because it may have withheld the bodies.
        let callers = self.valid_calls().filter(|call| call.signer != self.voter.id).filter_map(|call| {
            let prepared = call.statement.prepared.iter().find(|of| of.sequence == sequence)?;
            Some((call.signer == self.council.primary(prepared.view), call.signer))
        });
        if let Some((_, caller)) = callers.min() {
            return caller;
        }
        // A primary that has proposed another batch here than the decided one is unlikely to help.
        if let Some(slot) = self.slots.get(&sequence)
            && let Some(proof) =
                slot.decided.as_ref().filter(|proof| is_proposed && slot.proposed() != Some(proof.batch))
            && let Some((voter, _)) =
                proof.commits.iter().find(|(id, _)| *id != primary && self.is_connected(*id))
        {
            return *voter;
        }
        if primary == self.voter.id { self.council.primary(self.view.next()) } else { primary }
    }

    /// Requests everything that is still missing from a different connected member each time, because every
    /// member that prepared a batch has it. If a slot lacks nothing, its proposal may have been waiting for
    /// the window to move or for this replica to recover, so it is tried again.
    pub(super) fn ask_again(&mut self) {
        let turn = self.now.elapsed / self.config.status_interval.max(1);
        let connected: Vec<ReplicaId> = self.peers.connected.iter().copied().collect();
        let (low, high) = (self.delivered.next(), self.delivered.plus(self.config.window));
        let wants: Vec<_> = self
            .slots
            .range(low..=high)
            .map(|(sequence, slot)| (*sequence, slot.wanted_batch(), slot.missing_bodies()))
            .collect();
        for (sequence, batch, requests) in wants {
            if batch.is_none() && requests.is_empty() {
                self.try_accept_from(sequence);
                self.look_ahead(sequence);
                continue;
            }
            let chosen = (turn + sequence.0) % (connected.len() as u64).max(1);
            let Some(ask) = usize::try_from(chosen).ok().and_then(|i| connected.get(i).copied()) else {
                return;
            };
            if let Some(digest) = batch {
                self.want_batch(sequence, digest, ask);
            }
            if !requests.is_empty() {
                self.ready.wanted.push(Wanted { requests: requests.into_iter().collect(), ask });
            }
        }
        self.ask_again_for_called_batches();
    }

    /// Requests the bodies of a proposal that waits for an earlier one. Otherwise the waits for bodies would add up, if
    /// a member gave its requests to the primary alone.
    fn look_ahead(&mut self, sequence: Sequence) {
        let proposal = self.slots.get(&sequence).and_then(|slot| slot.proposal.as_ref());
        let Some(waiting) = proposal.filter(|proposal| proposal.state == ProposalState::Waiting) else {
            return;
        };
        if self.may_vote() && sequence <= self.last_open() {
            self.lacks_bodies(sequence, waiting.vote.statement.batch);
            self.refuse_oversized(sequence);
        }
    }

    pub(super) fn on_fetch_batch(&mut self, from: ReplicaId, sequence: Sequence, digest: BatchDigest) {
        let Some(batch) = self.slots.get(&sequence).and_then(|slot| slot.batch(&digest)) else {
            return self.refuse(Refusal::NotNeeded);
        };
        let message = Message::Batch(sequence, batch.clone());
        self.answer(from, message);
    }

    pub(super) fn on_batch(&mut self, sequence: Sequence, batch: Batch) {
        let wanted = self.slots.get(&sequence).and_then(super::Slot::wanted_batch);
        // Hashing is the costly part, so it comes last.
        let may_be_wanted = wanted.is_some() || self.valid_calls().next().is_some();
        if !may_be_wanted || batch.requests.len() > self.config.max_batch_requests {
            return self.refuse(Refusal::Unasked);
        }

        let digest = batch.digest();
        if wanted != Some(digest) {
            if !self.is_called_for(sequence, digest) {
                return self.refuse(Refusal::Unasked);
            }
            self.slots.entry(sequence).or_default().add_batch(digest, batch);
            return self.begin_as_primary();
        }
        let Some(slot) = self.slots.get_mut(&sequence) else { return };
        slot.add_batch(digest, batch);
        if slot.decided.as_ref().is_some_and(|proof| proof.batch == digest) {
            self.on_decision(sequence, digest);
        }
        self.try_accept_from(sequence);
    }
}
