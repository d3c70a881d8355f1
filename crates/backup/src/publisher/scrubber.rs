//! The schedule by which a node reads its synchronous copy back: all files in turn, and doubtful ones soon and often.
//!
//! The *pass* reads the files that a restore needs. The *sweep* reads the lists of photos, and looks for redacted entries
//! at every width of their bundles. It may be far longer, so it gets at most every other step, and begins with a pass.
//!
//! A pass over a long log takes hours, and no backup has the newest entries and decisions yet. So those are read first,
//! and then again and again, in every third step.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
    time::{Duration, Instant},
};

use jurat_log::{TILE_WIDTH, TileCoord, TileKind, TreeSize, redaction::bundle_widths};
use jurat_store::LogError;

use super::{
    PAGE,
    inspection::{PAGES, with_twin},
    source::Source,
    tip::file_of,
};
use crate::batches::published_path;

/// Maximum number of files that a step of a pass reads.
const FILES_PER_STEP: usize = 8;
/// Minimum time between two steps of a pass.
const STEP_INTERVAL: Duration = Duration::from_secs(16);
/// Maximum average rate of a pass, in bytes per second. Stores charge for downloads.
const BYTES_PER_SECOND: u64 = 8 * 1024;
/// Number of steps that follow the node's start at once. They cover a small log whole.
const FIRST_STEPS: u32 = 8;
/// Number of bundles, and of files of decisions, that count as the newest.
const NEWEST_FILES: usize = 8;
/// Number of sections up to which a pass is so short that the newest files need no steps of their own.
const SHORT_PASS: u64 = 16;
/// Number of other steps between two that read the newest files.
const STEPS_BETWEEN_NEWEST: u32 = 2;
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
    pass: Walk,
    sweep: Walk,
    newest: Walk,
    /// Number of steps since the last one that read the newest files; `None` until all of those were read once.
    since_newest: Option<u32>,
    /// True if the last step of the pass or the sweep belonged to the sweep.
    is_sweep: bool,
    /// The number of the pass. It begins at a random value, and selects where a walk begins, so that a node that restarts
    /// often still reads all files.
    number: u64,
    steps: u32,
    due: Instant,
    doubts: BTreeMap<String, SuspectFile>,
    revisit_due: Instant,
    /// True if the last files were doubtful ones, and not those of the pass.
    is_revisit: bool,
}

/// The rest of a pass, of a sweep, or of the newest files.
#[derive(Default)]
struct Walk {
    /// The next files. It is empty only at the end.
    queue: VecDeque<String>,
    /// The sections that are not queued yet. The numbers wrap around at the last section.
    sections: Range<u64>,
}

impl Walk {
    /// Takes at most `limit` files. `section` returns the files of a section.
    fn take(
        &mut self,
        limit: usize,
        section: impl Fn(u64) -> Result<Vec<String>, LogError>,
    ) -> Result<Vec<String>, LogError> {
        let mut names = Vec::new();
        loop {
            match self.queue.front().map(|name| with_twin(name)) {
                Some(next) if names.len() + next.len() > limit => return Ok(names),
                Some(next) => {
                    self.queue.pop_front();
                    names.extend(next);
                }
                None if let Some(number) = self.sections.next() => self.queue.extend(section(number)?),
                None => return Ok(names),
            }
        }
    }

    fn is_over(&self) -> bool {
        self.queue.is_empty()
    }
}

/// A file that was flawed or unreadable, or that a late request may yet change.
struct SuspectFile {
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
            pass: Walk::default(),
            sweep: Walk::default(),
            newest: Walk::default(),
            since_newest: None,
            is_sweep: false,
            number: entropy.into(),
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
        let is_hurried = self.steps < FIRST_STEPS;
        self.steps = self.steps.saturating_add(1);
        self.due = now + STEP_INTERVAL;

        let count = source.sections(size)?.max(1);
        if count > SHORT_PASS && self.since_newest.is_none_or(|steps| steps >= STEPS_BETWEEN_NEWEST) {
            if self.steps < FIRST_STEPS {
                self.due = now;
            }
            return self.take_newest(source, size);
        }
        self.since_newest = self.since_newest.map(|steps| steps.saturating_add(1));

