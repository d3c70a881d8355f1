//! The reasons for refusing a picture, a hash or a list.

use crate::{Format, MAX_FILE_BYTES, MAX_PIXELS, picture::MAX_SIDE_PIXELS};

/// The reason for a refusal. The message doesn't name the file.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The file begins like no known picture.
    #[error("this is not a JPEG, PNG or WebP picture")]
    NotAPicture,
    /// The file is a picture in a format that has no decoder here.
    #[error("{0} pictures can't be read; use a JPEG, PNG or WebP version of it")]
    Unsupported(Format),
    /// The picture has too many pixels.
    #[error(
        "the picture has {width} × {height} pixels, and the limit is {} million, with {MAX_SIDE_PIXELS} a side; \
         use a smaller version of it",
        MAX_PIXELS / 1_000_000
    )]
    TooLarge {
        /// The width in pixels.
        width: u32,
        /// The height in pixels.
        height: u32,
    },
    /// The file has more than [`MAX_FILE_BYTES`].
    #[error("the picture's file is larger than {} MiB; use a smaller version of it", MAX_FILE_BYTES >> 20)]
    FileTooLarge,
    /// The file is incomplete or damaged, or uses a rare variant of its format.
    #[error("this {format} file is damaged or of a rare kind ({reason}); get it again, or save it anew")]
    Damaged {
        /// The format that the file begins with.
        format: Format,
        /// The damage that was found.
        reason: String,
    },
    /// The pixels are missing, or don't fit the width and height.
    #[error("a picture has at least one pixel, and four bytes for each")]
    Pixels,
    /// The text is not a hash.
    #[error("a PDQ hash has 64 hex digits")]
    Hash,
    /// The bytes are not a list of rows.
    #[error("a list of photos has 40 bytes for each, and this one ends within a photo")]
    List,
}
