//! The latest rejoins, for the operators of all members. A rejoin needs nobody's consent, so it may be the first sign
//! of a stolen key.

use std::time::Duration;

use jurat_api::{RejoinShown, time::rfc3339};
use jurat_council::{CouncilHistory, EpochStep};
use jurat_log::{LeafIndex, UnixMillis};
use jurat_store::LogReader;
use tracing::warn;

/// Time for which a rejoin is shown. It outlasts an operator's holiday.
const SHOWN_FOR: Duration = Duration::from_hours(30 * 24);

/// The rejoins that are recent enough to be shown.
#[derive(Default)]
pub(crate) struct Rejoins {
    /// Number of the history's steps that were read.
    read: usize,
    recent: Vec<(UnixMillis, RejoinShown)>,
}

impl Rejoins {
    /// Returns the recent rejoins, and logs those that this process sees for the first time.
    pub(crate) fn update(
        &mut self,
        history: &CouncilHistory,
        log: &LogReader,
        now: UnixMillis,
    ) -> Vec<RejoinShown> {
        let is_recent = |(at, _): &(UnixMillis, RejoinShown)| {
            Duration::from_millis(now.0.saturating_sub(at.0)) < SHOWN_FOR
        };
        let new = history.steps().iter().skip(self.read).filter_map(|step| rejoin_in(step, log));
        for (at, rejoin) in new.filter(is_recent) {
            let RejoinShown { member, epoch, time, disaster } = &rejoin;
            warn!(member, epoch, time, disaster, "a member has rejoined with a new voting key");
            self.recent.push((at, rejoin));
        }
        self.read = history.steps().len();

        self.recent.retain(is_recent);
        self.recent.iter().map(|(_, rejoin)| rejoin.clone()).collect()
    }
}

fn rejoin_in(step: &EpochStep, log: &LogReader) -> Option<(UnixMillis, RejoinShown)> {
    let disaster = step.change.rejoin()?.is_disaster;
    let member = step.change.change().joins()?.name.to_string();
    let at = log.batch_of(LeafIndex::new(step.size.value().checked_sub(1)?).ok()?).ok()?.time;
    Some((at, RejoinShown { member, epoch: step.change.epoch().0 + 1, time: rfc3339(at.0), disaster }))
}
