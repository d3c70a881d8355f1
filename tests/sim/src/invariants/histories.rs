//! There is one history of the council: any history that passes the checks names the same members.
//!
//! Anyone who knows the genesis can ask any member for the history, and so learns whose signatures count.

use jurat_council::CouncilHistory;

use super::{Facts, Violation};

/// Judges a history that a conspirator shows and that passes every check.
pub(crate) fn shown(facts: &Facts<'_>, shown: &CouncilHistory) -> Result<(), Violation> {
    let members = |history: &CouncilHistory| -> Vec<String> {
        history.seats().map(|seat| format!("{} ({})", seat.member.name, seat.member.vote)).collect()
    };
    let (here, there) = (members(facts.history), members(shown));
    let other = here.iter().zip(&there).find(|(here, there)| here != there);
    other.map_or(Ok(()), |(here, there)| {
        let what = format!("a second history verifies, in which {there} has the place of {here}");
        Err(Violation { invariant: "histories", what })
    })
}
