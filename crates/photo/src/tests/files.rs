//! Decoding files, and refusing them.

use super::cases;
use crate::{Drawing, Error, Format, Picture, held_pixels, turned_hashes};

fn sample(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/samples/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

fn drawing() -> Drawing {
    Drawing::new(7, 96, 64)
}

fn position_of(file: &[u8], bytes: &[u8]) -> usize {
    file.windows(bytes.len()).position(|window| window == bytes).unwrap()
}

#[test]
fn every_kind_of_file_gives_the_drawing() {
    let expected = drawing().picture().hash();
    for case in cases("files") {
        let picture = Picture::decode(&sample(case["name"].as_str().unwrap())).unwrap();
        assert_eq!((picture.width(), picture.height()), (96, 64), "{case}");
        assert!(picture.hash().distance(&expected) <= 16, "{case}");
        assert_eq!(picture.has_position(), case["position"], "{case}");
    }
    assert_eq!(Picture::decode(&drawing().png()).unwrap().hash(), expected);
    assert!(Picture::decode(&drawing().png_with_position()).unwrap().has_position());
    assert!(Picture::decode(&sample("packed-position.png")).unwrap().has_position());
}

#[test]
fn every_orientation_gives_the_hash_of_the_upright_picture() {
    let turned = |times| (0..times).fold(drawing(), |drawing, _| drawing.turn());
    let stored = [turned(0), turned(0).mirror(), turned(2), turned(2).mirror()];
    let sideways = [turned(1).mirror(), turned(3), turned(3).mirror(), turned(1)];
    for (stored, orientation) in stored.iter().chain(&sideways).zip(1..) {
        let exif = [b"II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0", &[orientation, 0, 0, 0][..]].concat();
        let picture = Picture::decode(&stored.png_with(&[(*b"eXIf", &exif)])).unwrap();
        assert_eq!((picture.width(), picture.hash()), (96, drawing().picture().hash()), "{orientation}");
    }
}

#[test]
fn a_picture_knows_its_hash_in_every_orientation() {
    for (width, height) in [(96, 64), (900, 400)] {
        let mut drawing = Drawing::new(7, width, height);
        let hashes = turned_hashes(&drawing.picture());
        for step in 0..8 {
            drawing = if step == 4 { drawing.mirror() } else { drawing.turn() };
            let hash = drawing.picture().hash();
            assert!(hashes.iter().any(|turned| turned.distance(&hash) <= 8), "{width}, {step}");
        }
    }
}

#[test]
fn the_headers_tell_which_files_are_held_in_memory() {
    for name in ["progressive.jpg", "interlaced-16.png", "lossy.webp"] {
        assert_eq!(held_pixels(&sample(name)), 96 * 64, "{name}");
    }
    for file in [sample("baseline.jpg"), drawing().png(), b"words".to_vec()] {
        assert_eq!(held_pixels(&file), 0);
    }
}

#[test]
fn a_file_that_ends_early_is_refused() {
    for case in cases("files") {
        let file = sample(case["name"].as_str().unwrap());
        for length in (12..file.len() - 4).step_by(53) {
            assert!(
                matches!(Picture::decode(&file[..length]), Err(Error::Damaged { .. })),
                "{case}, {length}"
            );
        }
    }
}

#[test]
fn a_file_with_a_hole_is_refused() {
    for name in ["baseline.jpg", "palette.png"] {
        let mut file = sample(name);
        file.drain(file.len() - 300..file.len() - 20);
        assert!(matches!(Picture::decode(&file), Err(Error::Damaged { .. })), "{name}");
    }
}

#[test]
fn announced_sizes_are_checked_before_decoding() {
    let patched = |name: &str, before: &[u8], size: &[u8]| {
        let mut file = sample(name);
        let at = position_of(&file, before) + before.len();
        file[at..at + size.len()].copy_from_slice(size);
        Picture::decode(&file).unwrap_err()
    };
    let huge = Error::TooLarge { width: 16_128, height: 16_128 };
    assert_eq!(patched("baseline.jpg", b"\xff\xc0\0\x11\x08", &[63, 0, 63, 0]), huge);
    assert_eq!(patched("palette.png", b"IHDR", &[0, 0, 63, 0, 0, 0, 63, 0]), huge);
    assert_eq!(patched("lossy.webp", b"VP8X\x0a\0\0\0", &[8, 0, 0, 0, 255, 62, 0, 255, 62, 0]), huge);
    assert!(huge.to_string().contains("16128 × 16128 pixels, and the limit is 120 million"));

    // These are within the limit, or hide behind a small size.
    let missing = |format| Error::Damaged { format, reason: "a part of it is missing".into() };
    assert_eq!(patched("progressive.jpg", b"\xff\xc2\0\x11\x08", &[40, 0, 40, 0]), missing(Format::Jpeg));
    assert_eq!(patched("animated.webp", b"\x9d\x01\x2a", &[0, 63, 0, 63]), missing(Format::WebP));
}

#[test]
fn other_formats_are_named() {
    let starts: [(&[u8], &str); 5] = [
        (b"\0\0\0\x1cftypmif1\0\0\0\0mif1avifmiaf", "AVIF"),
        (b"\0\0\0\x18ftypheic\0\0\0\0mif1heic", "HEIC"),
        (b"II*\0\x08\0\0\0", "TIFF"),
        (b"GIF89a\x01\0\x01\0", "GIF"),
        (b"\xff\x0a\xfa\x1f", "JPEG XL"),
    ];
    for (start, name) in starts {
        let message = format!("{name} pictures can't be read; use a JPEG, PNG or WebP version of it");
        assert_eq!(Picture::decode(start).unwrap_err().to_string(), message);
    }
    assert_eq!(Picture::decode(b"%PDF-1.7").unwrap_err(), Error::NotAPicture);
    assert_eq!(Picture::decode(b"").unwrap_err(), Error::NotAPicture);
}
