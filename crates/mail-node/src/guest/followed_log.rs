//! A guest's access to the follower in which it runs.

use std::sync::Arc;

use jurat_council::CouncilHistory;
use jurat_store::LogReader;
use tokio::sync::watch;

use super::Contacts;

/// A follower's copy of the council's log, and its sources.
pub trait FollowedLog: Send + Sync {
    /// Returns the copy.
    fn log(&self) -> &LogReader;

    /// Returns the results of the guest's visits, which the follower's status shows too.
    fn contacts(&self) -> &Contacts;

    /// Returns the council's history as it grows, unless the log is followed by a policy.
    fn histories(&self) -> Option<watch::Receiver<Arc<CouncilHistory>>>;

    /// Stores a member's history if it continues the known one. This is for a guest that runs no mirror.
    fn adopt_history(&self, json: &[u8]) -> Result<(), String>;

    /// Returns the present sources of the log. Reads the disk.
    fn sources(&self) -> Option<Vec<String>>;

    /// Tells the mirror that a source has responded, which ends its backoff.
    fn has_reached(&self, source: &str);

    /// Returns the time of the mirror's last successful round in Unix milliseconds, if the copy has all its entries.
    fn last_complete_round(&self) -> Option<u64>;

    /// Returns true if the copy has stopped at a withheld entry.
    fn is_stalled(&self) -> bool;

    /// Returns the follower's alarms.
    fn alarm_texts(&self) -> Vec<String>;
}
