//! Guessing where a copy lay in its original, and the hash that the original would then have.
//!
//! A guess puts a view of the copy into a window of the original, and continues the view's edges over the rest.
//! That and PDQ's transform are both linear and treat the axes apart, so a guess costs one small product of matrices.

use std::{array, collections::BTreeMap};

use crate::{
    Area, Hash, Picture,
    alignment::Placement,
    area::Map,
    frames::frames,
    hash::{COSINE_SCALE, COSINES, FREQUENCIES, SAMPLES},
    plane::{Plane, add_scaled},
};

/// The side of the square that a view is averaged to, in pixels.
const VIEW_PIXELS: usize = 64;
/// A window's side is the original's times e^(-SHRINK × n), for a whole number n of steps.
const SHRINK: f64 = 0.04;
/// The distance between windows, as a fraction of the original's side.
const STRIDE: f64 = 0.03;
/// The distance over which a continued edge fades, as a fraction of the original's side.
const FADE: f64 = 0.1;
/// A crop to another shape is tried for this many steps beyond a view's depth, if it keeps one side whole.
const RESHAPING_STEPS: u32 = 10;

// The most steps of both sides together, for views that are more or less likely to be cropped.
/// Down to 53 % of the area.
const DEEP: u32 = 16;
/// Down to 64 %.
const MEDIUM: u32 = 11;
/// Down to 89 %.
const SHALLOW: u32 = 3;

// Maps from the original's fractions to those of a copy.
const MIRRORED: Map = Map([-1.0, 0.0, 1.0, 0.0, 1.0, 0.0]);
const CLOCKWISE: Map = Map([0.0, -1.0, 1.0, 1.0, 0.0, 0.0]);
const UPSIDE_DOWN: Map = Map([-1.0, 0.0, 1.0, 0.0, -1.0, 1.0]);
const ANTICLOCKWISE: Map = Map([0.0, 1.0, 0.0, -1.0, 0.0, 1.0]);
const FLIPPED: Map = Map([1.0, 0.0, 0.0, 0.0, -1.0, 1.0]);

/// The part of an axis that a view relies on.
type Used = (f64, f64);
const ALL: Used = (0.0, 1.0);

/// For each pixel along one axis of a view, what it adds to each frequency of the original.
type Axis = [[f32; FREQUENCIES]; VIEW_PIXELS];

/// The hash that an original would have, if the copy lay in it in a certain way.
#[derive(Clone, Copy)]
pub(crate) struct Guess {
    pub hash: Hash,
    /// The part of the original that the copy shows.
    pub window: Area,
    /// The number of the view.
    pub view: usize,
}

/// The guesses for one copy, computed when a shape first needs them.
pub(crate) struct Guesser {
    views: Vec<View>,
    /// The windows along the horizontal axis, by their steps of shrinking. All views share them.
    columns: BTreeMap<u32, Vec<Span>>,
}

/// One way to look at the copy: a part of it, perhaps turned or mirrored.
struct View {
    part: Area,
    turn: Map,
    /// The rows that are not suspected of being a caption.
    used: Used,
    depth: u32,
    square: Plane,
    /// The copy's own hash, if the view is all of it. A guess is a few bits off, even if it is right.
    exact: Option<Hash>,
    /// The logarithm of the shape, after the turn.
    shape: f64,
    /// The windows along the vertical axis, already applied to the square.
    rows: BTreeMap<u32, Vec<Span>>,
    /// The hashes and windows, by the steps between the shapes of the view and the original.
    guesses: BTreeMap<i32, Vec<(Hash, Area)>>,
}

/// A window along one axis.
struct Span {
    from: f64,
    to: f64,
    axis: Axis,
}

impl Guesser {
    pub(crate) fn new(copy: &Picture, outer: Area) -> Self {
        let mut ways = vec![
            (outer, Map::SAME, ALL, DEEP),
            (outer, MIRRORED, ALL, MEDIUM),
            (outer, Map::SAME, (0.0, 0.8), SHALLOW),
            (outer, Map::SAME, (0.2, 0.8), SHALLOW),
        ];
        ways.extend([CLOCKWISE, UPSIDE_DOWN, ANTICLOCKWISE, FLIPPED].map(|turn| (outer, turn, ALL, SHALLOW)));
        for (rank, frame) in frames(copy, outer).into_iter().enumerate() {
            ways.push((frame, Map::SAME, ALL, if rank == 0 { MEDIUM } else { SHALLOW }));
            ways.push((frame, MIRRORED, ALL, 0));
        }
        let views =
            ways.into_iter().filter_map(|(part, turn, used, depth)| View::new(copy, part, turn, used, depth));
        Self { views: views.collect(), columns: BTreeMap::new() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.views.is_empty()
    }

    /// Returns the guesses for originals whose shape has this logarithm.
    pub(crate) fn guesses(&mut self, shape: f64) -> Vec<Guess> {
        let mut all = Vec::new();
        for (number, view) in self.views.iter_mut().enumerate() {
            let wider = ((view.shape - shape) / SHRINK).round() as i32;
            if wider.unsigned_abs() <= view.depth + RESHAPING_STEPS {
                let guesses = view.guesses(wider, &mut self.columns);
                all.extend(guesses.iter().map(|&(hash, window)| Guess { hash, window, view: number }));
            }
        }
        all
    }

    /// Returns how the copy lies on the original, if the guess is right.
    pub(crate) fn placement(&self, guess: &Guess) -> Placement {
        let view = &self.views[guess.view];
        let map = Map::onto(guess.window).inverse().then(view.turn).then(Map::onto(view.part));
        Placement { map, part: view.part }
    }
}

impl View {
    /// Returns `None` if the part is flat.
    fn new(copy: &Picture, part: Area, turn: Map, used: Used, depth: u32) -> Option<Self> {
        let square = copy.grey(part, VIEW_PIXELS, VIEW_PIXELS).warp(turn, VIEW_PIXELS, VIEW_PIXELS);
        let (width, height) = copy.extent(part);
        if width.min(height) < 8.0 || is_flat(&square) {
            return None;
        }
        let is_sideways = turn == CLOCKWISE || turn == ANTICLOCKWISE;
        let shape = if is_sideways { height / width } else { width / height }.ln();
        let exact = ((part, turn, used) == (Area::WHOLE, Map::SAME, ALL)).then(|| copy.hash());
        Some(Self {
            part,
            turn,
            used,
            depth,
            square,
            exact,
            shape,
            rows: BTreeMap::new(),
            guesses: BTreeMap::new(),
        })
    }

