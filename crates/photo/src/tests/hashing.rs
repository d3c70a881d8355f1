//! Hashes, rows and the limits of pictures.

use proptest::prelude::*;

use super::cases;
use crate::{Drawing, Error, Hash, Picture, Row, Rows, Shape};

#[test]
fn hashes_are_those_of_the_reference_implementation() {
    for case in cases("hashes") {
        let number = |field: &str| case[field].as_u64().unwrap() as u32;
        let picture = Drawing::new(number("seed"), number("width"), number("height")).picture();
        assert_eq!(picture.hash().to_string(), case["pdq"], "{case}");
        assert_eq!(u32::from(picture.quality()), number("quality"), "{case}");
    }
}

#[test]
fn transparent_parts_are_white() {
    let grey: Vec<u8> = Drawing::new(1, 90, 60).rgba().into_iter().step_by(4).collect();
    let picture = |pixel: fn(u8) -> [u8; 4]| {
        Picture::from_rgba(90, 60, &grey.iter().flat_map(|&level| pixel(level)).collect::<Vec<_>>()).unwrap()
    };
    assert_eq!(
        picture(|level| [0, 0, 0, 255 - level]).hash(),
        picture(|level| [level, level, level, 255]).hash()
    );
}

#[test]
fn sizes_are_checked() {
    assert_eq!(Picture::from_rgba(0, 5, &[]).unwrap_err(), Error::Pixels);
    assert_eq!(Picture::from_rgba(2, 2, &[0; 15]).unwrap_err(), Error::Pixels);
    for (width, height) in [(12_000, 10_001), (65_536, 1), (u32::MAX, u32::MAX)] {
        assert_eq!(Picture::from_rgba(width, height, &[]).unwrap_err(), Error::TooLarge { width, height });
    }
}

#[test]
fn a_row_has_the_documented_layout() {
    let hash: Hash = "F0".repeat(32).parse().unwrap();
    let shape = Shape::new(3000, 2000).unwrap();
    let bytes = Row::new(hash, shape, 0x0102_0304_0506).unwrap().to_bytes();
    assert_eq!(bytes[..], [&[0xf0; 32][..], &[0x99, 0x99, 1, 2, 3, 4, 5, 6]].concat());
    assert_eq!(Row::new(hash, shape, 1 << 48), None);
    assert_eq!(Rows::parse(&bytes[1..]).unwrap_err(), Error::List);
    assert_eq!("f0".repeat(31).parse::<Hash>(), Err(Error::Hash));
    assert!(shape.is_like(Shape::new(640, 427).unwrap()) && !shape.is_like(Shape::new(640, 480).unwrap()));
}

proptest! {
    #[test]
    fn any_bytes_are_a_row(bytes in any::<[u8; 40]>()) {
        let row = Row::from_bytes(&bytes);
        prop_assert_eq!(row.to_bytes(), bytes);
        prop_assert_eq!(row.hash().to_string().parse(), Ok(row.hash()));
    }
}
