//! Finding one picture inside another, by sliding a thumbnail of it over the other at many scales.

use crate::{
    Area, Picture,
    alignment::Placement,
    area::Map,
    plane::{Plane, dot, pixels},
};

/// The number of pixels in the thumbnail.
const THUMBNAIL_PIXELS: f64 = 300.0;
/// The factor from one size of the window to the next.
const SHRINK: f64 = 0.93;
/// The smallest window, as a fraction of the outer picture.
const LEAST_SIZE: f64 = 0.1;
/// The most windows that are returned for each of the two pictures.
const MAX_WINDOWS: usize = 2;

/// Returns the likeliest placements in which the copy's part is a crop of the signed picture, or the reverse.
pub(crate) fn placements(signed: &Picture, copy: &Picture, part: Area) -> Vec<Placement> {
    let in_signed = windows((copy, part), (signed, Area::WHOLE)).map(|window| Map::onto(window).inverse());
    let in_copy = windows((signed, Area::WHOLE), (copy, part)).map(Map::onto);
    in_signed.chain(in_copy).map(|map| Placement { map: map.then(Map::onto(part)), part }).collect()
}

/// Returns the windows of `outer` that look most like `inner`.
fn windows(inner: (&Picture, Area), outer: (&Picture, Area)) -> impl Iterator<Item = Area> {
    let shape = |(picture, area): (&Picture, Area)| picture.extent(area).0 / picture.extent(area).1;
    let side = |shape: f64| pixels((THUMBNAIL_PIXELS * shape).sqrt().clamp(4.0, 64.0));
    let thumbnail = outlines(&inner.0.grey(inner.1, side(shape(inner)), side(1.0 / shape(inner))));

    let wider = shape(inner) / shape(outer);
    let (mut width, mut height) = (wider.min(1.0), (1.0 / wider).min(1.0));
    let mut found = Vec::new();
    while width * height >= LEAST_SIZE {
        let size = (pixels(thumbnail.width as f64 / width), pixels(thumbnail.height as f64 / height));
        found.push(best_window(&thumbnail, &outlines(&outer.0.grey(outer.1, size.0, size.1))));
        width *= SHRINK;
        height *= SHRINK;
    }
    found.sort_by(|a, b| b.0.total_cmp(&a.0));
    found.into_iter().take(MAX_WINDOWS).map(|(_, window)| window)
}

fn outlines(grey: &Plane) -> Plane {
    grey.blur(0.6).zip(&grey.blur(2.0), |fine, coarse| fine - coarse)
}

/// Returns the best correlation, up to a factor that depends only on the thumbnail, and its window.
fn best_window(thumbnail: &Plane, outer: &Plane) -> (f32, Area) {
    let mut best = (f32::MIN, Area::WHOLE);
    for top in 0..=outer.height - thumbnail.height {
        for left in 0..=outer.width - thumbnail.width {
            let mut product = 0.0;
            let mut power = 1.0_f32;
            for y in 0..thumbnail.height {
                let under = &outer.row(top + y)[left..][..thumbnail.width];
                product += dot(under, thumbnail.row(y));
                power += dot(under, under);
            }
            if product / power.sqrt() > best.0 {
                let window = Area {
                    left: left as f64 / outer.width as f64,
                    top: top as f64 / outer.height as f64,
                    right: (left + thumbnail.width) as f64 / outer.width as f64,
                    bottom: (top + thumbnail.height) as f64 / outer.height as f64,
                };
                best = (product / power.sqrt(), window);
            }
        }
    }
    best
}
