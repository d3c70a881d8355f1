//! Reports from a batch to its caller.

use std::{path::PathBuf, sync::OnceLock};

use crate::{Failure, Saved, Warning};

/// News of a [`Batch`](crate::Batch). It may arrive on any thread.
#[derive(Debug)]
#[non_exhaustive]
pub enum Event {
    /// Something is unexpected, but the work goes on.
    Warning(Warning),
    /// One of several files has failed, and the others go on.
    Failed(Failure),
    /// A file keeps itself or its manifest from being signed. A failure or a warning says so in words.
    #[non_exhaustive]
    Refused {
        /// The file, or the damaged evidence.
        file: PathBuf,
        /// The reason.
        flaw: Flaw,
    },
    /// One more file is hashed, in a folder or among photos of this many.
    Hashed(usize),
    /// The log is checked, and this many attestations are about to be sent.
    Sending(usize),
    /// These receipts are on the disk. They are reported in the order of submission.
    Saved(Vec<Saved>),
}

/// The reason why a file is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Flaw {
    /// It was attested with other content.
    Changed,
    /// It was attested, and no file has its content.
    Missing,
    /// It was attested, and can't be read.
    Unreadable,
    /// It is a receipt or manifest that can't be read.
    Damaged,
    /// It is withdrawn, and a manifest would list it.
    Withdrawn,
}

/// Passes events on, and remembers the first failure. A file that fails does not stop the others.
pub(crate) struct Reporter<'a> {
    on_event: &'a (dyn Fn(Event) + Sync),
    /// False for a single file, whose failure is that of the whole batch.
    pub(crate) has_several_files: bool,
    first_failure: OnceLock<Failure>,
}

impl<'a> Reporter<'a> {
    pub(crate) fn new(on_event: &'a (dyn Fn(Event) + Sync)) -> Self {
        Self { on_event, has_several_files: false, first_failure: OnceLock::new() }
    }

    pub(crate) fn tell(&self, event: Event) {
        (self.on_event)(event);
    }

    pub(crate) fn warn(&self, warning: Warning) {
        self.tell(Event::Warning(warning));
    }

    pub(crate) fn warn_of(&self, warnings: impl IntoIterator<Item = Warning>) {
        for warning in warnings {
            self.warn(warning);
        }
    }

    /// Notes the failure of one file.
    pub(crate) fn fail(&self, failure: Failure) {
        if self.has_several_files {
            self.tell(Event::Failed(failure.clone()));
        }
        self.first_failure.get_or_init(|| failure);
    }

    pub(crate) fn has_failure(&self) -> bool {
        self.first_failure.get().is_some()
    }

    /// Returns the result of the whole batch.
    pub(crate) fn finish(self) -> Result<(), Failure> {
        match self.first_failure.into_inner() {
            None => Ok(()),
            Some(failure) if self.has_several_files => {
                Err(failure.map(|_| "not every file has a receipt; those named above have none".into()))
            }
            Some(failure) => Err(failure),
        }
    }
}
