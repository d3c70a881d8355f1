//! Finding the photo in a screenshot: rectangles with long straight edges, and detail inside.

use crate::{
    Area, Picture,
    area::Map,
    plane::{Plane, pixels},
};

/// The most rectangles that are tried.
const MAX_FRAMES: usize = 3;
/// The most lines in each direction that rectangles are built from.
const MAX_LINES: usize = 12;
/// The side of the cells in which detail is looked for, in pixels.
const CELL_PIXELS: usize = 4;
/// The share of a frame's surroundings that must have one level of grey to count as an app's background.
const MIN_BACKGROUND: f64 = 0.2;

/// A straight line across the picture, between two rows or columns.
struct Line {
    at: usize,
    /// The number of pixels with an edge, before each position along the line.
    edges_before: Vec<usize>,
}

impl Line {
    /// Returns the share of the line between two others that shows an edge.
    fn support(&self, from: &Self, to: &Self) -> f64 {
        (self.edges_before[to.at] - self.edges_before[from.at]) as f64 / (to.at - from.at) as f64
    }
}

/// Returns the most likely place of a picture inside another, as in a screenshot.
pub fn inner_picture(picture: &Picture) -> Option<Area> {
    let frame = *frames(picture, Area::WHOLE).first()?;

    // Ordinary photos have frames too, but no flat background around them.
    let (width, height) = picture.extent(Area::WHOLE);
    let grey = picture.grey(Area::WHOLE, pixels(width), pixels(height));
    let mut counts = [0_u32; 256];
    for y in 0..grey.height {
        let crosses_frame = (frame.top..frame.bottom).contains(&(y as f64 / height));
        for x in 0..grey.width {
            if !crosses_frame || !(frame.left..frame.right).contains(&(x as f64 / width)) {
                counts[usize::from((grey.at(x, y) + 0.5) as u8)] += 1;
            }
        }
    }
    let surroundings = width * height * (1.0 - frame.size());
    counts.iter().any(|&count| f64::from(count) >= MIN_BACKGROUND * surroundings).then_some(frame)
}

/// Returns the rectangles in `outer` that most likely hold a photo, best first.
pub(crate) fn frames(picture: &Picture, outer: Area) -> Vec<Area> {
    let (width, height) = picture.extent(outer);
    let (width, height) = (pixels(width), pixels(height));
    if width.min(height) < 16 * CELL_PIXELS {
        return Vec::new();
    }
    let grey = picture.grey(outer, width, height).map(|level| (level + 0.5) as u8);
    let busy = BusyCells::new(&grey);
    let across = lines(&grey);
    let down = lines(&grey.upright(5));

    let mut scored = Vec::new();
    for (top, bottom) in pairs(&across, height / 8) {
        for (left, right) in pairs(&down, width / 5) {
            let (w, h) = ((right.at - left.at) as f64, (bottom.at - top.at) as f64);
            let sides = [
                top.support(left, right),
                bottom.support(left, right),
                left.support(top, bottom),
                right.support(top, bottom),
            ];
            let is_whole = w * h > 0.97 * (width * height) as f64;
            if is_whole || !(0.35..3.0).contains(&(w / h)) || sides.iter().any(|&side| side < 0.25) {
                continue;
            }
            let detail = busy.share(left.at, top.at, right.at, bottom.at);
            let frame = Area {
                left: left.at as f64 / width as f64,
                top: top.at as f64 / height as f64,
                right: right.at as f64 / width as f64,
                bottom: bottom.at as f64 / height as f64,
            };
            scored.push((sides.iter().product::<f64>() * detail * detail * (w * h).sqrt(), frame));
        }
    }
    scored.sort_by(|a, b| b.0.total_cmp(&a.0));

    let mut frames: Vec<Area> = Vec::new();
    for (_, frame) in scored {
        let is_new = frames.iter().all(|&kept| frame.within(kept).size() < 0.95 * frame.joined(kept).size());
        if is_new && frames.len() < MAX_FRAMES {
            frames.push(frame);
        }
    }
    frames.into_iter().map(|frame| Map::onto(outer).bounds(frame)).collect()
}

