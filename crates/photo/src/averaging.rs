//! Exact averages of areas, taken while a picture's rows arrive.

use crate::plane::Plane;

/// Brings one channel to a new size, and holds only one row of the old.
///
/// All sums are whole numbers below 2^53. So the result doesn't depend on the order of the additions, and
/// JavaScript gets the same.
pub(crate) struct Averager<T> {
    source_height: usize,
    /// The weighted sums of the columns, for the new row that is under way.
    columns: Vec<f64>,
    /// The height that has arrived. An old row counts `plane.height`, and a new one `source_height`.
    position: usize,
    /// Turns a mean into a value of the plane.
    store: fn(f64) -> T,
    plane: Plane<T>,
}

impl<T> Averager<T> {
    pub(crate) fn new(source: (usize, usize), (width, height): (usize, usize), store: fn(f64) -> T) -> Self {
        let plane = Plane { width, height, values: Vec::with_capacity(width * height) };
        Self { source_height: source.1, columns: vec![0.0; source.0], position: 0, store, plane }
    }

    pub(crate) fn add_row(&mut self, row: &[T])
    where
        T: Copy + Into<f64>,
    {
        if (self.columns.len(), self.source_height) == (self.plane.width, self.plane.height) {
            self.plane.values.extend_from_slice(row);
            return;
        }
        let end = self.position + self.plane.height;
        while self.position < end {
            let boundary = (self.position / self.source_height + 1) * self.source_height;
            let weight = (boundary.min(end) - self.position) as f64;
            let sums = &mut self.columns[..row.len()];
            for x in 0..row.len() {
                sums[x] += weight * row[x].into();
            }
            self.position = boundary.min(end);
            if self.position == boundary {
                self.finish_row();
            }
        }
    }

    /// Averages along the row. An old pixel is `plane.width` wide, and a new one `columns.len()`.
    fn finish_row(&mut self) {
        let cell = self.columns.len() as f64;
        let total = cell * self.source_height as f64;
        let mut sum = 0.0;
        let mut room = cell;
        for &column in &self.columns {
            let mut rest = self.plane.width as f64;
            while rest >= room {
                self.plane.values.push((self.store)((sum + room * column) / total));
                rest -= room;
                sum = 0.0;
                room = cell;
            }
            sum += rest * column;
            room -= rest;
        }
        self.columns.fill(0.0);
    }

    /// Returns `None` unless exactly the announced rows have arrived.
    pub(crate) fn finish(self) -> Option<Plane<T>> {
        (self.plane.values.len() == self.plane.width * self.plane.height).then_some(self.plane)
    }
}
