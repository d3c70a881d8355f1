//! Marking where an aligned copy differs, beyond one change of colour and sharpness for the whole picture.

use std::array;

use crate::{
    Area, Picture,
    alignment::{LeastSquares, Placement},
    plane::{Plane, dot},
};

/// The longer side of the signed picture while it is compared, in pixels.
const SIDE_PIXELS: f64 = 512.0;
/// The rim of the shared part that is not compared, in pixels. Blurring mixes it with what lies outside.
const RIM_PIXELS: usize = 4;
/// The side of the cells that marks are made of, in pixels.
const CELL_PIXELS: usize = 4;
/// A mark begins where the score reaches this, and extends as far as it reaches the second.
const MARKING_SCORE: f32 = 1.25;
const EXTENDING_SCORE: f32 = 0.8;
/// The mean change in levels from which a copy counts as recoloured.
const RECOLOURED_LEVELS: f32 = 4.0;
/// Apps round the corners of photos. This is the largest such corner, as a fraction of the longer side.
const CORNER: f64 = 0.05;
const MAX_MARKS: usize = 32;

type Colours = [Plane; 3];

pub(crate) struct Differences {
    /// For each pixel of the signed picture, the difference as a multiple of what compression explains.
    scores: Plane,
    pub is_recoloured: bool,
}

impl Differences {
    pub(crate) fn new(signed: &Picture, copy: &Picture, placement: Placement) -> Self {
        let sizes = placement.sizes(signed, copy, Area::WHOLE, SIDE_PIXELS);
        let (width, height) = sizes.signed;
        let signed = signed.colours(Area::WHOLE, width, height);
        let part = copy.colours(placement.part, sizes.part.0, sizes.part.1);
        let covered = part[0].covered(placement.to_part(), width, height, RIM_PIXELS);
        let moved = part.map(|channel| channel.warp(placement.to_part(), width, height));

        // Warping has blurred the copy a little already.
        let seen = moved.each_ref().map(|channel| channel.blur(1.1));
        let tone = Tone::fit(&signed.each_ref().map(|channel| channel.blur(1.2)), &seen, &covered);
        let (expected, resharpened) =
            sharpened_like(tone.apply(&signed).map(|channel| channel.blur(1.2)), &seen, &covered);

        // A change of colours is never fitted exactly, least of all where it burns highlights out.
        let is_recoloured = tone.change > RECOLOURED_LEVELS;
        let slack = if is_recoloured { 0.25 * tone.change } else { 0.0 };
        let brightest = moved[0].zip(&moved[1], f32::max).zip(&moved[2], f32::max).most_around(3);
        let slack = brightest.map(|level| if level > 235.0 { 3.0 * slack } else { slack });

        let scores = scores(&expected, &seen, &slack, resharpened);
        let scores = scores.zip(&covered, |score, is_covered| if is_covered { score.min(4.0) } else { 0.0 });
        Self { scores: scores.mean_around(3), is_recoloured }
    }

    /// Returns the rectangles around the differences, in the signed picture.
    pub(crate) fn marks(&self, shown: Area) -> Vec<Area> {
        let Plane { width, height, .. } = self.scores;
        let peaks = self.scores.most_around(CELL_PIXELS);
        let centre = |cell: usize, length: usize| (cell * CELL_PIXELS + CELL_PIXELS / 2).min(length - 1);
        let mut cells = Plane::from_fn(width.div_ceil(CELL_PIXELS), height.div_ceil(CELL_PIXELS), |x, y| {
            peaks.at(centre(x, width), centre(y, height))
        });
        let corner = CORNER * (shown.width() * width as f64).max(shown.height() * height as f64);
        let corner = corner + 2.0 * CELL_PIXELS as f64;
        let is_in_corner = |mark: Area| {
            (mark.right - shown.left).min(shown.right - mark.left) * (width as f64) < corner
                && (mark.bottom - shown.top).min(shown.bottom - mark.top) * (height as f64) < corner
        };

        let mut marks = Vec::new();
        for start in 0..cells.values.len() {
            if cells.values[start] >= MARKING_SCORE {
                let [left, top, right, bottom] =
                    take_patch(&mut cells, start).map(|cell| (cell * CELL_PIXELS) as f64);
                let (width, height) = (width as f64, height as f64);
                let mark = Area {
                    left: left / width,
                    top: top / height,
                    right: right / width,
                    bottom: bottom / height,
                };
                marks.push(mark.within(shown));
            }
        }
        marks.retain(|&mark| mark.size() > 0.0 && !is_in_corner(mark));
        marks.sort_by(|a, b| b.size().total_cmp(&a.size()));
        // The smallest marks become one, so that no difference goes unmarked.
        if marks.len() > MAX_MARKS {
            let rest = marks.split_off(MAX_MARKS - 1);
            marks.extend(rest.into_iter().reduce(Area::joined));
            marks.sort_by(|a, b| b.size().total_cmp(&a.size()));
        }
        marks
    }
}

/// Clears the high cells that are connected to one, and returns their left, upper, right and lower bounds.
fn take_patch(cells: &mut Plane, start: usize) -> [usize; 4] {
    let [mut left, mut top, mut right, mut bottom] = [usize::MAX, usize::MAX, 0, 0];
    let mut waiting = vec![(start % cells.width, start / cells.width)];
    while let Some((x, y)) = waiting.pop() {
        [left, top, right, bottom] = [left.min(x), top.min(y), right.max(x + 1), bottom.max(y + 1)];
        for y in y.saturating_sub(1)..(y + 2).min(cells.height) {
            for x in x.saturating_sub(1)..(x + 2).min(cells.width) {
                if cells.at(x, y) >= EXTENDING_SCORE {
                    cells.values[y * cells.width + x] = 0.0;
                    waiting.push((x, y));
                }
            }
        }
    }
    [left, top, right, bottom]
}

