//! The commands under "Send messages" in `jurat --help`.

mod common;
pub(crate) mod dm;
pub(crate) mod gate;
pub(crate) mod hashcash;
pub(crate) mod topic;
