//! Copying of certified checkpoints. Only the first one that covers an entry proves the entry's original time, and
//! nobody can sign it again.
//!
//! A node reads through its own checkpoints, and asks its neighbours about each *gap*: sizes that it has skipped, or
//! holds only with late cosignatures. A gap stays until it is filled, so one neighbour that has the checkpoints is
//! enough, whatever the others answer. Nothing is journaled, since a start finds the same gaps again.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use jurat_log::{BatchStamp, Checkpoint, Cosignature, LeafIndex, Note, TreeSize};
use jurat_pbft::{Epoch, Recipient, ReplicaId};
use serde::{Deserialize, Serialize};

use super::{Core, refresh::is_old};
use crate::{Frame, Ledger};
use jurat_codec::EntryBytes;

/// Maximum number of checkpoints in an answer.
const ANSWER_NOTES: usize = 32;
/// Size of an answer above which no checkpoint is added, in bytes. It bounds the signatures that one step verifies.
const ANSWER_BYTES: usize = 32 << 10;
/// Number of look-ups that a member's allowance pays for an answer.
const ANSWER_COST: u64 = 1_000;
/// Number of stored checkpoints that are searched for gaps at a time.
const SEARCHED: usize = 256;
/// Maximum number of gaps that are remembered.
const MAX_GAPS: usize = 1_024;
/// Number of promising gaps at which the search waits, so that the next one can't displace any of them.
const MAX_PROMISING_GAPS: usize = MAX_GAPS - 2 * SEARCHED;
/// Time between an answer and the next request, in milliseconds. It leaves the driver time for ordering.
const PAUSE: u64 = 50;
/// Number of timeouts after which an unanswered request is repeated. Other neighbours are asked after one.
const PATIENCE: u64 = 10;

/// The sizes of the log above `after`, up to and including `through`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct Sizes {
    /// The size before the first.
    pub after: u64,
    /// The last size.
    pub through: u64,
}

impl Sizes {
    const fn is_empty(self) -> bool {
        self.through <= self.after
    }
}

/// A frame about certified checkpoints.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Checkpoints {
    /// A request for the checkpoints of these sizes.
    Request(Sizes),
    /// The first of the requested checkpoints that the sender has, as signed notes.
    Answer(Sizes, Vec<EntryBytes>),
}

/// The progress of copying.
#[derive(Debug, Default)]
pub(super) struct Dates {
    /// Sizes that are not searched yet: those that were certified before the start, and the later ones. New gaps
    /// don't wait for the search of a long log.
    unsearched: [Sizes; 2],
    /// Each gap, with the neighbours that have nothing more for it.
    gaps: BTreeMap<Sizes, BTreeSet<ReplicaId>>,
    /// The unanswered request to each neighbour, with its time.
    requests: BTreeMap<ReplicaId, (Sizes, u64)>,
    last_asked: Option<ReplicaId>,
    /// Time at which the last checkpoint was copied.
    copied_at: Option<u64>,
    /// Time of the next request, while any is under way or due.
    pub(super) next_request: Option<u64>,
    /// Number of gaps that were forgotten for lack of room.
    dropped: u64,
}

impl Dates {
    pub(super) fn new(certified: TreeSize) -> Self {
        let size = certified.value();
        let unsearched = [Sizes { after: 0, through: size }, Sizes { after: size, through: size }];
        Self { unsearched, ..Self::default() }
    }

    fn add(&mut self, gap: Sizes, exhausted: &BTreeSet<ReplicaId>) {
        if !gap.is_empty() {
            self.gaps.insert(gap, exhausted.clone());
        }
        // Most hopeless gaps are sizes at which no batch ended, so the narrowest goes first.
        if self.gaps.len() > MAX_GAPS
            && let Some((&hopeless, _)) = self
                .gaps
                .iter()
                .max_by_key(|(gap, exhausted)| (exhausted.len(), Reverse(gap.through - gap.after)))
        {
            self.gaps.remove(&hopeless);
            self.dropped += 1;
        }
    }
}

/// The facts of a certified checkpoint.
struct Dated {
    size: u64,
    stamp: BatchStamp,
    /// The (f + 1)th earliest date of its cosignatures, in seconds since the Unix epoch.
    proven: u64,
}

impl<L: Ledger> Core<L> {
    /// Returns true while a connected neighbour may have checkpoints that this node lacks.
    pub fn is_copying_dates(&self) -> bool {
        let [old, _] = self.dates.unsearched;
        (old.after > 0 && !old.is_empty()) || self.promising_gaps().next().is_some()
    }

    /// Returns the gaps for which a connected neighbour may still have checkpoints.
    fn promising_gaps(&self) -> impl Iterator<Item = &Sizes> {
        let faulty = self.history.council().max_faulty();
        let is_promising = move |exhausted: &BTreeSet<ReplicaId>| {
            (exhausted.len() <= faulty || self.has_just_copied_dates())
                && self.date_sources().any(|source| !exhausted.contains(&source))
        };
        self.dates.gaps.iter().filter(move |(_, exhausted)| is_promising(exhausted)).map(|(gap, _)| gap)
    }

