//! Finding a signed photo from a resized, cropped or edited copy.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! # Items by task
//!
//! | to | use |
//! |---|---|
//! | read a picture, and hash it | [`Picture`], [`Hash`](struct@Hash), [`Shape`] |
//! | write or read a list of photos | [`Row`], [`Rows`] |
//! | find the original of a copy | [`Search`], [`Candidates`] |
//! | mark where the two differ | [`Comparison`], [`Region`], [`Area`] |
//! | draw pictures for tests | [`Drawing`] |
// The first example needs the feature `decode`.
#![cfg(any(not(doctest), feature = "decode"))]
#![expect(
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    clippy::cast_sign_loss,
    clippy::many_single_char_names,
    reason = "positions pass between pixels and fractions everywhere, and no side has more than 16 bits"
)]
#![expect(
    clippy::needless_range_loop,
    reason = "zipped iterators are not inlined in development builds, and loops over pixels become ten times slower"
)]

mod alignment;
mod area;
mod averaging;
mod comparison;
#[cfg(feature = "decode")]
mod decoding;
mod drawing;
mod error;
mod format;
mod frames;
mod guesses;
mod hash;
#[cfg(feature = "decode")]
mod headers;
mod hits;
mod locating;
mod marks;
#[cfg(feature = "decode")]
mod metadata;
mod picture;
mod plane;
mod rendition;
mod row;
mod search;
mod sieve;
#[cfg(test)]
mod tests;

pub use area::Area;
pub use comparison::{Comparison, Region};
pub use drawing::Drawing;
pub use error::Error;
pub use format::Format;
pub use frames::inner_picture;
pub use hash::Hash;
#[cfg(feature = "decode")]
pub use headers::{announced_pixels, held_pixels};
pub use hits::{Candidate, Candidates, RELATED_DISTANCE};
pub use picture::turned_hashes;
pub use picture::{MAX_FILE_BYTES, MAX_PIXELS, Picture};
pub use row::{Row, Rows, Shape};
pub use search::{CLOSE_DISTANCE, MAX_DISTANCE, Search};
