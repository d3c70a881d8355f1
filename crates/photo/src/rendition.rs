//! Telling whether a rendition shows the same picture as its original.

use crate::{
    Area, Picture, Search,
    alignment::{Alignment, Placement},
    area::Map,
};

/// Below this quality or this side in pixels, a picture may lack the detail that confirms it.
const DETAILED_QUALITY: u8 = 50;
const DETAILED_SIDE_PIXELS: u32 = 64;

impl Picture {
    /// Returns true if `rendition` shows this picture, at any size, or a crop of at least a tenth of it.
    ///
    /// This catches a mix-up of files. It doesn't notice edits, or a second shot of the same scene.
    pub fn has_rendition(&self, rendition: &Self) -> bool {
        let is_confirmed = |alignment: Option<Alignment>| alignment.is_some_and(|found| found.is_confirmed());
        let resized = Placement { map: Map::SAME, part: Area::WHOLE };
        is_confirmed(Alignment::best(self, rendition, vec![resized]))
            || (rendition.lacks_detail() && self.has_colours_of(rendition))
            || is_confirmed(Search::new(rendition).align(self))
    }

    fn lacks_detail(&self) -> bool {
        self.quality() < DETAILED_QUALITY || self.width().min(self.height()) < DETAILED_SIDE_PIXELS
    }

    /// Compares thumbnails of the rendition and of this picture, whole or cropped around its centre.
    fn has_colours_of(&self, rendition: &Self) -> bool {
        let side = (rendition.width().min(rendition.height()) as usize / 4).clamp(1, 32);
        let wider = (rendition.shape().logarithm() - self.shape().logarithm()).exp();
        let (x, y) = ((1.0 - wider.min(1.0)) / 2.0, (1.0 - (1.0 / wider).min(1.0)) / 2.0);
        let own = self.colours(Area { left: x, top: y, right: 1.0 - x, bottom: 1.0 - y }, side, side);
        own.iter().zip(rendition.colours(Area::WHOLE, side, side)).all(|(own, other)| {
            let squares = own.zip(&other, |a, b| (a - b) * (a - b)).values;
            squares.iter().sum::<f32>() / squares.len() as f32 <= 36.0
        })
    }
}
