//! The council of a mirrored log, whose members sign different epochs.
//!
//! When a checkpoint belongs to an unknown epoch, its source is asked for the council's history. Each step of
//! the history is proven by the previous council, so any source will do.

use std::sync::{Arc, PoisonError, RwLock};

use jurat_council::{CouncilHistory, EpochOfError, MAX_HISTORY_BYTES};
use jurat_gossip::Judge;
use jurat_log::{Checkpoint, CosignedTimes, Note, UnixMillis};
use tokio::time::timeout;

use super::{Getter, Source};

/// Path of the history below the log's prefix, on nodes and copies alike.
const PATH: &str = "api/v1/council";

/// The known history of a council. Clones share it.
#[derive(Clone, Debug)]
pub(super) struct FollowedCouncil {
    known: Arc<RwLock<Arc<CouncilHistory>>>,
    /// Held while a history is verified, so that only one is verified at a time.
    verifying: Arc<tokio::sync::Mutex<()>>,
}

impl FollowedCouncil {
    pub(super) fn new(history: CouncilHistory) -> Self {
        Self { known: Arc::new(RwLock::new(Arc::new(history))), verifying: Arc::default() }
    }

    pub(super) fn known(&self) -> Arc<CouncilHistory> {
        self.known.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Asks the source for a longer history of the same council, if this checkpoint belongs to an unknown
    /// epoch. An error is the reason for which the checkpoint can't be judged.
    pub(super) async fn ask(
        &self,
        getter: &Getter,
        source: &Source,
        checkpoint: &[u8],
    ) -> Result<Option<CouncilHistory>, String> {
        let is_newer = || {
            let note = Note::parse(checkpoint).ok()?;
            let checkpoint = Checkpoint::parse(note.text()).ok()?;
            matches!(self.known().epoch_of(&checkpoint), Err(EpochOfError::Newer { .. })).then_some(())
        };
        if is_newer().is_none() {
            return Ok(None);
        }
        // The checkpoint has not been judged yet. A lying source can delay this round, but not for long.
        let patience = getter.patience(source);
        let told = timeout(patience, getter.get(source, PATH, MAX_HISTORY_BYTES)).await;
        let told = told.map_err(|_| {
            format!("the council has changed, and its history did not come within {} s", patience.as_secs())
        })?;
        let json = told.map_err(|failure| failure.error)?;
        let json = json.ok_or("the council has changed, and the source has no history of it")?;
        let _turn = self.verifying.lock().await;
        // Meanwhile, another source may have sent a history.
        if is_newer().is_none() {
            return Ok(None);
        }
        let verified = tokio::task::spawn_blocking(move || CouncilHistory::from_json(&json)).await;
        let told = verified.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
        let known = self.known();
        if told.genesis() != known.genesis() {
            return Err("the source's history of the council begins with another genesis".into());
        }
        if told.epoch() > known.epoch() && !told.continues(&known) {
            return Err(
                "the source's history of the council has other members than the one known here".into()
            );
        }
        Ok((told.epoch() > known.epoch()).then_some(told))
    }

    /// Returns true if a history is longer than the known one and continues it.
    pub(super) fn is_news(&self, history: &CouncilHistory) -> bool {
        let known = self.known();
        history.epoch() > known.epoch() && history.continues(&known)
    }

    /// Replaces the known history by one that is [news](Self::is_news).
    pub(super) fn take(&self, history: CouncilHistory) {
        *self.known.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(history);
    }
}

impl Judge for FollowedCouncil {
    fn judge(&self, note: &Note) -> Result<Checkpoint, String> {
        let known = self.known();
        let checkpoint = judge(&known, note)?;
        check_not_superseded(&known, &checkpoint)?;
        Ok(checkpoint)
    }

    fn time(&self, note: &Note) -> Option<UnixMillis> {
        let (known, checkpoint) = (self.known(), Checkpoint::parse(note.text()).ok()?);
        let own = known.policy_of(known.epoch_of(&checkpoint).ok()?).ok()??;
        let Some(change) = known.steps().last().filter(|step| checkpoint.size() <= step.size) else {
            return own.time(note);
        };
        // The keys of an ended epoch can give any date, so only present members count, and only at the change itself.
        let present = known.policy_of(known.epoch()).ok()??;
        let times = CosignedTimes::of(&own.check(note).ok()?, &present)?;
        (checkpoint.size() == change.size).then_some(times.as_of)
    }
}

/// Refuses a checkpoint that old keys could have signed for another log. The last step fixes the root at its size, and only
/// the present council can sign for larger ones, so a copy that reaches either has the true past.
fn check_not_superseded(history: &CouncilHistory, checkpoint: &Checkpoint) -> Result<(), String> {
    let epoch = history.epoch_at(checkpoint.size());
    let is_exposed =
        history.chain().council_of(epoch).is_some_and(|old| old.is_exposed_under(history.council()));
    match history.steps().last() {
        Some(last) if is_exposed && checkpoint.size() < last.size => Err(format!(
            "the source is behind: its checkpoint of {} entries is of epoch {epoch}, and the council last changed at {} entries",
            checkpoint.size(),
            last.size
        )),
        _ => Ok(()),
    }
}

/// Returns the checkpoint in a note if the members of its epoch signed it.
pub(crate) fn judge(history: &CouncilHistory, note: &Note) -> Result<Checkpoint, String> {
    let checkpoint = Checkpoint::parse(note.text()).map_err(|error| error.to_string())?;
    let epoch = history.epoch_of(&checkpoint).map_err(|error| error.to_string())?;
    let policy = history.policy_of(epoch).map_err(|error| error.to_string())?;
    policy.ok_or("the checkpoint is of an epoch that is not known")?.judge(note)
}

#[cfg(test)]
mod tests;
