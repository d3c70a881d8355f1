//! Verification and repair of tiles and bundles, from the recorded root down. In this direction a difference
//! is the fault of exactly one file.

use jurat_log::{
    Fetch, Redaction, RightEdge, TILE_WIDTH, Tile, TileCoord, TileKind, TreeSize, leaf_hashes, split_bundle,
};

use super::{
    Finding, FsckReport, LogError, MAX_FINDINGS,
    copies::{Copies, below, narrow, recompute},
    files::{FileWriter, LogFiles},
    index::Index,
};
use crate::{DataDir, DiskError};

/// Result of [`repair`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RepairReport {
    /// Number of files that were written.
    pub repaired: u64,
    /// The damage that remains.
    pub left: FsckReport,
    /// The first problem with each source, if it had one.
    pub sources: Vec<Option<String>>,
}

/// Compares every tile and bundle with the root in the index, and names those that are missing or damaged.
/// Files below a tile that can't be recomputed are left out. The log must not be open. Memory use does not
/// grow with the log.
pub fn scrub(dir: &DataDir) -> Result<FsckReport, LogError> {
    Ok(walk(dir, Copies::none(), false)?.left)
}

/// Like [`scrub`], and replaces each such file: with one computed from the log's other files, or else from the
/// first source that has the right content. Only the root in the index is trusted.
///
/// Damaged files are moved to `damaged/`. After a crash each file is as it was, missing or right, and another
/// call does the rest.
pub fn repair(dir: &DataDir, sources: &mut [impl Fetch]) -> Result<RepairReport, LogError> {
    let first = repair_once(dir, sources)?;
    if first.repaired == 0 || first.left.findings.is_empty() {
        return Ok(first);
    }
    // A bundle with an erased entry can be verified only once the tile of its decision is in place.
    let second = repair_once(dir, sources)?;
    Ok(RepairReport { repaired: first.repaired + second.repaired, ..second })
}

fn repair_once(dir: &DataDir, sources: &mut [impl Fetch]) -> Result<RepairReport, LogError> {
    let (mut own, mut copies) = (LogFiles::new(dir), Copies::none());
    copies.add_own(&mut own);
    for source in sources {
        copies.add(source);
    }
    let mut report = walk(dir, copies, true)?;
    report.sources.remove(0);
    Ok(report)
}

fn walk(dir: &DataDir, copies: Copies<'_>, repairs: bool) -> Result<RepairReport, LogError> {
    let (files, index) = (LogFiles::new(dir), Index::open_existing(dir)?);
    let mut walk = Walk {
        files: &files,
        writer: repairs.then(|| files.writer()),
        copies,
        published: index.latest_checkpoint()?.map_or(TreeSize::EMPTY, |(size, _)| size),
        repaired: 0,
        left: FsckReport { head: index.flushed()?.head, findings: Vec::new(), more: 0 },
    };
    for tile in walk.edge() {
        walk.settle(tile.coord(), &tile.to_bytes())?;
        walk.descend(&tile)?;
    }
    walk.writer.map(FileWriter::finish).transpose()?;
    Ok(RepairReport { repaired: walk.repaired, left: walk.left, sources: walk.copies.problems })
}

struct Walk<'a, 'c> {
    files: &'a LogFiles,
    /// `None` if damage is only reported.
    writer: Option<FileWriter<'a>>,
    copies: Copies<'c>,
    /// Size of the checkpoint that web servers show.
    published: TreeSize,
    repaired: u64,
    left: FsckReport,
}

impl Walk<'_, '_> {
    /// Returns the partial tiles that make the root, or none if they can't be found. They can only be verified
    /// together, so this node's versions are combined with those of one copy at a time.
    fn edge(&mut self) -> Vec<Tile> {
        let (files, size) = (self.files, self.left.head.size);
        let coords: Vec<_> = TileCoord::tree_tiles(size).filter(|coord| !coord.is_full()).collect();
        let versions = |&coord: &TileCoord| {
            let found = files.read(coord).into_iter().chain(recompute(files, coord));
            found.filter_map(|bytes| Tile::from_bytes(coord, &bytes).ok()).collect()
        };
        let own: Vec<Vec<Tile>> = coords.iter().map(versions).collect();
        if let Some(edge) = self.combine(&[], &own) {
            return edge;
        }
        for copy in 0..self.copies.len() {
            let mut levels = own.clone();
            for (level, &coord) in levels.iter_mut().zip(&coords) {
                level.extend(
                    self.copies.get(copy, coord).and_then(|bytes| Tile::from_bytes(coord, &bytes).ok()),
                );
            }
            if let Some(edge) = self.combine(&[], &levels) {
                return edge;
            }
            self.copies.blame(copy, "its partial tiles don't make this node's root".into());
        }
        for coord in coords {
            self.find(
                coord,
                "it or another partial tile is damaged or missing, so nothing below could be checked",
            );
        }
        Vec::new()
    }

    /// Extends `chosen` by one tile of each level, such that they make the root.
    fn combine(&self, chosen: &[Tile], levels: &[Vec<Tile>]) -> Option<Vec<Tile>> {
        let Some((level, rest)) = levels.split_first() else {
            let head = self.left.head;
            let read = |asked| {
                let tile = chosen.iter().find(|tile| tile.coord() == asked);
                tile.cloned().ok_or(LogError::NoSuchTile { asked, size: head.size })
            };
            return RightEdge::resume(head.size, &head.root, read).is_ok().then(|| chosen.to_vec());
        };
        level.iter().find_map(|tile| self.combine(&[chosen, std::slice::from_ref(tile)].concat(), rest))
    }

