//! The schedule by which a node reads its synchronous copy back: all files in turn, and doubtful ones soon and often.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
    time::{Duration, Instant},
};

use jurat_log::{TILE_WIDTH, TileCoord, TileKind, TreeSize};
use jurat_store::LogError;

use super::{
    PAGE,
    inspection::{PAGES, with_twin},
    source::Source,
};

/// Maximum number of files that a step of a pass reads.
const FILES_PER_STEP: usize = 8;
/// Minimum time between two steps of a pass.
const STEP_INTERVAL: Duration = Duration::from_secs(16);
/// Maximum average rate of a pass, in bytes per second. Stores charge for downloads.
const BYTES_PER_SECOND: u64 = 8 * 1024;
/// Number of steps that follow the node's start at once. They cover a small log whole.
const FIRST_STEPS: u32 = 8;
/// Number of earlier or later widths of a redacted bundle that each pass looks for.
const WIDTHS_PER_PASS: usize = 4;
/// Number of passes for each read of the readers' page, which is larger than a small log. Each start rewrites it.
const PASSES_PER_PAGE: u64 = 64;
/// Time for which a write without a response may still take effect. S3 refuses older signatures.
const LATE_FOR: Duration = Duration::from_mins(15);
/// Minimum and maximum time between two reads of a doubtful file. It grows with the age of the doubt.
const REVISIT_AFTER: [Duration; 2] = [Duration::from_secs(2), Duration::from_hours(1)];
/// Minimum time between two reads of any doubtful files.
const REVISIT_INTERVAL: Duration = Duration::from_millis(250);
/// Maximum number of doubtful files. A pass finds the others.
const MAX_DOUBTS: usize = 256;
/// Number of failed reads or repairs in a row after which a file is a problem.
const PROBLEM_AFTER: u32 = 3;

/// The order and the times in which the files are read.
pub(super) struct Scrubber {
    /// The files that are next in the pass.
    queue: VecDeque<String>,
    /// The sections that the pass has yet to queue. The numbers wrap around at the last section.
    sections: Range<u64>,
    /// The number of the pass. It begins at a random value, and selects the pass's first section, so that a node that
    /// restarts often still reads all files.
    pass: u64,
    steps: u32,
    due: Instant,
    doubts: BTreeMap<String, Doubt>,
    revisit_due: Instant,
    /// True if the last files were doubtful ones, and not those of the pass.
    is_revisit: bool,
}

/// A file that was flawed or unreadable, or that a late request may yet change.
struct Doubt {
    since: Instant,
    due: Instant,
    /// The time until which a late request may arrive.
    watched_until: Instant,
    failures: u32,
    /// The last failure, in words.
    failure: String,
}

impl Scrubber {
    pub(super) fn new(now: Instant, entropy: u32) -> Self {
        Self {
            queue: VecDeque::new(),
            sections: 0..0,
            pass: entropy.into(),
            steps: 0,
            due: now,
            doubts: BTreeMap::new(),
            revisit_due: now,
            is_revisit: false,
        }
    }

    /// Returns the files to read now, if any are due.
    pub(super) fn next(
        &mut self,
        source: &Source,
        size: TreeSize,
        now: Instant,
    ) -> Result<Vec<String>, LogError> {
        // A doubtful file is read alone, so that an error is known to be its own.
        let doubt = self.doubts.iter().min_by_key(|(_, doubt)| doubt.due);
        if let Some((name, doubt)) = doubt
            && doubt.due.max(self.revisit_due) <= now
            && now < self.due
        {
            self.revisit_due = now + REVISIT_INTERVAL;
            self.is_revisit = true;
            return Ok(with_twin(name));
        }
        if now < self.due {
            return Ok(Vec::new());
        }

        self.is_revisit = false;
        self.steps = self.steps.saturating_add(1);
        self.due = if self.steps < FIRST_STEPS { now } else { now + STEP_INTERVAL };
        if self.queue.is_empty() && self.sections.is_empty() {
            self.begin_pass(source, size)?;
        }
        let mut names = Vec::new();
        loop {
            if let Some(next) = self.queue.front().map(|name| with_twin(name)) {
                if names.len() + next.len() > FILES_PER_STEP {
                    return Ok(names);
                }
                self.queue.pop_front();
                names.extend(next);
            } else if let Some(number) = self.sections.next() {
                self.queue_section(source, number % source.sections(size)?.max(1), size)?;
            } else {
                // The first steps needn't read a small log again.
                self.steps = FIRST_STEPS;
                self.due = now + STEP_INTERVAL;
                return Ok(names);
            }
        }
    }

