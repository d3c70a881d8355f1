//! Data tiles of Go checksum databases and of Certificate Transparency logs.

use jurat_log::{TileCoord, TileKind};
use jurat_verify::source::Layout;

use super::{Seed, seed};

/// The first byte chooses the layout, and the second the tile's width.
pub(super) fn tile(input: &[u8]) -> Option<()> {
    let ([layout, last], data) = input.split_first_chunk()?;
    let layout = if layout % 2 == 1 { Layout::Go } else { Layout::C2sp };
    let leaves_of = |width| Some(layout.leaves(TileCoord::new(TileKind::Entries, 1, width).ok()?, data));
    let width = usize::from(*last) + 1;
    let leaves = leaves_of(width)?;

    assert!(leaves.len() <= width && leaves.concat().len() <= data.len());
    assert!(leaves_of(256)?.starts_with(&leaves), "a full tile stands in for a partial one");
    (leaves.len() == width).then_some(())
}

pub(super) fn seeds() -> Vec<Seed> {
    let time = [0; 8].as_slice();
    let certificate = [time, b"\0\0", b"\0\0\x03der", b"\0\x01e", b"\0\0"].concat();
    let precertificate =
        [time, b"\0\x01", &[7; 32], b"\0\0\x03tbs", b"\0\0", b"\0\0\x03der", b"\0\0"].concat();
    vec![
        seed("certificates", [vec![0, 1], certificate, precertificate].concat()),
        seed("modules", b"\x01\x01256\na.example v1.0.0 h1:x\n\nb.example v1.0.0 h1:y\n"),
    ]
}
