//! Following a log from several untrusted sources. Nothing is stored unless a checkpoint accepted by the policy
//! covers it, and every new checkpoint must extend the last one.
//!
//! A round asks each source that is due for its checkpoint. A checkpoint as large as ours must have our root. A
//! smaller one must be part of our tree, which is read from the local store. The largest one is followed: first
//! its tiles must show that our tree is part of it; then tiles and entries are fetched from any source that has
//! them, several at once, each verified by itself and stored; the checkpoint comes last. A source that fails is
//! left out for the rest of the round, and the others go on. A source that sends something from another tree is
//! not asked again until its own checkpoint is compared with the copy: then either it has lied or the log has
//! forked. Tiles left by an interrupted round are read before any source is asked, and verified again.

mod job;

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString},
    vec::Vec,
};

use jurat_log::{Checkpoint, EMPTY_ROOT, ForkEvidence, MAX_NOTE_BYTES, Note, Origin, TreeSize, UnixMillis};

use crate::{
    FollowCounts, FollowOutput, GetFailure, Judge, MAX_FOLLOWED_SOURCES, RequestId, SourceFailure,
    SourceState, Supplier, SyncTimes,
    followed_source::{FollowedSource, Offer, Standing},
    peers::Peer,
};
use job::{Job, Run};

const CHECKPOINT: &str = "checkpoint";

/// Follows one log. Call [`wake`](Self::wake) at [`next_wakeup`](Self::next_wakeup), apply the returned outputs
/// in order, and answer the requests among them.
#[derive(Debug)]
pub struct Follower {
    origin: Origin,
    judge: Box<dyn Judge>,
    times: SyncTimes,
    /// The last published checkpoint.
    head: Option<Offer>,
    sources: Vec<FollowedSource>,
    job: Option<Job>,
    requests: BTreeMap<RequestId, Request>,
    next_request: u64,
    counts: FollowCounts,
    takes_pruned: bool,
    takes_redacted: bool,
    /// Size of the log copied before this round. A source that contradicts this part is to blame for it.
    copied_before: TreeSize,
    /// True if nobody can tell which of several histories is true. No source is then turned off for showing
    /// another one.
    is_disputed: bool,
}

/// An error using the stored checkpoint.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StoredCheckpointError {
    /// The checkpoint can't be read.
    #[error("the stored checkpoint can't be read: {0}")]
    Unreadable(#[from] jurat_log::CheckpointError),
    /// The checkpoint belongs to another log.
    #[error("the stored checkpoint is of the log {0}")]
    Origin(Origin),
}

#[derive(Debug)]
struct Request {
    from: Supplier,
    /// `None` when requesting the source's checkpoint.
    path: Option<String>,
}

/// The time and the outputs of one call.
struct Turn {
    now: UnixMillis,
    jitter: u16,
    outputs: Vec<FollowOutput>,
}

impl Follower {
    /// Creates a follower of the log `origin` with `sources` sources. `judge` decides which checkpoints count,
    /// and is usually a policy. `head` is the last published checkpoint.
    pub fn new(
        origin: Origin,
        judge: impl Judge + 'static,
        times: SyncTimes,
        sources: usize,
        head: Option<Note>,
    ) -> Result<Self, StoredCheckpointError> {
        let head = match head {
            None => None,
            Some(note) => {
                let checkpoint = Checkpoint::parse(note.text())?;
                if *checkpoint.origin() != origin {
                    return Err(StoredCheckpointError::Origin(checkpoint.origin().clone()));
                }
                Some(Offer { note, checkpoint })
            }
        };
        Ok(Self {
            origin,
            judge: Box::new(judge),
            times,
            head,
            sources: (0..sources.min(MAX_FOLLOWED_SOURCES)).map(|_| FollowedSource::new()).collect(),
            job: None,
            requests: BTreeMap::new(),
            next_request: 0,
            counts: FollowCounts::default(),
            takes_pruned: false,
            takes_redacted: false,
            copied_before: TreeSize::EMPTY,
            is_disputed: false,
        })
    }

