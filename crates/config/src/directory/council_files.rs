//! A member's `council.json` and `policy`, which follow each change of the council. An operator may also put a longer
//! history there.

use std::{
    error::Error,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use jurat_api::{Trouble, Urgency};
pub use jurat_council::policy_for_epoch;
use jurat_council::{CouncilHistory, Seat};
use jurat_crypto::Digest;
use jurat_engine::Handle;
use jurat_log::{Policy, read_saved_text};
use jurat_pbft::Epoch;
use tokio::{sync::watch, task::spawn_blocking, time::timeout};
use tracing::{info, warn};

use super::replacement::{Kind, replace};
use crate::{Config, ConfigError, NodeFiles, config::read_bounded};

/// Interval at which the history's file is checked for a change.
const LOOK: Duration = Duration::from_secs(1);

type Failure = Box<dyn Error + Send + Sync>;

/// Offers a member the history in a file whenever that file has changed, until `stop` changes. The returned channel has the
/// problem of a file that is ignored.
pub fn watch_history(
    file: PathBuf,
    member: Arc<Handle>,
    stop: watch::Receiver<bool>,
) -> watch::Receiver<Option<Trouble>> {
    let (report, problem) = watch::channel(None);
    tokio::spawn(keep_offering(file, member, report, stop));
    problem
}

async fn keep_offering(
    file: PathBuf,
    member: Arc<Handle>,
    report: watch::Sender<Option<Trouble>>,
    mut stop: watch::Receiver<bool>,
) {
    let mut seen = Err(ErrorKind::NotFound);
    while timeout(LOOK, stop.changed()).await.is_err() {
        let path = file.clone();
        let Ok(json) = spawn_blocking(move || read_bounded(&path)).await else { return };
        let found = json.as_deref().map(Digest::of).map_err(io::Error::kind);
        if std::mem::replace(&mut seen, found) == found {
            continue;
        }
        let error = offer(&member, json).await.err();
        if let Some(error) = &error {
            warn!(%error, path = %file.display(), "the council's history in this file is ignored");
        }
        report.send_replace(error.filter(|_| found != Err(ErrorKind::NotFound)).map(|error| ignored(&error)));
    }
}

fn ignored(error: &Failure) -> Trouble {
    Urgency::Warning.of(
        "council",
        format!("this node ignores its file of the council's history, and may not start with it: {error}"),
        "put the former file back, or the history of a member that is up to date. If that contradicts this node's too, ask \
         the other operators before you change anything",
    )
}

/// Refuses a file in which a newcomer lacks its proof, unless the node has executed that step. Anybody can swap the link key
/// in such a step.
pub(crate) fn check_proofs(
    config: &Config,
    files: &NodeFiles,
    executed: &CouncilHistory,
) -> Result<(), ConfigError> {
    let Some(given) = &files.council else { return Ok(()) };
    let is_executed = |seat: &Seat| executed.seat(seat.id).is_some_and(|own| own.member == seat.member);
    if given.unproven().is_empty() || given.seats().all(is_executed) {
        return Ok(());
    }
    let reason = "nothing proves the name and keys of a member that has joined: replace the file with the history of a \
                  member that is up to date";
    Err(ConfigError::Council { path: config.council.clone(), reason: reason.into() })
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
pub async fn keep_current(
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
pub fn keep(file: &Path, history: &CouncilHistory) {
    if let Err(error) = update(file, history) {
        warn!(%error, path = %file.display(), "the council's history or the policy beside it can't be updated");
    }
}

fn update(file: &Path, history: &CouncilHistory) -> Result<(), Failure> {
    let epoch = history.epoch();
    let stored =
        read_bounded(file).ok().and_then(|json| read_saved_text(&json, CouncilHistory::from_kept_json).ok());
    // An early release stored no proofs, which a start needs once the data is lost.
    let lacks_proofs = stored.as_ref().is_some_and(|stored| !stored.unproven().is_empty());
    let stored = stored.map(|stored| stored.epoch());
    // A newcomer was given a longer history than it has executed.
    if epoch == Epoch(0) || stored > Some(epoch) {
        return Ok(());
    }
    if (stored < Some(epoch) || lacks_proofs) && history.unproven().is_empty() {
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
