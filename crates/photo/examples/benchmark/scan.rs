//! The time for scanning a million rows, beside the time for looking at each row once.

use std::{array, hint::black_box, time::Instant};

use jurat_photo::{Drawing, Hash, Row, Rows, Search, Shape};

use crate::{Outcome, figure};

const ROWS: u64 = 1_000_000;

pub(crate) fn run() -> Outcome {
    let copy = Drawing::new(1, 1080, 720).picture();
    // The copy's own shape has the most guesses. Many shapes take the most time for preparing them.
    let own_shape = list(|_| copy.shape())?;
    let all_shapes =
        list(|index| Shape::new(400 + (index * 7919 % 2000) as u32, 1000).unwrap_or(copy.shape()))?;

    let start = Instant::now();
    let nearest = Rows::parse(&own_shape)?.iter().map(|row| row.hash().distance(&copy.hash())).min();
    black_box(nearest);
    figure("one distance for each of a million photos", start.elapsed().as_secs_f64(), "s");

    for (name, list) in [("the copy's shape", own_shape), ("all shapes", all_shapes)] {
        let start = Instant::now();
        let mut search = Search::new(&copy);
        search.scan(Rows::parse(&list)?);
        black_box(search.take_candidates());
        figure(&format!("scanning a million photos of {name}"), start.elapsed().as_secs_f64(), "s");
    }
    Ok(())
}

/// Returns rows with random hashes. The time for a row doesn't depend on which of its bits are set.
fn list(shape: impl Fn(u64) -> Shape) -> Outcome<Vec<u8>> {
    let mut state = 1_u64;
    let mut list = Vec::new();
    for index in 0..ROWS {
        let hash = Hash::from_bytes(array::from_fn(|_| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            state.to_be_bytes()[0]
        }));
        list.extend(Row::new(hash, shape(index), index).ok_or("too many rows")?.to_bytes());
    }
    Ok(list)
}
