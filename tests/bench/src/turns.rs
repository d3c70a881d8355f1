//! Short loads that are charged for the storing that they leave behind.
//!
//! Nodes put flushes off for seconds. Without waiting for them, a short load would skip that work, and slow down whatever
//! is measured next.

use crate::{attest::Outcome, council::Council, limits};

/// Totals of the turns of one load. Times are in seconds.
#[derive(Default)]
pub struct Turns {
    /// Number of receipts.
    done: f64,
    /// Duration of the loads themselves.
    seconds: f64,
    /// Average idle time of a core during the loads.
    idle: f64,
    /// Duration of the storing after the loads, if it took all of the council's cores.
    storing: f64,
    /// Processor time of the nodes, with the storing.
    cpu: f64,
}

impl Turns {
    /// Runs a load, and waits until the first `members` have stored its entries.
    pub fn add(
        &mut self,
        council: &Council,
        members: usize,
        load: impl FnOnce() -> Result<Outcome, String>,
    ) -> Result<Outcome, String> {
        let (at_start, idle) = (council.cpu_seconds(), limits::idle_seconds());
        let outcome @ Outcome { rate, done, .. } = load()?;
        let at_end = council.cpu_seconds();
        self.idle += limits::idle_seconds() - idle;
        council.wait_until_stored(members)?;
        self.done += done;
        self.seconds += done / rate;
        let when_stored = council.cpu_seconds();
        self.storing += (when_stored - at_end) / council.cores as f64;
        self.cpu += when_stored - at_start;
        Ok(outcome)
    }

    /// Returns the receipts a second.
    pub fn rate(&self) -> f64 {
        self.done / (self.seconds + self.storing)
    }

    /// Returns the processor time of the nodes for one receipt, in µs.
    pub fn cpu_micros(&self) -> f64 {
        1e6 * self.cpu / self.done
    }

    pub fn idle_percent(&self) -> f64 {
        100.0 * self.idle / self.seconds
    }
}
