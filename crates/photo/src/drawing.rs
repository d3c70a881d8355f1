//! Pictures that resemble photos, for tests. `packages/page/test/drawing.js` draws the same pixels.

use std::array;

use crate::{Area, Picture, plane::Plane};

/// EXIF data with nothing but a latitude of 48 degrees.
const POSITION: &[u8] = b"MM\0*\0\0\0\x08\
    \0\x01\x88\x25\0\x04\0\0\0\x01\0\0\0\x1a\0\0\0\0\
    \0\x01\0\x02\0\x05\0\0\0\x03\0\0\0\x2c\0\0\0\0\
    \0\0\0\x30\0\0\0\x01\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x01";

/// A scene of discs and textures.
#[derive(Clone)]
pub struct Drawing(Plane<[u8; 3]>);

impl Drawing {
    /// Draws a scene. It depends only on the seed and the shape, so two sizes are renditions of one photo.
    pub fn new(seed: u32, width: u32, height: u32) -> Self {
        let tall = f64::from(height) / f64::from(width);
        let discs: [[f64; 6]; 12] =
            array::from_fn(|disc| array::from_fn(|n| random(seed, disc as u32, n as u32)));
        Self(Plane::from_fn(width as usize, height as usize, |x, y| {
            let (x, y) = ((x as f64 + 0.5) / f64::from(width), (y as f64 + 0.5) / f64::from(width));
            let mut colour = [110.0, 125.0, 140.0];
            for [across, down, size, tint @ ..] in discs {
                let radius = 0.04 + 0.14 * size;
                let squared = (x - across) * (x - across) + (y - down * tall) * (y - down * tall);
                let cover = ((radius * radius - squared) / radius * 100.0).min(0.8);
                if cover > 0.0 {
                    colour = array::from_fn(|n| colour[n] + cover * (40.0 + 170.0 * tint[n] - colour[n]));
                }
            }
            let texture = [(5.0, 70.0), (13.0, 50.0), (31.0, 36.0), (73.0, 24.0)].iter().fold(
                0.0,
                |sum, (cells, depth)| {
                    sum + depth
                        * (noise(seed.wrapping_mul(101).wrapping_add(*cells as u32), x * cells, y * cells)
                            - 0.5)
                },
            );
            colour.map(|level| (level + texture) as u8)
        }))
    }

    /// Keeps a part.
    #[must_use]
    pub fn crop(self, area: Area) -> Self {
        let [left, top, right, bottom] = self.bounds(area);
        Self(Plane::from_fn(right - left, bottom - top, |x, y| self.0.at(left + x, top + y)))
    }

    /// Swaps left and right.
    #[must_use]
    pub fn mirror(self) -> Self {
        Self(self.0.upright(2))
    }

    /// Turns by a quarter, clockwise.
    #[must_use]
    pub fn turn(self) -> Self {
        Self(self.0.upright(6))
    }

    /// Fills a part with one colour.
    #[must_use]
    pub fn paint(self, area: Area, colour: [u8; 3]) -> Self {
        self.fill(area, |_, _| colour)
    }

    /// Fills a part with another drawing, which is stretched to fit.
    #[must_use]
    pub fn paste(self, area: Area, other: &Self) -> Self {
        let Plane { width, height, .. } = other.0;
        self.fill(area, |x, y| other.0.at((x * width as f64) as usize, (y * height as f64) as usize))
    }

    fn fill(mut self, area: Area, colour: impl Fn(f64, f64) -> [u8; 3]) -> Self {
        let [left, top, right, bottom] = self.bounds(area);
        let fraction = |at: usize, from: usize, to: usize| ((at - from) as f64 + 0.5) / (to - from) as f64;
        for y in top..bottom {
            for x in left..right {
                self.0.values[y * self.0.width + x] =
                    colour(fraction(x, left, right), fraction(y, top, bottom));
            }
        }
        self
    }