fn pairs(lines: &[Line], least_gap: usize) -> impl Iterator<Item = (&Line, &Line)> {
    let all = lines.iter().flat_map(move |first| lines.iter().map(move |second| (first, second)));
    all.filter(move |(first, second)| second.at >= first.at + least_gap)
}

/// Returns the upper and lower border, and the horizontal lines with the longest runs of edges.
fn lines(grey: &Plane<u8>) -> Vec<Line> {
    let edges = edges(grey);
    let run = grey.width / 12;
    let strength = |y: usize| {
        let before = running_count(edges.row(y));
        (run..before.len()).filter(|&x| 5 * (before[x] - before[x - run]) > 4 * run).count()
    };
    let mut rows: Vec<(usize, usize)> = (1..grey.height).map(|y| (strength(y), y)).collect();
    rows.retain(|&(strength, _)| strength > run / 2);
    rows.sort_by_key(|&(strength, _)| std::cmp::Reverse(strength));

    let border = |at| Line { at, edges_before: (0..=grey.width).collect() };
    let mut lines = vec![border(0), border(grey.height)];
    for (_, at) in rows {
        if lines.len() < 2 + MAX_LINES && lines.iter().all(|line| line.at.abs_diff(at) > 3) {
            // Resizing spreads an edge over neighbouring rows.
            let has_edge = |x| (at - 1..=at + 1).any(|y| edges.at(x, y));
            lines.push(Line {
                at,
                edges_before: running_count(&(0..grey.width).map(has_edge).collect::<Vec<_>>()),
            });
        }
    }
    lines
}

/// Tells which pixels differ from the one above, by more than the pixels on one of the two sides do.
fn edges(grey: &Plane<u8>) -> Plane<bool> {
    let steps = Plane::from_fn(grey.width, grey.height, |x, y| {
        grey.at(x, y).abs_diff(grey.at(x, y.saturating_sub(1)))
    });
    let mut values = vec![false; steps.values.len()];
    for (y, edges) in values.chunks_exact_mut(grey.width).enumerate() {
        let row = |y: usize| &steps.row(y.clamp(1, grey.height - 1))[..grey.width];
        let (above, own, below) = (row(y.saturating_sub(2)), row(y), row(y + 2));
        for x in 0..grey.width {
            edges[x] = own[x] > above[x].min(below[x]).saturating_mul(2).max(3);
        }
    }
    Plane { width: grey.width, height: grey.height, values }
}

fn running_count(flags: &[bool]) -> Vec<usize> {
    let mut counts = vec![0; flags.len() + 1];
    for n in 0..flags.len() {
        counts[n + 1] = counts[n] + usize::from(flags[n]);
    }
    counts
}

/// The number of cells that are not flat, above and left of each corner. Paper is flat, and a photo rarely is.
struct BusyCells(Plane<usize>);

impl BusyCells {
    fn new(grey: &Plane<u8>) -> Self {
        let cells = grey.resample(Area::WHOLE, grey.width / CELL_PIXELS, grey.height / CELL_PIXELS);
        let busy = cells.zip(&cells.mean_around(1), |own, around| (own - around).abs() > 0.25);
        let mut counts = vec![0; cells.width + 1];
        let mut values = counts.clone();
        for y in 0..cells.height {
            for (count, more) in counts.iter_mut().zip(running_count(busy.row(y))) {
                *count += more;
            }
            values.extend(&counts);
        }
        Self(Plane { width: cells.width + 1, height: cells.height + 1, values })
    }

    fn share(&self, left: usize, top: usize, right: usize, bottom: usize) -> f64 {
        let [left, top, right, bottom] = [left, top, right, bottom].map(|pixel| pixel / CELL_PIXELS);
        let column = |x| self.0.at(x, bottom) - self.0.at(x, top);
        (column(right) - column(left)) as f64 / ((right - left) * (bottom - top)) as f64
    }
}
