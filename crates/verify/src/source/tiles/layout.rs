//! The layouts of tiled logs. They share the tree and its tiles of hashes, but differ in paths and entries.
//!
//! ```text
//!                        checkpoint   hashes       entries
//! C2SP tlog-tiles        checkpoint   tile/L/N     tile/entries/N
//! C2SP static-ct-api     checkpoint   tile/L/N     tile/data/N
//! Go checksum database   latest       tile/8/L/N   tile/8/data/N
//! ```

use std::iter;

use jurat_log::{TILE_WIDTH, TileCoord};

/// Maximum size of a data tile in bytes.
pub(super) const MAX_DATA_BYTES: usize = 32 << 20;

/// The version `v1` and the type `timestamped_entry`, with which a leaf begins (RFC 6962, section 3.4).
const LEAF_PREFIX: [u8; 2] = [0, 0];

/// The layout of a log, as far as the place of its checkpoint shows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Layout {
    /// The layout of <https://c2sp.org/tlog-tiles>, which Jurat and Certificate Transparency use.
    C2sp,
    /// The layout of Go's checksum database.
    Go,
}

impl Layout {
    /// Translates a path of C2SP.
    pub(super) fn path(self, path: &str) -> String {
        match (self, path) {
            (Self::C2sp, _) => path.into(),
            (Self::Go, "checkpoint") => "latest".into(),
            (Self::Go, _) => path.replacen("tile/", "tile/8/", 1),
        }
    }

    /// Returns the unverified leaves of a bundle from its data tile. They are too few if the tile is malformed.
    pub fn leaves(self, bundle: TileCoord, mut data: &[u8]) -> Vec<Vec<u8>> {
        match self {
            Self::C2sp => iter::from_fn(|| certificate_leaf(&mut data)).take(bundle.width()).collect(),
            Self::Go => {
                let indexes = (bundle.index() * TILE_WIDTH as u64..).take(bundle.width());
                indexes.map_while(|index| go_record(&mut data, index)).collect()
            }
        }
    }
}

/// Returns the path of the data tile that stands for a bundle.
pub(super) fn data_path(bundle: TileCoord) -> String {
    bundle.path().replacen("entries", "data", 1)
}

/// Takes the lines up to an empty one. Some servers put the record's index before them.
fn go_record(data: &mut &[u8], index: u64) -> Option<Vec<u8>> {
    let length = data.windows(2).position(|pair| pair == b"\n\n").map_or(data.len(), |at| at + 1);
    let record = data.split_off(..length).filter(|record| !record.is_empty())?;
    data.split_off_first();
    Some(record.strip_prefix(format!("{index}\n").as_bytes()).unwrap_or(record).into())
}

/// Takes a `TileLeaf`, and returns its `MerkleTreeLeaf`. The tree does not cover the rest.
fn certificate_leaf(data: &mut &[u8]) -> Option<Vec<u8>> {
    let start = *data;
    let _time = data.split_off(..8)?;
    let is_precertificate = data.split_off(..2)? == [0, 1];
    if is_precertificate {
        let _issuer = data.split_off(..32)?;
    }
    let _certificate = vector(data, 3)?;
    let _extensions = vector(data, 2)?;
    let entry = &start[..start.len() - data.len()];

    if is_precertificate {
        let _submitted = vector(data, 3)?;
    }
    let _chain = vector(data, 2)?;
    Some([&LEAF_PREFIX, entry].concat())
}

/// Takes a length of `width` bytes, and as many bytes as it says.
fn vector<'d>(data: &mut &'d [u8], width: usize) -> Option<&'d [u8]> {
    let length = data.split_off(..width)?.iter().fold(0, |length, byte| length * 256 + usize::from(*byte));
    data.split_off(..length)
}
