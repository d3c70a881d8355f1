//! A solo log's newcomers: whether it can take any, and the file by which its operator calls an invitation off.
//!
//! The file works while the node is stopped, and outlasts its journal, so that nobody can submit the same invitation
//! again.

use std::{
    fs, io,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use jurat_config::{Config, layout};
use jurat_council::CouncilChange;
use jurat_engine::Handle;
use jurat_log::UnixMillis;
use jurat_store::LogReader;
use jurat_trust::RulesVersion;
use tokio::{sync::watch, time::sleep};

use crate::RunError;

/// Interval at which the file is read while an invitation waits.
const POLL: Duration = Duration::from_millis(100);

/// The file with the time up to which a solo log's invitations are void.
#[derive(Debug, Clone)]
pub struct CallOff(pub PathBuf);

impl CallOff {
    /// Returns the file of a node.
    #[must_use]
    pub fn of(config: &Config) -> Self {
        Self(layout::CALLED_OFF.path(config))
    }

    /// Returns the content that voids all invitations up to a time.
    #[must_use]
    pub fn content(time: UnixMillis) -> String {
        format!(
            "{}\nInvitations that were signed up to this time, in milliseconds, are called off.\n",
            time.0
        )
    }

    /// Returns the time, or `None` if nothing was ever called off.
    pub fn read(&self) -> Result<Option<UnixMillis>, RunError> {
        let unusable = |reason: &dyn std::fmt::Display| {
            RunError::Stopped(format!(
                "{} can't be read: {reason}; run 'jurat council cancel' again",
                self.0.display()
            ))
        };
        let text = match fs::read_to_string(&self.0) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            text => text.map_err(|error| unusable(&error))?,
        };
        let time = text.lines().next().unwrap_or_default().parse().map_err(|error| unusable(&error))?;
        Ok(Some(UnixMillis(time)))
    }

    /// Passes the time to a member whenever it waits for newcomers, until it is a council's or `stop` changes.
    pub(crate) async fn watch(self, member: Arc<Handle>, mut stop: watch::Receiver<bool>) {
        while member.history.borrow().council().size() == 1 {
            // The command that wrote an unreadable file reports that the invitation still waits.
            if !member.detail().status.recovery.invited.is_empty()
                && let Ok(Some(time)) = self.read()
                && member.call_off(time).await.is_err()
            {
                return;
            }
            tokio::select! {
                () = sleep(POLL) => {}
                _ = stop.changed() => return,
            }
        }
    }
}

/// The checks of a solo log's changes that only its own node can make.
#[derive(Debug)]
pub(crate) struct Invitations {
    call_off: CallOff,
    /// True once the log was seen to have all of its decisions. A running node loses none.
    has_decisions: AtomicBool,
}

impl Invitations {
    pub(crate) const fn new(call_off: CallOff) -> Self {
        Self { call_off, has_decisions: AtomicBool::new(false) }
    }

    /// Refuses an invitation that needs later rules, or was called off.
    pub(crate) fn check(&self, change: &CouncilChange, rules: RulesVersion) -> Result<(), String> {
        let Some(time) = change.invited_at() else { return Ok(()) };
        if rules < RulesVersion::FIFTH {
            let fifth = RulesVersion::FIFTH.number();
            return Err(format!(
                "a solo log grows only under rules {fifth}: adopt them first; docs/growing.md"
            ));
        }
        if Some(time) <= self.call_off.read().map_err(|error| error.to_string())? {
            return Err("this invitation was called off: sign the requests again to invite anew".into());
        }
        Ok(())
    }

    /// Refuses newcomers that could never copy the log. This reads a record for each batch.
    pub(crate) fn check_copyable(&self, log: &LogReader) -> Result<(), String> {
        if self.has_decisions.load(Ordering::Relaxed) {
            return Ok(());
        }
        for sequence in 1..=log.head().sequence.unwrap_or(0) {
            let stored = log.sequence_record(sequence).map_err(|error| error.to_string())?;
            if stored.is_none_or(|stored| stored.record.is_empty()) {
                return Err(format!(
                    "this log was restored from tiles, and lacks the decision of batch {sequence}, so no other node can \
                     copy it: it can neither grow nor replace its member; docs/recovery.md, \"A solo log\""
                ));
            }
        }
        self.has_decisions.store(true, Ordering::Relaxed);
        Ok(())
    }
}
