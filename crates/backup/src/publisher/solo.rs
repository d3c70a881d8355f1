//! The publisher's duties on a solo node: it stops a node that is behind its copy, and moves the watermark of
//! synchronous replication.
//!
//! A round takes all checkpoints that were signed during the one before, so many receipts share its writes.

use std::{
    fs, io,
    sync::Arc,
    thread::JoinHandle,
    time::{Duration, Instant},
};

use jurat_config::{Config, NewCopy, layout::UNCONDITIONAL};
use jurat_engine::{Cosigners, Replication, ReplicationMode, Stopped};
use jurat_log::TreeSize;
use jurat_store::{LogError, LogReader};
use tokio::{
    runtime::Handle,
    sync::{oneshot, watch},
    time::timeout,
};

use super::{
    CHECKPOINT, Destination, Publisher, RollbackCheck,
    comparison::Found,
    conditions::Conditions,
    decisions::OpenFile,
    destination::PublishError,
    mode::{Mode, Writers},
    source::Source,
    upkeep::Upkeep,
};
use crate::comparison::Relation;

/// Time for which a node's start waits for its copy.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// The publisher's knowledge of a solo log's copy.
pub(super) struct Comparison {
    new_copy: NewCopy,
    /// True if the settings have `publish.synchronous`. A node that has it off during an outage must not build a second copy
    /// under the mount point, which could later pass for the real one.
    is_strict: bool,
    /// The size that the copy has reached since the start.
    reached: TreeSize,
    /// The file system on which this run has first written a directory.
    device: Option<u64>,
    /// True if this node was alone with an empty log at the start, which has not been published since.
    is_new_log: bool,
    /// The state of the copy; `None` at the start and after a failure.
    found: Option<Found>,
    /// The check for a rollback; `None` once this run may have written its own dates to the copy.
    rollback: Option<RollbackCheck>,
    /// True once the result of the bucket's trial is on disk.
    has_noted_trial: bool,
    /// Lets the node start when it is dropped, or receives the reason why it must not.
    start: Option<oneshot::Sender<String>>,
}

impl Comparison {
    pub(super) fn new(config: &Config, log: &LogReader) -> Self {
        Self {
            new_copy: NewCopy::of(config),
            is_strict: false,
            reached: TreeSize::EMPTY,
            device: None,
            is_new_log: log.head().size == TreeSize::EMPTY,
            found: None,
            rollback: None,
            has_noted_trial: false,
            start: None,
        }
    }
}

impl Publisher {
    /// Connects the publisher to the engine of a solo log. `synchronous` is the setting of that name.
    #[must_use]
    pub fn replicating(
        mut self,
        replication: Option<Arc<Replication>>,
        synchronous: Option<bool>,
        rollback: Option<RollbackCheck>,
    ) -> Self {
        self.comparison.rollback = rollback;
        self.comparison.is_strict = synchronous.is_some();
        if replication.as_ref().is_some_and(|replication| replication.mode() == ReplicationMode::Synchronous)
        {
            self.place.make_synchronous();
            let Source { config, log, cosigners, photos, .. } = &self.source;
            let source = Source::new(config, log.clone(), cosigners.clone(), photos.lists.clone());
            self.upkeep = Some(Upkeep::new(source, self.progress.clone(), Instant::now(), rand::random()));
        }
        self.source.replication = replication;
        // A successor starts empty too, but its predecessor has used the copy.
        self.comparison.is_new_log &= self.source.is_solo();
        self
    }

    /// Like [`start`](Self::start). Also returns an error for a solo node that is behind its copy.
    pub async fn start_and_compare(
        mut self,
        stop: watch::Receiver<bool>,
    ) -> io::Result<(JoinHandle<()>, Result<(), Stopped>)> {
        let (start, compared) = oneshot::channel();
        let replication = self.source.replication.clone();
        self.comparison.start = self.source.is_solo().then_some(start);
        let thread = self.start(stop)?;

        match (timeout(START_TIMEOUT, compared).await, replication) {
            (Ok(Ok(reason)), _) => return Ok((thread, Err(Stopped::Disk(reason)))),
            (Err(_), Some(replication)) => replication.set_failure(Some("it does not respond".into())),
            _ => {}
        }
        Ok((thread, Ok(())))
    }

