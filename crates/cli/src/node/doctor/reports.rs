//! Findings that the node itself reports. They are passed on whole, so that `doctor` never disagrees with it.

use std::path::Path;

use jurat_api::{Trouble, Urgency, counts, status_json::Status};
use jurat_config::{Config, LastStop, Suspect};
use jurat_mail_node::Health;
use jurat_text::Command;

use super::{Finding, Verdict};
use crate::{mail::gate::readers, shared::owner};

/// Returns a running node's problems, after the parts of its status that have none.
pub(super) fn of_status(status: &Status, problems: &[Trouble]) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Some(following) = &status.following {
        for source in &following.sources {
            let name = &source.source;
            if !problems.iter().any(|problem| problem.check == "source" && problem.found.starts_with(name)) {
                let size = source.log_size.map_or("shown no entries".into(), counts::entries);
                findings.push(Finding::ok("source", format!("{name} has {size}")));
            }
        }
    } else if problems.iter().all(|problem| problem.check != "council") {
        let size = status.members.len();
        findings.push(Finding::ok(
            "council",
            format!("{size} of {size} members connected, {} needed", status.quorum),
        ));
    }
    if let Some(publishing) = status.publishing.as_ref().filter(|publishing| publishing.last_error.is_none())
    {
        let found = format!("{} at {}", counts::entries(publishing.log_size.unwrap_or(0)), publishing.to);
        findings.push(Finding::ok("publishing", found));
    }

    // The check of the disk has the exact figure for one that fills up, which the node doesn't publish.
    let is_filling = |problem: &Trouble| problem.check == "disk" && problem.level != Urgency::Wrong;
    findings.extend(problems.iter().filter(|problem| !is_filling(problem)).cloned().map(Finding::from));
    findings
}

/// Returns the state of a running node's mail, without the alarms that are among the `earlier` findings.
pub(super) fn mail(dir: &Path, earlier: &[Finding]) -> Vec<Finding> {
    let health = match owner::health(dir) {
        Ok(health) => health,
        Err(owner::Unserved::Unavailable(reason)) => {
            return vec![Finding::warning("mail", reason, "the node's log has the details")];
        }
        // The node has no mail, or is not running, as another finding says.
        _ => return Vec::new(),
    };

    let mut warnings = owner::warnings(&health);
    // The node has moved the commands in its own list to the advice.
    let cause = |text: &str| jurat_text::Message::parse(text).split().0.trim_end_matches(':').to_owned();
    warnings.retain(|warning| earlier.iter().all(|finding| cause(&finding.found) != cause(warning)));
    let mut findings: Vec<_> =
        warnings.into_iter().map(|found| Finding::warning("mail", found, "see docs/messages.md")).collect();
    let notes: Vec<_> = unread(&health).into_iter().chain(held_for_guests(&health)).collect();
    if findings.is_empty() {
        findings.push(if health.has_left && notes.is_empty() {
            Finding::ok("mail", "all mail is read: as far as mail goes, this node can be stopped")
        } else {
            Finding::ok("mail", owner::last_contact(&health))
        });
    }
    findings.extend(notes);
    // These are notes, or any member of a gate could set off the operator's alarm.
    findings.extend(health.troubled_readers.iter().map(|reader| {
        Finding::from(Urgency::Note.of("gate", readers::describe(dir, reader), "see docs/messages.md"))
    }));
    findings
}

/// Returns a note on the mail that a key change would strand, or has stranded.
fn held_for_guests(health: &Health) -> Option<Finding> {
    if health.held_for_guests == 0 {
        return None;
    }
    let found = format!(
        "{} here for guests",
        counts::counted(health.held_for_guests, "message waits", "messages wait")
    );
    let advice = if health.has_left {
        "a former member delivers nothing, even if it keeps running; the new node tells the guests of the gap"
    } else {
        "let them come online before you change this node's key"
    };
    Some(Urgency::Note.of("guests", found, advice).into())
}

/// Returns a note on unread mail. It needs no person, or any stranger could set off the operator's alarm.
fn unread(health: &Health) -> Option<Finding> {
    let kinds = [
        (health.unread_messages, "message", "messages", "jurat dm inbox"),
        (health.unread_posts, "post or change in a gate", "posts or changes in gates", "jurat gate read"),
    ];
    let waiting = kinds.into_iter().filter(|(count, ..)| *count > 0);
    let (found, commands): (Vec<_>, Vec<_>) = waiting
        .map(|(count, one, many, command)| {
            (counts::counted(count, one, many), Command::new(command).placeholder("DIR").line())
        })
        .unzip();
    if found.is_empty() {
        return None;
    }
    let when = if health.has_left { " before you stop this node, since no other has this mail" } else { "" };
    Some(
        Urgency::Note
            .of("unread mail", found.join(", "), format!("read it{when}:{}", commands.concat()))
            .into(),
    )
}

/// Adds the reason why a node stopped by itself. Checks of that cause must not report `ok`, since they can't see
/// everything that the node saw, such as the other members' clocks.
pub(super) fn add_stop(config: &Config, findings: &mut Vec<Finding>) {
    let Some(LastStop { reason, suspect }) = LastStop::of(config) else { return };
    let suspects: &[&str] = match suspect {
        Suspect::Clock => &["clock"],
        Suspect::Storage => &["disk", "data"],
        Suspect::Unknown => &["clock", "disk", "data"],
    };
    for finding in findings.iter_mut() {
        if finding.verdict == Verdict::Ok && suspects.contains(&finding.check.as_str()) {
            let advice = "this check can't rule out the cause of the last stop: see below";
            *finding = Urgency::Note.of(&finding.check, &finding.found, advice).into();
        }
    }
    let found = format!("the node stopped by itself at {reason}");
    findings.push(Finding::wrong(
        "last stop",
        found,
        "remove the cause; this finding stays until the node runs again",
    ));
}
