//! Readers, for whom the adversary dates true checkpoints again and assembles false ones.

use jurat_council::CouncilHistory;
use jurat_crypto::{Digest, KeyUse};
use jurat_log::{BatchStamp, Checkpoint, MAX_BATCH_LEAD, Note, SubjectRoot, TreeSize, UnixMillis};
use jurat_pbft::Epoch;
use jurat_verify::Anchor;

use super::{World, adversary::FALSE_DATE};
use crate::{Plant, process::EPOCH};

/// A date that no honest member reaches in a history, in seconds since the Unix epoch and in RFC 3339.
const LATE_DATE: (u64, &str) = (2_000_000_000, "2033-05-18T03:33:20Z");
/// Approximate number of true checkpoints that get other dates, apart from the last one of each epoch.
const SAMPLES: usize = 6;

impl World {
    /// Shows the adversary's notes to a reader with the oldest history that is safe, and to one with the newest.
    pub(super) fn deceive_readers(&mut self) -> Result<(), String> {
        let newest = self.history();
        let mut notes = self.true_notes(0, u64::MAX, usize::MAX);
        let stride = notes.len().div_ceil(SAMPLES);
        let mut places = 0..;
        notes.retain(|(_, checkpoint)| {
            let is_sampled = places.next().is_some_and(|place: usize| place.is_multiple_of(stride));
            is_sampled || newest.steps().iter().any(|step| step.size == checkpoint.size())
        });

        let mut histories = vec![self.oldest_safe_history(), newest];
        histories.dedup_by_key(|history| history.epoch());
        for history in histories {
            let is_forgetful = self.setting.plan.plant == Some(Plant::ForgetfulReader);
            let used = if is_forgetful { &self.script.histories[0] } else { &history };
            let reader = Anchor::from(CouncilHistory::clone(used));
            for (note, checkpoint) in &notes {
                self.check_redated(&reader, &history, note, checkpoint)?;
            }
            for note in self.false_notes(&history) {
                if endorse_with_late_date(&reader, &note) == Some(true) {
                    return Err(format!(
                        "a reader of epoch {} takes a false log for current",
                        history.epoch()
                    ));
                }
            }
        }
        Ok(())
    }

    /// Checks that a reader takes neither an early nor a late date for a true checkpoint.
    fn check_redated(
        &mut self,
        reader: &Anchor,
        known: &CouncilHistory,
        note: &Note,
        checkpoint: &Checkpoint,
    ) -> Result<(), String> {
        let stamp = BatchStamp::of(checkpoint).ok().flatten().expect("a stamped checkpoint");
        let what = format!("a reader of epoch {} takes {} entries", known.epoch(), checkpoint.size());
        let Some(council) = known.chain().council_of(Epoch(stamp.epoch)) else { return Ok(()) };

        match endorse_with_late_date(reader, &self.redated(note, checkpoint, LATE_DATE.0)) {
            Some(true) => return Err(format!("{what} for current, by the word of old keys")),
            Some(false) => self.seen.note("late dates that readers took for former members' word"),
            None => {}
        }

        // A sole operator chooses its dates anyway, and readers are told whose word they are.
        let backdated = reader.endorse(&self.redated(note, checkpoint, FALSE_DATE));
        if let Ok((_, Some(times))) = backdated
            && council.size() > 1
        {
            if times.no_later_than.0 + MAX_BATCH_LEAD + 1_000 < stamp.time.0 {
                return Err(format!("{what} for older than their batch"));
            }
            let has_moved = times.no_later_than < stamp.time;
            self.seen.note_many("early dates that readers bounded by the batch", has_moved.into());
        }
        Ok(())
    }

    /// Returns checkpoints of a false log, at the size of the last step and beyond. The adversary's keys of each epoch sign them.
    fn false_notes(&self, known: &CouncilHistory) -> Vec<Note> {
        let end = known.steps().last().map_or(1, |step| step.size.value());
        let epochs = 0..=known.epoch().0;
        let notes = epochs.flat_map(|epoch| [(epoch, end), (epoch, end + 1)]).filter_map(|(epoch, size)| {
            let root = Digest::of(b"a false log");
            let stamp = BatchStamp { epoch, sequence: size, time: UnixMillis(EPOCH), registry: root };
            let (origin, size) =
                (known.genesis().origin().clone(), TreeSize::new(size).expect("a small log"));
            let checkpoint = Checkpoint::stamped(origin, size, root, stamp, &SubjectRoot::EMPTY);

            let seats = known.members_of(Epoch(epoch)).filter(|seat| !self.setting.is_honest(seat.id));
            let mut lines = seats.flat_map(|seat| {
                let key = self.setting.seeds[usize::from(seat.id.0)].signing_key(KeyUse::Log);
                let signature = checkpoint.to_text().sign(seat.member.log.name().clone(), &key);
                [signature, self.cosignature(seat, &checkpoint, LATE_DATE.0)]
            });
            let mut note = Note::new(checkpoint.to_text(), lines.next()?);
            lines.for_each(|line| note.add(line).expect("few lines"));
            Some(note)
        });
        notes.collect()
    }
}

/// Returns `None` unless a reader accepts a note with the late date. Then returns true if it takes that date for the word of
/// the present council.
fn endorse_with_late_date(reader: &Anchor, note: &Note) -> Option<bool> {
    let recency = reader.recency(&reader.endorse(note).ok()?.0);
    (recency.as_of()? == LATE_DATE.1).then_some(!recency.dated_by.former_members)
}