    fn begin_pass(&mut self, source: &Source, size: TreeSize) -> Result<(), LogError> {
        self.pass += 1;
        let has_page = self.pass.is_multiple_of(PASSES_PER_PAGE);
        self.queue.extend(PAGES.into_iter().filter(|name| has_page || *name != PAGE).map(String::from));
        let count = source.sections(size)?;
        let first = self.pass % count.max(1);
        self.sections = first..first + count;
        Ok(())
    }

    fn queue_section(&mut self, source: &Source, number: u64, size: TreeSize) -> Result<(), LogError> {
        self.queue.extend(source.section(number, size)?);
        // A late request or a clone may have put a redacted entry back at any width.
        if source.withheld.touches(number) {
            let first = usize::try_from(self.pass % TILE_WIDTH as u64).unwrap_or(0) * WIDTHS_PER_PASS;
            let widths = (first..first + WIDTHS_PER_PASS).map(|width| width % TILE_WIDTH + 1);
            let bundles = widths.filter_map(|width| TileCoord::new(TileKind::Entries, number, width).ok());
            let unqueued: Vec<_> =
                bundles.map(TileCoord::path).filter(|name| !self.queue.contains(name)).collect();
            self.queue.extend(unqueued);
        }
        Ok(())
    }

    /// Delays the next read of the same kind by the time that a download takes at the maximum rate.
    pub(super) fn count_bytes(&mut self, bytes: usize, now: Instant) {
        let done = now + Duration::from_secs(bytes as u64 / BYTES_PER_SECOND);
        if self.is_revisit {
            self.revisit_due = self.revisit_due.max(done);
        } else if self.steps >= FIRST_STEPS {
            self.due = self.due.max(done);
        }
    }

    /// Continues the pass at once after a repair, since damage seldom hits one file alone.
    pub(super) fn hurry(&mut self, now: Instant) {
        if !self.is_revisit && (!self.queue.is_empty() || !self.sections.is_empty()) {
            self.steps = 0;
            self.due = now;
        }
    }

    /// Records that a write got no response. Returns false if there are too many doubts to keep this one.
    pub(super) fn watch(&mut self, name: &str, now: Instant) -> bool {
        let Some(doubt) = self.doubt(name, now) else { return false };
        doubt.since = now;
        doubt.due = doubt.due.min(now + REVISIT_AFTER[0]);
        doubt.watched_until = now + LATE_FOR;
        true
    }

    /// Records the result of reading a file. It is read again after a repair, which a store may have dropped.
    pub(super) fn record(&mut self, name: &str, failure: Option<String>, now: Instant) {
        let key = key_of(name);
        if failure.is_none() && self.doubts.get(&key).is_none_or(|doubt| doubt.watched_until <= now) {
            self.doubts.remove(&key);
        } else if let Some(doubt) = self.doubt(name, now) {
            doubt.failures = if failure.is_some() { doubt.failures.saturating_add(1) } else { 0 };
            doubt.failure = failure.unwrap_or_default();
            doubt.due = now + ((now - doubt.since) / 8).clamp(REVISIT_AFTER[0], REVISIT_AFTER[1]);
        }
    }

    fn doubt(&mut self, name: &str, now: Instant) -> Option<&mut Doubt> {
        let key = key_of(name);
        if self.doubts.len() >= MAX_DOUBTS && !self.doubts.contains_key(&key) {
            return None;
        }
        let due = now + REVISIT_AFTER[0];
        let new = Doubt { since: now, due, watched_until: now, failures: 0, failure: String::new() };
        Some(self.doubts.entry(key).or_insert(new))
    }

    /// Describes the files that can't be read or repaired.
    pub(super) fn problem(&self) -> Option<String> {
        let mut failed = self.doubts.values().filter(|doubt| doubt.failures >= PROBLEM_AFTER);
        let first = &failed.next()?.failure;
        Some(match failed.count() {
            0 => first.clone(),
            more => format!("{first}; and {more} more"),
        })
    }
}

/// Returns the name under which a file and its twin have one doubt.
pub(super) fn key_of(name: &str) -> String {
    with_twin(name).pop().unwrap_or_default()
}
