//! The restore of a solo log from its backup, its published copy, and whatever else of it has survived.
//!
//! A restore has three steps, and only the last one writes:
//!
//! 1. [`RestoreSources`] collects the sources, and verifies their checkpoints by the [`NewestHistory`].
//! 2. [`Restoration::survey`] compares them with each other and with the node's own data. It returns a [`Plan`] with
//!    its losses, or the [reason](RestoreError) why the restore must stop.
//! 3. [`RestoreSources::restore`] applies the plan to the node's data directory.
//!
//! [`restore()`] takes all three steps, for `jurat council rejoin` and the publisher's simulation. A [rehearsal](rehearse) takes
//! the first two. `jurat log fsck --repair` replaces a [`LostIndex`] by the same plan.

mod dates;
mod divergence;
mod error;
mod files;
mod fragments;
mod guesses;
mod hashes;
mod history;
mod index;
mod lost_checkpoint;
mod merged;
mod opened;
mod plan;
mod published;
mod rehearsal;
mod restoration;
mod sequence;
mod sources;

pub use self::{
    error::{ReadFailure, RestoreError},
    files::LogFiles,
    history::{HistorySource, NewestHistory},
    index::{LostIndex, RebuiltIndex},
    plan::{Plan, RestoreLoss},
    published::Published,
    rehearsal::{Backup, DryRun, rehearse},
    restoration::{OwnLog, Restoration, SoloNode, UsedCopy},
    sequence::{Operator, RestoreOutcome, RestoreRequest, RestoreStop, adopt_backup, restore},
    sources::RestoreSources,
};

/// Receives the warnings about sources that a restore can do without.
pub type Warn<'a> = &'a dyn Fn(&str);
