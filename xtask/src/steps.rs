//! Steps of a task. Each is a command line with a name. All are run and then summarized.

use std::{
    collections::BTreeSet,
    fmt,
    num::NonZero,
    panic::resume_unwind,
    sync::atomic::{AtomicUsize, Ordering},
    thread::{self, ScopedJoinHandle},
    time::{Duration, Instant},
};

use crate::{
    command::CommandLine,
    leash::{self, Ended},
    root, skips,
    test_times::Slowest,
};

/// Time limit for a step. Even on a slow machine, a step that takes longer hangs.
const LIMIT: Duration = Duration::from_hours(1);
/// Time limit for a [long](Step::long) step.
const LONG_LIMIT: Duration = Duration::from_hours(3);

/// A command line with a name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Step {
    pub(crate) name: String,
    pub(crate) line: CommandLine,
    turn: Turn,
    limit: Duration,
}

/// The steps beside which a step may run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Turn {
    /// Only those in the background.
    Alone,
    /// Adjacent steps of this kind, one on each core.
    OneCore,
    /// All later steps up to the first that uses one core.
    Background,
}

impl Step {
    pub(crate) fn new(name: impl Into<String>, line: CommandLine) -> Self {
        Self { name: name.into(), line, turn: Turn::Alone, limit: LIMIT }
    }

    /// Marks a step that may take hours on a small machine.
    pub(crate) fn long(self) -> Self {
        Self { limit: LONG_LIMIT, ..self }
    }

    /// Marks a step that uses only one core. Adjacent steps of this kind run in parallel, one on each core.
    pub(crate) fn on_one_core(self) -> Self {
        Self { turn: Turn::OneCore, ..self }
    }

    /// Marks a step that later ones don't wait for, except those [on one core](Self::on_one_core). It gets only
    /// the processor time that they leave.
    pub(crate) fn in_background(self) -> Self {
        Self { turn: Turn::Background, line: self.line.niced(), ..self }
    }

    /// Makes the step's tests fail, instead of skipping, if a tool is missing.
    pub(crate) fn without_skipping(self) -> Self {
        Self { line: self.line.env("JURAT_NO_SKIPPING", "1"), ..self }
    }

    /// Gives the step's property tests another seed than the fixed one in `.cargo/config.toml`.
    pub(crate) fn with_seed(self, seed: u64) -> Self {
        Self { line: self.line.env("PROPTEST_RNG_SEED", seed.to_string()), ..self }
    }

    fn run(&self) -> Outcome<'_> {
        eprintln!("\n> {}", self.line);
        let start = Instant::now();
        let line = self.line.clone().env(skips::VARIABLE, skips::file().display().to_string());
        let verdict = verdict(leash::run(&line, root(), self.limit));
        Outcome { step: self, verdict, took: start.elapsed() }
    }
}

/// The result of a step, for the summary.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Verdict {
    Passed,
    Failed(String),
}

/// Runs all steps and prints a summary. Returns true if all steps passed.
pub(crate) fn run(steps: &[Step]) -> bool {
    let start = Instant::now();
    let outcomes = in_turns(steps, Step::run);
    eprint!("{}", Slowest::take());
    eprint!("\n{}", Summary { outcomes: &outcomes, skipped: skips::take(), took: start.elapsed() });
    outcomes.iter().all(Outcome::passed)
}

/// Returns the number of cores.
pub(crate) fn cores() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

/// Applies `act` to each step when it is that step's turn. Returns the results in the order of the steps.
fn in_turns<'a, R: Send>(steps: &'a [Step], act: impl Fn(&'a Step) -> R + Sync) -> Vec<R> {
    let (cores, act) = (cores(), &act);
    thread::scope(|scope| {
        let (mut done, mut running) = (Vec::new(), Vec::new());
        let join = |done: &mut Vec<R>, running: &mut Vec<(usize, ScopedJoinHandle<'_, R>)>| {
            for (place, step) in running.drain(..) {
                done.insert(place, step.join().unwrap_or_else(|panic| resume_unwind(panic)));
            }
        };
        for group in steps.chunk_by(|a, b| a.turn == Turn::OneCore && b.turn == Turn::OneCore) {
            match group[0].turn {
                Turn::Alone => done.push(act(&group[0])),
                Turn::OneCore => {
                    join(&mut done, &mut running);
                    done.extend(on_threads(cores, group, act));
                }
                Turn::Background => {
                    running.push((done.len() + running.len(), scope.spawn(|| act(&group[0]))));
                }
            }
        }
        join(&mut done, &mut running);
        done
    })
}

/// Applies `act` to each item, on several threads. Returns the results in the order of the items.
pub(crate) fn on_threads<'a, T: Sync, R: Send>(
    threads: usize,
    items: &'a [T],
    act: impl Fn(&'a T) -> R + Sync,
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let act_on_some = || {
        let numbers = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        numbers.map_while(|number| Some((number, act(items.get(number)?)))).collect::<Vec<_>>()
    };
    let mut done: Vec<_> = thread::scope(|scope| {
        let others: Vec<_> = (1..threads.min(items.len())).map(|_| scope.spawn(act_on_some)).collect();
        let own = act_on_some();
        own.into_iter().chain(others.into_iter().filter_map(|other| other.join().ok()).flatten()).collect()
    });
    done.sort_by_key(|(number, _)| *number);
    done.into_iter().map(|(_, done)| done).collect()
}

