//! The wait for a submitted change of the council, with its reasons.

use std::time::{Duration, Instant};

use jurat_member::CouncilChange;
use jurat_server::Status;

use crate::{Failure, output::Output};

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
        }
    }

    /// Reports what the change waits for. Fails at the time limit.
    pub(super) fn observe(&mut self, status: Option<&Status>, output: Output) -> Result<(), Failure> {
        let lag = status.and_then(|status| status.learner.as_ref()?.lag);
        if let Some(lag) = lag.filter(|lag| *lag < self.least_lag) {
            self.least_lag = lag;
            self.since = Instant::now();
        }

        let awaited = status.map_or_else(|| "the new epoch".into(), |status| self.awaited(status));
        if self.since.elapsed() >= self.limit {
            return Err(Failure::Unreachable(format!(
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

    fn awaited(&self, status: &Status) -> String {
        let absent = status.members.iter().filter(|member| !member.connected);
        let absent = absent.map(|member| member.name.as_str()).collect::<Vec<_>>().join(", ");
        let newcomer = self.change.change().joins().filter(|_| status.has_quorum);

        match (newcomer, status.learner.as_ref().filter(|learner| learner.connected)) {
            (Some(_), Some(learner)) => {
                let lag = learner.lag.map(|lag| format!(", {lag} batches to go")).unwrap_or_default();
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
