//! Logs on a server or in a directory of tiles. Nothing in them is trusted: entries are checked against the
//! checkpoint, and the checkpoint against a policy.

mod layout;
pub(crate) mod redactions;

use std::{
    ffi::{OsStr, OsString},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use clap::Args;
use jurat_client::{
    internal::{Servers, without_passwords},
    outgoing::{Outgoing, OutgoingConfig},
};
use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, Fetch, LogReader, MAX_NOTE_BYTES, MAX_RECEIPT_BYTES, Note, ProveError, ReadError, Receipt,
    TILE_WIDTH, TileCoord, TileKind, TiledNodesError, TreeSize, leaf_hash,
};
use jurat_server::{Config, Getter};
use serde::Deserialize;
use tokio::runtime::Runtime;

pub(crate) use self::layout::Layout;
use self::layout::{MAX_DATA_BYTES, data_path};
use crate::{Failure, files, names, signers::SignerArguments};

const TIMEOUT: Duration = Duration::from_secs(30);

/// Arguments that select a log, and how much of it.
#[derive(Debug, Args)]
pub(crate) struct LogArguments {
    /// Where the log is: the URL of a node or of any server with C2SP tiles, a directory of tiles, or
    /// a node's directory
    #[arg(long, alias = "node", value_name = "URL|DIR")]
    pub(crate) log: OsString,
    /// The log as of this signed checkpoint, or of the one in this receipt, and not of its latest
    #[arg(long, value_name = "FILE")]
    checkpoint: Option<PathBuf>,
}

/// Arguments that select a log, and the signers of its checkpoint.
#[derive(Debug, Args)]
pub(crate) struct CheckedLogArguments {
    #[command(flatten)]
    log: LogArguments,
    #[command(flatten)]
    signers: SignerArguments,
}

impl CheckedLogArguments {
    pub(crate) fn open(&self) -> Result<OpenedLog, Failure> {
        self.log.open_signed(&self.signers)
    }
}

/// A log at one of its checkpoints.
pub(crate) struct OpenedLog {
    pub(crate) note: Note,
    pub(crate) checkpoint: Checkpoint,
    /// Reads the log at the latest checkpoint of the source, which extends `checkpoint`.
    pub(crate) reader: LogReader<Source>,
    source: Source,
}

/// A source of a log, read as mirrors read it: with a deadline and a minimum speed.
#[derive(Debug, Clone)]
pub(crate) struct Source {
    place: jurat_server::Source,
    layout: Layout,
    getter: Getter,
    runtime: Arc<Runtime>,
}

/// An error reading from a source.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct SourceError(String);

impl LogArguments {
    /// Selects the latest checkpoint of a log.
    pub(crate) fn latest_of(log: impl Into<OsString>) -> Self {
        Self { log: log.into(), checkpoint: None }
    }

    /// Selects the checkpoint in a file, or the latest one of the log.
    pub(crate) fn of(log: impl Into<OsString>, checkpoint: Option<PathBuf>) -> Self {
        Self { log: log.into(), checkpoint }
    }

    /// Opens the log at this size, for which the node that serves it must have a checkpoint.
    pub(crate) fn open_at(&self, size: u64, policy: Option<&Path>) -> Result<OpenedLog, Failure> {
        let mut log = self.open(policy)?;
        if log.checkpoint.size().value() == size {
            return Ok(log);
        }
        let last =
            size.checked_sub(1).ok_or_else(|| Failure::Usage("a log of size 0 has no checkpoint".into()))?;
        let note = Source::new(&self.log)?.first_covering(&log.hash_of(&log.entry(last)?))?;
        let checkpoint = parse(&note)?;
        if checkpoint.size().value() != size {
            return Err(Failure::False(format!(
                "there is no checkpoint of size {size}; the first that covers its entries is of size {}",
                checkpoint.size()
            )));
        }
        if let Some(policy) = policy {
            let checked = files::read_policy(policy)?.check(&note);
            checked.map_err(|error| Failure::False(format!("the checkpoint: {error}")))?;
        }
        log.confirm(&checkpoint)?;
        (log.note, log.checkpoint) = (note, checkpoint);
        Ok(log)
    }

    /// Opens the log. A policy must accept its checkpoint.
    pub(crate) fn open(&self, policy: Option<&Path>) -> Result<OpenedLog, Failure> {
        let policy = policy.map(files::read_policy).transpose()?;
        let mut source = Source::new(&self.log)?;
        let latest = source.latest()?;
        let note = match &self.checkpoint {
            Some(file) => read_checkpoint(file)?,
            None => latest.clone(),
        };
        if let Some(policy) = &policy {
            policy.check(&note).map_err(|error| Failure::False(format!("the checkpoint: {error}")))?;
        }
        OpenedLog::new(source, &latest, note)
    }

