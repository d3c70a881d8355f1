//! PDQ, the perceptual hash of <https://github.com/facebook/ThreatExchange/tree/main/pdq>, in whole numbers.

use std::{array, f64::consts::PI, fmt, str::FromStr, sync::LazyLock};

use data_encoding::HEXLOWER_PERMISSIVE;

use crate::{Error, plane::Plane};

/// A picture with a longer side than this is averaged to a square of this side.
const SIDE_PIXELS: usize = 512;
/// A picture with a shorter side than this has no bits set.
const LEAST_SIDE_PIXELS: usize = 5;
/// The number of samples along each axis.
pub(crate) const SAMPLES: usize = 64;
/// The number of frequencies along each axis.
pub(crate) const FREQUENCIES: usize = 16;
/// The factor of [`COSINES`].
pub(crate) const COSINE_SCALE: i64 = 1 << 20;

/// The cosine transform, without its constant term.
pub(crate) static COSINES: LazyLock<[[i64; SAMPLES]; FREQUENCIES]> = LazyLock::new(|| {
    let cosine = |k: usize, n: usize| (PI / 128.0 * ((k + 1) * (2 * n + 1)) as f64).cos();
    array::from_fn(|k| array::from_fn(|n| (cosine(k, n) * COSINE_SCALE as f64).round() as i64))
});

/// A picture's PDQ hash. Similar pictures have hashes that differ in few of the 256 bits.
///
/// Its text is PDQ's usual 64 hex digits. It reveals the outlines of the picture.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Hash([u8; 32]);

impl Hash {
    /// Takes the bytes in the order of the hex digits.
    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// Returns the bytes in the order of the hex digits.
    pub const fn to_bytes(self) -> [u8; 32] {
        self.0
    }

    /// Returns the number of bits that differ. Unrelated pictures differ in about 128.
    #[inline]
    pub fn distance(&self, other: &Self) -> u32 {
        let (own, other) = (self.words(), other.words());
        (0..8).map(|n| (own[n] ^ other[n]).count_ones()).sum()
    }

    /// Returns the bits in words, from the lowest up.
    #[inline]
    pub(crate) fn words(&self) -> [u32; 8] {
        let mut words = [0; 8];
        for n in 0..8 {
            words[n] = u32::from_be_bytes(self.0.as_chunks().0[7 - n]);
        }
        words
    }

    /// Returns true if half of the bits are set. Fewer are set if coefficients tie, as in a flat picture.
    pub(crate) fn is_balanced(&self) -> bool {
        self.distance(&Self([0; 32])) == 128
    }

    /// Sets the bits of the coefficients above the median.
    pub(crate) fn of_coefficients(coefficients: &[i64; 256]) -> Self {
        let median = *coefficients.clone().select_nth_unstable(127).1;
        let mut bytes = [0; 32];
        for (bit, &coefficient) in coefficients.iter().enumerate() {
            bytes[31 - bit / 8] |= u8::from(coefficient > median) << (bit % 8);
        }
        Self(bytes)
    }

    /// Returns the hash and the quality of a plane of the [`hashed_size`], in thousandths of a grey level.
    pub(crate) fn of_plane(plane: &Plane<u32>) -> (Self, u8) {
        if plane.width.min(plane.height) < LEAST_SIDE_PIXELS {
            return (Self([0; 32]), 0);
        }
        let (across, down) = (taps(plane.width), taps(plane.height));
        let samples = Plane::from_fn(SAMPLES, SAMPLES, |x, y| {
            let mut sum = 0;
            for &(row, row_weight) in &down[y] {
                for &(column, weight) in &across[x] {
                    sum += row_weight * weight * i64::from(plane.at(column, row));
                }
            }
            sum / (144 * 144)
        });
        let columns = Plane::from_fn(SAMPLES, FREQUENCIES, |x, k| {
            (0..SAMPLES).map(|y| COSINES[k][y] * samples.at(x, y)).sum::<i64>().div_euclid(COSINE_SCALE)
        });
        let coefficients = array::from_fn(|bit| {
            columns.row(bit / FREQUENCIES).iter().zip(&COSINES[bit % FREQUENCIES]).map(|(a, b)| a * b).sum()
        });
        (Self::of_coefficients(&coefficients), quality(&samples))
    }
}

/// Returns the size at which a picture is hashed. Like the reference, it leaves a small picture as it is.
pub(crate) fn hashed_size(width: usize, height: usize) -> (usize, usize) {
    if width.max(height) > SIDE_PIXELS { (SIDE_PIXELS, SIDE_PIXELS) } else { (width, height) }
}

/// PDQ blurs twice with a box, and keeps 64 pixels of an axis. Returns the pixels that reach each kept one, with
/// their weights in 144ths. A box has one to four pixels, so these are whole numbers.
fn taps(length: usize) -> Vec<Vec<(usize, i64)>> {
    let side = length.div_ceil(2 * SAMPLES);
    let boxed = |centre: usize| {
        let pixels = centre.saturating_sub((side - 1) / 2)..length.min(centre + side / 2 + 1);
        let weight = 12 / pixels.len() as u32;
        pixels.map(move |pixel| (pixel, i64::from(weight)))
    };
    let twice = |centre| {
        boxed(centre)
            .flat_map(move |(middle, outer)| boxed(middle).map(move |(pixel, inner)| (pixel, outer * inner)))
    };
    (0..SAMPLES).map(|sample| twice((2 * sample + 1) * length / (2 * SAMPLES)).collect()).collect()
}

/// Adds up the steps between neighbours, each in whole percent of the range from black to white.
fn quality(samples: &Plane<i64>) -> u8 {
    let mut steps = 0;
    for line in 0..SAMPLES {
        for n in 1..SAMPLES {
            steps += (samples.at(n, line) - samples.at(n - 1, line)).abs() / 2550;
            steps += (samples.at(line, n) - samples.at(line, n - 1)).abs() / 2550;
        }
    }
    (steps / 90).min(100) as u8
}

impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&HEXLOWER_PERMISSIVE.encode(&self.0))
    }
}

impl fmt::Debug for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Hash({self})")
    }
}

impl FromStr for Hash {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let bytes = HEXLOWER_PERMISSIVE.decode(text.as_bytes()).map_err(|_| Error::Hash)?;
        bytes.try_into().map(Self).map_err(|_| Error::Hash)
    }
}
