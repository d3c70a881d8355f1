//! The warnings that come with the owner's commands, so that none looks fine while the node is not.

use std::path::Path;

use jurat_api::counts;
use jurat_mail_node::{Health, ReaderAnswer, ReaderRequest};
use jurat_text::Message;

use super::{Unserved, ask_reader, other_answer};
use crate::{Failure, shared::output::Output};

/// Returns the health of a node.
pub(crate) fn health(dir: &Path) -> Result<Health, Unserved> {
    let ReaderAnswer::Health(health) = ask_reader(dir, &ReaderRequest::Health)? else {
        return Err(other_answer().into());
    };
    for alarm in &health.alarms {
        Message::adopt(alarm);
    }
    Ok(health)
}

/// Prints the warnings of a node after a command, whose result stays as it is.
pub(crate) fn with_warnings(dir: &Path, result: Result<(), Failure>, output: Output) -> Result<(), Failure> {
    let failure = result.as_ref().err();
    if matches!(failure, Some(Failure::Unreachable { .. })) {
        return result;
    }

    let mut lines = match health(dir) {
        Ok(health) => warnings(&health),
        Err(_) if failure.is_some() => Vec::new(),
        Err(trouble) => vec![Failure::from(trouble).to_string()],
    };
    lines.retain(|line| failure.is_none_or(|failure| !failure.message().contains(line.as_str())));
    output.complain_of(lines);
    result
}

/// Returns one line for each thing that the owner should know.
pub(crate) fn warnings(health: &Health) -> Vec<String> {
    let mut lines = health.alarms.clone();
    if !health.up_to_date {
        lines.push(format!(
            "mail may be waiting, until enough members have responded: {}",
            last_contact(health)
        ));
    }

    let unsent = [
        (health.unsent_messages, "message", "messages"),
        (health.unsent_items, "post, change or answer", "posts, changes or answers"),
        (health.unsent_files, "file", "files"),
    ];
    let unsent: Vec<_> =
        unsent.into_iter().filter_map(|(count, one, many)| if_any(count, one, many)).collect();
    if !unsent.is_empty() {
        lines.push(format!("still to be sent, so keep the node running: {}", unsent.join("; ")));
    }

    let unseen = health.losses.iter().filter(|loss| !loss.seen);
    let (gaps, lost): (Vec<_>, Vec<_>) = unseen.partition(|loss| loss.until.is_some());
    lines.extend(gaps.iter().map(|gap| format!("{}. `jurat dm inbox` clears this warning", gap.reason)));
    lines.extend(
        if_any(lost.len(), "loss", "losses").map(|losses| format!("{losses} of mail: see `jurat dm inbox`")),
    );
    lines
}

pub(crate) fn last_contact(health: &Health) -> String {
    match &health.last_reached {
        Some(time) => format!("this node last reached the council at {time}"),
        None => "this node has not reached the council yet".into(),
    }
}

fn if_any(count: usize, one: &str, many: &str) -> Option<String> {
    (count > 0).then(|| counts::counted(count, one, many))
}
