//! The adversary: its twins, and the checkpoints that it dates again.

use jurat_codec::EntryBytes;
use jurat_council::Seat;
use jurat_crypto::KeyUse;
use jurat_log::{Checkpoint, Cosignature, Note, NoteSignature, TreeSize, UnixSeconds};
use jurat_member::{Checkpoints, Frame, Ledger as _, Sizes};
use jurat_pbft::{Message, Recipient, ReplicaId};

use super::{BEAT, Phase, Victim, World};
use crate::{plan::Crash, process::EPOCH};

/// Duration of the siege, in milliseconds. The twins need some seconds to change their council without its newcomer.
const SIEGE: u64 = 10_000;
/// The date that the adversary gives to true checkpoints: a year before the log began, in seconds since the Unix epoch.
pub(super) const FALSE_DATE: u64 = EPOCH / 1000 - 365 * 86_400;

impl World {
    fn twins(&self) -> std::ops::Range<usize> {
        self.setting.plan.all_members()..self.processes.len()
    }

    /// Stops the adversary's honest processes, and starts its twins.
    pub(super) fn begin_siege(&mut self) {
        self.trace.note(self.now, || format!("the adversary continues epoch {}", self.script.fork));
        self.script.phase = Phase::Siege(self.now);
        self.setting.plan.calm_from = self.now + SIEGE;
        for member in self.setting.plan.traitors.clone().into_keys() {
            self.processes[member].end(Crash::Kill);
        }

        let history = self.history();
        let has_twin = |member: &ReplicaId| self.twins().any(|p| self.processes[p].member == *member);
        let turned = history.council().members().filter(|member| !self.setting.is_honest(*member));
        let mut spare_links: Vec<ReplicaId> = turned.filter(|member| !has_twin(member)).collect();
        for p in self.twins() {
            let member = self.processes[p].member;
            let Some((disk, _)) = self.processes[usize::from(member.0)].snapshot.take() else { continue };
            self.processes[p].disk = disk;
            self.starts[p] = Some(self.now + 100);
            if !history.council().contains(member) {
                self.script.faces.extend(spare_links.pop().map(|face| (p, face)));
            }
        }
        if let Err(what) = self.deceive_readers() {
            self.violate("readers", what);
        }
        self.prepare_victims();
    }

    /// Logs other entries in the old epoch, and then makes the true changes there too. They are public, with their
    /// signatures.
    pub(super) fn besiege(&mut self, since: u64) {
        let beats = (self.now - since) / BEAT;
        if beats == 2 && self.dice.happens(700) {
            self.restart_laggards();
        }
        if let Some(p) = self.twins().find(|p| self.processes[*p].running.is_some()) {
            self.submit_next(p);
            let change = self.processes[p].core().and_then(|core| self.change_after(core.history()));
            if let Some((change, _)) = change.filter(|_| beats >= 4) {
                self.offer(p, &change.to_entry().expect("a short change"), Vec::new());
            }
        }
        if self.now >= self.setting.plan.calm_from {
            self.end_siege();
        }
    }

    /// Lets the victims reach the honest members. The faulty members serve the true log again only if a member has to
    /// rejoin, which takes their votes.
    fn end_siege(&mut self) {
        self.trace.note(self.now, || "the siege ends".into());
        self.script.phase = Phase::Calm;
        let has_false_past = |p: usize| {
            let shared = self.script.log.iter().filter(|leaf| self.has_logged(p, leaf)).count() as u64;
            self.processes[p].core().is_some_and(|core| core.view().head.0.value() > shared)
        };
        if self.twins().any(has_false_past) {
            let is_solo = self.setting.plan.members == 1 && self.script.fork.0 == 0;
            self.seen.note(if is_solo {
                "false pasts of a former founder"
            } else {
                "false pasts of an old quorum"
            });
        }

        if !self.script.victims.values().any(|victim| matches!(victim, Victim::LostDisk | Victim::Rollback)) {
            if self.honest_members().len() == self.script.victims.len() + 1 {
                self.seen.note("nodes with a single honest source");
            }
            return;
        }
        let history = self.history();
        for p in self.twins() {
            let face = self.script.faces.get(&p).copied().unwrap_or(self.processes[p].member);
            if history.council().contains(face) {
                self.processes[p].end(Crash::Kill);
            }
        }
        for member in history.council().members().filter(|member| !self.setting.is_honest(*member)) {
            self.starts[usize::from(member.0)] = Some(self.now + 100);
        }
    }

