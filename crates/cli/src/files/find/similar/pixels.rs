//! The differences between a copy and a signed file, for programs and for people.

use jurat_photo::{Area, Comparison};
use serde::Serialize;

use crate::files::verify::lines::line;

/// Maximum number of differences that people are shown.
const MAX_SHOWN: usize = 5;

/// The differences between a copy and a signed photo. Small edits escape it.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct PixelComparison {
    /// The address or path of the signed file, whose digest was checked.
    file: String,
    /// True if the copy is mirrored.
    mirrored: bool,
    /// Number of quarter turns, clockwise, by which the copy is turned.
    quarter_turns: u8,
    /// True if brightness or colours differ overall.
    recoloured: bool,
    /// The part of the signed file that the copy shows. The rest was cut off.
    in_signed: PicturePart,
    /// The part of the copy that shows the signed file. The rest was not compared.
    in_copy: PicturePart,
    /// The places in the copy at which the two differ, the largest first.
    marks: Vec<PicturePart>,
}

/// A rectangle, in percent of a picture's width and height.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct PicturePart {
    /// Its left edge.
    left: u8,
    /// Its upper edge.
    top: u8,
    /// Its right edge.
    right: u8,
    /// Its lower edge.
    bottom: u8,
}

impl PixelComparison {
    pub(super) fn new((file, comparison): &(String, Comparison)) -> Self {
        Self {
            file: file.into(),
            mirrored: comparison.mirrored,
            quarter_turns: comparison.quarter_turns,
            recoloured: comparison.recoloured,
            in_signed: comparison.shared.signed.into(),
            in_copy: comparison.shared.copy.into(),
            marks: comparison.marks.iter().map(|mark| mark.copy.into()).collect(),
        }
    }

    /// Describes the result in a few words.
    pub(super) fn summary(&self) -> String {
        match (self.marks.len(), self.in_copy.share_outside()) {
            (0, None) => "no difference seen".into(),
            (0, Some(share)) => format!("{share} % of the copy not compared"),
            (1, _) => "differs in 1 place".into(),
            (places, _) => format!("differs in {places} places"),
        }
    }

    pub(super) fn describe(&self) -> String {
        let mut text = line("compared", &format!("with {}", self.file));
        let changes = [
            (self.mirrored, "mirrored"),
            (self.quarter_turns > 0, "turned"),
            (self.recoloured, "recoloured"),
        ];
        let changes: Vec<_> = changes.into_iter().filter_map(|(is_so, word)| is_so.then_some(word)).collect();
        if !changes.is_empty() {
            text += &line("the copy is", &changes.join(", "));
        }
        if let Some(share) = self.in_signed.share_outside() {
            text += &line("cut off", &format!("{share} % of that file; the copy shows {}", self.in_signed));
        }
        if let Some(share) = self.in_copy.share_outside() {
            text += &line(
                "added",
                &format!("{share} % of the copy, not compared; the photo is at {}", self.in_copy),
            );
        }

        text.extend(self.marks.iter().take(MAX_SHOWN).map(|mark| line("DIFFERS", &format!("at {mark}"))));
        match self.marks.len() {
            // The comparison can't tell a replaced edge from the frame of a screenshot.
            0 if self.in_copy.share_outside().is_some() => {
                text + &line(
                    "MAY DIFFER",
                    "outside the compared part: the rest of the copy was added or replaced",
                )
            }
            0 => text + &line("differs", "nowhere that this comparison can see; small edits escape it"),
            all if all > MAX_SHOWN => {
                text + &line("and", &format!("at {} more places (all with --json)", all - MAX_SHOWN))
            }
            _ => text,
        }
    }
}

impl PicturePart {
    /// Returns the percentage of the picture that lies outside, unless it is a mere rim.
    fn share_outside(&self) -> Option<u32> {
        let inside =
            u32::from(self.right.saturating_sub(self.left)) * u32::from(self.bottom.saturating_sub(self.top));
        Some(100 - inside / 100).filter(|share| *share > 2)
    }
}

impl From<Area> for PicturePart {
    fn from(area: Area) -> Self {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is 0 to 100")]
        let percent = |fraction: f64| (fraction.clamp(0.0, 1.0) * 100.0).round() as u8;
        Self {
            left: percent(area.left),
            top: percent(area.top),
            right: percent(area.right),
            bottom: percent(area.bottom),
        }
    }
}

impl std::fmt::Display for PicturePart {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{} % from the left, {}-{} % from the top", self.left, self.right, self.top, self.bottom)
    }
}
