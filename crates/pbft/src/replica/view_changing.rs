//! View changes: members call for the next view, and its primary begins it (section 4.4 of the TOCS paper).
//!
//! Receiving a call costs one signature check, whatever it contains. Only the primary of the requested view
//! verifies the certificates, once a quorum has called; all others verify only those that it chose. The
//! primary chooses calls whose batches it has with all bodies. A faulty member may keep a certificate for a
//! batch that honest members have forgotten, and a view that began with it would never make progress.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use jurat_crypto::Signature;

use super::{Halt, Mode, Refusal, Replica, ViewChangeReason};
use crate::{
    Batch, BatchDigest, Message, NewView, PreparedCertificate, Recipient, Record, ReplicaId, Sequence,
    Signed, View, ViewChange, Vote,
    slot::{Proposal, ProposalState, Slot},
    view_change::{StartingPoint, choose_calls},
};

/// The latest ViewChange of a member, with a verified signature.
#[derive(Clone, Hash, Debug)]
pub(super) struct Call {
    pub(super) change: Signed<ViewChange>,
    certificates: Certificates,
}

/// Verification state of the certificates in a ViewChange.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Certificates {
    Unchecked,
    Valid,
    Invalid,
}

impl Call {
    /// Creates this replica's own call.
    pub(super) const fn own(change: Signed<ViewChange>) -> Self {
        Self { change, certificates: Certificates::Valid }
    }

    pub(super) const fn view(&self) -> View {
        self.change.statement.view
    }
}

impl Replica {
    /// Leaves the current view and calls for `view`.
    pub(super) fn call_for(&mut self, view: View, reason: ViewChangeReason) {
        self.note_call(reason);
        self.move_to(view);
        self.mode = Mode::Changing { deadline: None };
        // Lost calls are sent again in answer to a status.
        self.next_status = self.next_status.min(self.now.elapsed + self.config.status_interval);
        self.drop_early();
        // These batches were fetched to begin a view that never began.
        self.slots.values_mut().for_each(Slot::forget_spare_batches);
        self.slots.retain(|_, slot| !slot.is_empty());
        // After a restart, slots below the stable checkpoint may still have to be executed again.
        let above = self.slots.range(self.low().next()..);
        let prepared: Vec<PreparedCertificate> =
            above.filter_map(|(_, slot)| slot.prepared.clone()).collect();
        let change = ViewChange { view, stable: self.stable.clone(), prepared };
        let change = self.voter.sign(&self.council, change);
        self.ready.records.push(Record::ViewChange(change.clone()));
        self.send_sealed(Recipient::All, Message::ViewChange(change.clone()));
        self.view_changes.insert(self.voter.id, Call::own(change));
        self.check_view_changes();
    }

    /// Sets the current view. Complaints about another view no longer count.
    fn move_to(&mut self, view: View) {
        if view != self.view {
            self.peers.complainers.clear();
            self.view = view;
            self.begin_term();
        }
    }

    /// Returns the members that have called for a view after the current one.
    pub(super) fn callers_for_later_views(&self) -> impl Iterator<Item = ReplicaId> {
        self.view_changes.iter().filter(|(_, call)| call.view() > self.view).map(|(member, _)| *member)
    }

    /// Returns a function that recognises signatures which were already verified in the normal case.
    fn knows(&self) -> impl Fn(ReplicaId, &Vote, &Signature) -> bool {
        |signer, vote, signature| {
            self.slots.get(&vote.sequence).is_some_and(|slot| slot.knows(signer, vote, signature))
        }
    }

    pub(super) fn on_view_change(&mut self, from: ReplicaId, change: Signed<ViewChange>) {
        let view = change.statement.view;
        if view < self.view || (view == self.view && self.is_active()) {
            return self.refuse(Refusal::StaleView);
        }
        let known = self.view_changes.get(&change.signer).is_some_and(|known| known.view() >= view);
        if known || change.signer == self.voter.id {
            return self.refuse(Refusal::NotNeeded);
        }
        // Timeouts prevent honest members from calling often, so a flood of calls for ever later views must
        // be an attack.
        if !self.peers.calls.use_up(from, self.now.elapsed, self.config.status_interval) {
            return self.refuse(Refusal::Overflow);
        }
        let length = change.statement.verify_length(&self.council, self.config.window);
        if length.is_err() || change.verify(&self.council).is_err() {
            return self.refuse(Refusal::BadCertificate);
        }
        self.view_changes.insert(change.signer, Call { change, certificates: Certificates::Unchecked });
        self.join();
        self.check_view_changes();
    }

    /// Joins f + 1 members that are in later views. At least one of them is honest and has a reason to call
    /// (section 4.5.2).
    fn join(&mut self) {
        let mut views: Vec<View> = self.view_changes.values().map(Call::view).collect();
        views.sort_unstable_by(|a, b| b.cmp(a));
        if let Some(view) = views.get(self.council.max_faulty()).copied()
            && view > self.view
        {
            self.call_for(view, ViewChangeReason::Joined);
        }
    }