    /// Keeps the true past from a twin, which would otherwise learn of its end. Answers requests for checkpoints.
    pub(super) fn pass_to_twin(&mut self, victim: usize, twin: usize, frame: &Frame) -> Option<Frame> {
        match frame {
            Frame::Consensus(Message::Epoch(_) | Message::Decided(..) | Message::Stable(_))
            | Frame::Batches(_) => None,
            &Frame::Checkpoints(Checkpoints::Request(sizes)) => {
                let notes = self.backdated_notes(sizes);
                self.seen.note_many("backdated checkpoints offered", notes.len());
                let to = Recipient::One(crate::ticked::Script::id_at(self, twin, victim));
                self.send(twin, to, &Frame::Checkpoints(Checkpoints::Answer(sizes, notes)));
                None
            }
            _ => Some(frame.clone()),
        }
    }

    /// Returns the first true checkpoints of these sizes, with false dates by all keys that the adversary has.
    fn backdated_notes(&self, sizes: Sizes) -> Vec<EntryBytes> {
        let notes = self.true_notes(sizes.after, sizes.through, 8);
        let notes = notes.iter().map(|(note, checkpoint)| self.redated(note, checkpoint, FALSE_DATE));
        notes.map(|note| EntryBytes(note.to_string().into_bytes().into())).collect()
    }

    /// Returns an honest member's first checkpoints after one size and up to another.
    pub(super) fn true_notes(&self, mut after: u64, through: u64, most: usize) -> Vec<(Note, Checkpoint)> {
        let source = self.honest_members().into_iter().find(|p| !self.is_victim(*p));
        let Some(core) = source.and_then(|p| self.processes[p].core()) else { return Vec::new() };
        let mut notes = Vec::new();
        while let Ok(Some(note)) =
            core.ledger().certified_from(TreeSize::new(after + 1).expect("a small log"))
        {
            let note = Note::parse(note.as_bytes()).expect("a stored note");
            let checkpoint = Checkpoint::parse(note.text()).expect("a stored checkpoint");
            after = checkpoint.size().value();
            if after > through || notes.len() == most {
                break;
            }
            notes.push((note, checkpoint));
        }
        notes
    }

    /// Gives a true note another date, by all keys of its epoch that the adversary has.
    pub(super) fn redated(&self, note: &Note, checkpoint: &Checkpoint, date: u64) -> Note {
        let history = self.history();
        let seats = history.members_of(history.epoch_at(checkpoint.size()));
        let seats = seats.filter(|seat| !self.setting.is_honest(seat.id));
        let forged: Vec<_> = seats.map(|seat| self.cosignature(seat, checkpoint, date)).collect();
        let kept = note.signatures().iter().filter(|line| forged.iter().all(|other| other.id() != line.id()));

        let mut lines = kept.chain(&forged).cloned();
        let mut redated = Note::new(note.text().clone(), lines.next().expect("a line"));
        lines.for_each(|line| redated.add(line).expect("few lines"));
        redated
    }

    pub(super) fn cosignature(&self, seat: &Seat, checkpoint: &Checkpoint, date: u64) -> NoteSignature {
        let key = self.setting.seeds[usize::from(seat.id.0)].signing_key(KeyUse::Cosign);
        let cosignature = Cosignature::sign(checkpoint, &key, UnixSeconds::new(date).expect("a date"));
        cosignature.to_line(seat.member.cosign.name().clone(), key.verifying_key())
    }
}
