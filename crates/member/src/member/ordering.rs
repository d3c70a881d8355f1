//! Consensus output: requests of the replica, and execution of its decisions.

use jurat_crypto::{Digest, Signature};
use jurat_log::BatchStamp;
use jurat_pbft::{
    Batch, Change, CommitProof, Decision, Input, MAX_LINKS_AHEAD, Message, Outbound, Ready, Recipient,
    Sequence, Serve, StateDigest,
};
use jurat_trust::OrderedTime;

use super::{Core, execution::Execution};
use crate::LedgerError;
use crate::{
    Appended, Frame, Halt, Ledger, Record, RegistryStep, Sealed,
    recovery::{Executed, NewEntries},
};
use jurat_council::state_digest;

impl<L: Ledger> Core<L> {
    /// Passes an input to the replica and processes its output.
    pub(super) fn consensus(&mut self, input: Input) {
        self.replica.step(self.now, input);
        self.apply_output();
    }

    /// Processes the output of the replica's last step.
    pub(super) fn apply_output(&mut self) {
        let ready = self.replica.take_ready();
        self.apply_ready(ready);
    }

    pub(crate) fn apply_ready(&mut self, ready: Ready) {
        // Every decision is stored, so no state is ever fetched.
        let Ready { records, messages, sealed, wanted, decisions, serve, links, evidence, halt, .. } = ready;
        // Evidence is published even if this member must stop, because it matters most then.
        self.counters.evidence += evidence.len() as u64;
        self.effects.evidence.extend(evidence);
        if let Some(halt) = halt {
            return self.halt(halt);
        }
        self.effects.records.extend(records.into_iter().map(Record::Consensus));
        let frame = |Outbound { to, message }| (to, Frame::Consensus(message));
        let messages: Vec<_> = messages.into_iter().map(|out| self.with_entries(frame(out))).collect();
        self.effects.frames.extend(messages);
        self.effects.sealed.extend(sealed.into_iter().map(frame).map(|(to, frame)| Sealed::Send(to, frame)));
        if let Err(halt) = self.on_links(links) {
            return self.halt(halt);
        }
        self.journal_early_links();
        for range in serve {
            // The proofs may contain votes of this member that are not durable yet.
            let answer = |message| Sealed::Send(Recipient::One(range.to), Frame::Consensus(message));
            if !self.serve_links(&range) {
                continue;
            }
            for sequence in range.from.0..=range.through.0 {
                // Reading a decision is most of the work, so the allowance is checked first.
                let (now, largest) =
                    (self.now.elapsed, size_of::<Digest>() * self.limits.consensus.max_batch_requests);
                if !self.allowance(range.to).may_look_up(1, largest as u64, now) {
                    self.counters.refused_fetches += 1;
                    break;
                }
                match self.executed_at(Sequence(sequence)) {
                    Ok(Some((batch, proof))) => {
                        let bytes = size_of::<Digest>() * batch.requests.len();
                        self.allowance(range.to).answered(bytes as u64, now);
                        self.effects.sealed.push(answer(Message::Decided(batch, proof)));
                    }
                    Ok(None) => {}
                    // The other members have what this one can't read.
                    Err(_) => {
                        self.counters.refused_fetches += 1;
                        break;
                    }
                }
            }
        }
        self.decisions.extend(decisions);
        for want in wanted {
            self.fetch(want);
        }
    }

    /// Sends the links to the councils that made the decisions of a range. Returns false if they exceed the
    /// member's allowance; the decisions must not be sent without them.
    pub(super) fn serve_links(&mut self, range: &Serve) -> bool {
        let from = Sequence(range.from.0.saturating_sub(1));
        let links = || self.links_from(from).take(MAX_LINKS_AHEAD);
        let signatures: u64 = links().map(|link| link.certificate.signatures.len() as u64).sum();
        let (count, now) = (links().count() as u64, self.now.elapsed);
        let bytes = signatures * size_of::<Signature>() as u64;
        if count > 0 && !self.allowance(range.to).may_look_up(count, bytes, now) {
            self.counters.refused_fetches += 1;
            return false;
        }
        self.allowance(range.to).answered(bytes, now);
        let links: Vec<_> = self.links_from(from).take(MAX_LINKS_AHEAD).cloned().collect();
        let answer = |link| Sealed::Send(Recipient::One(range.to), Frame::Consensus(Message::Epoch(link)));
        self.effects.sealed.extend(links.into_iter().map(answer));
        true
    }