    /// Returns the size of the log up to which this node has all checkpoints that the first neighbour to answer has.
    pub(super) fn dated_size(&self) -> u64 {
        let [old, new] = self.dates.unsearched;
        let open = self.dates.gaps.iter().filter(|(_, exhausted)| exhausted.is_empty()).map(|(gap, _)| *gap);
        open.chain([old]).filter(|sizes| !sizes.is_empty()).map(|sizes| sizes.after).fold(new.after, u64::min)
    }

    fn has_just_copied_dates(&self) -> bool {
        self.dates.copied_at.is_some_and(|at| self.now.elapsed.saturating_sub(at) < self.date_patience())
    }

    const fn date_patience(&self) -> u64 {
        PATIENCE.saturating_mul(self.limits.overdue)
    }

    /// Returns the number of gaps that are not pursued before the next start, because there were too many.
    pub const fn dropped_date_gaps(&self) -> u64 {
        self.dates.dropped
    }

    fn date_sources(&self) -> impl Iterator<Item = ReplicaId> {
        self.heard.keys().copied().filter(|id| self.replica.is_connected(*id))
    }

    /// Searches some more of the stored checkpoints for gaps.
    pub(super) fn look_for_gaps(&mut self) {
        if self.date_sources().next().is_none() {
            return;
        }
        self.dates.unsearched[1].through = self.cosigning.certified().value();
        // A node that catches up gains two gaps a second, and fills none.
        if self.promising_gaps().count() < MAX_PROMISING_GAPS {
            self.dates.unsearched = self.dates.unsearched.map(|sizes| self.search(sizes, &BTreeSet::new()));
        }
        self.dates.next_request.get_or_insert(self.now.elapsed);
    }

    /// Records the gaps among the first of these sizes, and returns the rest.
    fn search(&mut self, mut sizes: Sizes, exhausted: &BTreeSet<ReplicaId>) -> Sizes {
        if sizes.is_empty() {
            return sizes;
        }
        let previous = self.stored_date(sizes.after).filter(|stored| stored.size == sizes.after);
        let mut sequence = previous.map_or(0, |previous| previous.stamp.sequence);

        for _ in 0..SEARCHED {
            let Some(next) = self.stored_date(sizes.after + 1) else {
                return Sizes { after: sizes.through, ..sizes };
            };
            let is_late = is_old(Some(next.stamp), next.proven);
            if is_late || next.stamp.sequence > sequence.saturating_add(1) {
                let through = sizes.through.min(next.size - u64::from(!is_late));
                self.dates.add(Sizes { through, ..sizes }, exhausted);
            }
            (sizes.after, sequence) = (next.size, next.stamp.sequence);
            if sizes.is_empty() {
                break;
            }
        }
        sizes
    }

    /// Asks the next neighbour in turn, about the gap for which the fewest have answered.
    pub(super) fn ask_for_dates(&mut self) {
        let now = self.now.elapsed;
        // Missing batches need the line first. The next search for gaps sets another time.
        if self.dates.next_request.take_if(|due| *due <= now).is_none() || self.is_catching_up() {
            return;
        }

        let patience = self.date_patience();
        let is_free = |id: &ReplicaId| {
            self.dates.requests.get(id).is_none_or(|(_, at)| now.saturating_sub(*at) >= patience)
        };
        let mut sources: Vec<_> = self.date_sources().filter(is_free).collect();
        sources.sort_by_key(|id| Some(*id) <= self.dates.last_asked);
        let next = sources.into_iter().find_map(|source| {
            let open = self.dates.gaps.iter().filter(|(_, exhausted)| !exhausted.contains(&source));
            Some((source, *open.min_by_key(|(_, exhausted)| exhausted.len())?.0))
        });

        let Some((source, gap)) = next else { return };
        self.dates.requests.insert(source, (gap, now));
        self.dates.last_asked = Some(source);
        self.dates.next_request = Some(now.saturating_add(self.limits.overdue));
        self.effects.frames.push((Recipient::One(source), Frame::Checkpoints(Checkpoints::Request(gap))));
    }

    pub(super) fn on_checkpoints(&mut self, from: ReplicaId, frame: Checkpoints) {
        match frame {
            Checkpoints::Request(sizes) => self.serve_dates(from, sizes),
            Checkpoints::Answer(gap, notes)
                if self.dates.requests.get(&from).is_some_and(|(asked, _)| *asked == gap) =>
            {
                self.dates.requests.remove(&from);
                self.fill(from, gap, &notes);
            }
            Checkpoints::Answer(..) => self.counters.bad_checkpoints += 1,
        }
    }

