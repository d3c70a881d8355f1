//! Laying a copy exactly over a signed picture, and measuring how well their fine detail agrees.

use std::array;

use crate::{
    Area, Picture,
    area::Map,
    plane::{Plane, pixels},
};

/// The correlation of fine detail from which a copy counts as showing the same picture.
const CONFIRMING_AGREEMENT: f64 = 0.6;
/// A fit that is worse than this at a coarse size is given up.
const HOPEFUL_AGREEMENT: f64 = 0.3;
/// The longer side of the shared part in pixels, and the rounds of fitting at that size.
const COARSE: [(f64, usize); 2] = [(32.0, 5), (64.0, 6)];
const FINE: [(f64, usize); 2] = [(128.0, 4), (256.0, 3)];
/// In fewer pixels than this, unrelated pictures can agree by chance.
const LEAST_SHARED_PIXELS: usize = 900;

/// How a copy lies on a signed picture.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Placement {
    /// Takes fractions of the signed picture to fractions of the whole copy.
    pub map: Map,
    /// The part of the copy that holds the photo.
    pub part: Area,
}

/// The sizes in pixels at which the signed picture and the copy's part have the same scale.
pub(crate) struct Sizes {
    pub signed: (usize, usize),
    pub part: (usize, usize),
}

impl Placement {
    /// Returns the part of the signed picture that the copy shows.
    pub(crate) fn shown(self) -> Area {
        self.map.inverse().bounds(self.part).within(Area::WHOLE)
    }

    /// Takes fractions of the signed picture to fractions of the copy's part.
    pub(crate) fn to_part(self) -> Map {
        self.map.then(Map::onto(self.part).inverse())
    }

    /// Returns the sizes at which `measured`, in the signed picture, is `side` pixels long. Neither is enlarged.
    pub(crate) fn sizes(self, signed: &Picture, copy: &Picture, measured: Area, side: f64) -> Sizes {
        let (width, height) = signed.extent(Area::WHOLE);
        let [a, b, _, d, e, _] = self.to_part().inverse().0;
        // `hypot` would make the binary depend on glibc 2.35. Numbers of pixels can't overflow when squared.
        let length = |across: f64, down: f64| (across * across + down * down).sqrt();
        let part = (length(a * width, d * height), length(b * width, e * height));
        let available = copy.extent(self.part);
        let wanted = side / (width * measured.width()).max(height * measured.height());
        let scale = wanted.min(1.0).min(available.0 / part.0).min(available.1 / part.1);
        let scaled = |(width, height): (f64, f64)| (pixels(width * scale), pixels(height * scale));
        Sizes { signed: scaled((width, height)), part: scaled(part) }
    }

    /// Returns false if the pictures share too little for a verdict. A fit that has run away does, too.
    fn is_plausible(self) -> bool {
        let of_signed = self.shown().size();
        let of_part = of_signed * self.to_part().determinant().abs();
        of_signed.min(of_part) >= 0.05 && of_signed.max(of_part) >= 0.5
    }
}

/// A fitted placement.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Alignment {
    pub placement: Placement,
    /// The correlation of fine detail.
    pub agreement: f64,
}

impl Alignment {
    /// Fits each start coarsely, and the best of them finely.
    pub(crate) fn best(signed: &Picture, copy: &Picture, starts: Vec<Placement>) -> Option<Self> {
        let coarse = starts.into_iter().filter_map(|start| Self::fit(signed, copy, start, COARSE));
        let best =
            coarse.reduce(|best, next| if next.agreement > best.agreement + 0.02 { next } else { best })?;
        if best.agreement < HOPEFUL_AGREEMENT {
            return Some(best);
        }
        Self::fit(signed, copy, best.placement, FINE)
    }

    pub(crate) fn is_confirmed(&self) -> bool {
        self.agreement >= CONFIRMING_AGREEMENT
    }

    fn fit(signed: &Picture, copy: &Picture, start: Placement, levels: [(f64, usize); 2]) -> Option<Self> {
        let mut fitted = Self { placement: start, agreement: 0.0 };
        for (side, rounds) in levels {
            let mut placement = Some(fitted.placement).filter(|placement| placement.is_plausible())?;
            let details = Details::new(signed, copy, placement, side);
            for _ in 0..rounds {
                placement.map = details.correction(placement).inverse().then(placement.map);
            }
            fitted = Self { placement, agreement: details.agreement(placement, LEAST_SHARED_PIXELS) };
        }
        fitted.placement.is_plausible().then_some(fitted)
    }

    /// Widens the part within `outer`, on each side where the photo goes on. A straight line in a photo can pass
    /// for its edge, and what lies beyond would then be reported as cut off.
    pub(crate) fn widened(self, signed: &Picture, copy: &Picture, outer: Area) -> Placement {
        let Placement { map, part } = self.placement;
        let mut widened = part;
        for strip in part.surroundings(outer.joined(part)) {
            let beyond = Placement { map, part: strip.within(map.bounds(Area::WHOLE)) };
            let shown = beyond.shown();
            let is_wide = beyond.part.size() > 0.0 && shown.width().min(shown.height()) > 0.015;
            if is_wide && Details::new(signed, copy, beyond, 256.0).agreement(beyond, 100) > HOPEFUL_AGREEMENT
            {
                widened = widened.joined(beyond.part);
            }
        }
        Placement { map, part: widened }
    }
}

