//! The ways in which a simulation fails.

use std::{
    fmt,
    panic::{AssertUnwindSafe, catch_unwind},
};

/// The first mistake that a simulation has found. `Debug` prints the same text as `Display`, so that tests can return it.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("{kind}: {details}\nThis happened after {millis} ms. `Simulation::new({seed}, ..)` repeats it.")]
#[non_exhaustive]
pub struct Failure {
    /// The kind of the mistake.
    pub kind: FailureKind,
    /// The update, outputs or member concerned.
    pub details: String,
    /// The seed of the simulation.
    pub seed: u64,
    /// The virtual time since the simulation's start, in milliseconds.
    pub millis: u64,
}

impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The rule that a simulation has found broken.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FailureKind {
    /// Two copies of the state machine got the same updates, and gave different outputs or snapshots.
    #[error("the state machine is not deterministic")]
    NotDeterministic,
    /// A method of the state machine panicked.
    #[error("the state machine panicked")]
    Panic,
    /// `restore` fails, or gives a state that differs from the one of the snapshot.
    #[error("the snapshot does not round-trip")]
    Snapshot,
    /// Two versions of the state machine give different outputs or snapshots.
    #[error("the new version disagrees with the old")]
    Upgrade,
    /// An update is too large, or can't be decoded from its own encoding. Unless the simulation is
    /// [without receipts](super::Simulation::without_receipts), the same goes for an output.
    #[error("an update or an output can't be encoded")]
    Encoding,
    /// The cluster can't be founded, or has broken a guarantee although no mistake of the state machine is known.
    #[error("the cluster failed")]
    Cluster,
}

impl FailureKind {
    pub(super) fn because(self, details: impl Into<String>) -> Finding {
        Finding { kind: self, details: details.into() }
    }
}

/// A failure without its seed and time.
#[derive(Debug)]
pub(super) struct Finding {
    pub(super) kind: FailureKind,
    pub(super) details: String,
}

impl Finding {
    pub(super) fn at(self, seed: u64, millis: u64) -> Failure {
        Failure { kind: self.kind, details: self.details, seed, millis }
    }
}

/// Fails with a broken guarantee of the cluster, unless a condition holds.
pub(super) fn ensure(holds: bool, details: impl FnOnce() -> String) -> Result<(), Finding> {
    if holds { Ok(()) } else { Err(FailureKind::Cluster.because(details())) }
}

/// Runs code of the application, and turns a panic into a finding that names the activity.
pub(super) fn guard<T>(activity: impl FnOnce() -> String, work: impl FnOnce() -> T) -> Result<T, Finding> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|panic| {
        let message = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref().copied());
        FailureKind::Panic.because(format!("{}: {}", activity(), message.unwrap_or("no message")))
    })
}