    /// Opens the log. The named policy or council must accept its checkpoint.
    pub(crate) fn open_signed(&self, signers: &SignerArguments) -> Result<OpenedLog, Failure> {
        let council = signers.read_council()?;
        let log = self.open(signers.policy.as_deref())?;
        if let Some(mut council) = council {
            council.update(&self.log)?;
            council.endorse(&log.note)?;
        }
        Ok(log)
    }

    /// Opens the log as far as it is certified. Receipts and proofs are ahead of a node that waits for witnesses.
    pub(crate) fn open_certified(&self) -> Result<OpenedLog, Failure> {
        let mut source = Source::new(&self.log)?;
        let note = source.certified().map_or_else(|| source.latest(), Ok)?;
        OpenedLog::new(source, &note, note.clone())
    }

    /// Opens the latest checkpoint. If the source waits for witnesses that the reader doesn't require, that is the
    /// council's own one.
    pub(crate) fn open_newest(&self, is_trusted: impl FnOnce(&Note) -> bool) -> Result<OpenedLog, Failure> {
        let mut source = Source::new(&self.log)?;
        let served = source.fetch("checkpoint", MAX_NOTE_BYTES).map_err(Failure::unreachable)?;
        let served = served.as_deref().map(with_entries).transpose()?;

        let may_lag = served.as_ref().is_none_or(is_witnessed);
        let certified = if may_lag { source.certified().filter(is_trusted) } else { None };
        let note = certified.or(served).map_or_else(|| source.latest(), Ok)?;
        OpenedLog::new(source, &note, note.clone())
    }
}

/// Returns true if a checkpoint has a signature in a name other than those of the log and its members.
fn is_witnessed(note: &Note) -> bool {
    let origin = note.text().as_str().lines().next().unwrap_or_default();
    let mut names = note.signatures().iter().map(|line| line.name().as_str());
    names.any(|name| name != origin && name.rsplit_once('/').is_none_or(|(log, _)| log != origin))
}

/// Parses the checkpoint of a log that is not empty.
fn with_entries(bytes: &[u8]) -> Result<Note, Failure> {
    let note = Note::parse(bytes).map_err(|error| Failure::False(format!("the checkpoint: {error}")))?;
    if parse(&note)?.size() == TreeSize::EMPTY {
        return Err(Failure::Unreachable("the log is empty: nothing in it is certified yet".into()));
    }
    Ok(note)
}

fn parse(note: &Note) -> Result<Checkpoint, Failure> {
    Checkpoint::parse(note.text()).map_err(|error| Failure::False(format!("the checkpoint: {error}")))
}

impl OpenedLog {
    /// Opens a log at `note`. A source only needs to have the partial tiles of its `latest` checkpoint.
    pub(crate) fn new(source: Source, latest: &Note, note: Note) -> Result<Self, Failure> {
        let checkpoint = parse(&note)?;
        let reader =
            LogReader::open(&parse(latest)?, source.clone()).map_err(|error| read_failure(&error))?;
        let log = Self { note, checkpoint, reader, source };
        log.confirm(&log.checkpoint)?;
        Ok(log)
    }

    /// Opens the log again at the same checkpoint, for another thread.
    pub(crate) fn reopen(&self) -> Result<Self, Failure> {
        Self::new(self.source.clone(), &self.note, self.note.clone())
    }

    /// Checks that a checkpoint belongs to this log, at its latest size or a smaller one.
    pub(crate) fn confirm(&self, checkpoint: &Checkpoint) -> Result<(), Failure> {
        let confirmed = self.reader.confirm(checkpoint.size(), checkpoint.root());
        confirmed.map_err(|error| read_failure(&error))
    }

    pub(crate) const fn size(&self) -> TreeSize {
        self.checkpoint.size()
    }

    /// Number of bundles of entries.
    pub(crate) const fn bundles(&self) -> u64 {
        self.size().value().div_ceil(TILE_WIDTH as u64)
    }

    /// Returns the entries of a bundle, checked against the checkpoint. Some may be [stand-ins](Self::redaction).
    pub(crate) fn bundle(&self, index: u64) -> Result<Vec<Vec<u8>>, Failure> {
        let mut entries = self.latest_bundle(index).map_err(|error| read_failure(&error))?;
        let width = TileCoord::in_tree(TileKind::Entries, index, self.size()).map_or(0, TileCoord::width);
        entries.truncate(width);
        self.check_erasures(&mut entries)?;
        Ok(entries)
    }

