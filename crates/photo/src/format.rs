//! Recognising a picture's format by its first bytes.

use std::fmt;

/// A format of picture files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Format {
    /// JPEG, which can be read.
    Jpeg,
    /// PNG, which can be read.
    Png,
    /// WebP, which can be read.
    WebP,
    /// AVIF.
    Avif,
    /// HEIC, and other kinds of HEIF.
    Heic,
    /// TIFF, which most raw formats of cameras also use.
    Tiff,
    /// GIF.
    Gif,
    /// JPEG XL.
    JpegXl,
}

impl Format {
    /// Recognises a format by the first 32 bytes of a file.
    pub fn of(first_bytes: &[u8]) -> Option<Self> {
        let has = |at: usize, text: &[u8]| first_bytes.get(at..at + text.len()) == Some(text);
        let has_brand =
            |brand: &[u8]| has(4, b"ftyp") && [8, 16, 20, 24, 28].iter().any(|&at| has(at, brand));
        let signs = [
            (Self::Jpeg, has(0, b"\xff\xd8\xff")),
            (Self::Png, has(0, b"\x89PNG\r\n\x1a\n")),
            (Self::WebP, has(0, b"RIFF") && has(8, b"WEBP")),
            (Self::Avif, has_brand(b"avif") || has_brand(b"avis")),
            (Self::Heic, has_brand(b"heic") || has_brand(b"heix") || has_brand(b"mif1")),
            (Self::Tiff, has(0, b"II*\0") || has(0, b"MM\0*")),
            (Self::Gif, has(0, b"GIF87a") || has(0, b"GIF89a")),
            (Self::JpegXl, has(0, b"\xff\x0a") || has(0, b"\0\0\0\x0cJXL ")),
        ];
        signs.into_iter().find_map(|(format, is_shown)| is_shown.then_some(format))
    }

    /// Returns true if the feature `decode` reads this format.
    pub const fn is_supported(self) -> bool {
        matches!(self, Self::Jpeg | Self::Png | Self::WebP)
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Jpeg => "JPEG",
            Self::Png => "PNG",
            Self::WebP => "WebP",
            Self::Avif => "AVIF",
            Self::Heic => "HEIC",
            Self::Tiff => "TIFF",
            Self::Gif => "GIF",
            Self::JpegXl => "JPEG XL",
        })
    }
}
