//! A member's `council.json` and `policy`, which follow each change of the council. An operator may also put a longer
//! history there.

use std::{
    error::Error,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

pub use jurat_council::internal::policy_for_epoch;
use jurat_crypto::Digest;
use jurat_engine::Handle;
use jurat_log::{Policy, read_saved_text};
use jurat_member::CouncilHistory;
use jurat_pbft::Epoch;
use tokio::{sync::watch, task::spawn_blocking, time::timeout};
use tracing::{info, warn};

use super::replacement::{Kind, replace};
use crate::config::read_bounded;

/// Interval at which the history's file is checked for a change.
const LOOK: Duration = Duration::from_secs(1);

type Failure = Box<dyn Error + Send + Sync>;

/// Offers a member the history in a file whenever that file has changed, until `stop` changes.
pub(crate) async fn watch_history(file: PathBuf, member: Arc<Handle>, mut stop: watch::Receiver<bool>) {
    let mut seen = Err(ErrorKind::NotFound);
    while timeout(LOOK, stop.changed()).await.is_err() {
        let path = file.clone();
        let Ok(json) = spawn_blocking(move || read_bounded(&path)).await else { return };
        let found = json.as_deref().map(Digest::of).map_err(io::Error::kind);
        if std::mem::replace(&mut seen, found) != found
            && let Err(error) = offer(&member, json).await
        {
            warn!(%error, path = %file.display(), "the council's history in this file is ignored");
        }
    }
}

async fn offer(member: &Handle, json: io::Result<Vec<u8>>) -> Result<(), Failure> {
    let (json, executed) = (json?, member.history.borrow().epoch());
    let read = move || match read_saved_text(&json, CouncilHistory::from_kept_json) {
        // Only steps that this node has executed may lack a newcomer's proof. Without it, anybody can swap the link key.
        Ok(kept) if kept.epoch() > executed => read_saved_text(&json, CouncilHistory::from_json),
        read => read,
    };
    let history = spawn_blocking(read).await??;
    let epoch = history.epoch().0;
    if member.extend_history(history).await.unwrap_or(Ok(false))? {
        info!(epoch, "took a newer history of the council from its file");
    }
    Ok(())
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
        let _ = spawn_blocking(move || keep(&path, &history)).await;
        tokio::select! {
            Ok(()) = histories.changed() => {}
            _ = stop.changed() => return,
        }
    }
}

/// Writes a history to a file, and the policy beside it, unless the file has a longer one.
pub(crate) fn keep(file: &Path, history: &CouncilHistory) {
    if let Err(error) = update(file, history) {
        warn!(%error, path = %file.display(), "the council's history or the policy beside it can't be updated");
    }
}

fn update(file: &Path, history: &CouncilHistory) -> Result<(), Failure> {
    let epoch = history.epoch();
    let stored =
        read_bounded(file).ok().and_then(|json| read_saved_text(&json, CouncilHistory::from_kept_json).ok());
    let stored = stored.map(|stored| stored.epoch());
    // A newcomer was given a longer history than it has executed.
    if epoch == Epoch(0) || stored > Some(epoch) {
        return Ok(());
    }
    if stored < Some(epoch) && history.unproven().is_empty() {
        replace(file, history.to_json().as_bytes(), Kind::Ordinary)?;
    }

    let file = file.with_file_name("policy");
    if !file.exists() {
        let policy = history.policy_of(epoch)?.ok_or("the council has no policy")?;
        replace(&file, &policy.to_bytes(), Kind::Ordinary)?;
        return Ok(());
    }
    let old = read_saved_text(&read_bounded(&file)?, Policy::parse)?;
    let new = policy_for_epoch(&old, history, epoch)
        .ok_or("the policy's members or its group 'council' were edited")?;
    if new.to_bytes() != old.to_bytes() {
        replace(&file, &new.to_bytes(), Kind::Ordinary)?;
    }
    Ok(())
}