    /// Returns the guesses for originals that the view is wider than, by so many steps.
    fn guesses(&mut self, wider: i32, columns: &mut BTreeMap<u32, Vec<Span>>) -> &[(Hash, Area)] {
        self.guesses.entry(wider).or_insert_with(|| {
            let (across, down) = (wider.min(0).unsigned_abs(), wider.max(0).unsigned_abs());
            let deepest = self.depth.saturating_sub(across + down) / 2;
            let mut sizes: Vec<_> = (0..=deepest).map(|steps| (across + steps, down + steps)).collect();
            if wider != 0 {
                // The copy may have been stretched.
                sizes.push((0, 0));
            }
            let mut guesses = Vec::from_iter(self.exact.map(|hash| (hash, Area::WHOLE)));
            for (across, down) in sizes {
                let columns = columns.entry(across).or_insert_with(|| spans(across, ALL));
                let rows = self.rows.entry(down).or_insert_with(|| {
                    let applied = |span: Span| Span { axis: apply(&span.axis, &self.square), ..span };
                    spans(down, self.used).into_iter().map(applied).collect()
                });
                for row in &*rows {
                    guesses.extend(columns.iter().map(|column| {
                        let window =
                            Area { left: column.from, top: row.from, right: column.to, bottom: row.to };
                        (hash(&row.axis, &column.axis), window)
                    }));
                }
            }
            guesses.retain(|(hash, _)| hash.is_balanced());
            guesses
        })
    }
}

/// Returns true if nothing varies in both directions. PDQ sees nothing else, so stripes and gradients count as flat.
fn is_flat(square: &Plane) -> bool {
    let twist = |x, y| square.at(x, y) - square.at(x - 4, y) - square.at(x, y - 4) + square.at(x - 4, y - 4);
    let cells = (4..VIEW_PIXELS).flat_map(|y| (4..VIEW_PIXELS).map(move |x| (x, y)));
    cells.filter(|&(x, y)| twist(x, y).abs() > 3.0).count() < VIEW_PIXELS
}

/// Returns the windows of one length along an axis.
fn spans(steps: u32, used: Used) -> Vec<Span> {
    let length = (-SHRINK * f64::from(steps)).exp();
    let gaps = ((1.0 - length) / STRIDE - 0.15).ceil().max(0.0);
    let span = |number: usize| {
        let from = (1.0 - length) * number as f64 / gaps.max(1.0);
        Span { from, to: (from + length).min(1.0), axis: axis(from, length, used) }
    };
    (0..=gaps as usize).map(span).collect()
}

fn axis(from: f64, length: f64, used: Used) -> Axis {
    let first = (used.0 * VIEW_PIXELS as f64) as usize;
    let last = (used.1 * VIEW_PIXELS as f64) as usize - 1;
    let mut axis = [[0.0; FREQUENCIES]; VIEW_PIXELS];
    let mut faded = [0.0; FREQUENCIES];
    for sample in 0..SAMPLES {
        let cosines: [f32; FREQUENCIES] = array::from_fn(|k| COSINES[k][sample] as f32 / COSINE_SCALE as f32);
        // PDQ's blur moves its samples a little from the centres of their cells.
        let place = (sample as f64 + 5.5 / 8.0) / SAMPLES as f64;
        let pixel = (place - from) / length * VIEW_PIXELS as f64 - 0.5;
        let inside = pixel.clamp(first as f64, last as f64);
        let kept = (-(pixel - inside).abs() / VIEW_PIXELS as f64 * length / FADE).exp() as f32;
        let lower = (inside as usize).min(last - 1);
        let share = (inside - lower as f64) as f32;
        add_scaled(&mut axis[lower], &cosines, kept * (1.0 - share));
        add_scaled(&mut axis[lower + 1], &cosines, kept * share);
        add_scaled(&mut faded, &cosines, 1.0 - kept);
    }
    // Outside the copy, pixels fade to the mean of the line.
    for pixel in &mut axis[first..=last] {
        add_scaled(pixel, &faded, 1.0 / (last + 1 - first) as f32);
    }
    axis
}

/// Transforms each column of the square.
fn apply(axis: &Axis, square: &Plane) -> Axis {
    array::from_fn(|x| {
        let mut frequencies = [0.0; FREQUENCIES];
        for (y, weights) in axis.iter().enumerate() {
            add_scaled(&mut frequencies, weights, square.at(x, y));
        }
        frequencies
    })
}

fn hash(transformed: &Axis, across: &Axis) -> Hash {
    let mut coefficients = [0; 256];
    for k in 0..FREQUENCIES {
        let mut sums = [0.0; FREQUENCIES];
        for x in 0..VIEW_PIXELS {
            add_scaled(&mut sums, &across[x], transformed[x][k]);
        }
        for n in 0..FREQUENCIES {
            coefficients[k * FREQUENCIES + n] = (sums[n] * 65536.0) as i64;
        }
    }
    Hash::of_coefficients(&coefficients)
}
