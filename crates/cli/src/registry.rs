//! The commands under "Manage trust" in `jurat --help`.

pub(crate) mod collusion;
pub(crate) mod federation;
pub(crate) mod operation;
pub(crate) mod pending;
pub(crate) mod proposal;
#[expect(clippy::module_inception, reason = "each command is found under its own name")]
pub(crate) mod registry;
pub(crate) mod trust;
