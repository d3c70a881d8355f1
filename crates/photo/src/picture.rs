//! A decoded picture: its hash, and its pixels at a size that suffices for comparing.

use std::{array, fmt, sync::Arc};

use crate::{
    Area, Error, Hash, Shape,
    averaging::Averager,
    hash::hashed_size,
    plane::{Plane, pixels},
};

/// The most pixels that a picture may have.
pub const MAX_PIXELS: u64 = 120_000_000;
/// The most bytes that a picture's file may have.
pub const MAX_FILE_BYTES: u64 = 256 << 20;
/// The longest side that a picture may have. It is JPEG's limit, and bounds the memory for one row.
pub(crate) const MAX_SIDE_PIXELS: u32 = 65_535;
/// The longest side that is kept. A photo in a screenshot fills only a part of it.
const KEPT_SIDE_PIXELS: usize = 2048;
/// Below this quality, noise decides the bits of a hash.
const LEAST_QUALITY: u8 = 5;

/// An upright picture, with white behind its transparent parts. Clones share their pixels.
#[derive(Clone)]
pub struct Picture {
    width: u32,
    height: u32,
    hash: Hash,
    quality: u8,
    pub(crate) has_position: bool,
    /// Red, green and blue.
    colours: Arc<[Plane<u8>; 3]>,
    /// Grey at the size of the colours, and at a quarter of their width and height.
    greys: Arc<[Plane<u8>; 2]>,
}

impl Picture {
    /// Takes upright pixels, in rows from the top left: red, green, blue, and opacity that is not premultiplied.
    pub fn from_rgba(width: u32, height: u32, rgba: &[u8]) -> Result<Self, Error> {
        check_size(width, height)?;
        if rgba.len() != 4 * width as usize * height as usize {
            return Err(Error::Pixels);
        }
        let mut reader = RowReader::new(width, height);
        reader.add_rows(rgba, 4);
        reader.finish(1).ok_or(Error::Pixels)
    }

    /// Returns the width in pixels, as the picture is shown.
    pub const fn width(&self) -> u32 {
        self.width
    }

    /// Returns the height in pixels, as the picture is shown.
    pub const fn height(&self) -> u32 {
        self.height
    }

    /// Returns the ratio of the width to the height.
    pub fn shape(&self) -> Shape {
        Shape::of(self.width, self.height)
    }

    /// Returns the PDQ hash.
    pub const fn hash(&self) -> Hash {
        self.hash
    }

    /// Returns PDQ's measure of detail, from 0 to 100. Most photos have 100.
    pub const fn quality(&self) -> u8 {
        self.quality
    }

    /// Returns true if the picture has too little detail to be found, or to search by.
    pub fn is_plain(&self) -> bool {
        self.quality < LEAST_QUALITY || !self.hash.is_balanced()
    }

    /// Returns true if the file's EXIF or XMP data has a GPS position.
    pub const fn has_position(&self) -> bool {
        self.has_position
    }

    /// Returns the width and height of an area, in the pixels that are kept.
    pub(crate) fn extent(&self, area: Area) -> (f64, f64) {
        (self.greys[0].width as f64 * area.width(), self.greys[0].height as f64 * area.height())
    }

    /// Returns an area in grey, at a new size.
    pub(crate) fn grey(&self, area: Area, width: usize, height: usize) -> Plane {
        let (own_width, own_height) = self.extent(area);
        let small_suffices = own_width >= 6.0 * width as f64 && own_height >= 6.0 * height as f64;
        self.greys[usize::from(small_suffices)].resample(area, width, height)
    }

    /// Returns an area in red, green and blue, at a new size.
    pub(crate) fn colours(&self, area: Area, width: usize, height: usize) -> [Plane; 3] {
        self.colours.each_ref().map(|channel| channel.resample(area, width, height))
    }
}

impl fmt::Debug for Picture {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Picture({} × {}, {})", self.width, self.height, self.hash)
    }
}

/// Returns the hashes that a picture has under each EXIF orientation, its own first. The others may be off by a few bits.
pub fn turned_hashes(picture: &Picture) -> Vec<Hash> {
    let (width, height) = hashed_size(picture.width as usize, picture.height as usize);
    let light = picture.grey(Area::WHOLE, width, height).map(|level| (1000.0 * level) as u32);
    let turned = (2..=8).map(|orientation| Hash::of_plane(&light.clone().upright(orientation)).0);
    [picture.hash].into_iter().chain(turned).collect()
}

