//! The commands under "Manage trust" in `jurat --help`.

mod bars;
pub(crate) mod collusion;
pub(crate) mod federation;
pub(crate) mod operation;
mod payload;
pub(crate) mod pending;
pub(crate) mod proposal;
#[expect(clippy::module_inception, reason = "each command is found under its own name")]
pub(crate) mod registry;
pub(crate) mod trust;
