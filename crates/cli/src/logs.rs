//! The commands under "Read, copy and watch logs" in `jurat --help`.

pub(crate) mod evidence;
pub(crate) mod log;
pub(crate) mod mirror;
pub(crate) mod peer;
pub(crate) mod witness;
