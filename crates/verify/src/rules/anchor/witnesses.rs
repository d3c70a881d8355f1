//! A reader's demand for outside witnesses, on top of a council's history.
//!
//! The history says who the members are in each epoch, so times and proofs of absence come from its policy alone. The
//! reader's policy only adds cosignatures that a checkpoint must have as well.

use std::collections::BTreeSet;

use jurat_council::CouncilHistory;
use jurat_log::{
    Policy,
    policy::{PolicyLog, council_quorum},
};
use jurat_pbft::Epoch;

use crate::Failure;

/// The name of the members' group in a council's policy.
const COUNCIL: &str = "council";

const OTHER_COUNCIL: &str = "the policy doesn't fit the history: it must have the log lines and the group `council` of one of \
    the history's epochs, or no log lines. If the council has changed since the history, get a newer one";

/// The part of a policy that remains once the council has signed. It is the same in every epoch.
#[derive(Debug)]
pub(crate) struct Witnesses {
    /// The policy as the reader gave it.
    pub(crate) given: Policy,
    /// The remaining `witness`, `group` and `quorum` lines.
    lines: String,
}

impl Witnesses {
    /// Takes the council out of a policy. Refuses one that describes any other council, since a history would then drop
    /// or change a demand of its author.
    pub(crate) fn of(policy: &Policy, history: &CouncilHistory) -> Result<Self, Failure> {
        let text = policy.to_string();
        let lines: Vec<Vec<&str>> = text.lines().map(|line| line.split(' ').collect()).collect();
        let members = if lines.iter().any(|words| words.first() == Some(&"log")) {
            members_in(policy, &lines, history).ok_or_else(|| Failure::Usage(OTHER_COUNCIL.into()))?
        } else {
            &[]
        };
        Ok(Self { given: policy.clone(), lines: remainder(&lines, members.iter().copied().collect()) })
    }

    /// Returns the demand as a policy for the checkpoints of the epoch that has these members.
    pub(crate) fn policy(&self, members: &Policy) -> Result<Policy, Failure> {
        let line = |log: &PolicyLog| {
            let listed = self.given.logs().iter().find(|own| own.vkey == log.vkey);
            match listed.and_then(|own| own.url.as_ref()).or(log.url.as_ref()) {
                Some(url) => format!("log {} {url}\n", log.vkey),
                None => format!("log {}\n", log.vkey),
            }
        };
        let text = members.logs().iter().map(line).collect::<String>() + &self.lines;
        Policy::parse(text.as_bytes()).map_err(Failure::internal)
    }
}

/// Returns the names in a policy's group `council`, if that group and the log lines are exactly those of some epoch.
fn members_in<'a>(
    policy: &Policy,
    lines: &'a [Vec<&'a str>],
    history: &CouncilHistory,
) -> Option<&'a [&'a str]> {
    let (threshold, names) = lines.iter().find_map(|words| match words.as_slice() {
        ["group", COUNCIL, threshold, names @ ..] => Some((threshold.parse::<usize>().ok()?, names)),
        _ => None,
    })?;
    let log_lines = lines.iter().filter(|words| words.first() == Some(&"log")).count();
    let cosigners =
        policy.witnesses().iter().filter(|witness| names.contains(&witness.name.to_string().as_str()));
    let cosigners: BTreeSet<String> = cosigners.map(|witness| witness.vkey.to_string()).collect();

    let is_council_of = |epoch: Epoch| {
        let seats = history.members_of(epoch).count();
        let has_every_member = history.members_of(epoch).all(|seat| {
            policy.logs().iter().any(|log| log.vkey == seat.member.log)
                && cosigners.contains(&seat.member.cosign.to_string())
        });
        has_every_member && log_lines == seats && names.len() == seats && threshold == council_quorum(seats)
    };
    (0..=history.epoch().0).map(Epoch).any(is_council_of).then_some(names)
}

/// Writes the lines that remain of a policy if the witnesses in `met` count as having signed.
fn remainder<'a>(lines: &[Vec<&'a str>], mut met: BTreeSet<&'a str>) -> String {
    let mut text = String::new();
    for words in lines {
        let line = match words.as_slice() {
            ["log", ..] => continue,
            ["witness", name, ..] if met.contains(name) => continue,
            ["group", name, threshold, members @ ..] => {
                let open: Vec<&str> =
                    members.iter().copied().filter(|member| !met.contains(member)).collect();
                // A policy writes its thresholds as numbers.
                let threshold = threshold.parse().unwrap_or(members.len());
                let needed = threshold.saturating_sub(members.len() - open.len());
                if needed == 0 {
                    met.insert(*name);
                    continue;
                }
                format!("group {name} {needed} {}", open.join(" "))
            }
            ["quorum", name] if met.contains(name) => "quorum none".into(),
            _ => words.join(" "),
        };
        text += &line;
        text.push('\n');
    }
    text
}