    /// Accepts a log without its beginning if the log is new here and no source has the beginning any more
    /// (C2SP tlog-tiles, "Pruning").
    #[must_use]
    pub const fn taking_pruned(mut self) -> Self {
        self.takes_pruned = true;
        self
    }

    /// Accepts placeholders for erased and withheld entries of a council's log. Only their leaf hashes are verified,
    /// so the caller has to judge them. If a source lacks a bundle, answer with the one at its
    /// [other path](jurat_log::redaction::redacted_path).
    #[must_use]
    pub const fn taking_redacted(mut self) -> Self {
        self.takes_redacted = true;
        self
    }

    /// Marks the log as known to have forked. The copy here may be of the wrong history, so no source is turned
    /// off for showing another one.
    pub const fn dispute(&mut self) {
        self.is_disputed = true;
    }

    /// Restores what is known of a source from earlier runs. A source that was turned off is not asked. One
    /// that rests keeps its rest, limited to an hour or to this follower's longest rest, whichever is longer.
    pub fn remember(&mut self, source: usize, peer: &Peer, now: UnixMillis) {
        if let Some(source) = self.sources.get_mut(source) {
            source.remember(peer, self.times, now);
        }
    }

    /// Ends the backoff of a source that has failed, because the caller has reached it in another way.
    pub fn end_backoff(&mut self, source: usize) {
        if let Some(source) = self.sources.get_mut(source).filter(|source| source.state.failures > 0) {
            source.state.due = None;
        }
    }

    /// The last published checkpoint.
    #[must_use]
    pub fn head(&self) -> Option<&Checkpoint> {
        self.head.as_ref().map(|head| &head.checkpoint)
    }

    fn size(&self) -> TreeSize {
        self.head().map_or(TreeSize::EMPTY, Checkpoint::size)
    }

    /// The state of each source, in the order of their indices.
    pub fn sources(&self) -> impl Iterator<Item = &SourceState> {
        self.sources.iter().map(|source| &source.state)
    }

    /// Counters since the creation of the follower.
    #[must_use]
    pub const fn counts(&self) -> &FollowCounts {
        &self.counts
    }

    /// Returns true if a round is in progress.
    #[must_use]
    pub fn is_busy(&self) -> bool {
        let waits =
            |source: &FollowedSource| matches!(source.standing, Standing::Asked | Standing::Offers(_));
        self.job.is_some() || self.sources.iter().any(waits)
    }

    /// Time of the next call to [`wake`](Self::wake). `None` during a round, which continues with each answer,
    /// and when no source is left to ask.
    #[must_use]
    pub fn next_wakeup(&self) -> Option<UnixMillis> {
        let usable = self.sources.iter().filter(|source| !source.state.forked && !self.is_busy());
        usable.map(|source| source.state.due.unwrap_or(UnixMillis(0))).min()
    }

    /// Begins a round if a source is due. Sources that succeeded the last time join slightly early, so that
    /// they can share the work. `jitter` is drawn evenly from 0 to 65 535.
    #[must_use = "these are carried out by the caller"]
    pub fn wake(&mut self, now: UnixMillis, jitter: u16) -> Vec<FollowOutput> {
        let mut turn = Turn { now, jitter, outputs: Vec::new() };
        if self.next_wakeup().is_some_and(|due| due <= now) {
            self.copied_before = self.size();
            for index in 0..self.sources.len() {
                let source = &mut self.sources[index];
                if !source.state.forked
                    && (source.state.failures == 0 || source.state.due.is_none_or(|due| due <= now))
                {
                    source.standing = Standing::Asked;
                    self.get(Supplier::Source(index), None, MAX_NOTE_BYTES, &mut turn);
                }
            }
        }
        turn.outputs
    }

