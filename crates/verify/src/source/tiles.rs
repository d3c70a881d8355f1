//! Logs on a server or in a directory of tiles. Nothing in them is trusted: entries are checked against the
//! checkpoint, and the checkpoint against a policy.

mod layout;
pub(crate) mod redactions;
pub(crate) mod scan;

use jurat_api::{counts, evidence::receipt_path};
use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, Fetch, LogReader, MAX_NOTE_BYTES, MAX_RECEIPT_BYTES, Note, ProveError, ReadError, TILE_WIDTH,
    TileCoord, TileKind, TiledNodesError, TreeSize, leaf_hash, redaction::redacted_path,
};
use serde::Deserialize;

pub use self::layout::Layout;
use self::layout::{MAX_DATA_BYTES, data_path};
use crate::{Failure, source::SharedSource};

/// A log at one of its checkpoints.
#[non_exhaustive]
pub struct OpenedLog {
    /// The checkpoint with its signatures.
    pub note: Note,
    /// The checkpoint.
    pub checkpoint: Checkpoint,
    /// Reads the log at the latest checkpoint of the source, which extends `checkpoint`.
    pub reader: LogReader<Tiles>,
    /// The source of its tiles.
    pub source: Tiles,
}

/// The checkpoints and tiles of a source.
#[derive(Clone)]
pub struct Tiles {
    source: SharedSource,
    layout: Layout,
}

/// Returns true if a checkpoint has a signature in a name other than those of the log and its members.
fn is_witnessed(note: &Note) -> bool {
    let origin = note.text().as_str().lines().next().unwrap_or_default();
    let mut names = note.signatures().iter().map(|line| line.name().as_str());
    names.any(|name| name != origin && name.rsplit_once('/').is_none_or(|(log, _)| log != origin))
}

/// Parses the checkpoint of a log that is not empty.
pub(crate) fn with_entries(bytes: &[u8]) -> Result<Note, Failure> {
    let note =
        Note::parse(bytes).map_err(|error| Failure::CheckFailed(format!("the checkpoint: {error}")))?;
    if parse(&note)?.size() == TreeSize::EMPTY {
        return Err(Failure::Incomplete("the log is empty: nothing in it is certified yet".into()));
    }
    Ok(note)
}

fn parse(note: &Note) -> Result<Checkpoint, Failure> {
    Checkpoint::parse(note.text()).map_err(|error| Failure::CheckFailed(format!("the checkpoint: {error}")))
}

impl OpenedLog {
    /// Opens a log at `note`. A source only needs to have the partial tiles of its `latest` checkpoint.
    pub fn new(source: Tiles, latest: &Note, note: Note) -> Result<Self, Failure> {
        let checkpoint = parse(&note)?;
        let reader =
            LogReader::open(&parse(latest)?, source.clone()).map_err(|error| read_failure(&error))?;
        let log = Self { note, checkpoint, reader, source };
        log.confirm(&log.checkpoint)?;
        Ok(log)
    }

    /// Opens the log again at the same checkpoint, for another thread.
    pub fn reopen(&self) -> Result<Self, Failure> {
        Self::new(self.source.clone(), &self.note, self.note.clone())
    }

    /// Checks that a checkpoint belongs to this log, at its latest size or a smaller one.
    pub fn confirm(&self, checkpoint: &Checkpoint) -> Result<(), Failure> {
        let confirmed = self.reader.confirm(checkpoint.size(), checkpoint.root());
        confirmed.map_err(|error| read_failure(&error))
    }

    /// The number of entries under the checkpoint.
    pub const fn size(&self) -> TreeSize {
        self.checkpoint.size()
    }

    /// Number of bundles of entries.
    pub const fn bundles(&self) -> u64 {
        self.size().value().div_ceil(TILE_WIDTH as u64)
    }

    /// Returns the entries of a bundle, checked against the checkpoint. Some may be [stand-ins](Self::redaction).
    pub fn bundle(&self, index: u64) -> Result<Vec<Vec<u8>>, Failure> {
        let mut entries = self.latest_bundle(index).map_err(|error| read_failure(&error))?;
        let width = TileCoord::in_tree(TileKind::Entries, index, self.size()).map_or(0, TileCoord::width);
        entries.truncate(width);
        self.check_erasures(&mut entries)?;
        Ok(entries)
    }

    /// Reads a bundle, at the source's latest size, in whichever layout the log has.
    fn latest_bundle(&self, index: u64) -> Result<Vec<Vec<u8>>, ReadError<Failure>> {
        if self.source.layout == Layout::Go {
            return self.data_tile(index);
        }
        // Certificate Transparency has no extension lines. Its servers refuse unknown paths in various ways.
        let is_plain = self.checkpoint.extension_lines().next().is_none();
        let is_absent =
            |error: &ReadError<_>| matches!(error, ReadError::Missing(_) | ReadError::Fetch { .. });
        match self.reader.served_items(index) {
            Err(first) if is_plain && is_absent(&first) => self
                .data_tile(index)
                .map_err(|error| if matches!(error, ReadError::Missing(_)) { first } else { error }),
            entries => entries,
        }
    }

