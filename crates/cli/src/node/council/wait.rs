//! The wait for a submitted change of the council, with its reasons.

use std::time::{Duration, Instant};

use jurat_api::status_json::Status;
use jurat_council::{CouncilChange, Newcomer};

use crate::{Failure, shared::output::Output};

/// Time before the first report. Most changes take less, and a running newcomer has a link by then.
const FIRST_REPORT: Duration = Duration::from_secs(3);
/// Minimum interval between reports.
const NEXT_REPORT: Duration = Duration::from_secs(5);

/// A wait whose time limit starts anew whenever the newcomer gains on the members.
pub(super) struct Wait<'a> {
    change: &'a CouncilChange,
    limit: Duration,
    since: Instant,
    least_lag: u64,
    next_report: Instant,
    reported: String,
    /// True once the node was seen to wait for a newcomer.
    has_had_learner: bool,
}

impl<'a> Wait<'a> {
    pub(super) fn begin(change: &'a CouncilChange, limit: Duration) -> Self {
        let since = Instant::now();
        Self {
            change,
            limit,
            since,
            least_lag: u64::MAX,
            next_report: since + FIRST_REPORT,
            reported: String::new(),
            has_had_learner: false,
        }
    }

    /// Reports what the change waits for. Fails at the time limit.
    pub(super) fn observe(&mut self, status: Option<&Status>, output: Output) -> Result<(), Failure> {
        if let Some(status) = status {
            self.check_still_invited(status)?;
        }
        let lag = status.and_then(|status| status.learner.as_ref()?.lag);
        if let Some(lag) = lag.filter(|lag| *lag < self.least_lag) {
            self.least_lag = lag;
            self.since = Instant::now();
        }

        let awaited = status.map_or_else(|| "the new epoch".into(), |status| self.awaited(status));
        if self.since.elapsed() >= self.limit {
            return Err(Failure::Incomplete(format!(
                "the change was taken and waits after {} s for {awaited}. Submitting it again is harmless",
                self.limit.as_secs()
            )));
        }
        if Instant::now() >= self.next_report && awaited != self.reported {
            output.complain(&format!("waiting for {awaited}"));
            self.next_report = Instant::now() + NEXT_REPORT;
            self.reported = awaited;
        }
        Ok(())
    }

    /// Fails if a solo log has dropped the invitation.
    fn check_still_invited(&mut self, status: &Status) -> Result<(), Failure> {
        let is_alone = self.change.invited_at().is_some() && status.epoch == self.change.epoch().0;
        let is_ours = |name: &str| self.change.newcomers().any(|newcomer| newcomer.name.as_str() == name);
        let is_waiting = status.learner.as_ref().is_some_and(|learner| is_ours(&learner.name));
        if is_alone && self.has_had_learner && !is_waiting {
            return Err(Failure::Rejected(
                "the invitation was called off, or replaced by a later one".into(),
            ));
        }
        self.has_had_learner |= is_waiting;
        Ok(())
    }

    fn awaited(&self, status: &Status) -> String {
        let absent = status.members.iter().filter(|member| !member.connected);
        let absent = absent.map(|member| member.name.as_str()).collect::<Vec<_>>().join(", ");
        // Of several newcomers, the node names the one that is furthest behind.
        let is_last =
            |node: &&Newcomer| status.learner.as_ref().is_some_and(|last| last.name == node.name.as_str());
        let newcomer = self.change.newcomers().find(is_last).or(self.change.change().joins());
        let newcomer = newcomer.filter(|_| status.has_quorum);
        let is_invitation = self.change.invited_at().is_some();

        match (newcomer, status.learner.as_ref().filter(|learner| learner.connected)) {
            (Some(_), Some(learner)) if is_invitation && learner.lag == Some(0) => {
                format!("{} to copy the dates of the entries", learner.name)
            }
            (Some(_), Some(learner)) => {
                let lag = learner.lag.map_or_default(|lag| format!(", {lag} batches to go"));
                format!("{} to copy the log{lag}", learner.name)
            }
            (Some(newcomer), None) => {
                format!(
                    "{}, which doesn't answer at {}: start it with 'jurat run'",
                    newcomer.name, newcomer.peer
                )
            }
            (None, _) if absent.is_empty() => "the council to order it".into(),
            (None, _) => format!("enough members to go on; not connected: {absent}"),
        }
    }
}