    /// Once a quorum has called for this view, starts the timer; the view's primary then begins the view.
    pub(super) fn check_view_changes(&mut self) {
        let Mode::Changing { deadline } = self.mode else { return };
        // Members that called for later views also count for the timer. Their ViewChanges for this view may
        // have been lost, and without the timer nobody would join them.
        let callers = self.view_changes.values().filter(|call| call.view() >= self.view).count();
        if callers < self.council.quorum() {
            return;
        }
        if deadline.is_none() {
            self.mode = Mode::Changing { deadline: Some(self.now.elapsed.saturating_add(self.timeout())) };
            self.begin_term();
        }
        if self.primary() == self.voter.id {
            self.check_certificates();
            self.begin_as_primary();
        }
    }

    /// Verifies new calls for this view, and requests the batches named by their certificates.
    fn check_certificates(&mut self) {
        let is_new = |call: &&Call| call.view() == self.view && call.certificates == Certificates::Unchecked;
        // Oversized calls take long to verify. They count once f + 1 members have sent one, which shows that
        // honest members run a program that uses the whole window in a large council.
        let is_oversized = |call: &&Call| call.change.statement.is_oversized(&self.council);
        let needs_all = self.view_changes.values().filter(is_oversized).count() > self.council.max_faulty();
        let verdicts: BTreeMap<ReplicaId, bool> = self
            .view_changes
            .values()
            .filter(|call| is_new(call) && (needs_all || !is_oversized(call)))
            .map(|Call { change, .. }| {
                let window = self.config.window;
                let verdict = change.statement.verify_certificates(&self.council, window, self.knows());
                (change.signer, verdict.is_ok())
            })
            .collect();
        for (member, holds) in verdicts {
            let Some(call) = self.view_changes.get_mut(&member) else { continue };
            if holds {
                call.certificates = Certificates::Valid;
                self.ask_for_batches_of(member);
            } else {
                call.certificates = Certificates::Invalid;
                self.refuse(Refusal::BadCertificate);
            }
        }
    }

    /// Returns the calls with which this replica, as primary, may begin the view.
    pub(super) fn valid_calls(&self) -> impl Iterator<Item = &Signed<ViewChange>> {
        let begins = self.is_changing_view() && self.primary() == self.voter.id && !self.is_epoch_over();
        let is_valid = |call: &&Call| call.view() == self.view && call.certificates == Certificates::Valid;
        self.view_changes.values().filter(move |_| begins).filter(is_valid).map(|call| &call.change)
    }

    /// Returns the batches that a call names and this replica lacks. Batches that it has already executed are
    /// not needed: members that lack them receive the decisions.
    fn batches_lacked(&self, call: &ViewChange) -> impl Iterator<Item = (Sequence, BatchDigest)> {
        let null = Batch::null().digest();
        let is_here =
            |sequence, batch| self.slots.get(&sequence).is_some_and(|slot| slot.batch(&batch).is_some());
        call.prepared.iter().map(|certificate| (certificate.sequence, certificate.batch)).filter(
            move |(sequence, batch)| {
                *sequence > self.delivered && *batch != null && !is_here(*sequence, *batch)
            },
        )
    }

    /// Returns true if this batch is missing for a call to count.
    pub(super) fn is_called_for(&self, sequence: Sequence, batch: BatchDigest) -> bool {
        self.valid_calls()
            .any(|call| self.batches_lacked(&call.statement).any(|lacked| lacked == (sequence, batch)))
    }

    /// Requests the missing batches from the caller. An honest member has every batch that it names.
    fn ask_for_batches_of(&mut self, member: ReplicaId) {
        let call = self.valid_calls().find(|call| call.signer == member);
        let lacked: Vec<_> = call.map_or_default(|call| self.batches_lacked(&call.statement).collect());
        for (sequence, batch) in lacked {
            self.send(Recipient::One(member), Message::FetchBatch(sequence, batch));
        }
    }

    pub(super) fn ask_again_for_called_batches(&mut self) {
        for member in self.valid_calls().map(|call| call.signer).collect::<Vec<_>>() {
            self.ask_for_batches_of(member);
        }
    }