    /// Makes one round, and tells a solo log's engine the result.
    pub(super) fn round(&mut self, tasks: &Handle, stop: &watch::Receiver<bool>) -> Result<(), PublishError> {
        let Some(replication) = self.source.replication.clone() else {
            return self.publish_among_others(tasks, stop);
        };
        let outcome = self.replicate(&replication, tasks, stop);
        replication.set_failure(outcome.as_ref().err().map(ToString::to_string));
        let start = self.comparison.start.take();
        self.mode.follow(&replication);
        if outcome.is_err() || matches!(self.mode, Mode::Asynchronous) {
            self.rounds.send_replace(None);
        }
        self.note_trial();
        if outcome.is_err() {
            // Only a checkpoint that was written shows that the copy works again.
            self.shown = None;
            self.comparison.found = None;
            self.source.open_decisions = OpenFile::default();
            self.progress.fall_behind();
        }
        if let Err(error) = &outcome
            && error.is_fatal()
        {
            replication.stop(error.to_string());
            // The start may have stopped waiting.
            let _ = start.map(|start| start.send(error.to_string()));
        }
        outcome
    }

    /// Records the reason for a stop if the node has a branch of its own. A node that merely lacks entries has none.
    pub(super) fn note_fork(&mut self, error: &PublishError, tasks: &Handle, stop: &watch::Receiver<bool>) {
        let has_forked = match error {
            PublishError::Behind(size) if *size > self.source.log.head().size => {
                let read = |name: &str| self.place.read(name, &self.progress, tasks, stop).ok()?;
                self.source.relation_to_longer_copy(read).is_ok_and(|relation| relation == Relation::Forked)
            }
            _ => true,
        };
        if has_forked {
            self.progress.set_fork(error.to_string());
        }
    }

    /// Leaves a mark for `jurat doctor` if the copy's store has no atomic conditional writes, and removes it otherwise.
    fn note_trial(&mut self) {
        let has_conditions = match &self.place {
            Destination::Bucket(_, bucket) => bucket.honoured().map(Conditions::are_safe),
            Destination::Directory(_) => Some(true),
        };
        if let Some(has_conditions) = has_conditions
            && !std::mem::replace(&mut self.comparison.has_noted_trial, true)
        {
            let mark = self.source.config.data.join(UNCONDITIONAL);
            // The node's log has the warning in any case.
            let _ = if has_conditions { fs::remove_file(mark) } else { fs::write(mark, "") };
        }
    }

    fn replicate(
        &mut self,
        replication: &Replication,
        tasks: &Handle,
        stop: &watch::Receiver<bool>,
    ) -> Result<(), PublishError> {
        if self.comparison.found.is_none() {
            self.align_with_copy(replication, tasks, stop)?;
        }
        // A successor may have taken its seat just now, and has then not compared itself yet.
        if self.is_standing_by(replication) || (self.comparison.found.is_none() && replication.is_alone()) {
            return Ok(());
        }
        self.comparison.start = None;
        self.comparison.rollback = None;

        let outcome = self.publish_among_others(tasks, stop);
        match outcome {
            Err(PublishError::OtherHistory(_)) => self.align_with_copy(replication, tasks, stop)?,
            // The node stops in any case, but a fork needs other advice.
            Err(PublishError::Behind(_)) => {
                if matches!(self.read_copy(tasks, stop), Err(PublishError::Forked)) {
                    return Err(PublishError::Forked);
                }
            }
            _ => {}
        }
        outcome
    }

    /// Returns true if another node keeps this log alone. Competing for its synchronous copy would make it refuse writes.
    fn is_standing_by(&self, replication: &Replication) -> bool {
        let Cosigners::Council(history) = &self.source.cosigners else { return false };
        replication.mode() == ReplicationMode::Synchronous
            && !replication.is_synchronous()
            && history.borrow().council().size() == 1
    }

    /// Reads the end of the copy. Fails if it has a valid checkpoint that the log lacks.
    fn read_copy(&mut self, tasks: &Handle, stop: &watch::Receiver<bool>) -> Result<Found, PublishError> {
        let writers = self.mode.writers(&self.source);
        self.source.examine_copy(writers, |name| self.place.read(name, &self.progress, tasks, stop))
    }

