//! The rows of a list of photos: a hash, a shape and the index of an entry.

use crate::{Error, Hash};

/// The ratio of a picture's width to its height, in 16 bits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Shape(u16);

impl Shape {
    /// Returns `None` if a side is 0.
    pub fn new(width: u32, height: u32) -> Option<Self> {
        (width > 0 && height > 0).then(|| Self::of(width, height))
    }

    pub(crate) fn of(width: u32, height: u32) -> Self {
        Self(((u64::from(width) << 16) / (u64::from(width) + u64::from(height))) as u16)
    }

    /// Returns true if the ratios are within 2 %, as those of a photo and an uncropped rendition are.
    pub fn is_like(self, other: Self) -> bool {
        (self.logarithm() - other.logarithm()).abs() <= 0.02
    }

    /// Returns the natural logarithm of the ratio, which lies between -12 and 12.
    pub(crate) fn logarithm(self) -> f64 {
        let width = f64::from(self.0) + 0.5;
        (width / (65536.0 - width)).ln()
    }
}

/// One photo in a list. Lists are not signed, so a row is only a hint until the entry's receipt confirms it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Row {
    index: u64,
    hash: Hash,
    shape: Shape,
}

impl Row {
    /// The length of a row.
    pub const BYTES: usize = 40;

    /// Returns `None` if the index needs more than 48 bits.
    pub fn new(hash: Hash, shape: Shape, index: u64) -> Option<Self> {
        (index < 1 << 48).then_some(Self { index, hash, shape })
    }

    /// Reads a row. Any 40 bytes are one.
    pub fn from_bytes(bytes: &[u8; 40]) -> Self {
        let [hash @ .., a, b, c, d, e, f, g, h] = *bytes;
        let index = u64::from_be_bytes([0, 0, c, d, e, f, g, h]);
        Self { index, hash: Hash::from_bytes(hash), shape: Shape(u16::from_be_bytes([a, b])) }
    }

    /// Returns the hash, the shape in two bytes and the index in six, both big-endian.
    pub fn to_bytes(self) -> [u8; 40] {
        let mut bytes = [0; 40];
        bytes[..32].copy_from_slice(&self.hash.to_bytes());
        bytes[32..].copy_from_slice(&(u64::from(self.shape.0) << 48 | self.index).to_be_bytes());
        bytes
    }

    /// Returns the photo's hash.
    pub const fn hash(self) -> Hash {
        self.hash
    }

    /// Returns the photo's shape.
    pub const fn shape(self) -> Shape {
        self.shape
    }

    /// Returns the index of the entry that attests the photo.
    pub const fn index(self) -> u64 {
        self.index
    }
}

/// A list of photos, or a page of one: rows end to end.
#[derive(Clone, Copy, Debug)]
pub struct Rows<'a>(&'a [[u8; Row::BYTES]]);

impl Rows<'_> {
    /// Checks that the bytes are whole rows.
    pub fn parse(bytes: &[u8]) -> Result<Rows<'_>, Error> {
        match bytes.as_chunks() {
            (rows, []) => Ok(Rows(rows)),
            _ => Err(Error::List),
        }
    }

    /// Returns the number of rows.
    pub const fn len(self) -> usize {
        self.0.len()
    }

    /// Returns true if there are no rows.
    pub const fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    /// Returns the rows in their order.
    pub fn iter(self) -> impl Iterator<Item = Row> {
        self.0.iter().map(Row::from_bytes)
    }
}