        let is_turn = if is_hurried { self.is_sweep || self.pass.is_over() } else { !self.is_sweep };
        self.is_sweep = is_turn && !self.sweep.is_over();
        let number = self.number;
        let swept = |section| Ok(swept_files(source, section % count, number));
        let names = if self.is_sweep {
            self.sweep.take(FILES_PER_STEP, swept)?
        } else {
            if self.pass.is_over() {
                self.begin_pass(count);
                self.sweep.take(0, swept)?;
            }
            self.pass.take(FILES_PER_STEP, |section| source.section(section % count, size))?
        };
        if self.pass.is_over() && self.sweep.is_over() {
            // The first steps needn't read a small log again.
            self.steps = FIRST_STEPS;
        } else if self.steps < FIRST_STEPS {
            self.due = now;
        }
        Ok(names)
    }

    /// Returns the next of the newest files. After the last one, they begin again at the end of the log.
    fn take_newest(&mut self, source: &Source, size: TreeSize) -> Result<Vec<String>, LogError> {
        if self.newest.is_over() {
            self.newest.queue = newest_files(source, size)?;
        }
        let names = self.newest.take(FILES_PER_STEP, |_| Ok(Vec::new()))?;
        if self.since_newest.is_some() || self.newest.is_over() {
            self.since_newest = Some(0);
        }
        Ok(names)
    }

    /// Begins a pass over a number of sections, and a sweep unless one is under way.
    fn begin_pass(&mut self, count: u64) {
        self.number += 1;
        let has_page = self.number.is_multiple_of(PASSES_PER_PAGE);
        self.pass.queue.extend(PAGES.into_iter().filter(|name| has_page || *name != PAGE).map(String::from));
        let first = self.number % count;
        self.pass.sections = first..first + count;
        if self.sweep.is_over() {
            self.sweep.sections = first..first + count;
        }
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

    /// Continues the pass or the sweep at once after a repair, since damage seldom hits one file alone.
    pub(super) fn hurry(&mut self, now: Instant) {
        let walk = if self.is_sweep { &self.sweep } else { &self.pass };
        if !self.is_revisit && !walk.is_over() {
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

    fn doubt(&mut self, name: &str, now: Instant) -> Option<&mut SuspectFile> {
        let key = key_of(name);
        if self.doubts.len() >= MAX_DOUBTS && !self.doubts.contains_key(&key) {
            return None;
        }
        let due = now + REVISIT_AFTER[0];
        let new = SuspectFile { since: now, due, watched_until: now, failures: 0, failure: String::new() };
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

/// Returns the newest bundles and files of decisions, in turn and from the end of the log backwards.
fn newest_files(source: &Source, size: TreeSize) -> Result<VecDeque<String>, LogError> {
    let last_bundle = size.value().saturating_sub(1) / TILE_WIDTH as u64;
    let last_decisions = file_of(source.sequence_at(size)?);
    let mut names = VecDeque::new();
    for age in (0..).take(NEWEST_FILES) {
        let bundle = last_bundle
            .checked_sub(age)
            .and_then(|number| TileCoord::in_tree(TileKind::Entries, number, size));
        names.extend(bundle.filter(|bundle| !bundle.may_be_pruned(source.minimum)).map(TileCoord::path));
        names.extend(last_decisions.checked_sub(age).map(published_path));
    }
    Ok(names)
}

/// Returns the files of a section that a sweep reads. `offset` selects the first width.
fn swept_files(source: &Source, section: u64, offset: u64) -> Vec<String> {
    let mut bundles = Vec::new();
    // A late request or a clone may have put a redacted entry back at any width.
    if source.withheld.touches(section) {
        bundles.extend(bundle_widths(section).map(TileCoord::path));
        bundles.rotate_left(offset.to_le_bytes()[0].into());
    }
    [source.photo_files(section), bundles].concat()
}

/// Returns the name under which a file and its twin have one doubt.
pub(super) fn key_of(name: &str) -> String {
    with_twin(name).pop().unwrap_or_default()
}
