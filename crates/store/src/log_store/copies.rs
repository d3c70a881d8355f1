//! Candidates for the content of a tile or bundle. Nothing here is verified.

use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, Fetch, MAX_NOTE_BYTES, Note, TILE_WIDTH, TileCoord, TileKind, leaf_hash,
    redaction::item_hash, split_bundle,
};

use super::files::{LogFiles, MAX_BUNDLE_BYTES, encode_bundle};

/// Other copies of the log, in the order in which they are asked.
pub(super) struct Copies<'a> {
    /// Each copy, and true if it is the damaged log itself, whose exact files are known to be wrong.
    sources: Vec<(Get<'a>, bool)>,
    /// The first problem with each copy.
    pub(super) problems: Vec<Option<String>>,
    /// Number of failed requests in a row, for each copy.
    failures: Vec<u8>,
}

type Get<'a> = Box<dyn FnMut(&str, usize) -> Result<Option<Vec<u8>>, String> + 'a>;

/// Number of failed requests in a row after which a copy is left out, since each may take its whole time limit.
const MAX_FAILURES: u8 = 8;

impl<'a> Copies<'a> {
    pub(super) const fn none() -> Self {
        Self { sources: Vec::new(), problems: Vec::new(), failures: Vec::new() }
    }

    pub(super) fn add(&mut self, source: &'a mut impl Fetch) {
        self.push(source, false);
    }

    /// Adds the damaged log itself. With an old index, its partial files are also the beginning of wider ones.
    pub(super) fn add_own(&mut self, files: &'a mut LogFiles) {
        self.push(files, true);
    }

    fn push(&mut self, source: &'a mut impl Fetch, is_own: bool) {
        let get = |path: &str, limit| source.fetch(path, limit).map_err(|error| error.to_string());
        self.sources.push((Box::new(get), is_own));
        self.problems.push(None);
        self.failures.push(0);
    }

    pub(super) fn len(&self) -> usize {
        self.sources.len()
    }

    pub(super) fn blame(&mut self, copy: usize, problem: String) {
        self.problems[copy].get_or_insert(problem);
    }

    /// Returns a copy's version of a file.
    pub(super) fn get(&mut self, copy: usize, coord: TileCoord) -> Option<Vec<u8>> {
        if self.failures[copy] == MAX_FAILURES {
            return None;
        }
        let (get, is_own) = &mut self.sources[copy];
        let got = fetch(get, coord, *is_own);
        self.failures[copy] = if got.is_ok() { 0 } else { self.failures[copy] + 1 };
        let got = got.and_then(|bytes| bytes.ok_or_else(|| format!("it has no complete {coord}")));
        got.map_err(|problem| self.blame(copy, problem)).ok()
    }
}

/// Fetches a file. A copy that is ahead may have a partial one only as the beginning of a wider one.
fn fetch(get: &mut Get<'_>, coord: TileCoord, only_wider: bool) -> Result<Option<Vec<u8>>, String> {
    let limit = usize::try_from(MAX_BUNDLE_BYTES).unwrap_or(usize::MAX);
    let exact = if only_wider { None } else { get(&coord.path(), limit)? };
    if exact.is_some() || coord.is_full() {
        return Ok(exact);
    }
    let size = |note: Vec<u8>| Some(Checkpoint::parse(Note::parse(&note).ok()?.text()).ok()?.size());
    let size = get("checkpoint", MAX_NOTE_BYTES)?.and_then(size);
    let wider = size.and_then(|size| TileCoord::in_tree(coord.kind(), coord.index(), size));
    let wider = wider.filter(|wider| wider.width() > coord.width()).unwrap_or(coord.full());
    Ok(get(&wider.path(), limit)?.and_then(|bytes| narrow(wider, &bytes, coord.width())))
}

/// Returns the first `width` hashes or entries of a file.
pub(super) fn narrow(coord: TileCoord, bytes: &[u8], width: usize) -> Option<Vec<u8>> {
    match coord.kind() {
        TileKind::Hashes(_) => bytes.get(..32 * width).map(<[u8]>::to_vec),
        TileKind::Entries => {
            encode_bundle(split_bundle(coord, bytes).ok()?.get(..width)?.iter().copied()).ok()
        }
    }
}

/// Computes a tile of hashes from the files directly below it: as in a council's log, and as in another program's,
/// whose entries may look like placeholders.
pub(super) fn recompute(files: &LogFiles, coord: TileCoord) -> impl Iterator<Item = Vec<u8>> {
    let readings: &[fn(&[u8]) -> Digest] =
        if coord.kind() == TileKind::Hashes(0) { &[item_hash, leaf_hash] } else { &[leaf_hash] };
    readings.iter().filter_map(move |hash| recompute_with(files, coord, *hash))
}

fn recompute_with(files: &LogFiles, coord: TileCoord, hash: fn(&[u8]) -> Digest) -> Option<Vec<u8>> {
    let hashes: Vec<_> = match coord.kind() {
        TileKind::Entries => return None,
        TileKind::Hashes(0) => {
            let bundle = TileCoord::new(TileKind::Entries, coord.index(), coord.width()).ok()?;
            split_bundle(bundle, &files.read(bundle).ok()?).ok()?.into_iter().map(hash).collect()
        }
        TileKind::Hashes(_) => {
            below(coord).map(|tile| files.read_tile(tile).ok()?.expand().root()).collect::<Option<_>>()?
        }
    };
    Some(hashes.iter().flat_map(|hash| *hash.as_bytes()).collect())
}

/// Returns the full tiles whose roots are in a tile.
pub(super) fn below(coord: TileCoord) -> impl Iterator<Item = TileCoord> {
    (coord.index() * TILE_WIDTH as u64..).take(coord.width()).map_while(move |index| {
        let TileKind::Hashes(level) = coord.kind() else { return None };
        TileCoord::new(TileKind::Hashes(level.checked_sub(1)?), index, TILE_WIDTH).ok()
    })
}
