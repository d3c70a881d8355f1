//! Confirmation of an ended epoch's batches by the present members.
//!
//! Old keys can sign a commit proof for any batch. An honest member serves only batches that it has executed, though, so a
//! batch is the decided one if f + 1 present members serve it. The node asks them for the decisions without entries, a
//! little ahead of its copy. If too few of them respond, it [rehearses](super::rehearsal) the rest of the epoch.

use std::collections::{BTreeMap, BTreeSet};

use jurat_pbft::{BatchDigest, CommitProof, Epoch, Input, Message, Recipient, ReplicaId, Sequence};

use super::{Core, rehearsal::Rehearsal};
use crate::{Frame, Ledger};

/// Maximum number of decisions requested from a member at once.
const RANGE: u64 = 32;
/// Maximum number of sequences by which the confirmed batches are ahead of the executed ones. Later reports wait.
const MAX_LEAD: u64 = 256;
/// Maximum time for a response, as a number of timeouts.
const MAX_PATIENCE: u64 = 16;

/// The confirmation of one epoch's batches.
#[derive(Debug)]
pub(super) struct Confirmation {
    /// The epoch of the batches, and that of the council whose members confirm them.
    epochs: (Epoch, Epoch),
    /// The batch that each present member has served, for the sequences after the confirmed ones.
    reports: BTreeMap<Sequence, BTreeMap<ReplicaId, BatchDigest>>,
    requests: BTreeMap<ReplicaId, Request>,
    /// Duration of each member's last request, in milliseconds. The fastest members are asked first.
    durations: BTreeMap<ReplicaId, u64>,
    /// Time of the last confirmation, or the last time at which none was needed.
    pub(super) progressed_at: u64,
    /// The last executed sequence at the previous step.
    executed: Sequence,
    pub(super) rehearsal: Rehearsal,
}

/// A request whose response is not complete.
#[derive(Debug)]
struct Request {
    next: Sequence,
    through: Sequence,
    sent_at: u64,
}

impl Confirmation {
    fn new(epochs: (Epoch, Epoch), now: u64) -> Self {
        Self {
            epochs,
            reports: BTreeMap::new(),
            requests: BTreeMap::new(),
            durations: BTreeMap::new(),
            progressed_at: now,
            executed: Sequence(0),
            rehearsal: Rehearsal::default(),
        }
    }

    /// Returns true if a decision is the next one that a member was asked for.
    fn take_response(&mut self, from: ReplicaId, sequence: Sequence, now: u64) -> bool {
        let Some(request) = self.requests.get_mut(&from).filter(|request| request.next == sequence) else {
            return false;
        };
        request.next = sequence.next();
        if sequence == request.through {
            self.durations.insert(from, now.saturating_sub(request.sent_at));
            self.requests.remove(&from);
        }
        true
    }

    /// Gives up the requests that are overdue. A member gets twice as long as its last response took.
    fn expire_requests(&mut self, now: u64, timeout: u64) {
        self.requests.retain(|member, request| {
            let last = self.durations.get(member).copied().unwrap_or(0);
            let patience = last.saturating_mul(2).clamp(timeout, timeout.saturating_mul(MAX_PATIENCE));
            let waited = now.saturating_sub(request.sent_at);
            if waited >= patience {
                self.durations.insert(*member, waited);
            }
            waited < patience
        });
    }
}

impl<L: Ledger> Core<L> {
    /// Returns the state of the confirmation, if the current epoch needs one.
    pub(super) fn confirmation(&mut self) -> Option<&mut Confirmation> {
        if !self.replica.needs_confirmations() {
            self.confirmation = None;
            return None;
        }
        let epochs = (self.replica.council().epoch(), self.present_council().epoch());
        if self.confirmation.as_ref().is_none_or(|earlier| earlier.epochs != epochs) {
            let earlier = self.confirmation.replace(Confirmation::new(epochs, self.now.elapsed));
            self.take_over_download(earlier);
            // The replica has forgotten its undelivered decisions.
            self.drop_unverified();
        }
        self.confirmation.as_mut()
    }

    /// Continues the download of a confirmation that newer steps have outdated, unless they outdate the download too.
    pub(super) fn take_over_download(&mut self, earlier: Option<Confirmation>) {
        if let Some(Confirmation { rehearsal, .. }) = earlier
            && self.may_continue(&rehearsal)
            && let Some(state) = self.confirmation()
        {
            state.rehearsal = rehearsal;
        }
    }

    /// Handles a decision without entries. Returns true if it was only needed as a report: the batch itself is copied with
    /// its entries.
    pub(super) fn take_as_report(&mut self, from: ReplicaId, proof: &CommitProof) -> bool {
        let now = self.now.elapsed;
        let is_response =
            self.confirmation().is_some_and(|state| state.take_response(from, proof.sequence, now));
        self.note_report(from, proof);
        is_response
    }

    /// Records that a node has served a batch.
    pub(super) fn note_report(&mut self, from: ReplicaId, proof: &CommitProof) {
        let confirmed = self.replica.confirmed();
        let is_wanted = proof.sequence > confirmed && proof.sequence <= confirmed.plus(2 * RANGE);
        let is_member = self.is_present_member(from);
        let Some(state) = self.confirmation().filter(|_| is_wanted && is_member) else { return };
        state.reports.entry(proof.sequence).or_default().entry(from).or_insert(proof.batch);
        self.confirm_agreed();
    }

