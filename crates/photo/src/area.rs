//! Rectangles in a picture, and affine maps between pictures.

/// A rectangle, in fractions of the width and height of an upright picture.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Area {
    /// The left edge, from 0 to 1.
    pub left: f64,
    /// The upper edge, from 0 to 1.
    pub top: f64,
    /// The right edge, from 0 to 1.
    pub right: f64,
    /// The lower edge, from 0 to 1.
    pub bottom: f64,
}

impl Area {
    /// The whole picture.
    pub const WHOLE: Self = Self { left: 0.0, top: 0.0, right: 1.0, bottom: 1.0 };

    /// Returns `None` if the rectangle is empty or reaches beyond the picture.
    pub fn new(left: f64, top: f64, right: f64, bottom: f64) -> Option<Self> {
        let is_span = |from: f64, to: f64| 0.0 <= from && from < to && to <= 1.0;
        (is_span(left, right) && is_span(top, bottom)).then_some(Self { left, top, right, bottom })
    }

    /// Returns the fraction of the picture that the rectangle covers.
    pub fn size(self) -> f64 {
        self.width() * self.height()
    }

    pub(crate) fn width(self) -> f64 {
        self.right - self.left
    }

    pub(crate) fn height(self) -> f64 {
        self.bottom - self.top
    }

    /// Returns the part that lies in `other`, which may be empty.
    pub(crate) fn within(self, other: Self) -> Self {
        let x = |x: f64| x.max(other.left).min(other.right);
        let y = |y: f64| y.max(other.top).min(other.bottom);
        Self { left: x(self.left), top: y(self.top), right: x(self.right), bottom: y(self.bottom) }
    }

    /// Returns the smallest rectangle that contains both.
    pub(crate) fn joined(self, other: Self) -> Self {
        Self {
            left: self.left.min(other.left),
            top: self.top.min(other.top),
            right: self.right.max(other.right),
            bottom: self.bottom.max(other.bottom),
        }
    }

    /// Returns the strips of `outer` above, below, left and right of this rectangle. They may be empty.
    pub(crate) fn surroundings(self, outer: Self) -> [Self; 4] {
        [
            Self { bottom: self.top, ..outer },
            Self { top: self.bottom, ..outer },
            Self { left: outer.left, right: self.left, ..self },
            Self { left: self.right, right: outer.right, ..self },
        ]
    }
}

/// An affine map. `Map([a, b, c, d, e, f])` takes (x, y) to (ax + by + c, dx + ey + f).
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Map(pub [f64; 6]);

impl Map {
    pub(crate) const SAME: Self = Self([1.0, 0.0, 0.0, 0.0, 1.0, 0.0]);

    /// Takes the whole picture to `area`.
    pub(crate) fn onto(area: Area) -> Self {
        Self([area.width(), 0.0, area.left, 0.0, area.height(), area.top])
    }

    /// Takes fractions to the numbers of pixels, which are whole at the pixels' centres.
    pub(crate) fn to_pixels(width: usize, height: usize) -> Self {
        Self([width as f64, 0.0, -0.5, 0.0, height as f64, -0.5])
    }

    #[inline]
    pub(crate) fn apply(self, x: f64, y: f64) -> (f64, f64) {
        let [a, b, c, d, e, f] = self.0;
        (a * x + b * y + c, d * x + e * y + f)
    }

    /// Applies this map first, and then `next`.
    pub(crate) fn then(self, next: Self) -> Self {
        let [a, b, c, d, e, f] = self.0;
        let [g, h, i, j, k, l] = next.0;
        Self([
            g * a + h * d,
            g * b + h * e,
            g * c + h * f + i,
            j * a + k * d,
            j * b + k * e,
            j * c + k * f + l,
        ])
    }

    /// Returns the factor by which areas grow. It is negative if the map mirrors.
    pub(crate) fn determinant(self) -> f64 {
        let [a, b, _, d, e, _] = self.0;
        a * e - b * d
    }

    pub(crate) fn inverse(self) -> Self {
        let [a, b, c, d, e, f] = self.0;
        Self([e, -b, b * f - c * e, -d, a, c * d - a * f].map(|value| value / self.determinant()))
    }

    /// Returns the smallest rectangle that contains the image of `area`.
    pub(crate) fn bounds(self, area: Area) -> Area {
        let corner = |x, y| {
            let (x, y) = self.apply(x, y);
            Area { left: x, top: y, right: x, bottom: y }
        };
        let upper = corner(area.left, area.top).joined(corner(area.right, area.top));
        upper.joined(corner(area.left, area.bottom)).joined(corner(area.right, area.bottom))
    }
}
