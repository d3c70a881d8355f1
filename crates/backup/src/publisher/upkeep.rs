//! The work on a synchronous copy for which no receipt waits: redactions, clean-up, readers' indexes, and scrubbing.
//!
//! It has its own thread, and follows the [rounds](super::commit). It writes only what a round has committed, which is
//! the same for every writer. Files that a round may be writing are handed back to the next round.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use jurat_log::{TILE_WIDTH, TileCoord, TreeSize, lookup::LOOKUP_RUN, redaction::bundle_widths};
use tokio::{runtime::Handle, sync::watch, time::timeout};
use tracing::warn;

use super::{
    Destination, PublishProgress,
    commit::{Committed, Start},
    destination::{PublishError, Writer},
    inspection::{FILES_AT_ONCE, Flaw, Repair, versions_of},
    redaction_list::LIST,
    scrubber::{Scrubber, key_of},
    source::Source,
};

/// Minimum time between two steps. The rounds of a busy log share one.
const PAUSE: Duration = Duration::from_millis(250);
/// Delay that each failure in a row adds, and its maximum.
const BACKOFF: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(30)];
/// Number of failures in a row after which they are a problem.
const PROBLEM_AFTER: u32 = 3;

/// The upkeep of one copy.
pub(super) struct Upkeep {
    source: Source,
    progress: PublishProgress,
    scrubber: Scrubber,
    /// The start of the rounds that the upkeep follows, and the size up to which it has done so.
    reached: Option<(Start, TreeSize)>,
    /// True if the last round needs work.
    has_work: bool,
    failures: u32,
    failure: String,
    retry_due: Instant,
}

impl Upkeep {
    pub(super) fn new(source: Source, progress: PublishProgress, now: Instant, entropy: u32) -> Self {
        Self {
            source,
            progress,
            scrubber: Scrubber::new(now, entropy),
            reached: None,
            has_work: false,
            failures: 0,
            failure: String::new(),
            retry_due: now,
        }
    }

    /// Follows the rounds until their sender is dropped, and rests while it has `None`. `deadline` ends its requests.
    pub(super) fn start(
        mut self,
        mut place: Destination,
        mut rounds: watch::Receiver<Option<Committed>>,
        deadline: watch::Receiver<bool>,
    ) -> io::Result<JoinHandle<()>> {
        let tasks = Handle::current();
        thread::Builder::new().name("upkeep".into()).spawn(move || {
            let progress = self.progress.clone();
            let mut open = || place.open(true, &progress, &tasks, &deadline);
            let mut is_running = true;
            while is_running {
                let began = Instant::now();
                // This comes first, so that the last round is still followed.
                is_running = rounds.has_changed().is_ok();
                self.step(&mut open, &mut rounds, is_running, Instant::now);
                let mut closed = rounds.clone();
                let pause = PAUSE.saturating_sub(began.elapsed());
                let _ = tasks.block_on(async { timeout(pause, closed.wait_for(|_| false)).await.map(drop) });
            }
        })
    }

    /// Follows the last round, and then reads the files that are due if it `may_scrub`.
    pub(super) fn step(
        &mut self,
        open: &mut Open<'_>,
        rounds: &mut watch::Receiver<Option<Committed>>,
        may_scrub: bool,
        now: impl Fn() -> Instant,
    ) {
        let (round, is_new) = {
            let seen = rounds.borrow_and_update();
            (seen.clone(), seen.has_changed())
        };
        let Some(round) = round else { return self.progress.set_damage(None) };
        self.tend(open, &round, is_new, now());
        if may_scrub {
            self.scrub(open, &round, now());
        }
    }

    /// Does the work that a round has left, unless it is done or has just failed.
    fn tend(&mut self, open: &mut Open<'_>, round: &Committed, is_new: bool, now: Instant) {
        if is_new {
            self.source.obey(&round.rows);
            self.has_work = true;
        }
        if !self.has_work || now < self.retry_due {
            return;
        }
        match open().and_then(|mut writer| self.follow(&mut *writer, round)) {
            Ok(()) => {
                self.has_work = self.source.photos.is_behind;
                self.retry_due = if self.has_work { now + BACKOFF[0] } else { now };
                self.failures = 0;
            }
            Err(PublishError::Stopped) => {}
            Err(error) => {
                warn!(%error, "the synchronous copy can't be brought up to date");
                self.progress.retried();
                self.failures += 1;
                self.failure = error.to_string();
                self.retry_due = now + BACKOFF[0].saturating_mul(self.failures).min(BACKOFF[1]);
            }
        }
        self.report();
    }

