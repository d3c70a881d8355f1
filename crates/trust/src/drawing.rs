//! The graph of trust as DOT and SVG. The same graph always gives the same output.

use alloc::{format, string::String};
use core::fmt::{self, Write as _};

use crate::{
    FederationId, Score, Status,
    view::{GraphFederation, GraphTrust, TrustGraph},
};

const NODE_RADIUS: i64 = 8;
/// Space for labels beside the circle.
const LABELS: i64 = 260;
const BOTTOM: i64 = 90;
/// Maximum number of arrows with a visible score. With more arrows, scores would only hide them, and appear
/// in the titles alone.
const MOST_SCORES: usize = 60;

impl TrustGraph {
    /// Formats the graph as DOT, for Graphviz and similar programs.
    #[must_use]
    pub fn to_dot(&self) -> String {
        let mut dot = String::from("digraph trust {\n  node [shape=ellipse];\n");
        for federation in &self.federations {
            let shape = if federation.on_council { ", peripheries=2" } else { "" };
            let colour = colour(federation.status);
            let id = Quoted(federation.id.as_str());
            let label = format!("{}\n{}", federation.id, federation.reputation);
            let _ = writeln!(dot, "  {id} [label={}, color=\"{colour}\"{shape}];", Quoted(&label));
        }
        for trust in &self.trust {
            let (source, target) = (Quoted(trust.source.as_str()), Quoted(trust.target.as_str()));
            let style = if trust.flagged { ", color=\"#c62828\", style=dashed" } else { "" };
            let (score, width) = (trust.score, Tenths(width(trust.score)));
            let _ = writeln!(dot, "  {source} -> {target} [label=\"{score}\", penwidth={width}{style}];");
        }
        dot.push_str("}\n");
        dot
    }

    /// Draws the graph as SVG, without scripts, fonts or other external resources. Federations are on a
    /// circle, those of the council with a ring. Arrows are as wide as the score, and those of flagged pairs
    /// are red and dashed.
    #[must_use]
    pub fn to_svg(&self) -> String {
        let count = i64::try_from(self.federations.len()).unwrap_or(i64::MAX).clamp(1, 1 << 20);
        let radius = (count * 9).max(150);
        let (width, height) = (2 * (radius + LABELS), 2 * (radius + 60) + BOTTOM);
        let centre = (radius + LABELS, radius + 60);
        let mut svg = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" width=\"{width}\" \
             height=\"{height}\" font-family=\"sans-serif\" font-size=\"13\">\n\
             <title>Who trusts whom</title>\n<rect width=\"{width}\" height=\"{height}\" fill=\"#ffffff\"/>\n"
        );
        let place = |i: usize| {
            // From the top, clockwise, in hundredths of a degree.
            let angle = 36_000 * i64::try_from(i).unwrap_or_default() / count;
            (centre.0 + radius * sine(angle) / 10_000, centre.1 - radius * sine(angle + 9_000) / 10_000)
        };
        let find = |id: &FederationId| self.federations.binary_search_by(|other| other.id.cmp(id)).ok();
        for trust in &self.trust {
            if let (Some(source), Some(target)) = (find(&trust.source), find(&trust.target)) {
                arrow(&mut svg, trust, place(source), place(target));
            }
        }
        if self.trust.len() <= MOST_SCORES {
            for trust in &self.trust {
                if let (Some(source), Some(target)) = (find(&trust.source), find(&trust.target)) {
                    score(&mut svg, trust, place(source), place(target));
                }
            }
        }
        for (i, federation) in self.federations.iter().enumerate() {
            label(&mut svg, federation, place(i), centre);
        }
        let (x, mut y) = (20, height - BOTTOM + 10);
        for line in [
            "Arrows lead from who trusts to who is trusted, with the score; the wider, the higher.",
            "Red and dashed: flagged for collusion. Ring: on the council. Grey: suspended or quarantined.",
            "Beside the names: reputation. Scores and reputations are in basis points.",
        ] {
            let _ = writeln!(svg, "<text x=\"{x}\" y=\"{y}\" fill=\"#555555\">{line}</text>");
            y += 20;
        }
        svg.push_str("</svg>\n");
        svg
    }
}

/// Returns the control point of the arrow between two points.
fn bend(from: (i64, i64), to: (i64, i64)) -> (i64, i64) {
    let (dx, dy) = (to.0 - from.0, to.1 - from.1);
    (i64::midpoint(from.0, to.0) - dy / 8, i64::midpoint(from.1, to.1) + dx / 8)
}

/// Draws an arrow as a curve that bends to the right, so that arrows in opposite directions don't overlap.
fn arrow(svg: &mut String, trust: &GraphTrust, from: (i64, i64), to: (i64, i64)) {
    let bend = bend(from, to);
    let start = towards(from, bend, NODE_RADIUS + 4);
    let tip = towards(to, bend, NODE_RADIUS + 5);
    let end = towards(to, bend, NODE_RADIUS + 15);
    let dashes = if trust.flagged { " stroke-dasharray=\"6 4\"" } else { "" };
    let colour = arrow_colour(trust);
    let width = Tenths(width(trust.score));
    let (source, target) = (Escaped(trust.source.as_str()), Escaped(trust.target.as_str()));
    let _ = writeln!(
        svg,
        "<path d=\"M{} {}Q{} {} {} {}\" fill=\"none\" stroke=\"{colour}\" stroke-opacity=\"0.75\" \
         stroke-width=\"{width}\"{dashes}><title>{source} to {target}: {}, {}</title></path>",
        start.0, start.1, bend.0, bend.1, end.0, end.1, trust.relationship, trust.score
    );
    let (ux, uy) = (end.0 - tip.0, end.1 - tip.1);
    let _ = writeln!(
        svg,
        "<path d=\"M{} {}L{} {}L{} {}Z\" fill=\"{colour}\"/>",
        tip.0,
        tip.1,
        end.0 - uy / 2,
        end.1 + ux / 2,
        end.0 + uy / 2,
        end.1 - ux / 2
    );
}