/// One change of colours for the whole picture: for each channel, a polynomial of all three.
struct Tone {
    factors: [[f32; 13]; 3],
    /// The mean change, in levels.
    change: f32,
}

impl Tone {
    fn fit(from: &Colours, to: &Colours, covered: &Plane<bool>) -> Self {
        let stride = if covered.values.len() > 40_000 { 6 } else { 3 };
        let grid = (0..covered.height)
            .step_by(stride)
            .flat_map(|y| (0..covered.width).step_by(stride).map(move |x| (x, y)));
        let colour = |planes: &Colours, x, y| planes.each_ref().map(|channel| channel.at(x, y));
        let samples: Vec<_> = grid
            .filter(|&(x, y)| covered.at(x, y))
            .map(|(x, y)| (colour(from, x, y), colour(to, x, y), terms(colour(from, x, y)).map(f64::from)))
            .collect();

        let mut tone = Self { factors: [[0.0; 13]; 3], change: 0.0 };
        for round in 0..4 {
            let mut fits: [LeastSquares<13>; 3] = array::from_fn(|_| LeastSquares::new());
            for &(from, to, terms) in &samples {
                // Edited parts lose their weight from round to round.
                let miss: f32 = (0..3).map(|n| (tone.channel(n, from) - to[n]).powi(2)).sum();
                let weight = 1.0 / (1.0 + miss / if round == 0 { 5000.0 } else { 50.0 });

                for (channel, fit) in fits.iter_mut().enumerate() {
                    let is_clipped = !(4.0..=248.0).contains(&to[channel]);
                    let weight = if is_clipped { weight / 100.0 } else { weight };
                    fit.add(terms, (to[channel] - from[channel]).into(), weight.into());
                }
            }
            tone.factors = fits.map(|fit| fit.solve().map(|factor| factor as f32));
        }
        let change = |from: [f32; 3]| (0..3).map(|n| (tone.channel(n, from) - from[n]).abs()).sum::<f32>();
        tone.change =
            samples.iter().map(|&(from, ..)| change(from)).sum::<f32>() / (3 * samples.len().max(1)) as f32;
        tone
    }

    #[inline]
    fn channel(&self, channel: usize, from: [f32; 3]) -> f32 {
        (from[channel] + dot(&terms(from), &self.factors[channel])).clamp(0.0, 255.0)
    }

    fn apply(&self, [red, green, blue]: &Colours) -> Colours {
        array::from_fn(|channel| {
            let mut toned = red.clone();
            for n in 0..toned.values.len() {
                toned.values[n] = self.channel(channel, [red.values[n], green.values[n], blue.values[n]]);
            }
            toned
        })
    }
}

#[inline]
fn terms([r, g, b]: [f32; 3]) -> [f32; 13] {
    const UNIT: f32 = 1.0 / 255.0;
    let [r, g, b] = [r * UNIT, g * UNIT, b * UNIT];
    [1.0, r, g, b, r * r, g * g, b * b, r * r * r, g * g * g, b * b * b, r * g, g * b, b * r]
}

fn grey([red, green, blue]: &Colours) -> Plane {
    red.zip(green, |red, green| 0.299 * red + 0.587 * green).zip(blue, |sum, blue| sum + 0.114 * blue)
}

/// Makes the whole of `expected` as sharp or as soft as `seen`. Also returns the change, as a share of the detail.
fn sharpened_like(expected: Colours, seen: &Colours, covered: &Plane<bool>) -> (Colours, f32) {
    let light = grey(&expected);
    let [fine, coarse] =
        [1.0, 2.5].map(|sigma| light.zip(&light.blur(sigma), |light, blurred| light - blurred));
    let error = grey(seen).zip(&light, |seen, expected| seen - expected);
    let mut fit = LeastSquares::new();
    for n in (0..error.values.len()).step_by(3) {
        if covered.values[n] && error.values[n].abs() < 30.0 {
            fit.add([fine.values[n].into(), coarse.values[n].into()], error.values[n].into(), 1.0);
        }
    }
    let [of_fine, of_coarse] = fit.solve().map(|factor| factor as f32);
    let change = fine.zip(&coarse, |fine, coarse| of_fine * fine + of_coarse * coarse);
    let share = (dot(&change.values, &change.values) / (dot(&coarse.values, &coarse.values) + 1.0)).sqrt();
    (expected.map(|channel| channel.zip(&change, |level, change| level + change)), share.min(1.0))
}

/// Divides the differences by what compression explains. That is more for colour than for light, and more at edges.
fn scores(expected: &Colours, seen: &Colours, slack: &Plane, resharpened: f32) -> Plane {
    let allowed = |plane: &Plane, base: f32, at_edges: f32| {
        let span =
            plane.most_around(1).zip(&plane.map(|level| -level).most_around(1), |most, least| most + least);
        span.zip(slack, |span, slack| base + slack + at_edges * span)
    };
    let light = grey(expected);
    let light_error = grey(seen).zip(&light, |seen, expected| seen - expected);
    let mut scores = light_error
        .zip(&allowed(&light, 4.0, 0.25 + 0.8 * resharpened), |error, allowed| error.abs() / allowed);
    for (expected, seen) in expected.iter().zip(seen) {
        let error =
            seen.zip(expected, |seen, expected| seen - expected).zip(&light_error, |all, light| all - light);
        let colour = error.zip(&allowed(expected, 12.0, 0.6), |error, allowed| error.abs() / allowed);
        scores = scores.zip(&colour, f32::max);
    }
    scores
}
