//! The places of the items in a bundle's file, with which one item is read without its neighbours.

use std::{io, ops::Range, path::PathBuf, sync::Arc};

use crate::{DiskError, Vfs, VfsFile};

/// Size of the length that precedes each item, in bytes.
const PREFIX_BYTES: usize = size_of::<u16>();

/// The length and the kind of an item in a bundle. Neither is verified.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ItemHead {
    length: u16,
    kind: [u8; 2],
}

impl ItemHead {
    /// Returns the head of an item.
    pub fn of(item: &[u8]) -> Self {
        Self {
            length: item.len().try_into().unwrap_or(u16::MAX),
            kind: item.first_chunk().copied().unwrap_or_default(),
        }
    }

    /// Size of the item with the length before it, in bytes.
    pub const fn stored_bytes(self) -> usize {
        PREFIX_BYTES + self.length as usize
    }

    /// Returns true if the item begins like the placeholder for an erased or withheld entry.
    pub const fn may_be_placeholder(self) -> bool {
        matches!(self.kind, [1, 0x86 | 0x87])
    }
}

/// The heads of all items of a bundle.
#[derive(Debug)]
pub(crate) struct Layout(pub(crate) Vec<ItemHead>);

impl Layout {
    /// Reads four bytes of each item. Returns `None` unless the file consists of exactly `width` items.
    pub(crate) fn scan(file: &dyn VfsFile, width: usize) -> Result<Option<Self>, DiskError> {
        let (end, mut offset) = (file.len()?, 0);
        let mut heads = Vec::with_capacity(width);
        while heads.len() < width && offset < end {
            let mut start = [0; 4];
            let available = usize::try_from(end - offset).unwrap_or(usize::MAX).min(start.len());
            file.read_at(offset, &mut start[..available])?;

            let [high, low, kind @ ..] = start;
            let length = u16::from_be_bytes([high, low]);
            let head = ItemHead { length, kind: if length < 2 { [0; 2] } else { kind } };
            offset += head.stored_bytes() as u64;
            heads.push(head);
        }
        Ok((heads.len() == width && offset == end).then_some(Self(heads)))
    }

    fn size_of(&self, places: Range<usize>) -> usize {
        self.0[places].iter().map(|head| head.stored_bytes()).sum()
    }

    /// Returns true if a file is as long as the one that was scanned.
    pub(crate) fn fits(&self, file: &dyn VfsFile) -> Result<bool, DiskError> {
        Ok(file.len()? == self.size_of(0..self.0.len()) as u64)
    }

    /// Reads at most the first `max` bytes of an item. Returns `None` if the file has another item in its place.
    pub(crate) fn read(
        &self,
        file: &dyn VfsFile,
        place: usize,
        max: usize,
    ) -> Result<Option<Arc<[u8]>>, DiskError> {
        let Some(head) = self.0.get(place) else { return Ok(None) };
        let mut stored = vec![0; PREFIX_BYTES + max.min(head.length.into())];
        file.read_at(self.size_of(0..place) as u64, &mut stored)?;
        Ok(stored.strip_prefix(&head.length.to_be_bytes()).map(Arc::from))
    }
}

/// A bundle on the disk that is read item by item. It keeps no file open, so slow readers use up no descriptors.
#[derive(Debug)]
pub struct BundleFile {
    vfs: Arc<dyn Vfs>,
    path: PathBuf,
    layout: Layout,
    is_redacted: bool,
}

impl BundleFile {
    pub(crate) fn open(
        vfs: Arc<dyn Vfs>,
        path: PathBuf,
        width: usize,
        is_redacted: bool,
    ) -> Result<Self, DiskError> {
        match Layout::scan(&*vfs.open_to_read(&path)?, width)? {
            Some(layout) => Ok(Self { vfs, path, layout, is_redacted }),
            None => Err(DiskError::new("read", &path, io::Error::other("the bundle is damaged"))),
        }
    }

    /// Returns true if the bundle is stored as one with placeholders.
    pub const fn is_redacted(&self) -> bool {
        self.is_redacted
    }

    /// The heads of all items.
    pub fn heads(&self) -> &[ItemHead] {
        &self.layout.0
    }

    /// Reads an item without verifying it.
    pub fn item(&self, place: usize) -> Result<Arc<[u8]>, DiskError> {
        let file = self.vfs.open_to_read(&self.path)?;
        let item =
            if self.layout.fits(&*file)? { self.layout.read(&*file, place, usize::MAX)? } else { None };
        item.ok_or_else(|| DiskError::new("read", &self.path, io::Error::other("the bundle was replaced")))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use jurat_crypto::Digest;
    use jurat_log::{Erasure, LeafIndex, TileCoord, TileKind, Tombstone, split_bundle};
    use proptest::{collection::vec, prelude::*};

    use super::*;
    use crate::MemFs;

    proptest! {
        #[test]
        fn any_file_is_read_as_the_decoder_of_bundles_reads_it(bytes in vec(prop_oneof![Just(0), 0..4_u8], 0..12)) {
            let file = MemFs::new().create(Path::new("/bundle")).unwrap();
            file.write_at(0, &bytes).unwrap();
            for width in 1..7 {
                let items = split_bundle(TileCoord::new(TileKind::Entries, 0, width).unwrap(), &bytes).ok();
                let layout = Layout::scan(&*file, width).unwrap();
                prop_assert_eq!(layout.is_some(), items.is_some());
                let Some((layout, items)) = layout.zip(items) else { continue };
                for (place, item) in items.into_iter().enumerate() {
                    prop_assert_eq!(layout.0[place], ItemHead::of(item));
                    prop_assert_eq!(layout.read(&*file, place, usize::MAX).unwrap(), Some(item.into()));
                }
            }
        }
    }

    #[test]
    fn both_kinds_of_placeholder_are_known_by_their_heads() {
        let decision =
            Erasure { proposal: Digest::of(b""), tombstone: Tombstone::of(LeafIndex::MAX, b"").unwrap() };
        let erased = decision.clone().logged_at(LeafIndex::MAX);
        let items = [decision.encode(), erased.encode(), erased.unproven().encode()];
        assert_eq!(items.map(|item| ItemHead::of(&item).may_be_placeholder()), [false, true, true]);
    }
}
