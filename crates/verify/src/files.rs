//! Files and folders on the disk, and the evidence beside them.

pub(crate) mod checksums;
pub(crate) mod evidence;
pub(crate) mod folder;
pub(crate) mod left_out;
pub(crate) mod matching;
pub(crate) mod omissions;
pub(crate) mod pinned_log;
mod receipts;
pub(crate) mod targets;