    /// Handles the answer to a request: the resource, or `None` if the supplier does not have it. Answers to
    /// requests that are no longer open change nothing.
    #[must_use = "these are carried out by the caller"]
    pub fn answered(
        &mut self,
        request: RequestId,
        content: Result<Option<Vec<u8>>, GetFailure>,
        now: UnixMillis,
        jitter: u16,
    ) -> Vec<FollowOutput> {
        let mut turn = Turn { now, jitter, outputs: Vec::new() };
        let Some(Request { from, path }) = self.requests.remove(&request) else { return turn.outputs };
        if let (Supplier::Source(_), Ok(Some(bytes))) = (from, &content) {
            self.counts.bytes += bytes.len() as u64;
        }
        match (from, path, content) {
            (Supplier::Source(source), _, Err(GetFailure { error, retry_after })) => {
                self.fail(source, SourceFailure::Unreachable, error, retry_after, &mut turn);
                if let Some(job) = &mut self.job {
                    job.ask_again();
                }
            }
            (Supplier::Source(source), None, Ok(content)) => match self.read_checkpoint(content.as_deref()) {
                Ok(offer) => self.offered(source, offer, &mut turn),
                Err(error) => self.fail(source, SourceFailure::Checkpoint, error, 0, &mut turn),
            },
            (from, Some(path), content) => {
                if let Some(job) = &mut self.job {
                    job.take(from, path, content.ok().flatten());
                }
            }
            (Supplier::Stored, None, _) => {}
        }
        self.go_on(&mut turn);
        turn.outputs
    }

    fn get(&mut self, from: Supplier, path: Option<String>, limit: usize, turn: &mut Turn) {
        let request = RequestId(self.next_request);
        self.next_request += 1;
        let name = path.clone().unwrap_or_else(|| CHECKPOINT.into());
        turn.outputs.push(FollowOutput::Get { request, from, path: name, limit });
        self.requests.insert(request, Request { from, path });
    }

    fn read_checkpoint(&self, bytes: Option<&[u8]>) -> Result<Offer, String> {
        let bytes = bytes.ok_or("there is no checkpoint")?;
        let note = Note::parse(bytes).map_err(|error| error.to_string())?;
        let checkpoint = self.judge.judge(&note)?;
        if *checkpoint.origin() != self.origin {
            return Err(format!("the checkpoint is of the log {}", checkpoint.origin()));
        }
        if checkpoint.size() == TreeSize::EMPTY && *checkpoint.root() != EMPTY_ROOT {
            return Err("the root of an empty log is the hash of the empty string".into());
        }
        Ok(Offer { note, checkpoint })
    }

    /// Records the checkpoint of a source. If two sources contradict each other, nobody can tell which is
    /// right, so neither is followed.
    fn offered(&mut self, source: usize, offer: Offer, turn: &mut Turn) {
        let (size, root) = (offer.checkpoint.size(), *offer.checkpoint.root());
        let contradicts = |other: &FollowedSource| {
            let theirs = other.offer()?;
            let is_other = theirs.checkpoint.size() == size && *theirs.checkpoint.root() != root;
            is_other.then(|| theirs.note.clone())
        };
        let other = self.sources.iter().enumerate().find_map(|(at, other)| Some((at, contradicts(other)?)));
        self.sources[source].state.size = Some(size);
        self.sources[source].state.as_of = self.judge.time(&offer.note);
        let note = offer.note.clone();
        self.sources[source].standing = Standing::Offers(offer);
        if let Some((at, theirs)) = other {
            let evidence = ForkEvidence::same_size(note, theirs).map_err(|error| error.to_string());
            self.forked(source, evidence.clone(), false, turn);
            self.forked(at, evidence, false, turn);
        }
    }