    /// Begins the view if a quorum has called for it with valid certificates whose batches and bodies are
    /// available.
    pub(super) fn begin_as_primary(&mut self) {
        let named: Vec<_> = self
            .valid_calls()
            .flat_map(|call| &call.statement.prepared)
            .map(|certificate| (certificate.sequence, certificate.batch))
            .filter(|(sequence, _)| *sequence > self.delivered)
            .collect();
        let incomplete: BTreeSet<_> =
            named.into_iter().filter(|(sequence, batch)| self.lacks_bodies(*sequence, *batch)).collect();
        let is_complete = |call: &&Signed<ViewChange>| {
            let is_lacked = |of: &PreparedCertificate| incomplete.contains(&(of.sequence, of.batch));
            self.batches_lacked(&call.statement).next().is_none()
                && !call.statement.prepared.iter().any(is_lacked)
        };
        if let Some(calls) = choose_calls(&self.council, self.valid_calls().filter(is_complete).collect()) {
            let new_view = NewView::build(&self.council, &self.voter, self.view, calls);
            let start = StartingPoint::compute(&self.council, &new_view.statement.view_changes);
            self.send_sealed(Recipient::All, Message::NewView(new_view.clone()));
            self.begin(new_view, start);
        }
    }

    pub(super) fn on_new_view(&mut self, new_view: Signed<NewView>) {
        let view = new_view.statement.view;
        if view < self.view || (view == self.view && self.is_active()) {
            return self.refuse(Refusal::StaleView);
        }
        let window = self.config.window;
        if new_view.verify_origin(&self.council, window).is_err() {
            return self.refuse(Refusal::BadCertificate);
        }
        match new_view.verify_calls(&self.council, window, self.knows()) {
            Err(_) => self.refuse_certificate(new_view.statement.signatures()),
            Ok(start) => self.begin(new_view, start),
        }
    }

    /// Begins a view with a verified NewView.
    fn begin(&mut self, new_view: Signed<NewView>, start: StartingPoint) {
        self.ready.records.push(Record::NewView(new_view.clone()));
        // The primary's copies are probably still under way to the members whose statuses lack this view.
        let arrived = self.now.elapsed.saturating_add(self.config.view_change_timeout / 2);
        for member in &self.peers.connected {
            let next = self.peers.next_repeat.entry(*member).or_default();
            *next = arrived.max(*next);
        }
        self.enter(new_view, start);
        let sequences: Vec<Sequence> = self.slots.keys().copied().collect();
        for sequence in sequences {
            self.try_accept_from(sequence);
        }
        for (from, messages) in core::mem::take(&mut self.early) {
            for message in messages {
                self.on_message(from, message);
            }
        }
    }

    /// Sets up the slots of a new view. Recovery also uses this function, without output.
    pub(super) fn enter(&mut self, new_view: Signed<NewView>, start: StartingPoint) {
        let view = new_view.statement.view;
        self.move_to(view);
        // The NewView may be the first sign that a quorum has called.
        if self.mode == (Mode::Changing { deadline: None }) {
            self.begin_term();
        }
        self.mode = Mode::Active;
        self.drop_early();
        self.progress.stop();
        self.view_changes.retain(|_, call| call.view() > view);
        let epoch = self.council.epoch();
        if let Some(certificate) = start.stable {
            self.adopt(certificate);
        }
        // The proposals are valid only for this epoch.
        if self.ready.halt.is_some() || self.council.epoch() != epoch {
            return;
        }
        self.requests.begin_view();
        // A replica that is behind the view's first checkpoint has nothing to propose before it.
        self.next_proposal = self.delivered.max(self.low()).max(start.low).next();
        let mut proposals = BTreeMap::new();
        for vote in &new_view.statement.pre_prepares {
            let Vote { sequence, batch, .. } = vote.statement;
            self.next_proposal = self.next_proposal.max(sequence.next());
            if sequence <= self.low() {
                continue;
            }
            // The proof of a later view may show a different decision; this view is then outdated.
            let decided = self.slots.get(&sequence).and_then(|slot| slot.decided.as_ref());
            if decided.is_some_and(|proof| proof.batch != batch && proof.view < view) {
                self.ready.halt = Some(Halt::Split(sequence));
                return;
            }
            let (since, state) = (self.now.elapsed, ProposalState::Waiting);
            proposals.insert(sequence, Proposal { vote: vote.clone(), inherited: true, since, state });
        }
        for sequence in proposals.keys() {
            self.slots.entry(*sequence).or_default();
        }
        for (sequence, slot) in &mut self.slots {
            slot.begin_view(proposals.remove(sequence));
        }
        self.slots.retain(|_, slot| !slot.is_empty());
        self.new_view = Some(new_view);
    }

    /// Stores a message for a view that has not begun here. Each member has a limited share of the buffer.
    pub(super) fn keep_for_later(&mut self, from: ReplicaId, message: Message) {
        let share = usize::try_from(self.config.max_early()).unwrap_or(usize::MAX);
        let kept = self.early.entry(from).or_default();
        if kept.len() >= share {
            return self.refuse(Refusal::Overflow);
        }
        kept.push_back(message);
    }

    /// Deletes stored messages for views that were skipped.
    fn drop_early(&mut self) {
        let view = self.view;
        for messages in self.early.values_mut() {
            messages.retain(|message| match message {
                Message::PrePrepare(vote, _) | Message::Vote(vote) => vote.statement.view >= view,
                _ => false,
            });
        }
    }
}