    /// Reads a bundle, at the source's latest size, in whichever layout the log has.
    fn latest_bundle(&self, index: u64) -> Result<Vec<Vec<u8>>, ReadError<SourceError>> {
        if self.source.layout == Layout::Go {
            return self.data_tile(index);
        }
        // Certificate Transparency has no extension lines. Its servers refuse unknown paths in various ways.
        let is_plain = self.checkpoint.extension_lines().next().is_none();
        let is_absent =
            |error: &ReadError<_>| matches!(error, ReadError::Missing(_) | ReadError::Fetch { .. });
        match self.reader.items(index) {
            Err(first) if is_plain && is_absent(&first) => self
                .data_tile(index)
                .map_err(|error| if matches!(error, ReadError::Missing(_)) { first } else { error }),
            entries => entries,
        }
    }

    /// Reads the leaves in a data tile, and checks them against the tree.
    fn data_tile(&self, index: u64) -> Result<Vec<Vec<u8>>, ReadError<SourceError>> {
        let size = self.reader.size();
        let bundle = TileCoord::in_tree(TileKind::Entries, index, size);
        let bundle = bundle.ok_or(ReadError::OutsideTree { level: 0, index, size })?;
        let hashes = self.reader.tile(0, index)?;

        let fetch = |coord| {
            let path = data_path(coord);
            self.source.clone().fetch(&path, MAX_DATA_BYTES).map_err(|error| ReadError::Fetch { path, error })
        };
        let data = match fetch(bundle)? {
            None if !bundle.is_full() => fetch(bundle.full())?,
            data => data,
        };
        let leaves = self.source.layout.leaves(bundle, &data.ok_or(ReadError::Missing(bundle))?);

        let is_wrong =
            |entry: &usize| leaves.get(*entry).map(|leaf| leaf_hash(leaf)) != hashes.node(0, *entry);
        let wrong = (0..bundle.width()).find(is_wrong);
        wrong.map_or(Ok(leaves), |entry| Err(ReadError::WrongEntry { bundle, entry }))
    }

    /// Checks that the log has at least `size` entries.
    pub(crate) fn size_within(&self, size: u64) -> Result<TreeSize, Failure> {
        TreeSize::new(size)
            .ok()
            .filter(|size| *size <= self.size())
            .ok_or_else(|| Failure::False(format!("the log has {} entries at this checkpoint", self.size())))
    }

    /// Returns an entry, checked against the checkpoint.
    pub(crate) fn entry(&self, index: u64) -> Result<Vec<u8>, Failure> {
        self.size_within(index.saturating_add(1))
            .map_err(|failure| failure.map(|size| format!("there is no entry {index}: {size}")))?;
        let width = TILE_WIDTH as u64;
        let mut entries = self.bundle(index / width)?;
        let place = usize::try_from(index % width).unwrap_or(usize::MAX);
        if place >= entries.len() {
            return Err(Failure::Unreachable(format!("the log has no entry {index}")));
        }
        Ok(entries.swap_remove(place))
    }
}

/// Reads a checkpoint from a file of its own, or from a receipt.
pub(crate) fn read_checkpoint(path: &Path) -> Result<Note, Failure> {
    let bytes = files::read_bounded(path, MAX_RECEIPT_BYTES.max(MAX_NOTE_BYTES), "checkpoint")?;
    let bytes = files::restore_signed(bytes, |bytes| files::is_receipt(bytes) || files::is_note(bytes));
    let no_checkpoint = |error: &dyn std::fmt::Display| {
        Failure::False(format!("{} is neither a checkpoint nor a receipt: {error}", path.display()))
    };
    match Receipt::parse(&bytes) {
        Ok(receipt) => Note::parse(receipt.checkpoint().as_bytes()),
        Err(_) => Note::parse(&bytes),
    }
    .map_err(|error| no_checkpoint(&error))
}

