//! One channel of a picture, and the filters that work on it.

use crate::area::{Area, Map};

/// Values in rows, from the top left.
#[derive(Clone)]
pub(crate) struct Plane<T = f32> {
    pub width: usize,
    pub height: usize,
    pub values: Vec<T>,
}

impl<T: Copy + Default> Plane<T> {
    pub(crate) fn from_fn(width: usize, height: usize, mut value: impl FnMut(usize, usize) -> T) -> Self {
        let mut values = vec![T::default(); width * height];
        for y in 0..height {
            let row = &mut values[y * width..][..width];
            for x in 0..width {
                row[x] = value(x, y);
            }
        }
        Self { width, height, values }
    }

    #[inline]
    pub(crate) fn at(&self, x: usize, y: usize) -> T {
        self.values[y * self.width + x]
    }

    #[inline]
    pub(crate) fn row(&self, y: usize) -> &[T] {
        &self.values[y * self.width..][..self.width]
    }

    pub(crate) fn map<U: Copy + Default>(&self, change: impl Fn(T) -> U) -> Plane<U> {
        self.zip(self, |value, _| change(value))
    }

    pub(crate) fn zip<U: Copy, V: Copy + Default>(
        &self,
        other: &Plane<U>,
        join: impl Fn(T, U) -> V,
    ) -> Plane<V> {
        let count = self.values.len();
        let mut values = vec![V::default(); count];
        let (joined, own, other) = (&mut values[..count], &self.values[..count], &other.values[..count]);
        for n in 0..count {
            joined[n] = join(own[n], other[n]);
        }
        Plane { width: self.width, height: self.height, values }
    }

    /// Turns the plane upright, given its EXIF orientation.
    pub(crate) fn upright(self, orientation: u16) -> Self {
        let (width, height) = (self.width, self.height);
        match orientation {
            2 => Self::from_fn(width, height, |x, y| self.at(width - 1 - x, y)),
            3 => Self::from_fn(width, height, |x, y| self.at(width - 1 - x, height - 1 - y)),
            4 => Self::from_fn(width, height, |x, y| self.at(x, height - 1 - y)),
            5 => Self::from_fn(height, width, |x, y| self.at(y, x)),
            6 => Self::from_fn(height, width, |x, y| self.at(y, height - 1 - x)),
            7 => Self::from_fn(height, width, |x, y| self.at(width - 1 - y, height - 1 - x)),
            8 => Self::from_fn(height, width, |x, y| self.at(width - 1 - y, x)),
            _ => self,
        }
    }
}

impl<T: Copy + Default + Into<f32>> Plane<T> {
    /// Brings a part of the plane to a new size, by averaging areas.
    pub(crate) fn resample(&self, area: Area, width: usize, height: usize) -> Plane {
        let columns = shares(area.left, area.right, self.width, width);
        let mut values = Vec::with_capacity(width * height);
        let mut line = vec![0.0; self.width];
        for (first, weights) in shares(area.top, area.bottom, self.height, height) {
            line.fill(0.0);
            for (y, weight) in (first..).zip(weights) {
                add_scaled(&mut line, self.row(y), weight);
            }
            for (first, weights) in &columns {
                values.push(dot(weights, &line[*first..]));
            }
        }
        Plane { width, height, values }
    }
}

/// Divides a span of an axis into `count` cells, and returns each one's first pixel and the weights of its pixels.
fn shares(from: f64, to: f64, pixels: usize, count: usize) -> Vec<(usize, Vec<f32>)> {
    let step = (to - from) * pixels as f64 / count as f64;
    let cell = |number: usize| {
        let start = from * pixels as f64 + number as f64 * step;
        let end = start + step;
        let first = (start as usize).min(pixels - 1);
        let last = (end.ceil() as usize).clamp(first + 1, pixels);
        let weight = |pixel: usize| ((end.min(pixel as f64 + 1.0) - start.max(pixel as f64)) / step) as f32;
        (first, (first..last).map(weight).collect())
    };
    (0..count).map(cell).collect()
}

/// Adds a multiple of `values` to the first of the `sums`.
#[inline]
pub(crate) fn add_scaled<T: Copy + Into<f32>>(sums: &mut [f32], values: &[T], weight: f32) {
    for n in 0..sums.len().min(values.len()) {
        sums[n] += weight * values[n].into();
    }
}

/// Adds up the products of two lists, as far as the shorter goes.
#[inline]
pub(crate) fn dot(first: &[f32], second: &[f32]) -> f32 {
    let mut sum = 0.0;
    for n in 0..first.len().min(second.len()) {
        sum += first[n] * second[n];
    }
    sum
}

