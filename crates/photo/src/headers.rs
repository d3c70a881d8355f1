//! Walking through a file without decoding it, to learn its size and metadata and to see that it is complete.

use crate::{
    Error, Format, MAX_FILE_BYTES,
    metadata::{Exif, names_a_position},
    picture::check_size,
};

/// The properties that a picture file's headers declare.
pub(crate) struct Headers {
    pub format: Format,
    pub width: u32,
    pub height: u32,
    pub orientation: Option<u16>,
    pub has_position: bool,
    /// Number of passes through the pixels. With more than one, a decoder has to hold them all.
    passes: usize,
}

/// Returns the number of pixels that decoding a file would yield.
pub fn announced_pixels(file: &[u8]) -> Result<u64, Error> {
    Headers::read(file).map(|headers| headers.pixels())
}

/// Returns the number of pixels that decoding a file would hold in memory. That is 0 if it is read row by row, or refused.
pub fn held_pixels(file: &[u8]) -> u64 {
    let is_held = |headers: &Headers| headers.passes > 1 || headers.format == Format::WebP;
    Headers::read(file).ok().filter(is_held).map_or(0, |headers| headers.pixels())
}

impl Headers {
    pub(crate) fn read(file: &[u8]) -> Result<Self, Error> {
        let format = Format::of(file).ok_or(Error::NotAPicture)?;
        if !format.is_supported() {
            return Err(Error::Unsupported(format));
        }
        if file.len() as u64 > MAX_FILE_BYTES {
            return Err(Error::FileTooLarge);
        }
        let mut headers =
            Self { format, width: 0, height: 0, orientation: None, has_position: false, passes: 0 };
        // No file holds more pixels in a byte: JPEG needs a bit for each block, and PNG's compression ends at 1 : 1032.
        let (is_complete, pixels_per_byte) = match format {
            Format::Jpeg => (headers.walk_jpeg(file).is_some(), 8 * 64),
            Format::Png => (headers.walk_png(file).is_some(), 8 * 1032),
            _ => (headers.walk_webp(file).is_some(), u64::MAX),
        };
        if headers.pixels() > 0 {
            check_size(headers.width, headers.height)?;
        }
        if !is_complete || headers.pixels() == 0 || headers.pixels() / pixels_per_byte > file.len() as u64 {
            return Err(Error::Damaged { format, reason: "a part of it is missing".into() });
        }
        Ok(headers)
    }

    fn pixels(&self) -> u64 {
        u64::from(self.width) * u64::from(self.height)
    }

    /// The first size is the picture's. Returns `None` for a larger one after it, which would evade the limit.
    fn note_size(&mut self, width: u32, height: u32) -> Option<()> {
        if self.pixels() == 0 {
            (self.width, self.height) = (width, height);
        }
        (width <= self.width && height <= self.height).then_some(())
    }

    fn note_exif(&mut self, data: &[u8]) {
        let exif = Exif::new(data);
        self.orientation = self.orientation.or_else(|| exif.orientation());
        self.has_position |= exif.has_position();
    }

    /// ITU-T T.81, annex B.
    fn walk_jpeg(&mut self, file: &[u8]) -> Option<()> {
        let mut rest = file;
        loop {
            // This passes over compressed data, with its escaped bytes and restart markers.
            let is_marker = |pair: &[u8]| pair[0] == 0xff && !matches!(pair[1], 0 | 1 | 0xd0..=0xd8 | 0xff);
            rest = &rest[rest.windows(2).position(is_marker)? + 1..];
            let marker = rest[0];
            if marker == 0xd9 {
                return Some(());
            }
            let end = 1 + big_endian(rest.get(1..3)?) as usize;
            let body = rest.get(3..end)?;
            match marker {
                0xc0..=0xc3 | 0xc5..=0xc7 | 0xc9..=0xcb | 0xcd..=0xcf => {
                    self.note_size(big_endian(body.get(3..5)?), big_endian(body.get(1..3)?))?;
                }
                0xda => self.passes += 1,
                0xe1 if body.starts_with(b"Exif\0\0") => self.note_exif(body),
                0xe1 => self.has_position |= names_a_position(body),
                _ => {}
            }
            rest = &rest[end..];
        }
    }

    /// <https://www.w3.org/TR/png-3/#5Chunk-layout>
    fn walk_png(&mut self, file: &[u8]) -> Option<()> {
        let mut rest = file.get(8..)?;
        loop {
            let body = rest.get(8..)?.get(..big_endian(&rest[..4]) as usize)?;
            match &rest[4..8] {
                b"IHDR" => {
                    self.note_size(big_endian(body.get(..4)?), big_endian(body.get(4..8)?))?;
                    self.passes += if body.get(12) == Some(&1) { 7 } else { 1 };
                }
                b"eXIf" => self.note_exif(body),
                b"iTXt" | b"tEXt" => self.has_position |= names_a_position(body),
                b"IEND" => return Some(()),
                _ => {}
            }
            rest = rest.get(12 + body.len()..)?;
        }
    }

    /// RFC 9649, section 2.
    fn walk_webp(&mut self, file: &[u8]) -> Option<()> {
        let mut rest = file.get(8..)?.get(..little_endian(&file[4..8]) as usize)?.get(4..)?;
        while rest.len() >= 8 {
            let body = rest[8..].get(..little_endian(&rest[4..8]) as usize)?;
            let field = |from: usize, to: usize| body.get(from..to).map(little_endian);
            let mut length = body.len().next_multiple_of(2);
            match &rest[..4] {
                b"VP8X" => self.note_size(field(4, 7)? + 1, field(7, 10)? + 1)?,
                b"VP8 " => self.note_size(field(6, 8)? & 0x3fff, field(8, 10)? & 0x3fff)?,
                b"VP8L" => self.note_size((field(1, 5)? & 0x3fff) + 1, (field(1, 5)? >> 14 & 0x3fff) + 1)?,
                // A frame of an animation has chunks of its own, after 16 bytes.
                b"ANMF" => length = 16,
                b"EXIF" => self.note_exif(body),
                b"XMP " => self.has_position |= names_a_position(body),
                _ => {}
            }
            rest = rest.get(8 + length..).unwrap_or_default();
        }
        Some(())
    }
}

fn big_endian(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0, |number, &byte| number << 8 | u32::from(byte))
}

fn little_endian(bytes: &[u8]) -> u32 {
    bytes.iter().rev().fold(0, |number, &byte| number << 8 | u32::from(byte))
}
