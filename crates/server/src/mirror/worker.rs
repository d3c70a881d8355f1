//! The thread that mirrors one log. It performs the requests of the log's follower, in order, and waits for events.

use std::{
    collections::VecDeque,
    sync::{Arc, mpsc},
    time::Duration,
};

use jurat_client::{time::rfc3339, without_passwords};
use jurat_council::{CouncilHistory, HistoryError};
use jurat_engine::{Clock, unix_millis};
use jurat_gossip::{
    FollowOutput, Follower, GetFailure, RequestId, StoredCheckpointError, Supplier, SyncTimes,
    peers::{Bucket, PeerKey, PeerStore},
};
use jurat_log::{TileCoord, UnixMillis};
use jurat_store::{DiskError, MirrorDir, MirrorDirError, MirrorWriter, MirroredLog};
use jurat_text::Command;
use tokio::runtime::Handle;
use tracing::{error, info, warn};

use super::{
    Getter, Source, SourceError,
    council::FollowedCouncil,
    empty_log::NamesEmptyLog,
    peers::{Peers, Written},
    progress::RoundProgress,
    redactions::{Redactions, Suppliers},
    state::LogShown,
};

/// Maximum time for which a worker waits for an event.
const LONGEST_SLEEP: Duration = Duration::from_mins(1);

/// Path of a source's checkpoint.
const CHECKPOINT: &str = "checkpoint";

/// An event that wakes a worker.
#[derive(Debug)]
pub(super) enum Event {
    /// A verified history of the council that is longer than the known one.
    Council(Box<CouncilHistory>),
    Answer(RequestId, Result<Option<Vec<u8>>, GetFailure>),
    /// Another part of the node has reached the source with this URL.
    Reached(String),
    Stop,
}

