//! Publishing of the log. A thread copies everything certified to a place where readers find it even while
//! the node is down.
//!
//! The checkpoint is copied last, so readers never see one whose tiles are missing. It also records the size
//! of the copy: after a failure or a restart, the publisher continues from there and needs no list of stored
//! files. During long copies, such as the first one, the file `stored` records the size after each run of 65
//! 536 entries.
//!
//! There are two [modes](mode). The rounds of an asynchronous copy simply [overwrite] it. The synchronous copy of a solo
//! log has one rightful writer, whose receipts depend on it. Its rounds follow a [commit protocol](commit), and a second
//! thread does its [upkeep].

mod audit;
mod bucket;
mod bucket_reader;
mod commit;
mod comparison;
mod conditions;
mod decisions;
mod destination;
mod directory;
mod inspection;
mod keys;
mod mode;
mod offline;
mod overwrite;
mod photos;
mod progress;
mod redaction_list;
mod redactions;
mod rollback;
mod s3;
mod scrubber;
#[cfg(test)]
mod simulation;
mod solo;
mod source;
mod store;
mod tip;
mod transport;
mod upkeep;
mod withholdings;

use std::{
    io,
    sync::Arc,
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use jurat_engine::{Cosigners, DiskSpace};
use jurat_gossip::Backoff;
use jurat_log::{Checkpoint, Note, TreeSize};
use jurat_store::{LogError, LogReader};
use tokio::{runtime::Handle, sync::watch, time::sleep};
use tracing::warn;

pub use audit::{CopyReport, audit_copy};
pub use bucket_reader::{BucketReader, BucketTrial};
pub use conditions::{BETTER_STORES, WITHOUT_CONDITIONS};
pub use destination::{Destination, DestinationError};
pub use offline::CopyAccessError;
pub use progress::PublishProgress;
pub use progress::WITHHOLDING_CHECK;
pub(crate) use redaction_list::{LIST, read_redactions};
pub use rollback::RollbackCheck;

use commit::Committed;
use destination::PublishError;
use jurat_config::Config;
use jurat_content::PhotoLists;
use mode::{Mode, Writers};
use overwrite::Overwrite;
use solo::Comparison;
use source::Source;
use upkeep::Upkeep;

/// Longest delay after failures, in milliseconds.
const LONGEST_REST: u64 = 5 * 60 * 1_000;
/// Longest delay after failures for a solo log, whose unpublished entries are on one disk only.
const LONGEST_SOLO_REST: Duration = Duration::from_secs(10);
/// Delay that each failure in a row adds for a synchronous copy.
const SYNCHRONOUS_REST: Duration = Duration::from_millis(250);
/// Rounds without news after which the node compares the place with the log anyway: somebody may have emptied it.
const IDLE_ROUNDS: u32 = 30;
/// Interval at which a resting publisher looks for newly withheld or erased entries.
const LOOK: Duration = Duration::from_secs(1);
/// Time for which a node that stops goes on publishing.
const LAST_ROUND: Duration = Duration::from_secs(8);
/// Time after which a node that stops leaves its publisher behind. Nothing interrupts a write to a disk that hangs.
const LONGEST_STOP: Duration = Duration::from_secs(30);
/// Interval at which a node that stops checks whether its publisher has ended.
const JOIN_POLL: Duration = Duration::from_millis(5);
/// File with the size up to which tiles are stored, in the form of an unsigned checkpoint.
const STORED: &str = "stored";
/// File with the latest checkpoint.
const CHECKPOINT: &str = "checkpoint";
/// File with the council's history.
const HISTORY: &str = "api/v1/council";
/// File with the page that checks receipts.
const PAGE: &str = "verify.html";
/// Maximum number of times that a round begins again because another node was faster.
const MAX_RESTARTS: u32 = 8;

/// Returns the latest checkpoint that readers may see, with its size. A node with outside witnesses waits for them.
pub type ServedCheckpoint = Box<dyn Fn(&LogReader) -> Result<Option<(TreeSize, Arc<str>)>, LogError> + Send>;

/// Publishes a log at one place.
pub struct Publisher {
    source: Source,
    served: ServedCheckpoint,
    place: Destination,
    interval: Duration,
    progress: PublishProgress,
    /// The last published checkpoint.
    shown: Option<Arc<str>>,
    /// Rounds since the node last looked at the place.
    idle_rounds: u32,
    /// The time at which the copy's disk is measured next.
    measurement_due: Instant,
    comparison: Comparison,
    mode: Mode,
    /// The upkeep of a synchronous copy, until its thread starts.
    upkeep: Option<Upkeep>,
    /// The last round for the upkeep to follow; `None` while the copy is down or not synchronous.
    rounds: watch::Sender<Option<Committed>>,
}

impl Publisher {
    /// Creates a publisher for the part of the log that is configured to be public.
    pub fn new(
        place: Destination,
        config: &Config,
        log: LogReader,
        cosigners: Cosigners,
        served: ServedCheckpoint,
        photos: Arc<PhotoLists>,
    ) -> Self {
        let interval = config.publish.as_ref().map_or(1, |publish| publish.interval.max(1));
        let comparison = Comparison::new(config, &log);
        Self {
            source: Source::new(config, log, cosigners, photos),
            progress: PublishProgress::new(place.to_string()),
            served,
            place,
            interval: jurat_config::duration(interval),
            shown: None,
            idle_rounds: 0,
            measurement_due: Instant::now(),
            comparison,
            mode: Mode::Asynchronous,
            upkeep: None,
            rounds: watch::Sender::new(None),
        }
    }

    /// Returns a handle to the publisher's progress.
    pub fn progress(&self) -> PublishProgress {
        self.progress.clone()
    }

    /// Publishes until `stop` changes, and then once more.
    pub fn start(mut self, stop: watch::Receiver<bool>) -> io::Result<JoinHandle<()>> {
        let tasks = Handle::current();
        let (cut_off, deadline) = watch::channel(false);
        let mut stopping = stop.clone();
        tasks.spawn(async move {
            let _ = stopping.changed().await;
            sleep(LAST_ROUND).await;
            cut_off.send_replace(true);
        });

        let upkeep = self.upkeep.take();
        let upkeep =
            upkeep.map(|upkeep| upkeep.start(self.place.clone(), self.rounds.subscribe(), deadline.clone()));
        let upkeep = upkeep.transpose()?;
        thread::Builder::new().name("publish".into()).spawn(move || {
            match self.run(&tasks, stop, &deadline).and_then(|()| self.round(&tasks, &deadline)) {
                // A node that has lost its copy to another reports that as the reason for its stop.
                Err(error) if error.is_fatal() => self.note_fork(&error, &tasks, &deadline),
                Err(error) => {
                    warn!(to = %self.place, %error, "the published copy may be behind until the next start");
                }
                Ok(()) => {}
            }
            // The upkeep finishes the last round's work, and then ends.
            drop(self);
            if let Some(Err(panic)) = upkeep.map(JoinHandle::join) {
                std::panic::resume_unwind(panic);
            }
        })
    }

    /// Waits for the last round of a publisher's thread, unless the copy's disk hangs.
    pub async fn join(thread: Option<JoinHandle<()>>) {
        let began = Instant::now();
        while thread.as_ref().is_some_and(|thread| !thread.is_finished()) {
            if began.elapsed() > LONGEST_STOP {
                return warn!("the published copy does not respond, and may be behind until the next start");
            }
            sleep(JOIN_POLL).await;
        }
    }

    /// Makes rounds until `stop` changes. Fails if the `deadline` changes during one, or the node is behind its copy.
    fn run(
        &mut self,
        tasks: &Handle,
        mut stop: watch::Receiver<bool>,
        deadline: &watch::Receiver<bool>,
    ) -> Result<(), PublishError> {
        let mut backoff = Backoff::new(self.interval.as_secs().saturating_mul(1_000), LONGEST_REST);
        loop {
            let rest = match self.round(tasks, deadline) {
                Ok(()) => {
                    backoff.succeeded();
                    self.interval
                }
                Err(error) if error.is_fatal() || matches!(error, PublishError::Stopped) => {
                    return Err(error);
                }
                Err(error) => {
                    warn!(to = %self.place, %error, "the log can't be published");
                    self.progress.failed(error.to_string());
                    let grown = Duration::from_millis(backoff.failed(rand::random()));
                    let failures = self.progress.report().status.failures;
                    let rest = match self.mode.writers(&self.source) {
                        Writers::Many => grown,
                        Writers::Solo => grown.min(LONGEST_SOLO_REST.max(self.interval)),
                        // Clients wait for the next attempt, so the interval doesn't apply.
                        Writers::Synchronous => {
                            SYNCHRONOUS_REST.saturating_mul(failures).min(LONGEST_SOLO_REST)
                        }
                    };
                    rest.max(error.retry_after())
                }
            };

            // A redaction or a waiting checkpoint ends the rest, unless the place has just failed.
            let may_wake = self.progress.report().status.failures == 0;
            let began = Instant::now();
            while let Some(left) = rest.checked_sub(began.elapsed()) {
                self.measure_disk();
                let has_news = tasks.block_on(async {
                    tokio::select! {
                        biased;
                        _ = stop.changed() => None,
                        () = self.news(), if may_wake => Some(true),
                        () = sleep(left.min(LOOK)) => Some(false),
                    }
                });
                let Some(has_news) = has_news else { return Ok(()) };
                if has_news || (may_wake && self.has_work()) {
                    break;
                }
            }
        }
    }

    /// Measures the copy's disk when that is due. A request for the status can't do it, since that disk may hang.
    fn measure_disk(&mut self) {
        if let Destination::Directory(directory) = &self.place
            && Instant::now() >= self.measurement_due
        {
            self.progress.set_disk(DiskSpace::of(&directory.path));
            self.measurement_due = Instant::now() + LOOK;
        }
    }

    fn publish_among_others(
        &mut self,
        tasks: &Handle,
        stop: &watch::Receiver<bool>,
    ) -> Result<(), PublishError> {
        for _ in 0..MAX_RESTARTS {
            match self.publish(tasks, stop) {
                Err(PublishError::Overtaken(_)) => self.progress.retried(),
                outcome => return outcome,
            }
        }
        self.publish(tasks, stop)
    }

    /// Returns true if the pages are out of date. An epoch may end after its last checkpoint was published.
    fn has_new_epoch(&self) -> bool {
        self.source.published_epochs.is_some_and(|epochs| epochs < self.source.epochs())
    }

    /// Returns true if a round is needed although the log may be idle.
    fn has_work(&self) -> bool {
        self.source.has_new_redactions() || self.mode.has_request(&self.progress)
    }

    /// Copies everything that is certified and not published yet.
    fn publish(&mut self, tasks: &Handle, stop: &watch::Receiver<bool>) -> Result<(), PublishError> {
        let Some((size, text)) = self.latest()? else { return Ok(()) };
        let is_known = self.shown.as_ref() == Some(&text) && !self.has_new_epoch();
        let is_idle = is_known && !self.has_work() && !self.source.photos.is_behind;
        if is_idle && self.idle_rounds < IDLE_ROUNDS && !self.mode.has_vanished(&self.place) {
            self.idle_rounds += 1;
            return Ok(());
        }
        // The check of an idle copy counts too: if it hangs or fails, new entries wait unnoticed.
        self.progress.fall_behind();
        if let Ok(withheld) = self.source.own_list.current() {
            self.progress.release_except(&withheld);
        }
        let note = Note::parse(text.as_bytes()).map_err(|_| PublishError::Damaged(size))?;
        let checkpoint = Checkpoint::parse(note.text()).map_err(|_| PublishError::Damaged(size))?;
        let mut writer = self.place.open(self.must_exist(), &self.progress, tasks, stop)?;
        let least = self.least_size();
        let reached = match &mut self.mode {
            Mode::Synchronous(committer) => {
                if let Some(flawed) = self.progress.take_request() {
                    committer.recheck(flawed);
                }
                let round =
                    committer.commit(&mut self.source, &mut *writer, &text, &checkpoint, least, stop)?;
                let reached = round.size;
                self.rounds.send_replace(Some(round));
                reached
            }
            Mode::Asynchronous => {
                let round = Overwrite { note: &text, checkpoint: &checkpoint, least, is_known };
                round.run(&mut self.source, &mut *writer, &self.progress, stop)?
            }
        };
        // A successor needs the directory's lock as soon as it learns of this checkpoint.
        drop(writer);
        self.progress.reached(reached);
        self.confirm(size);
        self.shown = Some(text);
        self.idle_rounds = 0;
        Ok(())
    }
}