    fn bounds(&self, area: Area) -> [usize; 4] {
        let (width, height) = (self.0.width as f64, self.0.height as f64);
        [area.left * width, area.top * height, area.right * width, area.bottom * height]
            .map(|at| at.round() as usize)
    }

    /// Returns the pixels, with four bytes for each.
    pub fn rgba(&self) -> Vec<u8> {
        self.0.map(|[red, green, blue]| [red, green, blue, 255]).values.into_flattened()
    }

    /// Returns what decoding [`png`](Self::png) would.
    #[expect(clippy::expect_used, reason = "only tests draw")]
    pub fn picture(&self) -> Picture {
        Picture::from_rgba(self.0.width as u32, self.0.height as u32, &self.rgba())
            .expect("a drawing has pixels")
    }

    /// Returns an uncompressed PNG file.
    pub fn png(&self) -> Vec<u8> {
        self.png_with(&[])
    }

    /// Returns a PNG file with a GPS position.
    pub fn png_with_position(&self) -> Vec<u8> {
        self.png_with(&[(*b"eXIf", POSITION)])
    }

    /// Returns a PNG file with further chunks.
    pub fn png_with(&self, chunks: &[([u8; 4], &[u8])]) -> Vec<u8> {
        let (width, height) = (self.0.width as u32, self.0.height as u32);
        let header = [&width.to_be_bytes()[..], &height.to_be_bytes(), &[8, 2, 0, 0, 0]].concat();
        let rows: Vec<u8> =
            (0..self.0.height).flat_map(|y| [&[0], self.0.row(y).as_flattened()].concat()).collect();
        let data = stored(&rows);
        let mut file = b"\x89PNG\r\n\x1a\n".to_vec();
        for (name, body) in
            [&[(*b"IHDR", &header[..])], chunks, &[(*b"IDAT", &data[..]), (*b"IEND", &[])]].concat()
        {
            let named = [&name, body].concat();
            file.extend(
                [&(body.len() as u32).to_be_bytes(), &named[..], &crc(&named).to_be_bytes()].concat(),
            );
        }
        file
    }
}

/// Returns a number from 0 to 1.
fn random(seed: u32, x: u32, y: u32) -> f64 {
    let mut bits = seed.wrapping_mul(0x9e37_79b1) ^ x.wrapping_mul(0x85eb_ca6b) ^ y.wrapping_mul(0xc2b2_ae35);
    bits = (bits ^ bits >> 16).wrapping_mul(0x7feb_352d);
    bits = (bits ^ bits >> 15).wrapping_mul(0x846c_a68b);
    f64::from(bits >> 8) / 16_777_216.0
}

/// Interpolates between random numbers at whole coordinates.
fn noise(seed: u32, x: f64, y: f64) -> f64 {
    let (column, row) = (x as u32, y as u32);
    let between = |from: f64, to: f64, share: f64| from + (to - from) * share;
    let along =
        |row| between(random(seed, column, row), random(seed, column + 1, row), x - f64::from(column));
    between(along(row), along(row + 1), y - f64::from(row))
}

/// Returns a zlib stream without compression (RFC 1950 and 1951).
fn stored(data: &[u8]) -> Vec<u8> {
    let mut stream = vec![0x78, 0x01];
    for block in data.chunks(0xffff) {
        let length = block.len() as u16;
        stream.extend([&[0], &length.to_le_bytes()[..], &(!length).to_le_bytes(), block].concat());
    }
    stream.extend([1, 0, 0, 0xff, 0xff]);
    let (low, high) = data.iter().fold((1, 0), |(low, high), &byte| {
        let low = (low + u32::from(byte)) % 65521;
        (low, (high + low) % 65521)
    });
    stream.extend((high << 16 | low).to_be_bytes());
    stream
}

fn crc(data: &[u8]) -> u32 {
    let shift = |crc: u32, _| (crc >> 1) ^ ((crc & 1) * 0xedb8_8320);
    !data.iter().fold(u32::MAX, |crc, &byte| (0..8).fold(crc ^ u32::from(byte), shift))
}
