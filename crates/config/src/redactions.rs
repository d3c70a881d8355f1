//! The entries that a node does not serve: those that its operator withholds, and those that the council erased.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, SystemTime},
};

use jurat_api::RedactedEntry;
use jurat_log::{
    LeafIndex, Redaction, TILE_WIDTH, TileCoord, Tombstone,
    redaction::{Cause, bundle_items, is_reason, rewrite_bundle},
};
use jurat_store::{DiskError, LogError, LogReader};
use jurat_trust::ProposalId;

use crate::{Config, directory::layout};

/// Age from which any further change of a file gives it another time, even on a file system with coarse times.
const SETTLED: Duration = Duration::from_secs(3);

/// The reason for each withheld entry.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Withheld(pub BTreeMap<LeafIndex, String>);

impl Withheld {
    /// Returns the place of a node's list. It is outside the data directory, which may be emptied and filled again.
    #[must_use]
    pub fn path(config: &Config) -> PathBuf {
        layout::WITHHELD.path(config)
    }

    /// Reads a list. A missing file withholds nothing.
    pub fn read(path: &Path) -> Result<Self, DiskError> {
        Self::parse(path, &read_text(path)?)
    }

    fn parse(path: &Path, text: &str) -> Result<Self, DiskError> {
        let mut withheld = BTreeMap::new();
        for (number, line) in (1_u64..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
            let parts = line.split_once(' ').filter(|(_, reason)| is_reason(reason));
            let Some((Ok(index), reason)) = parts.map(|(index, reason)| (index.parse(), reason)) else {
                let problem = format!("line {number} is not an index, a space and a reason; correct it");
                return Err(DiskError::new(
                    "read",
                    path,
                    io::Error::new(io::ErrorKind::InvalidData, problem),
                ));
            };
            withheld.insert(index, reason.to_owned());
        }
        Ok(Self(withheld))
    }

    /// Returns the content of the list's file.
    #[must_use]
    pub fn to_text(&self) -> String {
        self.0.iter().map(|(index, reason)| format!("{index} {reason}\n")).collect()
    }

    /// Returns true if an entry of the bundle with this number is withheld.
    pub fn touches(&self, bundle: u64) -> bool {
        let first = LeafIndex::new(bundle.saturating_mul(TILE_WIDTH as u64)).ok();
        let next = first.and_then(|first| self.0.range(first..).next());
        next.is_some_and(|(index, _)| index.value() / TILE_WIDTH as u64 == bundle)
    }

    /// Returns the stand-in to serve for an item of the stored log, if it is erased or withheld.
    pub fn redaction(&self, log: &LogReader, index: LeafIndex, item: &[u8]) -> Option<Redaction> {
        // An entry of another program's log may look like a stand-in, but can't contain its own hash.
        let erased = Redaction::decode(item)
            .filter(|erased| log.leaf_hash(index).ok() == Some(erased.tombstone.leaf_hash));
        erased.or_else(|| {
            let cause = Cause::Withheld(self.0.get(&index)?.clone());
            Some(Redaction { tombstone: Tombstone::of(index, item)?, cause })
        })
    }

    /// Reads a bundle as the public may see it, with the first of its stand-ins.
    pub fn bundle(
        &self,
        log: &LogReader,
        coord: TileCoord,
    ) -> Result<(Vec<u8>, Option<Redaction>), LogError> {
        let bundle = log.bundle(coord)?;
        let malformed = || LogError::NoSuchTile { asked: coord, size: log.head().size };
        let items = bundle_items(coord, &bundle).ok_or_else(malformed)?;
        let first = items.into_iter().find_map(|(index, item)| self.redaction(log, index, item));
        if first.is_none() {
            return Ok((bundle, None));
        }

        let redacted =
            rewrite_bundle(coord, &bundle, |index, item| Some(self.redaction(log, index, item)?.encode()));
        Ok((redacted.ok_or_else(malformed)?, first))
    }
}

fn read_text(path: &Path) -> Result<String, DiskError> {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
        text => text.map_err(|error| DiskError::new("read", path, error)),
    }
}

/// The length and time of a file that has not changed lately.
type Stamp = (u64, SystemTime);

fn stamp(path: &Path) -> Option<Stamp> {
    let metadata = fs::metadata(path).ok()?;
    let modified = metadata.modified().ok()?;
    (modified.elapsed().ok()? >= SETTLED).then_some((metadata.len(), modified))
}

/// The last text of the list's file, and its meaning.
#[derive(Default, Debug)]
struct Parsed {
    stamp: Option<Stamp>,
    text: String,
    withheld: Arc<Withheld>,
}

/// The list of a running node. Its file is checked for each request, so a change holds as soon as it is written.
#[derive(Debug)]
pub struct WithheldFile {
    /// The node's name.
    pub node: String,
    path: PathBuf,
    parsed: Mutex<Parsed>,
    /// The proposal that each withheld entry made, as far as the entries were read.
    pub proposals: Mutex<BTreeMap<LeafIndex, Option<ProposalId>>>,
}

impl WithheldFile {
    /// Returns the list of a node. Its file is read when it is needed.
    pub fn of(config: &Config) -> Arc<Self> {
        Arc::new(Self {
            node: config.name.to_string(),
            path: Withheld::path(config),
            parsed: Mutex::default(),
            proposals: Mutex::default(),
        })
    }

    /// Returns the present list. After an error no entry may be served, since any could be on it.
    pub fn current(&self) -> Result<Arc<Withheld>, DiskError> {
        let stamp = stamp(&self.path);
        let mut parsed = self.parsed.lock().unwrap_or_else(PoisonError::into_inner);
        if stamp.is_none() || stamp != parsed.stamp {
            let text = read_text(&self.path)?;
            if parsed.text != text {
                parsed.withheld = Arc::new(Withheld::parse(&self.path, &text)?);
                parsed.text = text;
            }
            parsed.stamp = stamp;
        }
        Ok(parsed.withheld.clone())
    }

    /// Returns an alarm if the list can't be read.
    pub fn alarm(&self) -> Option<String> {
        self.current().err().map(|error| format!("no entries are served: {error}"))
    }

    /// Returns all entries that this node does not serve, by index.
    pub fn redacted(&self, log: &LogReader) -> Result<BTreeMap<u64, RedactedEntry>, DiskError> {
        let current = self.current()?;
        let withheld = current.0.iter().map(|(index, reason)| RedactedEntry {
            index: index.value(),
            decision: None,
            reason: reason.clone(),
            by: Some(self.node.clone()),
        });
        let erased = log.erased().into_iter().map(|(index, decision)| RedactedEntry::erased(index, decision));
        Ok(withheld.chain(erased).map(|entry| (entry.index, entry)).collect())
    }
}