    /// Runs all jobs that can make progress, and ends the round when none is left.
    fn go_on(&mut self, turn: &mut Turn) {
        loop {
            self.compare_equals(turn);
            let current = self.job.take();
            let Some(mut job) = current.or_else(|| Job::next(self.head(), &self.sources)) else { break };
            match self.run(&mut job, turn) {
                Run::Waits => {
                    self.job = Some(job);
                    break;
                }
                Run::Over => self.requests.retain(|_, request| request.path.is_none()),
            }
        }
        if !self.is_busy() {
            for source in &mut self.sources {
                source.standing = Standing::Done;
            }
            self.counts.rounds += 1;
        }
    }

    /// Compares checkpoints as large as ours, which need no proof.
    fn compare_equals(&mut self, turn: &mut Turn) {
        let Some(head) = self.head.clone() else { return };
        for index in 0..self.sources.len() {
            let Some(offer) = self.sources[index].offer() else { continue };
            if offer.checkpoint.size() != head.checkpoint.size() {
                continue;
            }
            if offer.checkpoint.root() == head.checkpoint.root() {
                self.refresh(index, turn);
                self.in_step(index, turn);
            } else {
                let evidence = ForkEvidence::same_size(head.note.clone(), offer.note.clone());
                self.forked(index, evidence.map_err(|error| error.to_string()), true, turn);
            }
        }
    }

    /// Takes a source's note if it is our checkpoint with later cosignatures. The copy of an idle log would
    /// otherwise look stale.
    fn refresh(&mut self, source: usize, turn: &mut Turn) {
        let (Some(head), Some(offer)) = (&self.head, self.sources[source].offer()) else { return };
        let is_signed_anew = offer.note != head.note && offer.note.text() == head.note.text();
        if is_signed_anew && self.judge.time(&offer.note) > self.judge.time(&head.note) {
            let size = offer.checkpoint.size();
            turn.outputs.push(FollowOutput::Publish { note: offer.note.clone(), old: size, new: size });
            self.head = Some(offer.clone());
        }
    }

    /// Ends the round for a source whose checkpoint is of our tree: as a success, unless it sent something
    /// wrong.
    fn in_step(&mut self, source: usize, turn: &mut Turn) {
        if let Some(error) = self.sources[source].sent_wrong.take() {
            return self.fail(source, SourceFailure::Wrong, error, 0, turn);
        }
        let size = self.sources[source].has().unwrap_or_default();
        self.sources[source].succeeded(size, self.times, turn.now, turn.jitter);
    }

    fn fail(
        &mut self,
        source: usize,
        failure: SourceFailure,
        error: String,
        retry_after: u64,
        turn: &mut Turn,
    ) {
        // Several failed requests count as one failure.
        if self.sources[source].standing == Standing::Done {
            return;
        }
        self.counts.failures[failure as usize] += 1;
        self.sources[source].failed(error.clone(), retry_after, self.times, turn.now, turn.jitter);
        turn.outputs.push(FollowOutput::SourceFailed { source, failure, error });
    }

    /// Gives up a source whose history differs from the copy or from another source's. It is turned off only if
    /// it contradicts data copied in earlier rounds and no other fork is known.
    fn forked(
        &mut self,
        source: usize,
        evidence: Result<ForkEvidence, String>,
        contradicts_copy: bool,
        turn: &mut Turn,
    ) {
        match evidence {
            Ok(evidence) => {
                let size = self.sources[source].state.size.unwrap_or_default();
                let compared = if contradicts_copy { size.min(self.size()) } else { size };
                self.is_disputed |= compared > self.copied_before;
                let is_blamed = contradicts_copy && !self.is_disputed;
                self.sources[source].state.forked = is_blamed;
                let error = if is_blamed {
                    "the log has another history there".to_string()
                } else {
                    "the sources show several histories of the log, and which one is true can't be told from here: \
                     the evidence names who signed them"
                        .to_string()
                };
                self.fail(source, SourceFailure::Fork, error, 0, turn);
                turn.outputs.push(FollowOutput::Fork { source, evidence: Box::new(evidence) });
            }
            Err(error) => self.fail(source, SourceFailure::Wrong, error, 0, turn),
        }
    }
}
