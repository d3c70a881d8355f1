//! Finds an `apply` that isn't deterministic, by applying the same history to copies that are never restored.

use std::{collections::BTreeSet, thread, time::Duration};

use super::{
    FailureKind,
    audit::Initial,
    failure::{Finding, guard},
    recorder::{Application, Fingerprint, Output, Version},
};
use crate::{
    Context,
    clock::{millis, unix_millis},
    machine::Machine,
};

/// Number of copies that must agree before another mistake is blamed. Two copies often agree by chance: a `HashMap` with
/// two keys has only two orders.
const COPIES: usize = 64;
/// Size of the snapshots that a trace takes for each update on average, in bytes.
const BYTES_PER_UPDATE: usize = 256;
/// Age of a history from which no deadline is searched any more, in seconds. That is about two years.
const MAX_AGE: u64 = 1 << 26;
/// Number of seconds in a week.
const WEEK: u64 = 7 * 24 * 3600;
/// Number of seconds that the real clock advances between two passes. The search locates a deadline within two.
const WAIT: u64 = 3;
/// Number of digits from which a number in an output may be a date. Unix time has ten in seconds.
const DATE_DIGITS: usize = 10;

/// The effect of one update on a copy.
struct Step {
    output: Output,
    /// The fingerprint and the size of the snapshot, if one was taken after the update.
    snapshot: Option<(Fingerprint, usize)>,
}

/// A part of a step that may stay the same if the whole history is moved to another date, until a deadline has passed.
type Aspect = fn(&Step) -> String;

/// The aspects that are searched for a deadline. Each is searched alone, because another may change with every date.
const ASPECTS: [Aspect; 3] = [
    |step| without_numbers(&step.output.text, 1),
    |step| without_numbers(&step.output.text, DATE_DIGITS),
    |step| step.snapshot.map_or_default(|(_, size)| size.to_string()),
];

/// The agreed updates, with the versions and the initial state to apply them to.
pub(super) struct Tracer<'a> {
    pub(super) initial: &'a Initial,
    /// The first version, and then all others that are meant to agree with it.
    pub(super) versions: &'a [Version],
    pub(super) history: &'a [Application],
}

