//! The one list of a node's problems. `/status`, `jurat status`, `jurat doctor`, the node's log and the metric
//! `jurat_problems` all show it, so that none of them looks fine while another doesn't.
//!
//! Advice ends with its commands, each on a line of its own. They say `DIR` for the node's directory, until [`commands`]
//! fills that in.

mod commands;
mod hung_disk;
mod of_member;
mod of_registry;
mod of_status;
mod own_directory;
mod safeguards;

use std::{collections::BTreeMap, time::Duration};

use jurat_api::{Trouble, Urgency, status_json::SourceShown};
use jurat_engine::DiskSpace;
use jurat_text::Command;
use tokio::{sync::watch, time::sleep};
use tracing::{info, warn};

pub use self::{
    commands::{complete_problem, completed},
    of_registry::{Upkeep, free_federation, problems_of_registry, registration_of},
    safeguards::{Needs, Position, RETRACTION, Safeguards, backup_command},
};
pub(crate) use self::{
    hung_disk::DiskWatch,
    of_member::MemberProblems,
    of_registry::is_adopting,
    of_status::{Alarm, AlarmKind, problems_of_status},
    own_directory::OwnDirectory,
};
use crate::mirror::{EMPTY_LOG, Mirrors};

/// Time between two looks for the node's log.
const INTERVAL: Duration = Duration::from_secs(5);

/// Returns the problem of a disk that is near its reserve. A full one raises an alarm.
#[must_use]
pub fn problem_of_disk(disk: DiskSpace) -> Option<Trouble> {
    if disk.is_full() || !is_low(disk) {
        return None;
    }
    let [reserve, floor] = [disk.reserve, disk.floor].map(|bytes| bytes >> 20);
    let advice = format!(
        "make room soon: below {reserve} MiB a member turns strangers away, and below {floor} MiB everyone"
    );
    Some(Urgency::Warning.of("disk", "the disk is filling up", advice))
}

/// Returns the problem of a disk that has the published copy. It is low at the same level as the node's own.
#[must_use]
pub fn problem_of_copy_disk(disk: DiskSpace) -> Option<Trouble> {
    let advice = "make room there soon, for example by deleting old backups: once it is full, the copy falls behind, and a \
                  log with a synchronous copy takes no entries";
    is_low(disk).then(|| Urgency::Warning.of("disk", "the disk of the published copy is filling up", advice))
}

const fn is_low(disk: DiskSpace) -> bool {
    disk.free < disk.reserve / 2 * 3
}

/// Returns the last error of a source. An empty log is none, unless entries were copied from it.
fn error_of(source: &SourceShown, copied: u64) -> Option<&String> {
    source.last_error.as_ref().filter(|error| copied > 0 || *error != EMPTY_LOG)
}

/// Returns the mirrored logs that no source supplies. The node's own log has a problem for each source instead.
pub(crate) fn of_mirrors(mirrors: &Mirrors, own: &str) -> Vec<Trouble> {
    let mut problems = Vec::new();
    for log in mirrors.shown().logs.into_iter().filter(|log| log.origin != own) {
        let errors = log.sources.iter().map(|source| error_of(source, log.log_size.unwrap_or(0)));
        let all_errors: Vec<_> = errors.collect::<Option<_>>().unwrap_or_default();
        if let Some(error) = log.error.as_ref().or(all_errors.first().copied()) {
            let found = format!("the copy of {} doesn't grow: {error}", log.origin);
            let advice = format!("check its sources:{}", Command::new("jurat peer list DIR").line());
            problems.push(Urgency::Warning.of("mirror", found, advice));
        }
    }
    problems
}

/// Returns the gauge of the problems that need a person.
pub(crate) fn gauge(problems: &[Trouble]) -> (&'static str, &'static str, u64) {
    let count = problems.iter().filter(|problem| problem.needs_person()).count();
    ("problems", "Problems that need a person", count as u64)
}

/// Logs each problem that needs a person, and its end, until `stop` changes.
pub(crate) async fn keep_logging<F: Future<Output = Vec<Trouble>>>(
    look: impl Fn() -> F,
    mut stop: watch::Receiver<bool>,
) {
    let mut known = Known::default();
    loop {
        tokio::select! {
            () = sleep(INTERVAL) => {}
            _ = stop.changed() => return,
        }
        let (begun, ended) = known.update(look().await);
        for Trouble { check, found, advice, .. } in begun {
            warn!(check, found, advice, "a problem needs a person");
        }
        for Trouble { check, found, .. } in ended {
            info!(check, found, "a problem is over");
        }
    }
}

/// The problems of the last look, each with true if it was logged.
#[derive(Default)]
struct Known(BTreeMap<String, (Trouble, bool)>);

impl Known {
    /// Returns the problems that have begun and ended. One begins at its second look, so that a restart causes none.
    fn update(&mut self, problems: Vec<Trouble>) -> (Vec<Trouble>, Vec<Trouble>) {
        // A count or a duration in its words doesn't make it a new problem.
        let identity = |problem: &Trouble| {
            // The name of a new backup has the time.
            let advice = problem.advice.split(" backup-").next().unwrap_or_default();
            problem.found.replace(|c: char| c.is_ascii_digit(), "") + advice
        };
        let present = problems.into_iter().filter(Trouble::needs_person);
        let present: BTreeMap<_, _> = present.map(|problem| (identity(&problem), problem)).collect();

        let mut earlier = std::mem::take(&mut self.0);
        let mut begun = Vec::new();
        for (identity, problem) in present {
            let was_logged = earlier.remove(&identity).map(|(_, was_logged)| was_logged);
            if was_logged == Some(false) {
                begun.push(problem.clone());
            }
            self.0.insert(identity, (problem, was_logged.is_some()));
        }
        let ended = earlier.into_values().filter_map(|(problem, was_logged)| was_logged.then_some(problem));
        (begun, ended.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lasting_problem_is_logged_once_and_a_brief_one_never() {
        let behind = |seconds: u32| Urgency::Wrong.of("alarm", format!("behind for {seconds} s"), "look");
        let brief = Urgency::Warning.of("council", "no link", "wait");
        let note = Urgency::Note.of("registry", "newer rules", "adopt them");
        let mut known = Known::default();

        assert_eq!(known.update(vec![behind(5), brief, note.clone()]), (vec![], vec![]));
        assert_eq!(known.update(vec![behind(10), note.clone()]), (vec![behind(10)], vec![]));
        assert_eq!(known.update(vec![behind(15), note]), (vec![], vec![]));
        assert_eq!(known.update(vec![]), (vec![], vec![behind(15)]));
    }
}
