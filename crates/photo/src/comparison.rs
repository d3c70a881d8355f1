//! The result of laying a copy over a signed picture.

use crate::{Area, Picture, alignment::Alignment, area::Map, marks::Differences};

/// Strips that are thinner than this fraction of a picture are not reported.
const LEAST_STRIP: f64 = 0.01;

/// One place in both pictures.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Region {
    /// The place in the signed picture.
    pub signed: Area,
    /// The place in the whole copy.
    pub copy: Area,
}

/// How a copy relates to a signed picture.
///
/// This is never proof that a copy is unchanged: small edits escape, and a second shot of a scene can be confirmed.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Comparison {
    /// The correlation of fine detail, from 0 to 1.
    pub agreement: f64,
    /// True if both show the same picture. Otherwise the following fields say nothing.
    pub confirmed: bool,
    /// True if the copy was mirrored from left to right, before it was turned.
    pub mirrored: bool,
    /// The number of clockwise quarter turns of the copy, from 0 to 3.
    pub quarter_turns: u8,
    /// True if the brightness or the colours differ throughout. Such a change is not marked.
    pub recoloured: bool,
    /// The part that both show.
    pub shared: Region,
    /// The places where they differ, the largest first. There are at most 32.
    pub marks: Vec<Region>,
    /// Up to four strips of the signed picture that the copy lacks.
    pub cut_off: Vec<Area>,
    /// Up to four strips of the copy that lie outside the signed picture.
    pub not_compared: Vec<Area>,
}

impl Comparison {
    pub(crate) fn new(signed: &Picture, copy: &Picture, frame: Area, alignment: Option<Alignment>) -> Self {
        let Some(alignment) = alignment.filter(Alignment::is_confirmed) else {
            return Self::unconfirmed(alignment.map_or(0.0, |alignment| alignment.agreement));
        };
        let placement = alignment.widened(signed, copy, frame);
        let region =
            |signed: Area| Region { signed, copy: placement.map.bounds(signed).within(placement.part) };
        let shared = region(placement.shown());
        let differences = Differences::new(signed, copy, placement);
        Self {
            agreement: alignment.agreement,
            confirmed: true,
            mirrored: placement.map.determinant() < 0.0,
            quarter_turns: quarter_turns(placement.map),
            recoloured: differences.is_recoloured,
            shared,
            marks: differences.marks(shared.signed).into_iter().map(region).collect(),
            cut_off: strips_around(shared.signed),
            not_compared: strips_around(shared.copy),
        }
    }

    fn unconfirmed(agreement: f64) -> Self {
        Self {
            agreement,
            confirmed: false,
            mirrored: false,
            quarter_turns: 0,
            recoloured: false,
            shared: Region { signed: Area::WHOLE, copy: Area::WHOLE },
            marks: Vec::new(),
            cut_off: Vec::new(),
            not_compared: Vec::new(),
        }
    }
}

/// Looks where the signed picture's downward direction points, which mirroring doesn't change.
fn quarter_turns(Map([_, rightward, _, _, downward, _]): Map) -> u8 {
    if downward.abs() >= rightward.abs() {
        if downward > 0.0 { 0 } else { 2 }
    } else if rightward < 0.0 {
        1
    } else {
        3
    }
}

fn strips_around(area: Area) -> Vec<Area> {
    let strips = area.surroundings(Area::WHOLE).into_iter();
    strips.filter(|strip| strip.width().min(strip.height()) >= LEAST_STRIP).collect()
}
