//! A member's `council.json` and `policy`, which follow each change of the council.

use std::{
    error::Error,
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_log::{Policy, read_saved_text};
use jurat_member::{CouncilHistory, Member};
use jurat_pbft::Epoch;
use tokio::{sync::watch, task::spawn_blocking};
use tracing::warn;

use crate::config::read_bounded;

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

/// Keeps the history in a file, and the policy beside it, until `stop` changes.
pub(crate) async fn keep_current(
    file: PathBuf,
    mut histories: watch::Receiver<Arc<CouncilHistory>>,
    mut stop: watch::Receiver<bool>,
) {
    loop {
        let history = histories.borrow_and_update().clone();
        let path = file.clone();
        if let Ok(Err(error)) = spawn_blocking(move || update(&path, &history)).await {
            warn!(%error, path = %file.display(), "the council's history or the policy beside it can't be updated");
        }
        tokio::select! {
            Ok(()) = histories.changed() => {}
            _ = stop.changed() => return,
        }
    }
}

fn update(file: &Path, history: &CouncilHistory) -> Result<(), Box<dyn Error + Send + Sync>> {
    let epoch = history.epoch();
    let stored =
        read_bounded(file).ok().and_then(|json| read_saved_text(&json, CouncilHistory::from_kept_json).ok());
    let stored = stored.map(|stored| stored.epoch());
    // A newcomer was given a longer history than it has executed.
    if epoch == Epoch(0) || stored > Some(epoch) {
        return Ok(());
    }
    if stored < Some(epoch) && history.unproven().is_empty() {
        replace(file, history.to_json().as_bytes())?;
    }

    let file = file.with_file_name("policy");
    if !file.exists() {
        let policy = history.policy_of(epoch)?.ok_or("the council has no policy")?;
        return Ok(replace(&file, &policy.to_bytes())?);
    }
    let old = read_saved_text(&read_bounded(&file)?, Policy::parse)?;
    let new = policy_for_epoch(&old, history, epoch)
        .ok_or("the policy's members or its group 'council' were edited")?;
    if new.to_bytes() != old.to_bytes() {
        replace(&file, &new.to_bytes())?;
    }
    Ok(())
}

/// Replaces a file or the target of a link, and keeps its permissions. A crash leaves the old content or the new.
fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let path = path.canonicalize().unwrap_or_else(|_| path.into());
    let staging = path.with_extension("staging");

    let mut file = File::create(&staging)?;
    if let Ok(old) = path.metadata() {
        file.set_permissions(old.permissions())?;
    }
    file.write_all(content)?;
    file.sync_all()?;
    fs::rename(staging, path)
}