/// Writes a score on its arrow, closer to the start, so that scores in opposite directions don't overlap.
fn score(svg: &mut String, trust: &GraphTrust, from: (i64, i64), to: (i64, i64)) {
    let bend = bend(from, to);
    let third = |from: i64, bend: i64, to: i64| (4 * from + 4 * bend + to) / 9;
    let (x, y) = (third(from.0, bend.0, to.0), third(from.1, bend.1, to.1) + 4);
    let (colour, score) = (arrow_colour(trust), trust.score);
    let _ = writeln!(
        svg,
        "<text x=\"{x}\" y=\"{y}\" text-anchor=\"middle\" font-size=\"10\" fill=\"{colour}\" stroke=\"#ffffff\" \
         stroke-width=\"3\" paint-order=\"stroke\">{score}</text>"
    );
}

const fn arrow_colour(trust: &GraphTrust) -> &'static str {
    if trust.flagged { "#c62828" } else { "#3b6ea5" }
}

fn label(svg: &mut String, federation: &GraphFederation, at: (i64, i64), centre: (i64, i64)) {
    let (x, y) = at;
    if federation.on_council {
        let ring = NODE_RADIUS + 3;
        let _ =
            writeln!(svg, "<circle cx=\"{x}\" cy=\"{y}\" r=\"{ring}\" fill=\"none\" stroke=\"#1b3a57\"/>");
    }
    let colour = colour(federation.status);
    let _ = writeln!(svg, "<circle cx=\"{x}\" cy=\"{y}\" r=\"{NODE_RADIUS}\" fill=\"{colour}\"/>");
    let middle = (x - centre.0).abs() < 20;
    let (anchor, shift) = match x - centre.0 {
        _ if middle => ("middle", 0),
        side if side > 0 => ("start", NODE_RADIUS + 8),
        _ => ("end", -NODE_RADIUS - 8),
    };
    let y = match y - centre.1 {
        _ if !middle => y + 4,
        side if side > 0 => y + NODE_RADIUS + 20,
        _ => y - NODE_RADIUS - 10,
    };
    // A longer id would leave the picture. The title has the whole id.
    let short: String = federation.id.as_str().chars().take(24).collect();
    let dots = if short.len() < federation.id.as_str().len() { "…" } else { "" };
    let (id, name) = (Escaped(federation.id.as_str()), Escaped(federation.name.as_str()));
    let _ = writeln!(
        svg,
        "<text x=\"{}\" y=\"{y}\" text-anchor=\"{anchor}\" fill=\"#222222\">{}{dots} · {}\
         <title>{id}: {name}, {}</title></text>",
        x + shift,
        Escaped(&short),
        federation.reputation,
        federation.status
    );
}

const fn colour(status: Status) -> &'static str {
    match status {
        Status::Active => "#1b3a57",
        Status::Suspended | Status::Quarantined | Status::Dissolved => "#b0b0b0",
    }
}

/// Returns the width of an arrow in tenths of a unit, between 1 and 4 units.
fn width(score: Score) -> u16 {
    10 + score.basis_points() * 3 / 1_000
}

/// Returns the point at a distance from one point in the direction of another.
fn towards(from: (i64, i64), to: (i64, i64), distance: i64) -> (i64, i64) {
    let (dx, dy) = (to.0 - from.0, to.1 - from.1);
    let length = (dx * dx + dy * dy).isqrt().max(1);
    (from.0 + dx * distance / length, from.1 + dy * distance / length)
}

/// Returns 10 000 times the sine of an angle in hundredths of a degree, to within 17, by Bhaskara's rational
/// approximation. Integers make the picture the same on every machine.
fn sine(angle: i64) -> i64 {
    let angle = angle.rem_euclid(36_000);
    let (half, sign) = if angle < 18_000 { (angle, 1) } else { (angle - 18_000, -1) };
    let product = half * (18_000 - half);
    sign * 40_000 * product / (405_000_000 - product)
}

struct Tenths(u16);

impl fmt::Display for Tenths {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.0 / 10, self.0 % 10)
    }
}

/// A string literal in DOT.
struct Quoted<'a>(&'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_char('"')?;
        for character in self.0.chars() {
            match character {
                '"' | '\\' => write!(f, "\\{character}")?,
                '\n' => f.write_str("\\n")?,
                _ => f.write_char(character)?,
            }
        }
        f.write_char('"')
    }
}

/// Escaped XML text.
struct Escaped<'a>(&'a str);

impl fmt::Display for Escaped<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for character in self.0.chars() {
            match character {
                '<' => f.write_str("&lt;")?,
                '>' => f.write_str("&gt;")?,
                '&' => f.write_str("&amp;")?,
                '"' => f.write_str("&quot;")?,
                '\'' => f.write_str("&#39;")?,
                _ => f.write_char(character)?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[expect(clippy::cast_precision_loss, reason = "degrees are small")]
    fn the_sine_is_one() {
        for angle in (-36_000..72_000_i64).step_by(7) {
            let exact = (angle as f64 / 18_000.0 * core::f64::consts::PI).sin() * 10_000.0;
            assert!((sine(angle) as f64 - exact).abs() <= 18.0, "{angle}");
        }
    }

    #[test]
    fn ids_can_not_leave_their_place() {
        assert_eq!(Quoted("a\"b\\c\nd").to_string(), "\"a\\\"b\\\\c\\nd\"");
        assert_eq!(Escaped("<a&'\">").to_string(), "&lt;a&amp;&#39;&quot;&gt;");
    }
}
