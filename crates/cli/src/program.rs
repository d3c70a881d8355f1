//! The commands under "Help and shell setup" in `jurat --help`.

pub(crate) mod completions;
pub(crate) mod help;
pub(crate) mod manual;
