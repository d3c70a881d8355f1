//! The conversion of a reader's policy to another epoch of its council.

use jurat_log::Policy;
use jurat_pbft::Epoch;

use crate::{CouncilHistory, Member};

/// Returns a policy with the members of another epoch, and with the same outside witnesses and groups. Returns `None`
/// unless it has the members and the group `council` of some epoch, since its author then wants something else.
#[must_use]
pub fn policy_for_epoch(policy: &Policy, history: &CouncilHistory, epoch: Epoch) -> Option<Policy> {
    let url_of = |member: &Member| {
        policy.logs().iter().find(|log| log.vkey == member.log)?.url.as_ref().map(ToString::to_string)
    };
    let council_lines = |epoch| -> Option<Vec<String>> {
        let text = history.policy_with(epoch, url_of).ok()??.to_string();
        Some(text.lines().filter(|line| !line.starts_with("quorum ")).map(Into::into).collect())
    };

    let text = policy.to_string();
    let own_line = |line: &str| text.lines().find(|own| without_url(own) == without_url(line));
    let mut councils = (0..=history.epoch().0).rev().map(Epoch).filter_map(council_lines);
    let former: Vec<&str> = councils.find_map(|lines| lines.iter().map(|line| own_line(line)).collect())?;

    let wanted = council_lines(epoch)?;
    let members = wanted.iter().map(|line| own_line(line).unwrap_or(line));
    let others = text.lines().filter(|line| !former.contains(line));
    Policy::parse(members.chain(others).flat_map(|line| [line, "\n"]).collect::<String>().as_bytes()).ok()
}

fn without_url(line: &str) -> Vec<&str> {
    let mut words: Vec<&str> = line.split(' ').collect();
    match words.first() {
        Some(&"log") => words.truncate(2),
        Some(&"witness") => words.truncate(3),
        _ => {}
    }
    words
}