/// An error that stops the mirroring of a log for the moment.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WorkerError {
    #[error(transparent)]
    Dir(#[from] MirrorDirError),
    #[error("{0}; remove the log's directory to mirror it again")]
    Checkpoint(#[from] StoredCheckpointError),
    #[error(transparent)]
    Source(#[from] SourceError),
    #[error("the stored history of the council is not valid: {0}; add the log again with --council")]
    Council(#[from] HistoryError),
    #[error("the history of the council is gone; add the log again with --council")]
    NoCouncil,
}

impl From<DiskError> for WorkerError {
    fn from(error: DiskError) -> Self {
        Self::Dir(error.into())
    }
}

/// The condition under which a worker stops.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Until {
    Stopped,
    /// At the end of the first round.
    Once,
}

/// The answer to a request for a stored resource.
type Stored = (RequestId, Option<Vec<u8>>);

pub(super) struct Worker<'a> {
    pub(super) dir: &'a MirrorDir,
    pub(super) log: &'a MirroredLog,
    pub(super) times: SyncTimes,
    pub(super) getter: Getter,
    pub(super) tasks: Handle,
    pub(super) send: mpsc::Sender<Event>,
    pub(super) events: mpsc::Receiver<Event>,
    pub(super) show: &'a dyn Fn(LogShown),
    /// True if the copy needs the log's beginning.
    pub(super) needs_whole: bool,
    /// Called with the reason for a delay, for callers that wait for the end of the first round.
    pub(super) say: &'a dyn Fn(String),
}

impl Worker<'_> {
    /// Mirrors the log. Only errors of this machine's disk are returned. Errors of sources are reported, and
    /// the work continues.
    pub(super) fn run(&self, until: Until) -> Result<(), WorkerError> {
        let sources = self.log.sources().iter().map(|source| Source::new(source));
        let sources: Arc<[Source]> = sources.collect::<Result<_, _>>()?;
        let mut writer = self.dir.open(self.log.origin())?;
        let (origin, policy) = (self.log.origin().clone(), self.log.policy().clone());
        let head = writer.checkpoint()?;
        let (times, count) = (self.times, sources.len());
        let council = self.council(&writer)?;
        let mut follower = match &council {
            Some(council) => Follower::new(origin, NamesEmptyLog(council.clone()), times, count, head)?,
            None => Follower::new(origin, NamesEmptyLog(policy), times, count, head)?,
        }
        .taking_redacted();
        let mut redactions = Redactions::open(&mut writer, follower.head())?;
        if !self.needs_whole {
            follower = follower.taking_pruned();
        }
        let peers = Peers { dir: self.dir, log: self.log };
        match peers.read() {
            Ok(known) => self.remember(&known, &mut follower),
            Err(failure) => {
                error!(log = %self.log.origin(), error = %failure, "the peers of a log can't be read");
            }
        }
        if !self.dir.forks(self.log.origin())?.is_empty() {
            follower.dispute();
        }
        let mut written = Written::before(follower.sources());
        self.show(&follower, council.as_ref())?;
        if until == Until::Once {
            self.say_who_rests(&follower);
        }

        let clock = Clock::start();
        let mut progress = RoundProgress::begin();
        loop {
            let now = clock.steady();
            let due = follower.next_wakeup();
            // No round begins if every source has served a fork.
            if until == Until::Once && due.is_none() && !follower.is_busy() {
                return Ok(());
            }
            let outputs = if due.is_some_and(|due| due <= now) {
                progress = RoundProgress::begin();
                follower.wake(now, rand::random())
            } else {
                let wait = due.map_or(LONGEST_SLEEP, |due| Duration::from_millis(due.0 - now.0));
                match self.events.recv_timeout(wait.min(LONGEST_SLEEP)) {
                    Ok(Event::Answer(request, content)) => {
                        follower.answered(request, content, clock.steady(), rand::random())
                    }
                    Ok(Event::Council(history)) => {
                        // Meanwhile, another source may have sent a longer history.
                        let Some(council) = council.as_ref().filter(|known| known.is_news(&history)) else {
                            continue;
                        };
                        let epoch = history.epoch();
                        writer.put_council(history.to_json().as_bytes())?;
                        council.take(*history);
                        info!(log = %self.log.origin(), epoch = epoch.0, "the council of a mirrored log has changed");
                        continue;
                    }
                    Ok(Event::Reached(url)) => {
                        if let Some(source) = self.log.sources().iter().position(|source| *source == url) {
                            follower.end_backoff(source);
                        }
                        continue;
                    }
                    Ok(Event::Stop) | Err(mpsc::RecvTimeoutError::Disconnected) => return Ok(()),
                    Err(mpsc::RecvTimeoutError::Timeout) => continue,
                }
            };
            let mut outputs = VecDeque::from(outputs);
            let mut is_news = !follower.is_busy();
            while let Some(output) = outputs.pop_front() {
                is_news |= !matches!(output, FollowOutput::Get { .. } | FollowOutput::Store { .. });
                if progress.report(&output, self.log.origin(), &follower) {
                    self.show(&follower, council.as_ref())?;
                }
                redactions.prepare(&mut writer, &output, &self.suppliers(&sources, &follower))?;
                if let Some((request, content)) =
                    self.carry_out(output, &sources, council.as_ref(), &mut writer)?
                {
                    let now = clock.steady();
                    outputs.extend(follower.answered(request, Ok(content), now, rand::random()));
                    is_news |= !follower.is_busy();
                }
            }
            if let Some(head) = follower.head().filter(|_| !follower.is_busy()) {
                redactions.erase_overdue(&mut writer, head)?;
                redactions.retry(&mut writer, head.size(), &self.suppliers(&sources, &follower))?;
            }
            if is_news {
                self.show(&follower, council.as_ref())?;
                // Changes that can't be recorded now are recorded with the next ones.
                if let Err(failure) = written.update(peers, follower.sources()) {
                    warn!(log = %self.log.origin(), error = %failure, "the state of the sources can't be stored");
                }
            }
            if until == Until::Once && !follower.is_busy() {
                return Ok(());
            }
        }
    }

    /// Returns the sources that have answered, and are neither resting nor turned off.
    fn suppliers<'s>(&'s self, sources: &'s [Source], follower: &Follower) -> Suppliers<'s> {
        let sound = sources
            .iter()
            .zip(follower.sources())
            .filter(|(_, state)| state.size.is_some() && state.failures == 0 && !state.forked);
        Suppliers {
            sources: sound.map(|(source, _)| source).collect(),
            getter: &self.getter,
            tasks: &self.tasks,
        }
    }

    /// Reports that all sources failed lately and are left alone for a while.
    fn say_who_rests(&self, follower: &Follower) {
        let (now, due) = (unix_millis(), follower.next_wakeup().map_or(0, |due| due.0));
        if due > now {
            let errors = follower.sources().filter_map(|source| source.last_error.as_deref());
            (self.say)(format!(
                "{}: all sources have failed lately and are asked again at {}, in {} s; last: {}",
                self.log.origin(),
                rfc3339(due),
                (due - now).div_ceil(1000),
                errors.last().unwrap_or("no reason known")
            ));
        }
    }

    fn carry_out(
        &self,
        output: FollowOutput,
        sources: &Arc<[Source]>,
        council: Option<&FollowedCouncil>,
        writer: &mut MirrorWriter,
    ) -> Result<Option<Stored>, DiskError> {
        let log = self.log.origin();
        let named =
            |source: usize| without_passwords(self.log.sources().get(source).map_or("", String::as_str));
        match output {
            FollowOutput::Get { request, from: Supplier::Stored, path, .. } => {
                let stored = path.parse::<TileCoord>().ok().map(|coord| writer.tile(coord)).transpose()?;
                return Ok(Some((request, stored.flatten())));
            }
            FollowOutput::Get { request, from: Supplier::Source(source), path, limit } => {
                let (getter, sources, send) = (self.getter.clone(), sources.clone(), self.send.clone());
                let council = council.filter(|_| path == CHECKPOINT).cloned();
                self.tasks.spawn(async move {
                    let mut content = match sources.get(source) {
                        Some(source) => getter.get(source, &path, limit).await,
                        None => Ok(None),
                    };
                    if let (Some(council), Some(source), Ok(Some(checkpoint))) =
                        (council, sources.get(source), &content)
                    {
                        match council.ask(&getter, source, checkpoint).await {
                            Ok(None) => {}
                            // Send the history before the checkpoint that needs it.
                            Ok(Some(history)) => drop(send.send(Event::Council(Box::new(history)))),
                            Err(error) => content = Err(GetFailure { error, retry_after: 0 }),
                        }
                    }
                    // This fails only if the worker has stopped.
                    let _ = send.send(Event::Answer(request, content));
                });
            }
            FollowOutput::Store { coord, bytes } => writer.put(coord, &bytes)?,
            FollowOutput::Publish { note, old, new } => {
                writer.publish(&note, old, new)?;
                info!(%log, %old, %new, "mirrored");
            }
            FollowOutput::Fork { source, evidence } => {
                let path = writer.keep_fork(evidence.to_string().as_bytes())?;
                let source = named(source);
                let show = Command::new("jurat evidence show")
                    .path(path.as_deref().unwrap_or("FILE".as_ref()), "FILE")
                    .line();
                error!(%log, source, ?path, "a mirrored log has forked, and this shows who signed both histories:{show}");
            }
            FollowOutput::SourceFailed { source, failure, error } => {
                warn!(%log, source = named(source), failure = failure.word(), error, "a source of a mirrored log failed");
            }
            FollowOutput::Damaged { error } => {
                error!(%log, error, "the copy of a log is damaged: remove its directory to mirror it anew");
            }
        }
        Ok(None)
    }

    /// Restores the states that the sources had before the start. Sources that were resting still rest, and
    /// disabled ones are not asked.
    fn remember(&self, known: &PeerStore, follower: &mut Follower) {
        for (place, source) in self.log.sources().iter().enumerate() {
            let key = Peers::address_of(source).map(|address| PeerKey { bucket: Bucket::Sync, address });
            if let Some(mut peer) = key.and_then(|key| known.peer(&key)).cloned() {
                let now = UnixMillis(unix_millis());
                // A success that a wrong clock has dated ahead would hide all real ones.
                peer.last_sync_ok.take_if(|time| *time > now);
                follower.remember(place, &peer, now);
            }
        }
    }

    /// Returns the log's council, if the mirror follows it.
    fn council(&self, writer: &MirrorWriter) -> Result<Option<FollowedCouncil>, WorkerError> {
        if !self.log.follows_council() {
            return Ok(None);
        }
        let history = writer.council()?.ok_or(WorkerError::NoCouncil)?;
        Ok(Some(FollowedCouncil::new(CouncilHistory::from_kept_json(&history)?)))
    }

    fn show(&self, follower: &Follower, council: Option<&FollowedCouncil>) -> Result<(), DiskError> {
        let mut shown = LogShown::new(self.log);
        shown.epoch = council.map(|council| council.known().epoch().0);
        shown.take(self.log, follower);
        shown.forks = self.dir.forks(self.log.origin())?.len();
        shown.damaged_peers = self.dir.damaged_peers(self.log.origin())?.len();
        (self.show)(shown);
        Ok(())
    }
}
