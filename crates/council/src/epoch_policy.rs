//! The conversion of a reader's policy to another epoch of its council.

use jurat_log::Policy;
use jurat_pbft::Epoch;

use crate::{CouncilHistory, Member};

/// Returns a policy with the members of another epoch, and with the same outside witnesses and groups. Returns `None`
/// unless it has the members and the group `council` of some epoch, since its author then wants something else.
///
/// An outside witness or a group gets another name if a member has its own.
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
    let mut others: Vec<String> =
        text.lines().filter(|line| !former.contains(line)).map(Into::into).collect();
    for name in wanted.iter().filter_map(|line| name_defined_by(line)) {
        if defines(&others, name) {
            let mut free = format!("{name}-outside");
            while defines(&others, &free) || defines(&wanted, &free) {
                free += "-outside";
            }
            others = others.iter().map(|line| renamed(line, name, &free)).collect();
        }
    }

    let lines = members.chain(others.iter().map(String::as_str));
    Policy::parse(lines.flat_map(|line| [line, "\n"]).collect::<String>().as_bytes()).ok()
}

fn name_defined_by(line: &str) -> Option<&str> {
    line.strip_prefix("witness ").or_else(|| line.strip_prefix("group "))?.split(' ').next()
}

fn defines(lines: &[String], name: &str) -> bool {
    lines.iter().any(|line| name_defined_by(line) == Some(name))
}

/// Replaces the name of a witness or group wherever a line defines or uses it.
fn renamed(line: &str, old: &str, new: &str) -> String {
    let is_name = |place| place == 1 || (place > 2 && line.starts_with("group "));
    let words = line
        .split(' ')
        .enumerate()
        .map(|(place, word)| if word == old && is_name(place) { new } else { word });
    words.collect::<Vec<_>>().join(" ")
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