impl Plane {
    /// Blurs with a Gaussian of `sigma` pixels.
    pub(crate) fn blur(&self, sigma: f32) -> Self {
        let radius = (2.5 * sigma).ceil();
        let bell = |tap: usize| (-0.5 * ((tap as f32 - radius) / sigma).powi(2)).exp();
        let weights: Vec<f32> = (0..=2 * radius as usize).map(bell).collect();
        let total: f32 = weights.iter().sum();
        self.filter(weights.len() / 2, 0.0, |sums, values, tap| {
            add_scaled(sums, values, weights[tap] / total);
        })
    }

    /// Returns the mean of the square around each pixel.
    pub(crate) fn mean_around(&self, radius: usize) -> Self {
        let weight = 1.0 / (2 * radius + 1) as f32;
        self.filter(radius, 0.0, |sums, values, _| add_scaled(sums, values, weight))
    }

    /// Returns the largest value in the square around each pixel.
    pub(crate) fn most_around(&self, radius: usize) -> Self {
        self.filter(radius, f32::MIN, |largest, values, _| {
            for n in 0..largest.len().min(values.len()) {
                largest[n] = if values[n] > largest[n] { values[n] } else { largest[n] };
            }
        })
    }

    /// Folds each pixel's neighbours into it, first along columns and then along rows. The edges are continued.
    fn filter(&self, radius: usize, start: f32, fold: impl Fn(&mut [f32], &[f32], usize)) -> Self {
        let mut values = vec![start; self.values.len()];
        let mut line = vec![start; self.width + 2 * radius];
        for (y, row) in values.chunks_exact_mut(self.width).enumerate() {
            line.fill(start);
            for tap in 0..=2 * radius {
                let neighbour = (y + tap).saturating_sub(radius).min(self.height - 1);
                fold(&mut line[radius..], self.row(neighbour), tap);
            }
            let (first, last) = (line[radius], line[radius + self.width - 1]);
            line[..radius].fill(first);
            line[radius + self.width..].fill(last);
            for tap in 0..=2 * radius {
                fold(row, &line[tap..], tap);
            }
        }
        Self { width: self.width, height: self.height, values }
    }

    /// Returns a new plane, whose fractions `map` takes to fractions of this one. The edges are continued.
    pub(crate) fn warp(&self, map: Map, width: usize, height: usize) -> Self {
        let map = self.pixel_map(map, width, height);
        let (right, bottom) = ((self.width - 1) as f64, (self.height - 1) as f64);
        Self::from_fn(width, height, |x, y| {
            let (x, y) = map.apply(f64::from(x as u32), f64::from(y as u32));
            let (column, across) = split(x, right);
            let (row, down) = split(y, bottom);
            let next = (column + 1).min(self.width - 1);
            let along = |row: &[f32]| row[column] + across * (row[next] - row[column]);
            let upper = along(self.row(row));
            upper + down * (along(self.row((row + 1).min(self.height - 1))) - upper)
        })
    }

    /// Tells which pixels of a [warp](Self::warp) are at least `margin` pixels from the edges of both planes.
    pub(crate) fn covered(&self, map: Map, width: usize, height: usize, margin: usize) -> Plane<bool> {
        let map = self.pixel_map(map, width, height);
        let margin = margin as f64 - 0.5;
        let is_inside = |at: f64, length: usize| at >= margin && at <= length as f64 - 1.0 - margin;
        Plane::from_fn(width, height, |x, y| {
            let (x, y) = (f64::from(x as u32), f64::from(y as u32));
            let (u, v) = map.apply(x, y);
            is_inside(x, width)
                && is_inside(y, height)
                && is_inside(u, self.width)
                && is_inside(v, self.height)
        })
    }

    fn pixel_map(&self, map: Map, width: usize, height: usize) -> Map {
        Map::to_pixels(width, height).inverse().then(map).then(Map::to_pixels(self.width, self.height))
    }
}

/// Brings a position between 0 and `last`, and splits it into a pixel and a fraction.
#[inline]
fn split(position: f64, last: f64) -> (usize, f32) {
    let fixed = ((if position > last { last } else { position }) * 4096.0) as u32;
    ((fixed >> 12) as usize, (fixed & 4095) as f32 / 4096.0)
}

/// Rounds a length to at least one pixel.
pub(crate) fn pixels(length: f64) -> usize {
    (length.round() as usize).max(1)
}
