//! A bucket as the place of a published log.
//!
//! Several nodes may write there at once. A council's tiles are the same whoever writes them. Any other file is replaced
//! only on the condition that it is still the one that was read, so a slow request can't undo a later one.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use jurat_log::{TileCoord, TileKind, TreeSize};
use object_store::PutMode;
use tracing::warn;

use super::{
    conditions::Conditions,
    destination::{Fetched, File, PublishError, Writer, tile_at},
    store::{Request, Store},
};

/// Minimum time between two writes of one name in a store without conditions. Backblaze B2 may swap writes that are less
/// than a second apart, and Google Cloud Storage refuses them.
const WRITE_GAP: Duration = Duration::from_millis(1_100);

/// A node's knowledge of its bucket, which its threads share.
#[derive(Clone, Default)]
pub struct Bucket {
    /// True if receipts wait for this bucket, so that its writes must take effect in their order.
    pub(super) is_synchronous: bool,
    state: Arc<Mutex<BucketState>>,
    /// The store that takes the network's place.
    #[cfg(test)]
    pub(super) simulated: Option<super::simulation::Client>,
}

#[derive(Default)]
struct BucketState {
    /// The partial tiles in the bucket, by path. They are removed once the full tiles are stored.
    partial: BTreeMap<String, TileCoord>,
    /// True if `partial` includes the tiles from earlier runs of the node.
    has_earlier: bool,
    /// The conditions that the store honours, with the start of their trial.
    honoured: Option<(Conditions, Instant)>,
    /// The end of each write within the last [`WRITE_GAP`].
    written: BTreeMap<String, Instant>,
}

impl Bucket {
    /// Opens the bucket for a round.
    pub(super) fn open<S: Store>(&self, store: S) -> Session<S> {
        Session { store, bucket: self.clone(), versions: BTreeMap::new() }
    }

    /// Returns the conditions that the store honours, once they have been tried.
    pub(super) fn honoured(&self) -> Option<Conditions> {
        self.state().honoured.map(|(conditions, _)| conditions)
    }

    fn state(&self) -> MutexGuard<'_, BucketState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The requests of one round.
pub(super) struct Session<S> {
    store: S,
    bucket: Bucket,
    /// The condition for replacing each page that this round has read.
    versions: BTreeMap<String, PutMode>,
}

impl<S: Store> Session<S> {
    /// Returns the conditions that the store honours, and the time of their trial. The first call tries them.
    fn honoured(&mut self) -> Result<(Conditions, Instant), PublishError> {
        if let Some(known) = self.bucket.state().honoured {
            return Ok(known);
        }

        let began = self.store.now();
        let (found, removal) = Conditions::probe(&mut self.store);
        if let Err(error) = removal {
            warn!(%error, "the file for trying conditional writes can't be removed");
        }
        let found = found?;
        if !found.are_complete() {
            warn!("the store refuses or ignores conditional writes: let only one node publish there");
        } else if !found.are_safe() {
            warn!("the store's conditional writes are not atomic: let only one node publish there");
        }
        Ok(*self.bucket.state().honoured.insert((found, began)))
    }

    /// Sends requests that may write, with the conditions that the store understands.
    fn write(&mut self, mut requests: Vec<(String, Request)>) -> Result<Vec<Option<Fetched>>, PublishError> {
        if requests.is_empty() {
            return Ok(Vec::new());
        }
        let (honoured, probed) = self.honoured()?;
        for (name, request) in &mut requests {
            if let Request::Put(_, mode) = request {
                *mode = honoured.adapt(mode.clone());
                let partial = tile_at(name).filter(|tile| !tile.is_full());
                self.bucket.state().partial.extend(partial.map(|tile| (name.clone(), tile)));
            }
        }
        if honoured.are_complete() || !self.bucket.is_synchronous {
            return self.store.send(requests);
        }

        let names: Vec<String> = requests.iter().map(|(name, _)| name.clone()).collect();
        let last = names.iter().filter_map(|name| self.bucket.state().written.get(name).copied()).max();
        // An earlier run of the node may have written any name until the probe.
        let due = last.unwrap_or(probed) + WRITE_GAP;
        if let Some(time) = due.checked_duration_since(self.store.now()) {
            self.store.sleep(time)?;
        }
        let responses = self.store.send(requests);

        let now = self.store.now();
        let written = &mut self.bucket.state().written;
        written.retain(|_, time| *time + WRITE_GAP > now);
        written.extend(names.into_iter().map(|name| (name, now)));
        responses
    }
}

impl<S: Store> Writer for Session<S> {
    fn fetch(&mut self, names: &[String]) -> Result<Vec<Fetched>, PublishError> {
        let responses = self.store.send(names.iter().map(|name| (name.clone(), Request::Get)).collect())?;
        let found = |(response, name): (Option<Fetched>, &String)| {
            response.ok_or_else(|| PublishError::Overtaken(name.clone()))
        };
        responses.into_iter().zip(names).map(found).collect()
    }