    /// Reads the end of a solo log's copy, and takes over its withholdings and its checkpoint. Fails if the node is behind
    /// the copy, or a required copy is missing.
    fn align_with_copy(
        &mut self,
        replication: &Replication,
        tasks: &Handle,
        stop: &watch::Receiver<bool>,
    ) -> Result<(), PublishError> {
        if !replication.is_alone() && !replication.is_synchronous() {
            return Ok(());
        }
        self.mode.follow(replication);
        let found = self.read_copy(tasks, stop)?;
        if let Found::Checkpoint(size, note) = &found {
            if let Some(rollback) = &self.comparison.rollback
                && let Some(checkpoint) = self.place.read(CHECKPOINT, &self.progress, tasks, stop)?
            {
                rollback.run(&checkpoint);
            }
            if self.comparison.is_strict
                && let Some(list) =
                    self.place.read(super::redaction_list::LIST, &self.progress, tasks, stop)?
            {
                self.source.recall_withholdings(&list)?;
            }
            let log = &self.source.log;
            replication.confirm(log.head().size.min(*size));
            // A crash loses the latest checkpoints. Readers need this one from the start, even if the copy is full.
            if let Some(note) = note
                && replication.is_alone()
                && log.public_size() < *size
            {
                log.put_checkpoint(*size, &note.to_string())?;
            }
        }
        self.comparison.found = Some(found);
        // A missing copy is reported before the node starts, so that it orders nothing.
        if matches!(self.comparison.found, Some(Found::Nothing)) && self.must_exist() {
            let has_file = self.place.read(CHECKPOINT, &self.progress, tasks, stop)?.is_some();
            return Err(if has_file { PublishError::Unsigned } else { PublishError::Missing });
        }
        Ok(())
    }

    /// Returns true if a place without a checkpoint is an error.
    pub(super) fn must_exist(&self) -> bool {
        let Comparison { new_copy, is_strict, is_new_log, found, .. } = &self.comparison;
        let is_required = match self.mode.writers(&self.source) {
            Writers::Synchronous => true,
            Writers::Solo => *is_strict,
            Writers::Many => false,
        };
        is_required && !is_new_log && !matches!(found, Some(Found::Decisions)) && !new_copy.is_allowed()
    }

    /// Returns the size below which a place is not this node's copy.
    pub(super) fn least_size(&self) -> TreeSize {
        let one = TreeSize::new(1).unwrap_or_default();
        match &self.place {
            _ if !self.must_exist() => TreeSize::EMPTY,
            // A shorter copy on another file system may lie under the mount point, on the node's own disk.
            Destination::Directory(directory) if directory.device() != self.comparison.device => {
                self.comparison.reached.max(one)
            }
            // A late request or a snapshot can take a copy back, and the next round fills it again.
            _ => one,
        }
    }

    /// Returns the checkpoint to publish, which may be one that waits for the copy.
    pub(super) fn latest(&mut self) -> Result<Option<(TreeSize, Arc<str>)>, LogError> {
        if let Some(replication) = &self.source.replication {
            self.source.unreplicated = replication.unreplicated();
            self.mode.follow(replication);
        }
        match self.source.unreplicated.checkpoints.last_key_value() {
            Some((size, note)) => Ok(Some((*size, note.clone()))),
            None => (self.served)(&self.source.log),
        }
    }

    /// Waits until a checkpoint needs the copy.
    pub(super) async fn news(&self) {
        match &self.source.replication {
            Some(replication) => replication.news().await,
            None => std::future::pending().await,
        }
    }

    /// Releases everything up to a size that the copy has.
    pub(super) fn confirm(&mut self, size: TreeSize) {
        let Some(replication) = &self.source.replication else { return };
        self.comparison.is_new_log = false;
        self.comparison.reached = size;
        if let Destination::Directory(directory) = &self.place {
            self.comparison.device = self.comparison.device.or_else(|| directory.device());
        }
        self.comparison.new_copy.consume();
        if let Some(found) = &mut self.comparison.found {
            *found = Found::Checkpoint(size, None);
        }
        replication.set_failure(None);
        replication.confirm(size);
    }
}
