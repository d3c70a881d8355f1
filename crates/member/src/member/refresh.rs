//! Fresh cosignatures on an idle log, by which readers tell it from a stale copy.
//!
//! They travel in the same frame as the first ones. They are never stored, so receipts keep their earliest dates.

use std::collections::BTreeMap;

use jurat_log::{BatchStamp, Checkpoint, MAX_SIGNATURES, Note, NoteSignature};
use jurat_pbft::{Epoch, Message, Recipient, ReplicaId};

use super::{Core, MembershipState};
use crate::{Frame, Ledger, MemberSignatures};
use jurat_council::Member;

/// Age at which a member renews its cosignature on the whole log, in seconds.
const INTERVAL: u64 = 300;
/// Silence after which a member's last status no longer counts, in milliseconds.
const MAX_SILENCE: u64 = 5_000;
/// Age up to which a batch or a status counts as recent, in seconds. It allows for the differences between clocks.
const RECENT: u64 = 120;

/// Returns true if a batch is too old to show that its checkpoint is the latest at this time, in seconds.
pub(super) fn is_old(stamp: Option<BatchStamp>, time: u64) -> bool {
    stamp.is_some_and(|stamp| time > stamp.time.0 / 1000 + RECENT)
}

/// The latest signatures of each member on the last certified checkpoint.
#[derive(Debug, Default)]
pub(super) struct Refresh {
    /// Date of this member's last renewal since its start, in seconds since the Unix epoch.
    dated: Option<u64>,
    signed: BTreeMap<ReplicaId, (MemberSignatures, [NoteSignature; 2])>,
    /// The last time that each member has told, in seconds since the Unix epoch.
    clocks: BTreeMap<ReplicaId, u64>,
    /// Each member's clock as of its last status, in seconds since the Unix epoch. This shows a stale status: one may
    /// outlast its link, or wait in a socket while this machine is paused.
    reported: BTreeMap<ReplicaId, u64>,
}

impl<L: Ledger> Core<L> {
    /// Returns true if a date in seconds is long enough after the last batch to be that of a renewal.
    fn is_renewal(&self, time: u64) -> bool {
        self.stamp.is_some_and(|stamp| time >= stamp.time.0 / 1000 + INTERVAL)
    }

    fn certified_note(&self) -> Option<Note> {
        Note::parse(self.ledger.certified_from(self.ledger.head().0).ok()??.as_bytes()).ok()
    }

    /// Returns true if a quorum has executed no more than this member. One that is cut off must not vouch for its log,
    /// because f liars would complete the f + 1 dates that readers ask for.
    pub(super) fn is_up_to_date(&self) -> bool {
        let agrees = |id: &ReplicaId| {
            self.silence(*id).is_some_and(|silence| silence < MAX_SILENCE)
                && self.refresh.reported.get(id).is_some_and(|time| time + RECENT >= self.now.wall.0 / 1000)
                && self
                    .replica
                    .status_of(*id)
                    .is_some_and(|status| status.executed <= self.replica.executed())
        };
        let council = self.replica.council();
        self.membership() == MembershipState::Member
            && !self.is_behind_step()
            && council.members().filter(agrees).count() + 1 >= council.quorum()
    }

    /// Cosigns the whole log again if that is due.
    pub(super) fn refresh_cosignature(&mut self) {
        let (size, root) = self.ledger.head();
        let now = self.now.wall.0 / 1000;
        let is_due = self.is_renewal(now) && self.refresh.dated.is_none_or(|dated| now >= dated + INTERVAL);
        if !is_due || !self.is_up_to_date() || self.signer(self.replica.id()).is_none() {
            return;
        }

        if let Some(checkpoint) = self.certified_note().and_then(|note| Checkpoint::parse(note.text()).ok())
            && let Some(time) = self.date_again(size, root, now)
        {
            self.refresh.dated = Some(time);
            self.send_signatures(&checkpoint, time);
        }
    }

    /// Returns a member of the epoch in which the log last grew.
    fn signer(&self, id: ReplicaId) -> Option<&Member> {
        self.history.members_of(Epoch(self.stamp?.epoch)).find(|seat| seat.id == id).map(|seat| &seat.member)
    }

    /// Sends this member's renewed signatures over a new link, since the other end may have restarted.
    pub(super) fn repeat_refresh(&mut self, to: ReplicaId) {
        if let Some((own, _)) = self.refresh.signed.get(&self.replica.id()) {
            self.effects.frames.push((Recipient::One(to), Frame::Signatures(own.clone())));
        }
    }

    /// Passes a member's signatures on to readers, if they renew those on the whole log.
    pub(super) fn on_refreshed(&mut self, from: ReplicaId, signatures: &MemberSignatures) {
        let size = self.cosigning.certified();
        if signatures.size != size.value() || !self.is_renewal(signatures.time) {
            return;
        }
        self.refresh.signed.retain(|_, (known, _)| known.size == signatures.size);
        let is_later = self.refresh.signed.get(&from).is_none_or(|(known, _)| known.time < signatures.time);
        let now = self.now.elapsed;
        if !is_later || !self.allowance(from).may_refresh(now) {
            return;
        }

        let Some(note) = self.certified_note() else { return };
        let Some(lines) = self.signer(from).and_then(|member| signatures.verified_lines(note.text(), member))
        else {
            self.counters.bad_signatures += 1;
            return;
        };
        self.refresh.signed.insert(from, (signatures.clone(), lines));
        if let Some(note) = self.refresh.applied_to(&note) {
            self.ledger.refresh(size, &note.to_string());
        }
    }
}

impl Refresh {
    /// Dates each status by its sender's clock.
    pub(super) fn hear(&mut self, from: ReplicaId, frame: &Frame) {
        if let Frame::Clock(wall) = frame {
            self.clocks.insert(from, wall / 1000);
        } else if let Frame::Consensus(Message::Status(_)) = frame
            && let Some(time) = self.clocks.get(&from)
        {
            self.reported.insert(from, *time);
        }
    }

    /// Replaces the lines of a note by the renewed ones, and adds those of further members as far as they fit.
    fn applied_to(&self, first: &Note) -> Option<Note> {
        let mut lines: Vec<_> = first.signatures().iter().collect();
        for new in self.signed.values().flat_map(|(_, lines)| lines) {
            match lines.iter_mut().find(|old| old.name() == new.name() && old.id() == new.id()) {
                Some(old) => *old = new,
                None => lines.push(new),
            }
        }

        let mut lines = lines.into_iter().take(MAX_SIGNATURES).cloned();
        let mut note = Note::new(first.text().clone(), lines.next()?);
        for line in lines {
            note.add(line).ok()?;
        }
        Some(note)
    }
}