/// The detail of both pictures at one scale.
struct Details {
    signed: Plane,
    part: Plane,
}

impl Details {
    fn new(signed: &Picture, copy: &Picture, placement: Placement, side: f64) -> Self {
        let sizes = placement.sizes(signed, copy, placement.shown(), side);
        Self {
            signed: detail(&signed.grey(Area::WHOLE, sizes.signed.0, sizes.signed.1)),
            part: detail(&copy.grey(placement.part, sizes.part.0, sizes.part.1)),
        }
    }

    /// Returns the copy's detail on the signed picture's pixels, and which of them it covers.
    fn overlay(&self, placement: Placement) -> (Plane, Plane<bool>) {
        let Plane { width, height, .. } = self.signed;
        let map = placement.to_part();
        (self.part.warp(map, width, height), self.part.covered(map, width, height, 2))
    }

    fn agreement(&self, placement: Placement, least_pixels: usize) -> f64 {
        let (moved, covered) = self.overlay(placement);
        let [mut product, mut moved_power, mut signed_power] = [0.0; 3];
        let mut count = 0;
        for n in (0..covered.values.len()).filter(|&n| covered.values[n]) {
            let (moved, signed) = (f64::from(moved.values[n]), f64::from(self.signed.values[n]));
            product += moved * signed;
            moved_power += moved * moved;
            signed_power += signed * signed;
            count += 1;
        }
        if count < least_pixels {
            return 0.0;
        }
        (product / (moved_power * signed_power + 1.0).sqrt()).max(0.0)
    }

    /// One step of Gauss and Newton: returns the small map of the signed picture that explains the differences best.
    fn correction(&self, placement: Placement) -> Map {
        let Plane { width, height, .. } = self.signed;
        let (moved, covered) = self.overlay(placement);
        let error = moved.zip(&self.signed, |moved, signed| moved - signed);
        let unrest = error.map(|error| error * error).blur(2.0);
        let mut fit = LeastSquares::new();
        // In a large picture, every other pixel says as much as all do.
        let stride = if width * height > 8000 { 2 } else { 1 };
        for y in (1..height.saturating_sub(1)).step_by(stride) {
            for x in (1..width.saturating_sub(1)).step_by(stride).filter(|&x| covered.at(x, y)) {
                let dx = f64::from(self.signed.at(x + 1, y) - self.signed.at(x - 1, y)) * width as f64 / 2.0;
                let dy = f64::from(self.signed.at(x, y + 1) - self.signed.at(x, y - 1)) * height as f64 / 2.0;
                let (u, v) = ((x as f64 + 0.5) / width as f64, (y as f64 + 0.5) / height as f64);
                // Edited parts must not pull at the fit.
                let weight = 1.0 / (1.0 + f64::from(unrest.at(x, y)) / 0.2);
                fit.add([dx * u, dx * v, dx, dy * u, dy * v, dy], error.at(x, y).into(), weight);
            }
        }
        let change = fit.solve();
        Map(array::from_fn(|n| Map::SAME.0[n] + change[n]))
    }
}

/// Keeps the fine detail, with the same strength everywhere, so that no single bright edge decides.
fn detail(grey: &Plane) -> Plane {
    let detail = grey.blur(0.8).zip(&grey.blur(3.0), |fine, coarse| fine - coarse);
    let power = detail.map(|detail| detail * detail).blur(4.0);
    detail.zip(&power, |detail, power| detail / (power + 4.0).sqrt())
}

/// Finds the factors of `N` terms whose sum comes nearest to given values.
pub(crate) struct LeastSquares<const N: usize> {
    products: [[f64; N]; N],
    targets: [f64; N],
}

impl<const N: usize> LeastSquares<N> {
    /// A little on the diagonal keeps the factors of terms that never vary at 0.
    pub(crate) fn new() -> Self {
        let products = array::from_fn(|row| array::from_fn(|column| if row == column { 1e-3 } else { 0.0 }));
        Self { products, targets: [0.0; N] }
    }

    pub(crate) fn add(&mut self, terms: [f64; N], value: f64, weight: f64) {
        for row in 0..N {
            self.targets[row] += weight * terms[row] * value;
            for column in 0..N {
                self.products[row][column] += weight * terms[row] * terms[column];
            }
        }
    }

    /// The matrix is positive definite, so the elimination needs no pivoting.
    pub(crate) fn solve(mut self) -> [f64; N] {
        for pivot in 0..N {
            let (products, target) = (self.products[pivot], self.targets[pivot]);
            for row in (0..N).filter(|&row| row != pivot) {
                let factor = self.products[row][pivot] / products[pivot];
                self.targets[row] -= factor * target;
                for (product, other) in self.products[row].iter_mut().zip(products) {
                    *product -= factor * other;
                }
            }
        }
        array::from_fn(|n| self.targets[n] / self.products[n][n])
    }
}