fn verdict(ended: std::io::Result<Ended>) -> Verdict {
    match ended {
        Ok(Ended::Exited(Some(0))) => Verdict::Passed,
        Ok(Ended::Exited(Some(code))) => Verdict::Failed(format!("failed with exit code {code}")),
        Ok(Ended::Exited(None)) => Verdict::Failed("was killed".into()),
        Ok(Ended::TimedOut) => Verdict::Failed("killed at its time limit".into()),
        Err(error) => Verdict::Failed(format!("can't be run: {error}")),
    }
}

struct Outcome<'a> {
    step: &'a Step,
    verdict: Verdict,
    took: Duration,
}

impl Outcome<'_> {
    fn passed(&self) -> bool {
        self.verdict == Verdict::Passed
    }
}

/// The table of times and results, and the lines that repeat the failed steps.
struct Summary<'a> {
    outcomes: &'a [Outcome<'a>],
    /// Tests that did not run, each with the reason.
    skipped: BTreeSet<String>,
    /// Wall time of the whole run.
    took: Duration,
}

impl fmt::Display for Summary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = self.outcomes.iter().map(|outcome| outcome.step.name.len()).max().unwrap_or(0);
        let row = |f: &mut fmt::Formatter<'_>, name: &str, took: Duration, verdict: &str| {
            writeln!(f, "{name:<width$} {:>8.1} s  {verdict}", took.as_secs_f64())
        };
        for outcome in self.outcomes {
            let verdict = match &outcome.verdict {
                Verdict::Passed => "ok",
                Verdict::Failed(reason) => reason,
            };
            row(f, &outcome.step.name, outcome.took, verdict)?;
        }
        let failed: Vec<_> = self.outcomes.iter().filter(|outcome| !outcome.passed()).collect();
        let total = if failed.is_empty() { "all passed".into() } else { format!("{} failed", failed.len()) };
        row(f, "total", self.took, &total)?;
        if !self.skipped.is_empty() {
            writeln!(f, "\nskipped tests: {}", self.skipped.len())?;
        }
        self.skipped.iter().try_for_each(|test| writeln!(f, "  {test}"))?;
        if !failed.is_empty() {
            writeln!(f, "\nto repeat what failed:")?;
        }
        failed.iter().try_for_each(|outcome| writeln!(f, "  {}", outcome.step.line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_steps_on_one_core_wait_for_the_background() {
        let step = |name| Step::new(name, CommandLine::new("true"));
        let steps = [
            step("a").in_background(),
            step("b"),
            step("c").in_background(),
            step("d").on_one_core(),
            step("e"),
        ];
        let (pair, ended) = (std::sync::Barrier::new(2), AtomicUsize::new(0));
        let done = in_turns(&steps, |step| {
            // These two can't end unless they run side by side.
            if ["a", "b"].contains(&&*step.name) {
                pair.wait();
            }
            if step.turn == Turn::Background {
                thread::sleep(Duration::from_millis(50));
            }
            (&*step.name, ended.fetch_add(1, Ordering::SeqCst))
        });
        assert!(matches!(done[..], [("a", _), ("b", _), ("c", _), ("d", 3), ("e", 4)]), "{done:?}");
    }

    #[test]
    fn the_summary_says_what_failed_and_how_to_repeat_it() {
        let good = Step::new("format", CommandLine::new("cargo fmt --check"));
        let bad = Step::new("lints", CommandLine::new("cargo clippy"));
        let outcome = |step, verdict| Outcome { step, verdict, took: Duration::from_millis(1500) };
        let outcomes =
            [outcome(&good, Verdict::Passed), outcome(&bad, verdict(Ok(Ended::Exited(Some(101)))))];
        let expected = "\
format      1.5 s  ok
lints       1.5 s  failed with exit code 101
total       3.0 s  1 failed

skipped tests: 1
  proxy: nginx is not installed

to repeat what failed:
  cargo clippy
";
        let skipped = ["proxy: nginx is not installed".into()].into();
        let summary = Summary { outcomes: &outcomes, skipped, took: Duration::from_secs(3) };
        assert_eq!(summary.to_string(), expected);
    }

    #[test]
    fn items_done_at_once_keep_their_order() {
        let numbers: Vec<u64> = (0..50).collect();
        let doubled = on_threads(2, &numbers, |number| {
            thread::sleep(Duration::from_micros(50 * (number % 3)));
            2 * number
        });
        assert!(doubled.into_iter().eq(numbers.iter().map(|number| 2 * number)));
    }

    #[test]
    fn only_exit_code_0_passes() {
        assert_eq!(verdict(Ok(Ended::Exited(Some(0)))), Verdict::Passed);
        for ended in [Ended::Exited(Some(1)), Ended::Exited(None), Ended::TimedOut] {
            assert_ne!(verdict(Ok(ended)), Verdict::Passed);
        }
    }
}