pub(crate) fn check_size(width: u32, height: u32) -> Result<(), Error> {
    if width == 0 || height == 0 {
        return Err(Error::Pixels);
    }
    if width.max(height) > MAX_SIDE_PIXELS || u64::from(width) * u64::from(height) > MAX_PIXELS {
        return Err(Error::TooLarge { width, height });
    }
    Ok(())
}

/// Builds a picture from rows, so that a large one is never in memory as a whole.
pub(crate) struct RowReader {
    width: u32,
    height: u32,
    brightness: Averager<u32>,
    colours: [Averager<u8>; 3],
}

impl RowReader {
    /// The size must have passed [`check_size`].
    pub(crate) fn new(width: u32, height: u32) -> Self {
        let source = (width as usize, height as usize);
        let scale = (KEPT_SIDE_PIXELS as f64 / f64::from(width.max(height))).min(1.0);
        let kept = (pixels(f64::from(width) * scale), pixels(f64::from(height) * scale));
        let brightness = Averager::new(source, hashed_size(source.0, source.1));
        let colours = array::from_fn(|_| Averager::new(source, kept));
        Self { width, height, brightness, colours }
    }

    /// Takes whole rows. A pixel has 1 to 4 bytes: grey, grey with opacity, RGB or RGBA.
    pub(crate) fn add_rows(&mut self, rows: &[u8], pixel_bytes: usize) {
        match pixel_bytes {
            1 => self.add_pixels(rows, |[grey]| [grey; 3]),
            2 => self.add_pixels(rows, |[grey, opacity]| [on_white(grey, opacity); 3]),
            3 => self.add_pixels(rows, |colour| colour),
            _ => self.add_pixels(rows, |[red, green, blue, opacity]| {
                [on_white(red, opacity), on_white(green, opacity), on_white(blue, opacity)]
            }),
        }
    }

    fn add_pixels<const BYTES: usize>(&mut self, rows: &[u8], colour_of: impl Fn([u8; BYTES]) -> [u8; 3]) {
        let width = self.width as usize;
        let mut channels = [vec![0; width], vec![0; width], vec![0; width]];
        let mut light = vec![0; width];
        for row in rows.as_chunks().0.chunks_exact(width) {
            let [red, green, blue] = &mut channels;
            for (((&pixel, red), green), blue) in row.iter().zip(red).zip(green).zip(blue) {
                [*red, *green, *blue] = colour_of(pixel);
            }
            for (light, luma) in light.iter_mut().zip(lumas(&channels[0], &channels[1], &channels[2])) {
                *light = luma;
            }
            self.brightness.add_row(&light);
            for (averager, channel) in self.colours.iter_mut().zip(&channels) {
                averager.add_row(channel);
            }
        }
    }

    /// Applies an EXIF orientation. Returns `None` if rows are missing.
    pub(crate) fn finish(self, orientation: u16) -> Option<Picture> {
        let (hash, quality) = Hash::of_plane(&self.brightness.finish()?.upright(orientation));
        let [red, green, blue] = self.colours.map(Averager::finish);
        let colours = [red?, green?, blue?].map(|channel| channel.upright(orientation));

        let [red, green, blue] = &colours;
        let levels = lumas(&red.values, &green.values, &blue.values).map(|luma| ((luma + 500) / 1000) as u8);
        let grey = Plane { width: red.width, height: red.height, values: levels.collect() };
        let small = grey.resample(Area::WHOLE, grey.width.div_ceil(4), grey.height.div_ceil(4));
        let greys = [grey, small.map(|level| (level + 0.5) as u8)];

        let is_sideways = (5..=8).contains(&orientation);
        let (width, height) = if is_sideways { (self.height, self.width) } else { (self.width, self.height) };
        Some(Picture {
            width,
            height,
            hash,
            quality,
            has_position: false,
            colours: colours.into(),
            greys: greys.into(),
        })
    }
}

#[inline]
fn on_white(value: u8, opacity: u8) -> u8 {
    255 - ((u16::from(255 - value) * u16::from(opacity) + 127) / 255) as u8
}

/// Returns the brightness of each pixel, in thousandths of a level.
fn lumas(red: &[u8], green: &[u8], blue: &[u8]) -> impl Iterator<Item = u32> {
    let pixels = red.iter().zip(green).zip(blue);
    pixels
        .map(|((&red, &green), &blue)| 299 * u32::from(red) + 587 * u32::from(green) + 114 * u32::from(blue))
}
