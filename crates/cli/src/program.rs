//! The commands under "Use this program" in `jurat --help`.

pub(crate) mod completions;
pub(crate) mod help;
pub(crate) mod manual;
