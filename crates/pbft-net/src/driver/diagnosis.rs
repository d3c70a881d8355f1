//! Finds out what the application's calls wait for.

use tokio::sync::watch;

use super::{Driver, millis};
use crate::{Missing, Role};

impl Driver {
    /// Returns the latest diagnosis. A caller that times out reads it without waiting for the driver.
    pub(crate) fn diagnosis(&self) -> watch::Receiver<Option<Missing>> {
        self.diagnosis.subscribe()
    }

    pub(super) fn missing(&self) -> Option<Missing> {
        let council = self.chain.last();
        let others = self.peers.linked.values().filter(|peer| council.id_of(&peer.link.key).is_some());
        let connected = 1 + others.count();
        let primary = self.replica.primary();
        let reaches_primary = primary == self.replica.id() || self.replica.is_connected(primary);
        let limit = millis(self.settings.view_timeout.min(self.settings.timeout / 2));
        let is_overdue = |since| self.elapsed() > since + limit;
        match self.role() {
            Role::Replaced => None,
            Role::Joining => Some(Missing::State),
            Role::Member if connected < council.quorum() => {
                Some(Missing::Members { connected, needed: council.quorum() })
            }
            Role::Member if self.replica.is_changing_view() || !reaches_primary => Some(Missing::Primary),
            Role::Member if self.calls.in_flight.values().any(|flight| is_overdue(flight.probes.sent_at)) => {
                Some(if self.lag() > 0 { Missing::State } else { Missing::Votes })
            }
            Role::Member => self.receipts.waiting_since().is_some_and(is_overdue).then_some(Missing::Signers),
        }
    }

    /// Returns the number of batches that f + 1 members have executed, and this one has not.
    pub(super) fn lag(&self) -> u64 {
        self.replica.reached().0.saturating_sub(self.replica.executed().0)
    }

    /// Returns the number of calls that wait for the cluster.
    pub(super) fn queued(&self) -> usize {
        let calls = &self.calls;
        let in_flight: usize = calls.in_flight.values().map(|flight| flight.callers.len()).sum();
        let retries: usize = calls.retries.iter().map(|retry| retry.calls.len()).sum();
        calls.queue.len() + in_flight + retries + calls.current_reads.len() + self.receipts.calls()
    }
}