    /// Checks everything below a verified tile.
    fn descend(&mut self, tile: &Tile) -> Result<(), DiskError> {
        let coord = tile.coord();
        self.settle_narrower(coord, &tile.to_bytes())?;
        for (lower, root) in below(coord).zip(tile.hashes()) {
            let parse = |bytes: &[u8]| Tile::from_bytes(lower, bytes).ok();
            let is_right =
                |bytes: &[u8]| parse(bytes).is_some_and(|tile| tile.expand().root() == Some(*root));
            if let Some(lower) = self.obtain(lower, is_right)?.as_deref().and_then(parse) {
                self.descend(&lower)?;
            }
        }
        if coord.kind() == TileKind::Hashes(0)
            && let Ok(bundle) = TileCoord::new(TileKind::Entries, coord.index(), coord.width())
        {
            let files = self.files;
            let size = self.left.head.size;
            let is_right = |bytes: &[u8]| is_bundle_of(tile, bundle, bytes, files, size);
            if let Some(bytes) = self.obtain(bundle, is_right)? {
                self.settle_narrower(bundle, &bytes)?;
            }
        }
        Ok(())
    }

    /// Returns the right content of a file, from wherever it can be had.
    fn obtain(
        &mut self,
        coord: TileCoord,
        is_right: impl Fn(&[u8]) -> bool,
    ) -> Result<Option<Vec<u8>>, DiskError> {
        if let Some(bytes) = self.files.read(coord).ok().filter(|bytes| is_right(bytes)) {
            return Ok(Some(bytes));
        }
        let right = recompute(self.files, coord).find(|bytes| is_right(bytes)).or_else(|| {
            (0..self.copies.len()).find_map(|copy| {
                let bytes = self.copies.get(copy, coord)?;
                if is_right(&bytes) {
                    return Some(bytes);
                }
                self.copies.blame(copy, format!("its {coord} doesn't match this node's root"));
                None
            })
        });
        match &right {
            Some(bytes) => self.settle(coord, bytes)?,
            None => self.find(coord, DAMAGED),
        }
        Ok(right)
    }

    /// Checks the earlier versions of a partial file. The node doesn't read them, but a web server serves them.
    fn settle_narrower(&mut self, coord: TileCoord, right: &[u8]) -> Result<(), DiskError> {
        if coord.is_full() {
            return Ok(());
        }
        let published = TileCoord::in_tree(coord.kind(), coord.index(), self.published);
        for earlier in
            (1..coord.width()).filter_map(|width| TileCoord::new(coord.kind(), coord.index(), width).ok())
        {
            let is_wanted = self.writer.is_some() && published == Some(earlier);
            if (is_wanted || self.files.exists(earlier)?)
                && let Some(right) = narrow(coord, right, earlier.width())
            {
                self.settle(earlier, &right)?;
            }
        }
        Ok(())
    }

    /// Replaces or reports a file, unless it has the right content.
    fn settle(&mut self, coord: TileCoord, right: &[u8]) -> Result<(), DiskError> {
        if self.files.read(coord).is_ok_and(|bytes| bytes == right) {
            return Ok(());
        }
        if let Some(writer) = &mut self.writer {
            self.files.set_aside(coord)?;
            writer.put(coord, right)?;
            self.repaired += 1;
        } else {
            self.find(coord, DAMAGED);
        }
        Ok(())
    }

    fn find(&mut self, coord: TileCoord, if_readable: &str) {
        if self.left.findings.len() == MAX_FINDINGS {
            self.left.more += 1;
            return;
        }
        let problem = match self.files.read(coord) {
            Ok(_) => if_readable.into(),
            Err(LogError::Disk(error)) => format!("it can't be read: {}", error.source),
            Err(_) => "it's missing".into(),
        };
        self.left.findings.push(Finding { path: self.files.path(coord), problem });
    }
}

/// Returns true if each item of a bundle is the entry in a verified tile, or the placeholder that the council decided.
fn is_bundle_of(tile: &Tile, bundle: TileCoord, bytes: &[u8], files: &LogFiles, size: TreeSize) -> bool {
    let Ok(items) = split_bundle(bundle, bytes) else { return false };
    let is_decided = |redaction: Redaction| {
        let (decision, hash) = redaction.proving_leaf()?;
        if !size.contains(decision) {
            // A node that is catching up verified its own placeholders when they arrived.
            return Some(files.read(bundle).ok()? == bytes);
        }
        let coord = TileCoord::in_tree(TileKind::Hashes(0), decision.value() / TILE_WIDTH as u64, size)?;
        let place = usize::try_from(decision.value() % TILE_WIDTH as u64).ok()?;
        Some(*files.read_tile(coord).ok()?.hashes().get(place)? == hash)
    };

    let leaves = (bundle.index() * TILE_WIDTH as u64..).zip(tile.hashes());
    leaf_hashes(&items).iter().zip(&items).zip(leaves).all(|((hash, item), (index, logged))| {
        hash == logged || Redaction::of_leaf(item, index, logged).and_then(is_decided) == Some(true)
    })
}

const DAMAGED: &str = "it's damaged, and doesn't match the log's root";
