//! The commands under "Run a node" in `jurat --help`.

pub(crate) mod backup;
pub(crate) mod council;
pub(crate) mod demo;
pub(crate) mod doctor;
pub(crate) mod init;
pub(crate) mod run;
pub(crate) mod status;
