//! Names the mistakes of a state machine, by applying the agreed updates to copies that differ in one way each.

use super::{
    FailureKind,
    failure::{Finding, guard},
    recorder::{Application, Version},
};
use crate::machine::Machine;

/// Size of the snapshots that are compared for each update on average, in bytes. A larger state is compared less often.
const BYTES_PER_UPDATE: usize = 4 << 10;

pub(super) type Initial = Box<dyn Fn() -> Box<dyn Machine>>;

/// A machine that must behave like the original.
struct Twin {
    version: Version,
    machine: Box<dyn Machine>,
    /// The mistake that a difference proves, if `apply` is deterministic.
    proves: FailureKind,
}

impl Twin {
    fn differs(&self, how: &str) -> Finding {
        let who = match self.proves {
            FailureKind::NotDeterministic => "a second copy",
            FailureKind::Snapshot => "a copy that was restored from a snapshot",
            _ => self.version.name,
        };
        self.proves.because(format!("{who} {how}"))
    }
}

pub(super) struct Audit {
    version: Version,
    /// A machine that is never restored.
    original: Box<dyn Machine>,
    copies: Vec<Twin>,
    /// The update that was applied last.
    last: Option<Vec<u8>>,
    /// Number of updates until the snapshots are compared again.
    countdown: usize,
}

impl Audit {
    pub(super) fn new(initial: &Initial, version: Version, upgrades: &[Version]) -> Result<Self, Finding> {
        let create = || guard(|| "creating the initial state".into(), initial);
        let blank = |version: Version, proves| Twin { version, machine: (version.blank)(), proves };
        let mut copies = vec![
            Twin { version, machine: create()?, proves: FailureKind::NotDeterministic },
            blank(version, FailureKind::Snapshot),
        ];
        copies.extend(upgrades.iter().map(|upgrade| blank(*upgrade, FailureKind::Upgrade)));
        let mut audit = Self { version, original: create()?, copies, last: None, countdown: 0 };
        let snapshot = version.snapshot(&*audit.original)?;
        audit.compare_copies(&snapshot, 1)?;
        audit.restore_copies(&snapshot)?;
        Ok(audit)
    }

    /// Applies the next update to all copies, and returns the text of its output.
    pub(super) fn apply(
        &mut self,
        Application { update, context, .. }: &Application,
    ) -> Result<String, Finding> {
        let expected = self.version.output(&mut *self.original, update, context)?;
        for copy in &mut self.copies {
            let output = match copy.version.output(&mut *copy.machine, update, context) {
                // The same code has just applied this update to a state that was not restored.
                Err(finding) if copy.proves == FailureKind::Snapshot => {
                    return Err(copy.differs(&format!("fails in {}", finding.details)));
                }
                output => output?,
            };
            if output != expected {
                let update = self.version.describe(update);
                return Err(copy.differs(&format!("returns {output} instead of {expected} for {update}")));
            }
        }
        self.last = Some(update.clone());
        self.countdown = self.countdown.saturating_sub(1);
        if self.countdown == 0 {
            self.compare()?;
        }
        Ok(expected.text)
    }

    /// Compares the snapshots of all copies, and restores those that test `restore`.
    pub(super) fn compare(&mut self) -> Result<(), Finding> {
        let snapshot = self.version.snapshot(&*self.original)?;
        self.countdown = snapshot.len() / BYTES_PER_UPDATE;
        self.compare_copies(&snapshot, self.copies.len())?;
        self.restore_copies(&snapshot)
    }

    fn compare_copies(&self, snapshot: &[u8], count: usize) -> Result<(), Finding> {
        for copy in &self.copies[..count] {
            if copy.version.snapshot(&*copy.machine)? != snapshot {
                return Err(copy.differs(&format!("has another snapshot {}", self.moment())));
            }
        }
        Ok(())
    }

    fn restore_copies(&mut self, snapshot: &[u8]) -> Result<(), Finding> {
        for index in 1..self.copies.len() {
            let copy = &self.copies[index];
            let fails = |how: String| {
                copy.proves.because(format!("`restore` of {} {how}, {}", copy.version.name, self.moment()))
            };
            let machine =
                copy.version.restore(snapshot)?.map_err(|error| fails(format!("fails with \"{error}\"")))?;
            if copy.version.snapshot(&*machine)? != snapshot {
                return Err(fails("gives a state with another snapshot".into()));
            }
            self.copies[index].machine = machine;
        }
        Ok(())
    }

    fn moment(&self) -> String {
        match &self.last {
            Some(update) => format!("after {}", self.version.describe(update)),
            None => "in the initial state".into(),
        }
    }
}
