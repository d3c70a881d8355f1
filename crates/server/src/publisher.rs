//! Publishing of the log. A thread copies everything certified to a place where readers find it even while
//! the node is down.
//!
//! The checkpoint is copied last, so readers never see one whose tiles are missing. It also records the size
//! of the copy: after a failure or a restart, the publisher continues from there and needs no list of stored
//! files. During long copies, such as the first one, the file `stored` records the size after each run of 65
//! 536 entries.

mod bucket;
mod bucket_reader;
mod comparison;
mod conditions;
mod decisions;
mod directory;
mod keys;
mod photos;
mod place;
mod progress;
mod redactions;
mod rollback;
mod solo;
mod source;
mod transport;
mod withholdings;

use std::{
    io,
    sync::Arc,
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use jurat_engine::{Cosigners, internal::Unreplicated};
use jurat_gossip::Backoff;
use jurat_log::{Checkpoint, LOOKUP_RUN, Note, TreeSize};
use jurat_member::CouncilHistory;
use jurat_store::LogReader;
use tokio::{runtime::Handle, sync::watch, time::sleep};
use tracing::{debug, info, warn};

pub use bucket_reader::{BucketReader, BucketTrial};
pub(crate) use place::{Place, PlaceError};
pub(crate) use progress::Progress;
pub(crate) use rollback::RollbackCheck;

use crate::{
    Config,
    outside_witnesses::Witnessed,
    photos::PhotoLists,
    redactions::{Withheld, WithheldFile},
};
use decisions::OpenFile;
use photos::PhotoFiles;
use place::{PublishError, Writer};
use solo::Comparison;
use source::{Page, Source, There};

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
/// File with the size up to which tiles are stored, in the form of an unsigned checkpoint.
const STORED: &str = "stored";
/// File with the latest checkpoint.
const CHECKPOINT: &str = "checkpoint";
/// File with the council's history.
const HISTORY: &str = "api/v1/council";
/// Maximum number of times that a round begins again because another node was faster.
const MAX_RESTARTS: u32 = 8;

/// Publishes a log at one place.
pub(crate) struct Publisher {
    source: Source,
    witnessed: Witnessed,
    place: Place,
    interval: Duration,
    progress: Progress,
    /// The last published checkpoint.
    shown: Option<Arc<str>>,
    /// Rounds since the node last looked at the place.
    idle_rounds: u32,
    /// Number of epochs covered by the published pages.
    epochs: Option<usize>,
    comparison: Comparison,
}

impl Publisher {
    /// Creates a publisher for the part of the log that is configured to be public.
    pub(crate) fn new(
        place: Place,
        config: &Config,
        log: LogReader,
        cosigners: Cosigners,
        witnessed: Witnessed,
        photos: Arc<PhotoLists>,
    ) -> Self {
        let minimum = TreeSize::new(config.http.minimum_index).unwrap_or(TreeSize::MAX);
        let interval = config.publish.as_ref().map_or(1, |publish| publish.interval.max(1));
        let comparison = Comparison::new(config, &log);
        Self {
            source: Source {
                log,
                minimum,
                cosigners,
                replication: None,
                unreplicated: Unreplicated::default(),
                open_decisions: OpenFile::default(),
                own_list: WithheldFile::of(config),
                withheld: Withheld::default(),
                applied: None,
                photos: PhotoFiles::new(photos),
            },
            progress: Progress::new(place.to_string()),
            witnessed,
            place,
            interval: crate::config::duration(interval),
            shown: None,
            idle_rounds: 0,
            epochs: None,
            comparison,
        }
    }

    /// Returns a handle to the publisher's progress.
    pub(crate) fn progress(&self) -> Progress {
        self.progress.clone()
    }

    /// Publishes until `stop` changes, and then once more.
    pub(crate) fn start(mut self, stop: watch::Receiver<bool>) -> io::Result<JoinHandle<()>> {
        let tasks = Handle::current();
        let (cut_off, deadline) = watch::channel(false);
        let mut stopping = stop.clone();
        tasks.spawn(async move {
            let _ = stopping.changed().await;
            sleep(LAST_ROUND).await;
            cut_off.send_replace(true);
        });

        thread::Builder::new().name("publish".into()).spawn(move || {
            match self.run(&tasks, stop, &deadline).and_then(|()| self.round(&tasks, &deadline)) {
                // A node that is behind reports that as the reason for its stop.
                Ok(()) | Err(PublishError::Behind(_)) => {}
                Err(error) => {
                    warn!(to = %self.place, %error, "the published copy may be behind until the next start");
                }
            }
        })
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
                Err(error @ (PublishError::Stopped | PublishError::Behind(_))) => return Err(error),
                Err(error) => {
                    warn!(to = %self.place, %error, "the log can't be published");
                    self.progress.failed(error.to_string());
                    let mut rest = Duration::from_millis(backoff.failed(rand::random()));
                    if self.is_synchronous() {
                        // Writers wait for the next attempt, so the interval doesn't apply.
                        let failures = self.progress.report().status.failures;
                        rest = SYNCHRONOUS_REST.saturating_mul(failures).min(LONGEST_SOLO_REST);
                    } else if self.source.is_solo() {
                        rest = rest.min(LONGEST_SOLO_REST.max(self.interval));
                    }
                    rest.max(error.retry_after())
                }
            };

            // A redaction or a waiting checkpoint ends the rest, unless the place has just failed.
            let may_wake = self.progress.report().status.failures == 0;
            let began = Instant::now();
            while let Some(left) = rest.checked_sub(began.elapsed()) {
                let has_news = tasks.block_on(async {
                    tokio::select! {
                        biased;
                        _ = stop.changed() => None,
                        () = self.news(), if may_wake => Some(true),
                        () = sleep(left.min(LOOK)) => Some(false),
                    }
                });
                let Some(has_news) = has_news else { return Ok(()) };
                if has_news || (may_wake && self.source.has_new_redactions()) {
                    break;
                }
            }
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
        self.epochs.is_some_and(|epochs| epochs < self.source.epochs())
    }

    /// Copies everything that is certified and not published yet.
    fn publish(&mut self, tasks: &Handle, stop: &watch::Receiver<bool>) -> Result<(), PublishError> {
        let Some((size, text)) = self.latest()? else { return Ok(()) };
        let is_known = self.shown.as_ref() == Some(&text) && !self.has_new_epoch();
        let is_idle = is_known && !self.source.has_new_redactions() && !self.source.photos.is_behind;
        if is_idle && self.idle_rounds < IDLE_ROUNDS && !self.has_vanished() {
            self.idle_rounds += 1;
            return Ok(());
        }
        // The check of an idle copy counts too: if it hangs or fails, new entries wait unnoticed.
        self.progress.fall_behind();
        let note = Note::parse(text.as_bytes()).map_err(|_| PublishError::Damaged(size))?;
        let checkpoint = Checkpoint::parse(note.text()).map_err(|_| PublishError::Damaged(size))?;
        let must_exist = self.must_exist();
        let is_synchronous = self.is_synchronous();
        let mut writer = self.place.open(must_exist, &self.progress, tasks, stop)?;
        let there = self.source.there(&mut *writer, checkpoint.origin())?;
        if must_exist && (there.shown == TreeSize::EMPTY || there.shown < self.comparison.reached) {
            return Err(PublishError::Missing);
        }
        self.source.redact(&mut *writer, &there)?;
        let There { shown, stored } = there;
        match self.source.add_photos(&mut *writer, shown, size) {
            Ok(()) => {}
            Err(error @ (PublishError::Stopped | PublishError::Overtaken(_))) => return Err(error),
            // The checkpoint must not wait for the lists.
            Err(error) => {
                warn!(%error, "the lists of photos can't be published");
                self.progress.retried();
                self.source.photos.is_behind = true;
            }
        }
        if shown < size || (shown == size && !is_known) {
            // Tiles that another node stored beyond this size don't include the partial tiles of this size.
            let mut at = if stored <= size { stored } else { shown };
            while at < size {
                let run_end = TreeSize::new((at.value() / LOOKUP_RUN + 1) * LOOKUP_RUN);
                let end = run_end.unwrap_or(TreeSize::MAX).min(size);
                self.source.copy(&mut *writer, at, end, stop)?;
                if end < size {
                    let root = self.source.log.root_at(end)?;
                    let reached = Checkpoint::new(checkpoint.origin().clone(), end, root).to_text();
                    writer.put_page(STORED, reached.as_str().into())?;
                }
                at = end;
            }
            if self.source.replication.as_ref().is_some_and(|replication| replication.needs_decisions(size)) {
                self.source.add_decisions(&mut *writer, shown, size, stop)?;
            }
            // Publish the pages before the first checkpoint of a new epoch, and where somebody has emptied the place.
            if self.epochs != Some(self.source.epochs()) || shown == TreeSize::EMPTY {
                let (epochs, pages) = self.source.pages();
                put_pages(&mut *writer, epochs, pages)?;
                self.epochs = Some(epochs);
            }
            writer.publish(&note, shown, size)?;
            self.source.remove_partials(&mut *writer, shown, size)?;
            if is_synchronous {
                debug!(old = %shown, new = %size, "published");
            } else {
                info!(old = %shown, new = %size, "published");
            }
        }
        // A successor needs the directory's lock as soon as it learns of this checkpoint.
        drop(writer);
        self.progress.reached(shown.max(size));
        self.confirm(size);
        self.shown = Some(text);
        self.idle_rounds = 0;
        Ok(())
    }
}

/// Replaces the pages, unless those of another node cover more epochs.
fn put_pages(writer: &mut dyn Writer, epochs: usize, pages: Vec<Page>) -> Result<(), PublishError> {
    // The history is written first and read last, so no page that was read is newer than the history that was read.
    for (name, _) in pages.iter().rev() {
        let history = writer.page(name)?.filter(|_| *name == HISTORY);
        let history = history.and_then(|json| CouncilHistory::from_json(&json).ok());
        if history.is_some_and(|history| history.steps().len() > epochs) {
            return Ok(());
        }
    }
    pages.into_iter().try_for_each(|(name, content)| writer.put_page(name, content))
}
