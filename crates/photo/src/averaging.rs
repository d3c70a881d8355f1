//! Exact averages of areas, taken while a picture's rows arrive.

use crate::plane::Plane;

/// A value of a channel.
pub(crate) trait Level: Copy + Into<u32> {
    fn of_mean(mean: f64) -> Self;
}

/// A colour, which is rounded.
impl Level for u8 {
    fn of_mean(mean: f64) -> Self {
        (mean + 0.5) as Self
    }
}

/// A brightness in thousandths of a level, which is rounded down.
impl Level for u32 {
    fn of_mean(mean: f64) -> Self {
        mean as Self
    }
}

/// Brings one channel to a new size, and holds only one row of the old.
///
/// The sum of a new pixel is a whole number below 2^53. So the result doesn't depend on the order of the additions, and
/// JavaScript gets the same.
pub(crate) struct Averager<T> {
    source_width: usize,
    source_height: usize,
    /// A zero, and then the weighted sums of the columns, for the new row that is under way.
    columns: Vec<u64>,
    /// For each new pixel, the old one in which it ends, and the part of that which lies before the end. An old pixel is
    /// `plane.width` wide, and a new one `source_width`.
    ends: Vec<(usize, u64)>,
    /// The height that has arrived. An old row counts `plane.height`, and a new one `source_height`.
    position: usize,
    plane: Plane<T>,
}

impl<T: Level> Averager<T> {
    pub(crate) fn new(
        (source_width, source_height): (usize, usize),
        (width, height): (usize, usize),
    ) -> Self {
        let end = |pixel: usize| {
            let last = (pixel + 1) * source_width - 1;
            (last / width, (last % width + 1) as u64)
        };
        Self {
            source_width,
            source_height,
            columns: vec![0; source_width + 1],
            ends: (0..width).map(end).collect(),
            position: 0,
            plane: Plane { width, height, values: Vec::with_capacity(width * height) },
        }
    }

    pub(crate) fn add_row(&mut self, row: &[T]) {
        if (self.source_width, self.source_height) == (self.plane.width, self.plane.height) {
            self.plane.values.extend_from_slice(row);
            return;
        }
        let end = self.position + self.plane.height;
        while self.position < end {
            let boundary = (self.position / self.source_height + 1) * self.source_height;
            // Factors of 32 bits can be multiplied in vectors.
            let weight = u64::from((boundary.min(end) - self.position) as u32);
            for (sum, &value) in self.columns[1..].iter_mut().zip(row) {
                *sum += weight * u64::from(value.into());
            }
            self.position = boundary.min(end);
            if self.position == boundary {
                self.finish_row();
            }
        }
    }

    /// Averages along the row. A new pixel is the difference of two running sums, which needs no branch.
    fn finish_row(&mut self) {
        let mut running = 0;
        for column in &mut self.columns {
            running += *column;
            *column = running;
        }

        let (sums, width) = (&self.columns, self.plane.width as u64);
        let total = self.source_width as f64 * self.source_height as f64;
        let mut before = 0;
        self.plane.values.extend(self.ends.iter().map(|&(column, part)| {
            let until = (width - part) * sums[column] + part * sums[column + 1];
            let sum = until - std::mem::replace(&mut before, until);
            T::of_mean(sum.cast_signed() as f64 / total)
        }));
        self.columns.fill(0);
    }

    /// Returns `None` unless exactly the announced rows have arrived.
    pub(crate) fn finish(self) -> Option<Plane<T>> {
        (self.plane.values.len() == self.plane.width * self.plane.height).then_some(self.plane)
    }
}
