//! A log at one checkpoint, read piece by piece: it names the resource that it needs next, and continues once
//! that has come. All verification is done by [`LogReader`].

use alloc::{
    collections::BTreeMap,
    string::{String, ToString},
    vec::Vec,
};

use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, ConsistencyProof, ExpandedTile, Fetch, LogReader, ProveError, ReadError, Redaction,
    TileCoord, TileKind, TiledNodesError, TreeSize, push_entry,
};

/// Received but unread resources, by path; `None` for one that its source does not have.
#[derive(Clone, Debug, Default)]
struct ReceivedResources(BTreeMap<String, Option<Vec<u8>>>);

/// The resource has not come yet. It may have this many bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not there yet")]
struct NotYet(usize);

impl Fetch for ReceivedResources {
    type Error = NotYet;

    /// Returns each resource once: the reader keeps what it can use, and the rest is not worth memory. A
    /// missing one stays recorded, because the reader asks for the full tile next.
    fn fetch(&mut self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, NotYet> {
        match self.0.get(path) {
            None => Err(NotYet(limit)),
            Some(None) => Ok(None),
            Some(Some(_)) => Ok(self.0.remove(path).flatten()),
        }
    }
}

/// The reason why reading stops.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Stop {
    /// This resource has to come first.
    Needs {
        /// The path of the resource.
        path: String,
        /// Maximum size of the resource, in bytes.
        limit: usize,
    },
    /// The last resource does not belong to the log. The text describes the fault.
    Wrong(String),
}

/// A file of the log, verified.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Verified {
    pub(crate) coord: TileCoord,
    pub(crate) bytes: Vec<u8>,
}

/// The relation between two checkpoints of one log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Prefix {
    /// The smaller tree is a part of the larger one.
    Same,
    /// The smaller tree is not a part of the larger one, as these hashes show (see
    /// [`ConsistencyProof::generate_prefix`]).
    Forked(ConsistencyProof),
}

/// A log that is being read.
#[derive(Debug)]
pub(crate) struct Reading {
    checkpoint: Checkpoint,
    /// Resources for the reader, which needs all of these at the same time to open.
    held: ReceivedResources,
    reader: Option<LogReader<ReceivedResources>>,
}

impl Reading {
    pub(crate) fn new(checkpoint: Checkpoint) -> Self {
        Self { checkpoint, held: ReceivedResources::default(), reader: None }
    }

    /// Records a resource, or its absence.
    pub(crate) fn put(&mut self, path: String, content: Option<Vec<u8>>) {
        self.held().0.insert(path, content);
    }

    /// Forgets which resources are missing, so that another source can be asked for them.
    pub(crate) fn forget_missing(&mut self) {
        self.held().0.retain(|_, content| content.is_some());
    }

    fn held(&mut self) -> &mut ReceivedResources {
        self.reader.as_mut().map_or(&mut self.held, LogReader::source_mut)
    }

    /// Reads the right edge of the tree, which gives the checkpoint's root.
    pub(crate) fn open(&mut self) -> Result<(), Stop> {
        self.reader().map(drop)
    }

    fn reader(&mut self) -> Result<&LogReader<ReceivedResources>, Stop> {
        if self.reader.is_none() {
            let reader = LogReader::open(&self.checkpoint, self.held.clone()).map_err(stop)?;
            self.held = ReceivedResources::default();
            self.reader = Some(reader);
        }
        self.reader.as_ref().ok_or_else(|| Stop::Wrong("the log is not open".into()))
    }

    /// Checks whether the log's first `size` leaves have this root. Returns evidence if not.
    pub(crate) fn prefix(&mut self, size: TreeSize, root: &Digest) -> Result<Prefix, Stop> {
        let whole = self.checkpoint.size();
        let reader = self.reader()?;
        match reader.confirm(size, root) {
            Ok(()) => Ok(Prefix::Same),
            Err(ReadError::Forked { .. }) => match ConsistencyProof::generate_prefix(reader, size, whole) {
                Ok(proof) => Ok(Prefix::Forked(proof)),
                Err(ProveError::Nodes(TiledNodesError::Read(_, error))) => Err(stop(error)),
                Err(error) => Err(Stop::Wrong(error.to_string())),
            },
            Err(error) => Err(stop(error)),
        }
    }

    /// Reads one tile, as wide as it is in this tree. A bundle of entries comes with the tile of their hashes.
    pub(crate) fn read(&mut self, coord: TileCoord, takes_redacted: bool) -> Result<Vec<Verified>, Stop> {
        let reader = self.reader()?;
        let hashes = |level| {
            let tile = reader.tile(level, coord.index()).map_err(stop)?;
            Ok(Verified { coord: tile.coord(), bytes: bytes(&tile) })
        };
        match coord.kind() {
            TileKind::Hashes(level) => Ok([hashes(level)?].into()),
            TileKind::Entries => {
                let mut bundle = Vec::new();
                let logged = reader.tile(0, coord.index()).map_err(stop)?;
                for (place, entry) in
                    reader.served_items(coord.index()).map_err(stop)?.into_iter().enumerate()
                {
                    let is_placeholder = |placeholder: Redaction| {
                        logged.node(0, place) == Some(placeholder.tombstone.leaf_hash)
                    };
                    if !takes_redacted && Redaction::decode(&entry).is_some_and(is_placeholder) {
                        return Err(stop(ReadError::WrongEntry { bundle: coord, entry: place }));
                    }
                    push_entry(&mut bundle, &entry).map_err(|error| Stop::Wrong(error.to_string()))?;
                }
                Ok([hashes(0)?, Verified { coord, bytes: bundle }].into())
            }
        }
    }
}

fn stop(error: ReadError<NotYet>) -> Stop {
    match error {
        ReadError::Fetch { path, error: NotYet(limit) } => Stop::Needs { path, limit },
        wrong => Stop::Wrong(wrong.to_string()),
    }
}

/// Returns the tile's bytes, as served.
fn bytes(tile: &ExpandedTile) -> Vec<u8> {
    let hashes = (0..tile.coord().width()).filter_map(|index| tile.node(0, index));
    hashes.flat_map(|hash| *hash.as_bytes()).collect()
}
