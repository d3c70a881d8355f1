//! Picture files, and the hashes and lists of photos.

use std::sync::LazyLock;

use jurat_photo::{Drawing, Hash, MAX_DISTANCE, Picture, Row, Rows, Search, announced_pixels};

use super::{Seed, seed};

/// Larger pictures may take more memory than a target has, and would only slow the fuzzer down.
const MAX_FUZZED_PIXELS: u64 = 1 << 18;

static PHOTO: LazyLock<Picture> = LazyLock::new(|| Drawing::new(7, 24, 16).picture());

/// A picture has the size that was checked against the limit.
pub(super) fn picture(input: &[u8]) -> Option<()> {
    if let [width @ 1..=8, height, rgba @ ..] = input {
        let picture = Picture::from_rgba((*width).into(), (*height).into(), rgba).ok()?;
        assert_eq!(4 * picture.width() as usize * picture.height() as usize, rgba.len());
        return Some(());
    }
    let pixels = announced_pixels(input).ok().filter(|&pixels| pixels <= MAX_FUZZED_PIXELS)?;
    let picture = Picture::decode(input).ok()?;
    assert_eq!(u64::from(picture.width()) * u64::from(picture.height()), pixels);
    Some(())
}

pub(super) fn picture_seeds() -> Vec<Seed> {
    vec![
        seed("png", include_bytes!("../../../crates/photo/samples/packed-position.png")),
        seed("jpeg", include_bytes!("../../../crates/photo/samples/turned.jpg")),
        seed("progressive_jpeg", include_bytes!("../../../crates/photo/samples/progressive.jpg")),
        seed("lossy_webp", include_bytes!("../../../crates/photo/samples/animated.webp")),
        seed("lossless_webp", include_bytes!("../../../crates/photo/samples/transparent.webp")),
    ]
}

/// Hashes and rows have one encoding, and a list yields few candidates, all from its rows.
pub(super) fn list(input: &[u8]) -> Option<()> {
    if let Some(hash) = str::from_utf8(input).ok().and_then(|text| text.parse::<Hash>().ok()) {
        assert_eq!(hash.to_string().as_bytes(), input.to_ascii_lowercase());
        return Some(());
    }
    let rows = Rows::parse(input).ok()?;
    assert_eq!(rows.iter().flat_map(Row::to_bytes).collect::<Vec<_>>(), input);
    let mut search = Search::new(&PHOTO);
    search.scan(rows);
    let kept = search.take_candidates().kept;
    assert!(kept.len() <= 12);
    assert!(kept.iter().all(|hit| hit.distance <= MAX_DISTANCE && rows.iter().any(|row| row == hit.row)));
    Some(())
}

pub(super) fn list_seeds() -> Vec<Seed> {
    let row = Row::new(PHOTO.hash(), PHOTO.shape(), 5).expect("the index is small");
    vec![seed("hash", PHOTO.hash().to_string()), seed("rows", row.to_bytes().repeat(2))]
}
