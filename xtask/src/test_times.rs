//! The time that each test takes, so that a run can name its slowest.
//!
//! Stable Rust doesn't report these times. But a test program starts its tests in the order of their names, the next
//! one whenever one ends, so the times follow from the moments at which it prints its results.

use std::{collections::BTreeMap, fmt, fs, io, time::Duration, vec};

use crate::skips;

/// Number of tests that a summary names.
const SHOWN: usize = 10;

/// The times of the tests of one running program.
pub(crate) struct Stopwatch {
    waiting: vec::IntoIter<String>,
    /// Running tests, each with its start.
    running: BTreeMap<String, Duration>,
    ended: Vec<(Duration, String)>,
}

impl Stopwatch {
    pub(crate) fn new(mut tests: Vec<String>, threads: usize) -> Self {
        tests.sort_unstable();
        let mut waiting = tests.into_iter();
        let running = waiting.by_ref().take(threads).map(|test| (test, Duration::ZERO)).collect();
        Self { waiting, running, ended: Vec::new() }
    }

    /// Takes a line that the program printed so long after its start.
    pub(crate) fn read(&mut self, line: &str, now: Duration) {
        // A process of another test may have begun the line.
        let is_result = |test: &&String| line.contains(&format!("test {test} ")) && line.contains(" ... ");
        let Some(test) = self.running.keys().find(is_result).cloned() else { return };
        let start = self.running.remove(&test).unwrap_or_default();
        self.ended.push((now.saturating_sub(start), test));
        self.running.extend(self.waiting.next().map(|next| (next, now)));
    }

    /// Passes the times on to the summary of the task that runs this step, if there is one.
    pub(crate) fn report(&self, program: &str) -> io::Result<()> {
        let lines = self.ended.iter().map(|(took, test)| format!("{} {program} {test}\n", took.as_millis()));
        match skips::file_of_task() {
            Some(file) => skips::append(&file.with_extension("times"), &lines.collect::<String>()),
            None => Ok(()),
        }
    }
}

/// The slowest tests of a task, with their times.
pub(crate) struct Slowest(Vec<(Duration, String)>);

impl Slowest {
    /// Returns the slowest of the tests that the steps have reported, and removes their file.
    pub(crate) fn take() -> Self {
        let file = skips::file().with_extension("times");
        // There is no file if no test ran.
        let slowest = Self::of(&fs::read_to_string(&file).unwrap_or_default());
        let _ = fs::remove_file(file);
        slowest
    }

    fn of(text: &str) -> Self {
        let parse = |line: &str| {
            let (millis, test) = line.split_once(' ')?;
            Some((Duration::from_millis(millis.parse().ok()?), test.to_owned()))
        };
        let mut tests: Vec<_> = text.lines().filter_map(parse).collect();
        tests.sort_unstable_by(|a, b| b.cmp(a));
        tests.truncate(SHOWN);
        Self(tests)
    }
}

impl fmt::Display for Slowest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.0.is_empty() {
            writeln!(f, "\nslowest tests:")?;
        }
        self.0.iter().try_for_each(|(took, test)| writeln!(f, "{:>8.1} s  {test}", took.as_secs_f64()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_starts_when_another_ends() {
        let mut watch = Stopwatch::new(["c", "a", "b", "b2"].map(String::from).into(), 2);
        for (second, line) in [
            (1, "running 4 tests"),
            (2, "test b ... ok"),
            (60, "test a has been running for over 60 seconds"),
            (61, "a node says: test b2 - should panic ... ok"),
            (64, "test c ... FAILED"),
            (70, "test a ... ok"),
        ] {
            watch.read(line, Duration::from_secs(second));
        }
        let times: Vec<_> = watch.ended.iter().map(|(took, test)| (test.as_str(), took.as_secs())).collect();
        assert_eq!(times, [("b", 2), ("b2", 59), ("c", 3), ("a", 70)]);
    }

    #[test]
    fn the_slowest_come_first() {
        let shown = Slowest::of("900 log a\n12000 suites b\n").to_string();
        assert_eq!(shown, "\nslowest tests:\n    12.0 s  suites b\n     0.9 s  log a\n");
        assert_eq!(Slowest::of(&"1 log a\n".repeat(50)).0.len(), SHOWN);
    }
}
