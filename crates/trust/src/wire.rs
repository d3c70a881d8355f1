//! Strict encoding and decoding: whatever can be decoded is encoded with the same bytes again.

use alloc::{string::String, vec::Vec};

use jurat_crypto::{FieldError, FieldReader, KeyError, VerifyingKey};

use crate::{ActionError, FederationId, OrderedTime, Score, ScoreError, TeamId, TextError};

/// An error decoding bytes.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// The bytes end within a field.
    #[error("the bytes end within the {0}")]
    Truncated(&'static str),
    /// There are trailing bytes.
    #[error("{0} bytes are left over at the end")]
    Trailing(usize),
    /// There are more bytes than any operation has.
    #[error("{length} bytes, the limit is {max}")]
    TooLong {
        /// Number of bytes.
        length: usize,
        /// Maximum number of bytes.
        max: usize,
    },
    /// This program doesn't know the version of the encoding.
    #[error("version {0} of the layout; this program knows version 1")]
    Version(u8),
    /// A number has no meaning in its field.
    #[error("{value} is not a valid {what}")]
    Value {
        /// The field.
        what: &'static str,
        /// The number.
        value: u64,
    },
    /// A list has too many items.
    #[error("{count} {what}, the limit is {max}")]
    TooMany {
        /// The kind of items.
        what: &'static str,
        /// Number of items.
        count: usize,
        /// Maximum number of items.
        max: usize,
    },
    /// A list that needs at least one item is empty.
    #[error("no {0} where at least one is needed")]
    None(&'static str),
    /// A list is not strictly ascending, so it has duplicates or more than one possible encoding.
    #[error("the {0} are not in strictly ascending order, or one of them is there twice")]
    Order(&'static str),
    /// The operation would be decoded as another one.
    #[error("the operation has no encoding: a time or a list in it is out of range")]
    NoEncoding,
    /// A threshold is zero, or above the number of keys.
    #[error("a threshold of {threshold} with {keys} keys; it is at least 1 and at most the number of keys")]
    Threshold {
        /// The threshold.
        threshold: u8,
        /// Number of keys.
        keys: usize,
    },
    /// A text is not UTF-8.
    #[error("the {0} is not UTF-8")]
    NotUtf8(&'static str),
    /// A text is invalid for its field.
    #[error(transparent)]
    Text(#[from] TextError),
    /// A score is above 10 000 basis points.
    #[error(transparent)]
    Score(#[from] ScoreError),
    /// A key is not one that Jurat accepts.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// A payload does not fit its action type.
    #[error(transparent)]
    Action(#[from] ActionError),
}

impl FieldError for DecodeError {
    fn truncated(field: &'static str) -> Self {
        Self::Truncated(field)
    }

    fn trailing(count: usize) -> Self {
        Self::Trailing(count)
    }
}

/// A reader with the errors of this crate.
pub(crate) type Reader<'a> = FieldReader<'a, DecodeError>;

/// Decoding of this crate's types.
pub(crate) trait Read<'a> {
    fn bool(&mut self, what: &'static str) -> Result<bool, DecodeError>;

    fn time(&mut self, what: &'static str) -> Result<OrderedTime, DecodeError>;

    fn score(&mut self, what: &'static str) -> Result<Score, DecodeError>;

    fn text(&mut self, length: usize, what: &'static str) -> Result<&'a str, DecodeError>;

    /// Reads a text that is preceded by its length in one byte.
    fn short(&mut self, what: &'static str) -> Result<&'a str, DecodeError>;

    fn federation(&mut self) -> Result<FederationId, DecodeError>;

    fn team(&mut self) -> Result<TeamId, DecodeError>;

    /// Reads a list that is preceded by its count in one byte, with at most `max` items.
    fn list<T>(
        &mut self,
        what: &'static str,
        max: usize,
        item: impl FnMut(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError>;
}

impl<'a> Read<'a> for Reader<'a> {
    fn bool(&mut self, what: &'static str) -> Result<bool, DecodeError> {
        match self.u8(what)? {
            0 => Ok(false),
            1 => Ok(true),
            value => Err(DecodeError::Value { what, value: value.into() }),
        }
    }

    fn time(&mut self, what: &'static str) -> Result<OrderedTime, DecodeError> {
        self.u64(what).map(OrderedTime)
    }

    fn score(&mut self, what: &'static str) -> Result<Score, DecodeError> {
        Ok(Score::new(self.u16(what)?)?)
    }

    fn text(&mut self, length: usize, what: &'static str) -> Result<&'a str, DecodeError> {
        core::str::from_utf8(self.bytes(length, what)?).map_err(|_| DecodeError::NotUtf8(what))
    }

    fn short(&mut self, what: &'static str) -> Result<&'a str, DecodeError> {
        let length = self.u8(what)?;
        self.text(length.into(), what)
    }

    fn federation(&mut self) -> Result<FederationId, DecodeError> {
        Ok(FederationId::new(self.short("federation id")?)?)
    }

    fn team(&mut self) -> Result<TeamId, DecodeError> {
        Ok(TeamId::new(self.short("team id")?)?)
    }

    fn list<T>(
        &mut self,
        what: &'static str,
        max: usize,
        mut item: impl FnMut(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError> {
        let count = usize::from(self.u8(what)?);
        if count > max {
            return Err(DecodeError::TooMany { what, count, max });
        }
        (0..count).map(|_| item(self)).collect()
    }
}

/// Checks that a list is strictly ascending, so that it has one encoding and no duplicates.
pub(crate) fn ascending<T: Ord>(items: &[T], what: &'static str) -> Result<(), DecodeError> {
    if items.windows(2).all(|pair| pair[0] < pair[1]) { Ok(()) } else { Err(DecodeError::Order(what)) }
}

/// Encoding of the crate's types.
pub(crate) trait Write {
    fn u8(&mut self, value: u8);
    fn bytes(&mut self, bytes: &[u8]);

    fn bool(&mut self, value: bool) {
        self.u8(value.into());
    }

    fn u16(&mut self, value: u16) {
        self.bytes(&value.to_be_bytes());
    }

    fn u32(&mut self, value: u32) {
        self.bytes(&value.to_be_bytes());
    }

    fn u64(&mut self, value: u64) {
        self.bytes(&value.to_be_bytes());
    }

    fn key(&mut self, key: &VerifyingKey) {
        self.bytes(key.as_bytes());
    }

    /// Writes a length in one byte. All lengths are limited to far less than it holds.
    fn count(&mut self, count: usize) {
        self.u8(u8::try_from(count).unwrap_or(u8::MAX));
    }

    fn short(&mut self, text: &str) {
        self.count(text.len());
        self.bytes(text.as_bytes());
    }

    fn list<T>(&mut self, items: &[T], mut item: impl FnMut(&mut Self, &T)) {
        self.count(items.len());
        for each in items {
            item(self, each);
        }
    }
}

impl Write for Vec<u8> {
    fn u8(&mut self, value: u8) {
        self.push(value);
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }
}

/// Formats bytes as lower-case hex, for errors that name a key.
pub(crate) fn hex(bytes: &[u8]) -> String {
    use core::fmt::Write as _;
    bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}