    /// Reads the leaves in a data tile, and checks them against the tree.
    fn data_tile(&self, index: u64) -> Result<Vec<Vec<u8>>, ReadError<Failure>> {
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
    pub fn size_within(&self, size: u64) -> Result<TreeSize, Failure> {
        if let Some(size) = TreeSize::new(size).ok().filter(|size| *size <= self.size()) {
            return Ok(size);
        }

        let has = format!("the log has {} at this checkpoint", counts::entries(self.size()));
        if self.awaits_witnesses(size) {
            return Err(Failure::Incomplete(format!(
                "{has}; the node has more, and waits for its witnesses to cosign them: try again"
            )));
        }
        Err(Failure::Rejected(has))
    }

    /// Returns true if the source says that the council has certified a size that its served checkpoint doesn't reach.
    fn awaits_witnesses(&self, size: u64) -> bool {
        let certified = || parse(&self.source.clone().certified()?).ok();
        self.reader.size().value() < size && certified().is_some_and(|later| size <= later.size().value())
    }

    /// Returns an entry, checked against the checkpoint.
    pub fn entry(&self, index: u64) -> Result<Vec<u8>, Failure> {
        self.size_within(index.saturating_add(1))
            .map_err(|failure| failure.map(|size| format!("there is no entry {index}: {size}")))?;
        let width = TILE_WIDTH as u64;
        let mut entries = self.bundle(index / width)?;
        let place = usize::try_from(index % width).unwrap_or(usize::MAX);
        if place >= entries.len() {
            return Err(Failure::NotFound(format!("the log has no entry {index}")));
        }
        Ok(entries.swap_remove(place))
    }
}

impl Tiles {
    /// Wraps a source. Nothing is read yet.
    pub fn new(source: SharedSource) -> Self {
        Self { source, layout: Layout::C2sp }
    }

    /// Opens the log as far as it is certified. Receipts and proofs are ahead of a node that waits for witnesses.
    pub fn open_certified(mut self) -> Result<OpenedLog, Failure> {
        let note = self.certified().map_or_else(|| self.latest(), Ok)?;
        OpenedLog::new(self, &note, note.clone())
    }

    /// Returns the latest checkpoint. If the source waits for witnesses that the reader doesn't require, that is the
    /// council's own one.
    pub(crate) fn newest(&mut self, is_trusted: impl FnOnce(&Note) -> bool) -> Result<Note, Failure> {
        let served = self.fetch("checkpoint", MAX_NOTE_BYTES)?;
        let served = served.as_deref().map(with_entries).transpose()?;

        let may_lag = served.as_ref().is_none_or(is_witnessed);
        let certified = if may_lag { self.certified().filter(is_trusted) } else { None };
        certified.or(served).map_or_else(|| self.latest(), Ok)
    }

    /// Returns the latest checkpoint of the source.
    pub fn latest(&mut self) -> Result<Note, Failure> {
        let bytes = self.fetch("checkpoint", MAX_NOTE_BYTES)?;
        let bytes = bytes.or_else(|| self.checksum_database());
        let bytes = bytes.ok_or_else(|| {
            Failure::Incomplete(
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
    pub fn checksum_database(&mut self) -> Option<Vec<u8>> {
        let bytes = self.fetch(&Layout::Go.path("checkpoint"), MAX_NOTE_BYTES).ok()??;
        Note::parse(&bytes).ok()?;
        self.layout = Layout::Go;
        Some(bytes)
    }

    /// Returns the unverified receipt of an entry, if the source is a node.
    pub fn receipt(&self, leaf: &Digest) -> Result<Option<String>, Failure> {
        #[derive(Deserialize)]
        struct Answer {
            receipt: String,
        }
        let json = self.source.get(&receipt_path(leaf), 2 * MAX_RECEIPT_BYTES)?;
        let answer = json.map(|json| serde_json::from_slice(&json).map(|answer: Answer| answer.receipt));
        answer
            .transpose()
            .map_err(|error| Failure::BadResponse(format!("the node's receipt makes no sense: {error}")))
    }
}

impl Fetch for Tiles {
    type Error = Failure;

    /// If a bundle has a withheld or erased entry, the result is the version with a stand-in for it.
    fn fetch(&mut self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        let found = self.source.get(&self.layout.path(path), limit)?;
        match path.parse::<TileCoord>() {
            // Servers of other logs refuse unknown paths in various ways.
            Ok(coord) if found.is_none() && coord.kind() == TileKind::Entries => {
                Ok(self.source.get(&redacted_path(coord), limit).unwrap_or_default())
            }
            _ => Ok(found),
        }
    }
}

/// Tells something that can't be read from something that does not match the checkpoint.
fn read_failure(error: &ReadError<Failure>) -> Failure {
    match error {
        ReadError::Fetch { error: cause, .. } => cause.clone().into_inconclusive().map(|_| error.to_string()),
        ReadError::Forked { .. } => Failure::Fork(error.to_string()),
        ReadError::Missing(_) => Failure::Incomplete(format!("{error}; it is pruned or incomplete")),
        _ => Failure::CheckFailed(error.to_string()),
    }
}

/// Classifies an error that occurred while a proof was made from tiles.
pub fn proof_failure(error: TiledNodesError<ReadError<Failure>>) -> Failure {
    match error {
        TiledNodesError::Read(_, error) => read_failure(&error),
        error => Failure::CheckFailed(error.to_string()),
    }
}

/// Like [`proof_failure`], for a proof that may also be impossible.
pub fn prove_failure(error: ProveError<TiledNodesError<ReadError<Failure>>>) -> Failure {
    match error {
        ProveError::Nodes(error) => proof_failure(error),
        ProveError::Impossible(error) => Failure::Rejected(error.to_string()),
    }
}