    fn page(&mut self, name: &str) -> Result<Option<Vec<u8>>, PublishError> {
        let file = self.fetch_one(name)?;
        self.versions.insert(file.name, file.version);
        Ok(file.content)
    }

    fn put(&mut self, files: Vec<File>) -> Result<(), PublishError> {
        let put = |(name, content)| (name, Request::Put(content, PutMode::Overwrite));
        self.write(files.into_iter().map(put).collect()).map(drop)
    }

    fn create(&mut self, files: &[File], unwanted: &[String]) -> Result<Vec<Fetched>, PublishError> {
        let puts = files
            .iter()
            .map(|(name, content)| (name.clone(), Request::Put(content.clone(), PutMode::Create)));
        let gets = unwanted.iter().map(|name| (name.clone(), Request::Get));
        let responses = self.write(puts.chain(gets).collect())?;

        let refused = files.iter().zip(&responses).filter(|(_, response)| response.is_none());
        let (names, contents): (Vec<_>, Vec<_>) =
            refused.map(|((name, content), _)| (name.clone(), content)).unzip();
        let existing = self.fetch(&names)?.into_iter().zip(contents);
        let differing =
            existing.filter(|(file, own)| file.content.as_ref() != Some(own)).map(|(file, _)| file);
        Ok(responses.into_iter().flatten().filter(|file| file.content.is_some()).chain(differing).collect())
    }

    fn swap(&mut self, file: &mut Fetched, content: Vec<u8>) -> Result<(), PublishError> {
        let request = (file.name.clone(), Request::Put(content.clone(), file.version.clone()));
        let stored = self.write(vec![request])?.pop().flatten();
        file.version = stored.ok_or_else(|| PublishError::Overtaken(file.name.clone()))?.version;
        file.content = Some(content);
        Ok(())
    }

    fn remove(&mut self, names: Vec<String>) -> Result<(), PublishError> {
        self.write(names.into_iter().map(|name| (name, Request::Delete)).collect()).map(drop)
    }

    fn put_page(&mut self, name: &str, content: Vec<u8>) -> Result<(), PublishError> {
        let version = self.versions.remove(name).unwrap_or_default();
        let mut file = Fetched { name: name.into(), content: None, version };
        self.swap(&mut file, content)?;
        self.versions.insert(file.name, file.version);
        Ok(())
    }

    fn remove_partials(&mut self, old: TreeSize, new: TreeSize) -> Result<(), PublishError> {
        let mut state = self.bucket.state();
        if !std::mem::replace(&mut state.has_earlier, true) {
            state.partial.extend(partial_tiles(old).map(|tile| (tile.path(), tile)));
        }
        let superfluous = state.partial.iter().filter(|(_, tile)| tile.full().is_within(new));
        let names: Vec<String> = superfluous.map(|(name, _)| name.clone()).collect();
        drop(state);

        match self.remove(names.clone()) {
            Ok(()) => self.bucket.state().partial.retain(|name, _| names.binary_search(name).is_err()),
            Err(PublishError::Stopped) => return Err(PublishError::Stopped),
            // Readers don't miss anything. Removal is tried again after the next checkpoint.
            Err(error) => warn!(%error, "partial tiles that are full by now can't be removed"),
        }
        Ok(())
    }

    fn has_conditions(&self) -> bool {
        self.bucket.honoured().is_some_and(Conditions::are_complete)
    }
}

/// Returns the partial tiles that a log may have left while it grew to a size: all widths of each tile that
/// is not full yet.
fn partial_tiles(size: TreeSize) -> impl Iterator<Item = TileCoord> {
    let kinds = (0..64).map(TileKind::Hashes).chain([TileKind::Entries]);
    let widest = kinds.filter_map(move |kind| TileCoord::partial(kind, size));
    widest.flat_map(|tile| {
        (1..=tile.width()).filter_map(move |width| TileCoord::new(tile.kind(), tile.index(), width).ok())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partial_tiles_of_all_widths_may_be_there() {
        let tiles: Vec<String> =
            partial_tiles(TreeSize::new(514).unwrap()).map(jurat_log::TileCoord::path).collect();
        let expected = ["tile/0/002.p/1", "tile/0/002.p/2", "tile/1/000.p/1", "tile/1/000.p/2"];
        assert_eq!(tiles[..4], expected);
        assert_eq!(tiles[4..], ["tile/entries/002.p/1", "tile/entries/002.p/2"]);
    }
}