    /// Confirms all batches within the lead on which enough members agree. The next one then lacks supporters.
    fn confirm_agreed(&mut self) {
        let confirmed = self.replica.confirmed();
        while let Some(batch) = self.agreed_batch() {
            self.replica.confirm(batch);
        }
        if self.replica.confirmed() > confirmed {
            let (next, now) = (self.replica.confirmed().next(), self.now.elapsed);
            if let Some(state) = &mut self.confirmation {
                state.reports = state.reports.split_off(&next);
                state.progressed_at = now;
            }
            self.consensus(Input::Tick);
        }
    }

    /// Returns the sequence of the next batch to confirm, unless this node has enough confirmed ones for now.
    fn next_to_confirm(&self) -> Option<Sequence> {
        let next = self.replica.confirmed().next();
        let last = self.replica.closing_link()?.sequence().min(self.replica.executed().plus(MAX_LEAD));
        (next <= last && !self.is_rehearsed()).then_some(next)
    }

    /// Returns the members that have served each batch for a sequence.
    fn supporters(&self, sequence: Sequence) -> BTreeMap<BatchDigest, BTreeSet<ReplicaId>> {
        let reports = self.confirmation.iter().filter_map(|state| state.reports.get(&sequence)).flatten();
        let mut supporters: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for (member, batch) in reports {
            supporters.entry(*batch).or_default().insert(*member);
        }
        supporters
    }

    /// Returns the next batch to confirm, if an honest member is among those that have served it.
    fn agreed_batch(&self) -> Option<BatchDigest> {
        let has_honest_one = |members: &BTreeSet<ReplicaId>| {
            members.len() > self.present_council().max_faulty() || self.are_all_survivors(members)
        };
        let supporters = self.supporters(self.next_to_confirm()?);
        supporters.into_iter().find(|(_, members)| has_honest_one(members)).map(|(batch, _)| batch)
    }

    /// Takes the next step towards the confirmation of the batches that this node lacks.
    pub(super) fn pursue_confirmation(&mut self) {
        let (now, timeout) = (self.now.elapsed, self.limits.overdue);
        self.prune_rehearsed();
        let executed = self.replica.executed();
        let Some(state) = self.confirmation() else { return };
        state.expire_requests(now, timeout);
        let is_still = std::mem::replace(&mut state.executed, executed) == executed;
        // Execution moves the lead over stored reports, which nobody is asked for again.
        self.confirm_agreed();
        match self.next_to_confirm() {
            Some(first) => self.ask_for_reports(first),
            // Old keys can give a rehearsed batch the name of an entry that no member has, and the operator must learn of that.
            None if is_still && self.is_rehearsed() => {}
            None => self.confirmation.iter_mut().for_each(|state| state.progressed_at = now),
        }
        self.pursue_rehearsal();
        self.pass_on_rehearsed();
    }

    /// Asks as many further members as the batch at `first` lacks supporters.
    fn ask_for_reports(&mut self, first: Sequence) {
        let (Some(state), Some(link)) = (&self.confirmation, self.replica.closing_link()) else { return };
        let present = self.present_council();
        let supporters = self.supporters(first);
        let has_reported = |member: &ReplicaId| supporters.values().any(|members| members.contains(member));
        let agreeing = supporters.values().map(BTreeSet::len).max().unwrap_or(0);
        let awaited =
            state.requests.iter().filter(|(_, request)| (request.next..=request.through).contains(&first));
        let awaited = awaited.filter(|(member, _)| !has_reported(member)).count();
        let lacking = (present.max_faulty() + 1).saturating_sub(agreeing + awaited);

        // A member serves at most a window of decisions, and a longer request would stay open until it expires.
        let range = RANGE.min(self.limits.consensus.window_of(present));
        let last = link.sequence().min(first.plus(range.saturating_sub(1)));
        let mut free: Vec<(ReplicaId, Sequence)> = present
            .members()
            .filter(|member| self.is_present_member(*member) && self.replica.is_connected(*member))
            .filter(|member| !state.requests.contains_key(member) && !has_reported(member))
            .filter_map(|member| Some((member, self.replica.status_of(member)?.executed.min(last))))
            .filter(|(_, through)| *through >= first)
            .collect();
        free.sort_by_key(|(member, _)| state.durations.get(member));
        free.truncate(lacking);

        let Some(state) = &mut self.confirmation else { return };
        for (member, through) in free {
            state.requests.insert(member, Request { next: first, through, sent_at: self.now.elapsed });
            let request = Frame::Consensus(Message::FetchDecided(first, through));
            self.effects.frames.push((Recipient::One(member), request));
        }
    }

    /// Returns true if this node has lacked the confirmation of its next batch for several timeouts.
    pub fn lacks_confirmation(&self) -> bool {
        self.confirmation.as_ref().is_some_and(|state| self.has_waited_since(state.progressed_at))
    }

    /// Returns true if several timeouts have passed since this time.
    pub(super) const fn has_waited_since(&self, time: u64) -> bool {
        self.now.elapsed >= time.saturating_add(self.limits.overdue.saturating_mul(MAX_PATIENCE / 2))
    }
}
