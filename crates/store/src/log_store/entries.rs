//! Reads entries and bundles. An entry costs its own bytes, and a kibibyte if its bundle's [`Layout`] is not known.

use std::{
    collections::BTreeMap,
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use jurat_log::{
    LeafIndex, Redaction, TILE_WIDTH, TileCoord, TileKind, is_attestation, leaf_hash, split_bundle,
};

use super::{
    Damage, LogError, LogReader, MAX_ENTRIES_READ, MAX_ENTRY_BYTES_READ, erasure::is_self_consistent,
    files::encode_bundle, rebuild::indices,
};
use crate::{
    VfsFile,
    bundle_layout::{ItemHead, Layout},
};

/// Maximum number of layouts in memory, of 1 KiB each.
const MAX_LAYOUTS: u64 = 4096;
/// Size in bytes that holds all fields of an attestation before its payload.
const START_BYTES: usize = 640;

/// The layouts of full bundles with their numbers, by the remainder of that number.
#[derive(Default)]
pub(super) struct Layouts(Mutex<BTreeMap<u64, (u64, Arc<Layout>)>>);

impl Layouts {
    fn find(&self, bundle: u64) -> Option<Arc<Layout>> {
        self.lock()
            .get(&(bundle % MAX_LAYOUTS))
            .filter(|(kept, _)| *kept == bundle)
            .map(|(_, layout)| layout.clone())
    }

    fn keep(&self, bundle: u64, layout: Arc<Layout>) {
        self.lock().insert(bundle % MAX_LAYOUTS, (bundle, layout));
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, (u64, Arc<Layout>)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The open file of a full bundle.
struct OpenBundle {
    coord: TileCoord,
    file: Box<dyn VfsFile>,
    layout: Arc<Layout>,
}

/// Returns the place of an entry in its bundle.
pub(super) const fn place_of(index: LeafIndex) -> usize {
    index.value().to_le_bytes()[0] as usize
}

/// # Entries
impl LogReader {
    /// Returns one entry.
    pub fn entry(&self, index: LeafIndex) -> Result<Arc<[u8]>, LogError> {
        self.item(index, usize::MAX, &mut None)
    }

    /// Like [`entry`](Self::entry), but cuts a long attestation off within its payload. A part can't be compared with
    /// the leaf hash, so it must never be served, or decide a certified result.
    pub fn entry_start(&self, index: LeafIndex) -> Result<Arc<[u8]>, LogError> {
        let start = self.item(index, START_BYTES, &mut None)?;
        if start.len() < START_BYTES || is_attestation(&start) { Ok(start) } else { self.entry(index) }
    }

    /// Returns entries from the start of a range, as far as the log has them. There may be fewer than in the
    /// range: at most [`MAX_ENTRIES_READ`], and at most [`MAX_ENTRY_BYTES_READ`] bytes if there is more than
    /// one.
    pub fn entries(&self, range: Range<u64>) -> Result<Vec<Arc<[u8]>>, LogError> {
        self.entries_within(range, MAX_ENTRY_BYTES_READ)
    }

    /// Like [`entries`](Self::entries), with another limit in bytes.
    pub fn entries_within(&self, range: Range<u64>, max_bytes: usize) -> Result<Vec<Arc<[u8]>>, LogError> {
        let end = range.end.min(self.head().size.value());
        let (mut entries, mut bytes, mut open) = (Vec::new(), 0, None);
        for index in (range.start..end).take(MAX_ENTRIES_READ).map_while(|index| LeafIndex::new(index).ok()) {
            let entry = self.item(index, usize::MAX, &mut open)?;
            bytes += entry.len();
            if bytes > max_bytes && !entries.is_empty() {
                break;
            }
            entries.push(entry);
        }
        Ok(entries)
    }

    /// Returns a bundle of entries as it is served, full or partial, up to the width that the log has.
    pub fn bundle(&self, coord: TileCoord) -> Result<Vec<u8>, LogError> {
        self.check_bundle(coord)?;
        let in_memory = self.0.memory().bundle(coord.index()).cloned();
        if let Some(bundle) = in_memory.as_ref().and_then(|bundle| bundle.first(coord.width())) {
            return Ok(bundle.into_owned());
        }

        let first = coord.index() * TILE_WIDTH as u64;
        let entries = if coord.is_full() {
            self.0.damage.watch(self.whole_bundle(coord))?
        } else {
            self.entries_within(first..first + coord.width() as u64, usize::MAX)?
        };
        encode_bundle(entries.iter().map(|entry| &**entry))
    }

    /// Returns the heads of a [bundle's](Self::bundle) items if it has more than `above` bytes.
    pub fn large_bundle(&self, coord: TileCoord, above: usize) -> Result<Option<Vec<ItemHead>>, LogError> {
        self.check_bundle(coord)?;
        let in_memory = self.0.memory().bundle(coord.index()).map(super::new_entries::Bundle::heads);
        let mut heads = match in_memory {
            Some(heads) => heads,
            None => self.0.damage.watch(self.stored_heads(coord.full(), above))?,
        };
        heads.truncate(coord.width());
        Ok((heads.iter().map(|head| head.stored_bytes()).sum::<usize>() > above).then_some(heads))
    }

    fn check_bundle(&self, asked: TileCoord) -> Result<(), LogError> {
        let size = self.head().size;
        let exists = asked.kind() == TileKind::Entries && asked.is_within(size);
        if exists { Ok(()) } else { Err(LogError::NoSuchTile { asked, size }) }
    }

    /// Returns the heads of a bundle on the disk, or none if its file has at most `above` bytes.
    fn stored_heads(&self, coord: TileCoord, above: usize) -> Result<Vec<ItemHead>, LogError> {
        let file = self.0.files.open(coord)?;
        if file.len()? <= above as u64 {
            return Ok(Vec::new());
        }
        let layout = self.scan(coord, &*file)?;
        let heads = indices(coord.index() * TILE_WIDTH as u64).zip(&layout.0);
        Ok(heads
            .map(|(index, head)| self.0.erasures.placeholder(index).map_or(*head, |item| ItemHead::of(&item)))
            .collect())
    }

    /// Reads all items of a full bundle with one call to the system.
    fn whole_bundle(&self, coord: TileCoord) -> Result<Vec<Arc<[u8]>>, LogError> {
        let files = &self.0.files;
        let bytes = files.read(coord)?;
        let items = split_bundle(coord, &bytes).map_err(|error| files.bad_bundle(coord, error))?;
        let verified = |(index, item): (LeafIndex, &[u8])| match self.0.erasures.placeholder(index) {
            Some(placeholder) => Ok(placeholder.into()),
            None if self.is_logged_at(index, item)? => Ok(item.into()),
            None => Err(files.damaged(coord, Damage::Entry(index))),
        };
        indices(coord.index() * TILE_WIDTH as u64).zip(items).map(verified).collect()
    }

    /// Returns an item, which is verified unless it was cut off at `max` bytes. `open` keeps its file for the next one.
    fn item(
        &self,
        index: LeafIndex,
        max: usize,
        open: &mut Option<OpenBundle>,
    ) -> Result<Arc<[u8]>, LogError> {
        let memory = self.0.memory();
        if let Some(entry) = memory.entry(index.value()) {
            return Ok(entry[..entry.len().min(max)].into());
        }
        let size = memory.head().size;
        drop(memory);

        let coord = TileCoord::in_tree(TileKind::Entries, index.value() / TILE_WIDTH as u64, size);
        let coord = coord.filter(|_| size.contains(index)).ok_or(LogError::NoSuchLeaf { index, size })?;
        if let Some(placeholder) = self.0.erasures.placeholder(index) {
            return Ok(placeholder.into());
        }
        let bundle = match open.take().filter(|bundle| bundle.coord == coord) {
            Some(bundle) => bundle,
            None => self.0.damage.watch(self.open_bundle(coord))?,
        };
        self.0.damage.watch(self.stored_item(open.insert(bundle), index, max))
    }

    fn open_bundle(&self, coord: TileCoord) -> Result<OpenBundle, LogError> {
        let file = self.0.files.open(coord)?;
        let layout = match self.0.layouts.find(coord.index()) {
            Some(layout) if layout.fits(&*file)? => layout,
            _ => self.scan(coord, &*file)?,
        };
        Ok(OpenBundle { coord, file, layout })
    }

    fn scan(&self, coord: TileCoord, file: &dyn VfsFile) -> Result<Arc<Layout>, LogError> {
        let layout = Arc::new(self.0.files.layout(coord, file)?);
        self.0.layouts.keep(coord.index(), layout.clone());
        Ok(layout)
    }

    fn stored_item(
        &self,
        bundle: &mut OpenBundle,
        index: LeafIndex,
        max: usize,
    ) -> Result<Arc<[u8]>, LogError> {
        let read = |bundle: &OpenBundle| match bundle.layout.read(&*bundle.file, place_of(index), max)? {
            Some(item) if item.len() == max || self.is_logged_at(index, &item)? => Ok(item),
            _ => Err(self.0.files.damaged(bundle.coord, Damage::Entry(index))),
        };
        read(bundle).or_else(|_| {
            // Erasures can move the items of a bundle without changing its length.
            bundle.layout = self.scan(bundle.coord, &*bundle.file)?;
            read(bundle)
        })
    }

    /// Returns true if an item is the entry at this index, or the placeholder that the council decided.
    fn is_logged_at(&self, index: LeafIndex, item: &[u8]) -> Result<bool, LogError> {
        let hash = self.leaf_hash(index)?;
        if leaf_hash(item) == hash {
            return Ok(true);
        }
        let Some(placeholder) = Redaction::of_leaf(item, index.value(), &hash) else { return Ok(false) };
        match placeholder.proving_leaf().filter(|(decision, _)| self.head().size.contains(*decision)) {
            Some((decision, hash)) => Ok(self.leaf_hash(decision)? == hash),
            None => Ok(is_self_consistent(&placeholder.tombstone)),
        }
    }
}