    /// Executes decided batches while the log has room. The replica's window limits the number of the others.
    ///
    /// The replica outputs one decision at a time, so each execution leads to the next, and after a restart
    /// or while catching up there may be thousands. They are executed in a loop, without recursion, and no
    /// further batch is begun after `most` entries: the others would consider a member dead if it were silent
    /// for seconds.
    ///
    /// A start passes `usize::MAX`, which also ignores the room. A program with more room may have written the journal,
    /// and a rotation would drop the decisions that the replica has not output yet.
    pub(crate) fn execute_decisions(&mut self, most: usize) {
        let is_start = most == usize::MAX;
        let mut entries = 0;
        while entries < most
            && self.effects.halt.is_none()
            && (is_start || self.ledger.has_room())
            && let Some(decision) = self.decisions.pop_front()
        {
            entries += 1 + decision.batch.requests.len();
            let sequence = decision.sequence;
            match self.execute(decision) {
                Ok((state, None)) => self.consensus(Input::Executed(sequence, state)),
                Ok((state, Some(change))) => {
                    // At a start, the pool also has the entries of the journal's later epochs.
                    if !is_start {
                        self.drop_unverified();
                    }
                    self.consensus(Input::EpochEnded(sequence, state, change));
                }
                Err(halt) => return self.halt(halt),
            }
        }
    }

    /// Appends a decided batch to the log and signs the resulting checkpoint. Returns the new state, and the
    /// change of the council if there is one.
    pub(super) fn execute(&mut self, decision: Decision) -> Result<(StateDigest, Option<Change>), Halt> {
        let Decision { sequence, time, batch, proof } = decision;
        let waiting = self.pool.load_of(self.own_account());
        let entries = self.take_bodies(&batch)?;
        let own = waiting.minus(self.pool.load_of(self.own_account()));
        self.window
            .widen(own.bytes, self.now.elapsed.saturating_add(self.limits.consensus.view_change_timeout));

        let payers = self.charge(&batch, time, &entries);
        let bodies = NewEntries::of(&entries, &self.ledger);
        let Execution { logged, refused, operations, records } =
            if batch.is_null() { Execution::default() } else { self.fold(sequence, time, entries) };
        self.effects.halt.take().map_or(Ok(()), Err)?;
        if let Some(rules) = self.registry.later_rules() {
            return Err(Halt::Rules(rules));
        }
        self.charge_records(&payers, &records);
        self.counters.executed_batches += 1;
        self.counters.executed_entries += logged.len() as u64;
        let executed = Executed { batch, proof, entries: bodies };
        let change = self.change_in(&logged);
        let leaves: Vec<Digest> = logged.iter().map(|entry| *entry.leaf()).collect();
        if change.as_ref().is_some_and(|(change, _)| change.invited_at().is_some()) {
            self.check_solo_past(time, &leaves)?;
        }
        let appended = self.ledger.append(sequence.0, time, executed.to_record(), logged)?;
        if !operations.is_empty() {
            self.require_records()?;
        }
        self.update_terms(sequence, time, !operations.is_empty());
        self.unstored.insert(sequence, executed);
        self.effects.refused.extend(refused);
        let registry = self.registry.digest();
        let state = state_digest(appended.size, &appended.root, &registry);
        self.check_known_end(sequence, state)?;
        if !leaves.is_empty() {
            let stamp =
                BatchStamp { epoch: self.history.council().epoch().0, sequence: sequence.0, time, registry };
            self.stamp = Some(stamp);
            let at = OrderedTime(time.0);
            let Appended { size, root } = appended;
            self.effects.registry.push(RegistryStep { time: at, operations, size, root });
            self.cosign(appended.size, appended.root, stamp)?;
            self.effects.executed.push((leaves, appended.size));
        }
        let change = change.map(|(change, authorised)| {
            self.note_ending(sequence, &change, appended.size, appended.root);
            self.void_changes();
            authorised
        });
        self.go_to_next_epoch()?;
        Ok((state, change))
    }

    /// Returns the decision that was executed at a sequence. Its entries are in the log.
    pub(super) fn executed_at(
        &self,
        sequence: Sequence,
    ) -> Result<Option<(Batch, CommitProof)>, LedgerError> {
        let Some(record) = self.ledger.record(sequence.0)? else { return Ok(None) };
        Executed::of_record(&record)
            .map(Some)
            .map_err(|error| LedgerError(format!("the record of sequence {sequence} is damaged: {error}")))
    }
}