    /// Does the work that a round has left.
    pub(super) fn follow(&mut self, writer: &mut dyn Writer, round: &Committed) -> Result<(), PublishError> {
        self.source.obey(&round.rows);
        let old = match self.reached {
            Some((start, size)) if start == round.start => size,
            _ => round.start.size,
        };
        if self.source.applied.as_ref() != Some(&round.rows) || !round.is_listed {
            self.redact(writer, round)?;
        }
        match self.source.add_photos(writer, old, round.size) {
            Err(error) if !matches!(error, PublishError::Stopped) => {
                warn!(%error, "the lists of photos can't be published");
                self.progress.retried();
                self.source.photos.is_behind = true;
            }
            outcome => outcome?,
        }
        for run in old.value() / LOOKUP_RUN..round.size.value() / LOOKUP_RUN {
            if self.source.has_lookup_files(run, round.size) {
                writer.put(self.source.lookup_files(run)?)?;
            }
        }
        self.source.count_full_decisions(writer, self.reached.map(|_| old), round.size)?;
        writer.flush()?;
        writer.remove_partials(old, round.size)?;
        self.source.remove_partials(writer, old, round.size)?;
        // A losing clone may have left a redacted entry at any width of a bundle that is full by now.
        for bundle in old.value() / TILE_WIDTH as u64..round.size.value() / TILE_WIDTH as u64 {
            if self.source.withheld.touches(bundle) {
                writer.remove(
                    bundle_widths(bundle).filter(|tile| !tile.is_full()).map(TileCoord::path).collect(),
                )?;
            }
        }
        self.reached = Some((round.start, round.size));
        if self.source.applied.as_ref() == Some(&round.rows) {
            self.progress.set_removed(round.rows.own_indexes());
        }
        Ok(())
    }

    /// Brings the copy in line with a round's redactions.
    fn redact(&mut self, writer: &mut dyn Writer, round: &Committed) -> Result<(), PublishError> {
        let list = writer.fetch_one(LIST)?;
        if self.source.rows_for(&list)? != round.rows {
            self.progress.ask_for_round(Vec::new());
            return Ok(());
        }
        let mut doubtful = Vec::new();
        if self.source.applied.is_none() {
            // A crash may have left a version of the last bundle with an entry that was withheld since.
            let first = round.size.value() - round.size.value() % TILE_WIDTH as u64;
            doubtful.extend(round.rows.all.range(first..).map(|(index, _)| *index));
        }

        self.source.redact(writer, list, &round.rows, doubtful, |source, writer, bundle| {
            for names in versions_of(bundle, round.size).chunks(FILES_AT_ONCE) {
                let (flaws, _) = source.inspect_all(writer, names, round)?;
                if !repair(source, &self.progress, writer, flaws, round)? {
                    return Ok(false);
                }
            }
            Ok(true)
        })
    }

    /// Reads the files that are due, and repairs them.
    fn scrub(&mut self, open: &mut Open<'_>, round: &Committed, now: Instant) {
        for name in self.progress.take_unanswered() {
            if !self.scrubber.watch(&name, now) {
                self.progress.unwatched();
            }
        }
        let names = match self.scrubber.next(&self.source, round.size, now) {
            Ok(names) if names.is_empty() => return,
            Ok(names) => names,
            Err(error) => return self.progress.set_damage(Some(error.to_string())),
        };

        let mut failures = BTreeMap::new();
        let outcome = open().and_then(|mut writer| {
            let (flaws, bytes) = self.source.inspect_all(&mut *writer, &names, round)?;
            self.scrubber.count_bytes(bytes, now);
            self.progress.scrubbed(names.len(), flaws.len());
            for Flaw { file, fault, .. } in &flaws {
                warn!(file = file.name, "a file of the synchronous copy {fault}");
                failures.insert(key_of(&file.name), format!("{} {fault}", file.name));
            }
            repair(&mut self.source, &self.progress, &mut *writer, flaws, round)
        });
        match outcome {
            Ok(true) if !failures.is_empty() => self.scrubber.hurry(now),
            Ok(_) => {}
            Err(PublishError::Stopped) => return,
            Err(error) => {
                // A round finds out whether the whole copy is down, or another node has it.
                self.progress.ask_for_round(Vec::new());
                if failures.is_empty() {
                    failures
                        .extend(names.iter().map(|name| (key_of(name), format!("{name} can't be checked"))));
                }
                for failure in failures.values_mut() {
                    *failure += &format!(": {error}");
                }
            }
        }
        for key in names.iter().map(|name| key_of(name)).collect::<BTreeSet<_>>() {
            self.scrubber.record(&key, failures.remove(&key), now);
        }
        self.report();
    }

    /// Reads some files at once, whether they are due or not, and repairs them.
    pub(super) fn check(
        &mut self,
        writer: &mut dyn Writer,
        names: &[String],
        round: &Committed,
    ) -> Result<(), PublishError> {
        let (flaws, _) = self.source.inspect_all(writer, names, round)?;
        repair(&mut self.source, &self.progress, writer, flaws, round).map(drop)
    }

    fn report(&self) {
        let own = (self.failures >= PROBLEM_AFTER).then(|| self.failure.clone());
        self.progress.set_damage(own.or_else(|| self.scrubber.problem()));
    }
}

/// Repairs files, or asks for a round that does. Returns false if nothing can be written before that round.
fn repair(
    source: &mut Source,
    progress: &PublishProgress,
    writer: &mut dyn Writer,
    flaws: Vec<Flaw>,
    round: &Committed,
) -> Result<bool, PublishError> {
    if flaws.is_empty() {
        return Ok(true);
    }
    match source.repair(writer, flaws, round)? {
        Repair::Done(left) if left.is_empty() => Ok(true),
        Repair::Done(left) => {
            progress.ask_for_round(left);
            Ok(true)
        }
        Repair::Outdated => {
            progress.ask_for_round(Vec::new());
            Ok(false)
        }
    }
}

/// Opens the place for one step.
pub(super) type Open<'a> = dyn FnMut() -> Result<Box<dyn Writer>, PublishError> + 'a;