    fn serve_dates(&mut self, to: ReplicaId, sizes: Sizes) {
        let now = self.now.elapsed;
        // An answer is final, so a node that is still filling its own gaps lets the request be repeated.
        let is_incomplete = self.is_copying() || (self.has_just_copied_dates() && self.is_copying_dates());
        if is_incomplete || !self.allowance(to).may_look_up(ANSWER_COST, ANSWER_BYTES as u64, now) {
            self.counters.refused_fetches += 1;
            return;
        }

        let (mut notes, mut bytes, mut after) = (Vec::new(), 0, sizes.after);
        while notes.len() < ANSWER_NOTES
            && bytes < ANSWER_BYTES
            && let Some(note) = self.stored_note(after.saturating_add(1))
            && let Some(dated) = self.date_of(&note).filter(|dated| dated.size <= sizes.through)
        {
            let note = note.to_string().into_bytes();
            (bytes, after) = (bytes + note.len(), dated.size);
            notes.push(EntryBytes(note.into()));
        }
        self.allowance(to).answered(bytes as u64, now);
        self.effects.frames.push((Recipient::One(to), Frame::Checkpoints(Checkpoints::Answer(sizes, notes))));
    }

    /// Stores the checkpoints of an answer, and replaces the gap by the parts that remain.
    fn fill(&mut self, from: ReplicaId, gap: Sizes, notes: &[EntryBytes]) {
        let Some(mut exhausted) = self.dates.gaps.remove(&gap) else { return };
        self.dates.next_request = Some(self.now.elapsed + PAUSE);

        let (mut rest, mut bytes) = (gap, 0);
        for note in notes.iter().take(ANSWER_NOTES) {
            let Some(size) = (bytes < ANSWER_BYTES).then(|| self.adopt_checkpoint(&note.0, rest)).flatten()
            else {
                self.counters.bad_checkpoints += 1;
                break;
            };
            (bytes, rest.after) = (bytes + note.0.len(), size);
        }

        // The sender may have more after its last checkpoint, but has nothing more before it.
        let mut answered = gap;
        if rest != gap {
            answered.through = rest.after;
            self.search(rest, &exhausted);
        }
        exhausted.insert(from);
        self.search(answered, &exhausted);
    }

    /// Stores a checkpoint that was missing, or proves an earlier time. Returns its size if it is certified, of
    /// this log, and one of the wanted ones.
    fn adopt_checkpoint(&mut self, note: &[u8], wanted: Sizes) -> Option<u64> {
        let note = Note::parse(note).ok()?;
        let checkpoint = Checkpoint::parse(note.text()).ok()?;
        let size = checkpoint.size();
        if !(wanted.after + 1..=wanted.through).contains(&size.value())
            || self.ledger.root_at(size) != Some(*checkpoint.root())
        {
            return None;
        }
        let note = self.electorate_for(self.history.epoch_of(&checkpoint).ok()?.0).ok()?.certified(&note)?;
        if self.is_backdated(&note) {
            return None;
        }

        let (new, stored) = (self.date_of(&note)?, self.stored_date(size.value())?);
        // With other signers and their clocks, a batch's own checkpoint may be dated just after the next one.
        let is_original = new.size < stored.size && !is_old(Some(new.stamp), new.proven);
        if is_original || (new.proven, new.size) < (stored.proven, stored.size) {
            self.dates.copied_at = Some(self.now.elapsed);
            if let Err(error) = self.ledger.certify(size, &note.to_string()) {
                self.halt(error);
            }
        }
        Some(new.size)
    }

    /// Returns true if old keys may have given a certified checkpoint of this log a date before its entries. A quorum of
    /// them can sign any stamp, and f + 1 of them can date a true one.
    pub(super) fn is_backdated(&self, note: &Note) -> bool {
        let Some(Dated { size, stamp, proven }) = self.date_of(note) else { return false };
        if !self.is_exposed(Epoch(stamp.epoch)) {
            return false;
        }
        let last = size.checked_sub(1).and_then(|last| LeafIndex::new(last).ok());
        let ordered = last.and_then(|last| self.ledger.time_of(last)).unwrap_or(stamp.time);
        // An honest clock may be behind the batch, and a date has whole seconds.
        let earliest = ordered.0.saturating_sub(self.limits.max_behind_log()) / 1000;
        stamp.time < ordered || proven < earliest
    }

    /// Returns the first stored checkpoint of at least this size. The ledger reports its own faults.
    fn stored_note(&self, size: u64) -> Option<Note> {
        Note::parse(self.ledger.certified_from(TreeSize::new(size).ok()?).ok()??.as_bytes()).ok()
    }

    fn stored_date(&self, size: u64) -> Option<Dated> {
        self.date_of(&self.stored_note(size)?)
    }

    /// Reads a note that has only verified lines of members.
    fn date_of(&self, note: &Note) -> Option<Dated> {
        let checkpoint = Checkpoint::parse(note.text()).ok()?;
        let stamp = BatchStamp::of(&checkpoint).ok()??;
        let faulty = self.history.chain().council_of(Epoch(stamp.epoch))?.max_faulty();

        let cosignatures = note.signatures().iter().filter_map(|line| Cosignature::from_bytes(line.bytes()));
        let mut dates: Vec<u64> = cosignatures.map(|of| of.time().value()).filter(|date| *date > 0).collect();
        dates.sort_unstable();
        Some(Dated {
            size: checkpoint.size().value(),
            stamp,
            proven: dates.get(faulty).copied().unwrap_or(u64::MAX),
        })
    }
}