impl Tracer<'_> {
    /// Returns a finding that holds only if `apply` is deterministic, or else the finding that it isn't.
    pub(super) fn rule_out_chance(&self, finding: Finding) -> Finding {
        let checked = match finding.kind {
            // A few initial states may agree by chance, and the first update would then get the blame.
            FailureKind::NotDeterministic => self.compare_initial_states(),
            FailureKind::Snapshot | FailureKind::Upgrade | FailureKind::Cluster => self
                .compare_initial_states()
                .and_then(|()| self.compare_copies())
                .and_then(|()| self.compare_across_time()),
            _ => Ok(()),
        };
        checked.err().unwrap_or(finding)
    }

    /// Fails if many new copies of a version don't all have one snapshot.
    fn compare_initial_states(&self) -> Result<(), Finding> {
        for version in self.versions {
            let initial = || version.snapshot(&*self.new_copy(version)?).ok();
            let expected = initial();
            if (1..COPIES).any(|_| initial() != expected) {
                let details = "another copy has another snapshot in the initial state";
                return Err(FailureKind::NotDeterministic.because(details));
            }
        }
        Ok(())
    }

    /// Applies the history to many copies of each version, and fails if two copies of one version differ.
    fn compare_copies(&self) -> Result<(), Finding> {
        let begins_at = self.history.first().map_or(0, |first| first.context.unix_millis);
        for version in self.versions {
            let expected = self.trace(version, begins_at);
            for _ in 1..COPIES {
                self.compare(version, &expected, &self.trace(version, begins_at), "another copy")?;
            }
        }
        Ok(())
    }

    /// Moves the history to the real date, and applies it twice, seconds apart.
    ///
    /// A seeded history has fixed dates, so a comparison of one of them with the real clock always has the same result.
    /// Here the history is dated so that such a comparison changes its result between the passes. Both passes get equal
    /// contexts, so a correct state machine never fails.
    pub(super) fn compare_across_time(&self) -> Result<(), Finding> {
        let (Some(first), Some(last)) = (self.history.first(), self.history.last()) else { return Ok(()) };
        let duration = last.context.unix_millis.saturating_sub(first.context.unix_millis) / 1000;
        let mut passes = Vec::new();
        for version in self.versions {
            // A history that ends about now has recent deadlines, even if no search can see their effect.
            let mut ages = BTreeSet::from([duration]);
            ages.extend(ASPECTS.into_iter().filter_map(|aspect| self.find_deadline(version, aspect)));
            for age in ages {
                let begins_at = date(age);
                passes.push((version, begins_at, self.trace(version, begins_at)));
            }
        }
        thread::sleep(Duration::from_secs(WAIT));
        for (version, begins_at, expected) in passes {
            let who = "`apply` seems to read the real clock: seconds later, with the same `Context`, a copy";
            self.compare(version, &expected, &self.trace(version, begins_at), who)?;
        }
        Ok(())
    }

    /// Returns an age, in seconds, at which the history is about to have other effects than one that lies in the future.
    ///
    /// This bisects, because a deadline may be seconds or months after its update. The result is only a guess.
    fn find_deadline(&self, version: &Version, aspect: Aspect) -> Option<u64> {
        let effects = |begins_at| self.trace(version, begins_at).iter().map(aspect).collect::<Vec<_>>();
        // The future history is whole weeks later, so that a correct rule about the minute, the hour or the day treats both alike.
        let has_expired = |age: u64| {
            let begins_at = date(age);
            effects(begins_at) != effects(begins_at + 1000 * age.next_multiple_of(WEEK))
        };
        let mut before = 0;
        let mut after = MAX_AGE;
        if !has_expired(after) {
            return None;
        }
        while after - before > 1 {
            let middle = before.midpoint(after);
            if has_expired(middle) {
                after = middle;
            } else {
                before = middle;
            }
        }
        // Each pass is up to a second older than its age says.
        Some(before.saturating_sub(1))
    }

    /// Applies the history to a new copy, with its first update at this date.
    ///
    /// A panic ends the trace, and is no finding here: the initial state may assume the dates of the seeded history.
    fn trace(&self, version: &Version, begins_at: u64) -> Vec<Step> {
        let mut steps = Vec::new();
        let Some(mut machine) = self.new_copy(version) else { return steps };
        let mut countdown = 0_usize;
        for (index, Application { update, context, .. }) in self.history.iter().enumerate() {
            let elapsed = context.unix_millis.saturating_sub(self.history[0].context.unix_millis);
            let context = Context { unix_millis: begins_at + elapsed, ..context.clone() };
            let Ok(output) = version.output(&mut *machine, update, &context) else { break };
            let mut snapshot = None;
            countdown = countdown.saturating_sub(1);
            if countdown == 0 || index + 1 == self.history.len() {
                let Ok(bytes) = version.snapshot(&*machine) else { break };
                countdown = bytes.len() / BYTES_PER_UPDATE;
                snapshot = Some((Fingerprint::of(&bytes), bytes.len()));
            }
            steps.push(Step { output, snapshot });
        }
        steps
    }

    fn new_copy(&self, version: &Version) -> Option<Box<dyn Machine>> {
        let first = &self.versions[0];
        let machine = guard(String::new, self.initial).ok()?;
        if version.name == first.name {
            return Some(machine);
        }
        // Only a snapshot gives a later version the initial state.
        version.restore(&first.snapshot(&*machine).ok()?).ok()?.ok()
    }

    fn compare(
        &self,
        version: &Version,
        expected: &[Step],
        actual: &[Step],
        who: &str,
    ) -> Result<(), Finding> {
        for (index, Application { update, .. }) in self.history.iter().enumerate() {
            let how = match (expected.get(index), actual.get(index)) {
                (None, None) => break,
                (Some(expected), Some(actual)) if actual.output != expected.output => {
                    format!("returns {} instead of {} for", actual.output, expected.output)
                }
                (Some(expected), Some(actual)) if actual.snapshot != expected.snapshot => {
                    "has another snapshot after".into()
                }
                (Some(_), Some(_)) => continue,
                _ => "differs in whether it panics for".into(),
            };
            let details = format!("{who} of {} {how} {}", version.name, version.describe(update));
            return Err(FailureKind::NotDeterministic.because(details));
        }
        Ok(())
    }
}

/// Returns the date at which a history of this age begins. One of age 0 lies in the future.
///
/// All such dates are whole seconds, so a state machine that rounds to seconds sees the same intervals at every age.
fn date(age: u64) -> u64 {
    let seconds = (unix_millis() / 1000 + WAIT).saturating_sub(age);
    millis(Duration::from_secs(seconds))
}

/// Removes the numbers with at least this many digits from a text.
fn without_numbers(text: &str, digits: usize) -> String {
    let runs = text.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
    let kept = runs.filter(|run| !run[0].is_ascii_digit() || run.len() < digits);
    kept.map(String::from_utf8_lossy).collect()
}