impl Source {
    /// Creates the source for a URL or else a directory.
    pub(crate) fn new(log: &OsStr) -> Result<Self, Failure> {
        let servers = log.to_str().and_then(|log| Servers::parse(log).ok());
        let mut place = match servers.as_ref().map(Servers::preferred).or(log.to_str()) {
            Some(log) => jurat_server::Source::new(log).map_err(|error| Failure::Usage(error.to_string()))?,
            None => jurat_server::Source::Directory(log.into()),
        };
        if let jurat_server::Source::Directory(dir) = &mut place
            && dir.join("node.toml").exists()
        {
            *dir = Config::read(dir).map_err(Failure::unreachable)?.data.join("log");
        }
        let outgoing = Outgoing::new(&OutgoingConfig::default(), TIMEOUT).map_err(Failure::unreachable)?;
        Ok(Self {
            place,
            layout: Layout::C2sp,
            getter: Getter::new(outgoing, TIMEOUT).among(servers),
            runtime: Arc::new(crate::runtime()?),
        })
    }

    /// Returns the latest checkpoint of the source.
    fn latest(&mut self) -> Result<Note, Failure> {
        if let jurat_server::Source::Directory(dir) = &self.place
            && matches!(dir.try_exists(), Ok(false))
        {
            let dir = without_passwords(&names::shown(dir));
            return Err(Failure::Unreachable(format!(
                "there is no checkpoint: the directory {dir} does not exist"
            )));
        }

        let bytes = self.fetch("checkpoint", MAX_NOTE_BYTES).map_err(Failure::unreachable)?;
        let bytes = bytes.or_else(|| self.checksum_database());
        let bytes = bytes.ok_or_else(|| {
            Failure::Unreachable(
                "there is no checkpoint: this is not a log, or nothing in it is certified yet, or its witnesses have not cosigned".into(),
            )
        })?;
        with_entries(&bytes)
    }

    /// Returns the council's latest checkpoint, if the source offers it.
    fn certified(&mut self) -> Option<Note> {
        let bytes = self.fetch("checkpoint?certified", MAX_NOTE_BYTES).ok()??;
        with_entries(&bytes).ok()
    }

    /// Returns the checkpoint if the source is a Go checksum database, and reads it as one from then on.
    pub(crate) fn checksum_database(&mut self) -> Option<Vec<u8>> {
        let bytes = self.fetch(&Layout::Go.path("checkpoint"), MAX_NOTE_BYTES).ok()??;
        Note::parse(&bytes).ok()?;
        self.layout = Layout::Go;
        Some(bytes)
    }

    /// Returns the first checkpoint that covers an entry, which is the one in its receipt.
    fn first_covering(&mut self, leaf: &Digest) -> Result<Note, Failure> {
        #[derive(Deserialize)]
        struct Answer {
            receipt: String,
        }
        let answer = self.fetch(&format!("api/v1/receipts/{leaf}"), 2 * MAX_RECEIPT_BYTES);
        let answer = answer.map_err(Failure::unreachable)?.ok_or_else(|| {
            Failure::Unreachable(
                "only a node can be asked for the checkpoint of a size; of other logs give one with --checkpoint".into(),
            )
        })?;
        let nonsense = |error: &dyn std::fmt::Display| {
            Failure::Unreachable(format!("the node's receipt makes no sense: {error}"))
        };
        let answer: Answer = serde_json::from_slice(&answer).map_err(|error| nonsense(&error))?;
        let receipt = Receipt::parse(answer.receipt.as_bytes()).map_err(|error| nonsense(&error))?;
        Note::parse(receipt.checkpoint().as_bytes()).map_err(|error| nonsense(&error))
    }
}

impl Fetch for Source {
    type Error = SourceError;

    fn fetch(&mut self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, SourceError> {
        let got = self.runtime.block_on(self.getter.get(&self.place, &self.layout.path(path), limit));
        got.map_err(|failure| SourceError(format!("can't read the log at {}: {}", self.place, failure.error)))
    }
}

/// Converts a read error: exit code 3 if something can't be read, and 1 if it does not match the checkpoint.
fn read_failure(error: &ReadError<SourceError>) -> Failure {
    match error {
        ReadError::Fetch { .. } => Failure::Unreachable(error.to_string()),
        ReadError::Missing(_) => Failure::Unreachable(format!("{error}; it is pruned or incomplete")),
        _ => Failure::False(error.to_string()),
    }
}

/// Like [`read_failure`], for errors while making a proof.
pub(crate) fn proof_failure(error: TiledNodesError<ReadError<SourceError>>) -> Failure {
    match error {
        TiledNodesError::Read(_, error) => read_failure(&error),
        error => Failure::False(error.to_string()),
    }
}

pub(crate) fn prove_failure(error: ProveError<TiledNodesError<ReadError<SourceError>>>) -> Failure {
    match error {
        ProveError::Nodes(error) => proof_failure(error),
        ProveError::Impossible(error) => Failure::False(error.to_string()),
    }
}
