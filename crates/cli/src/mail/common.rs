//! Code that messages, posts and bulletins have in common.

pub(crate) mod draft;
pub(crate) mod handler;
pub(crate) mod losses;
pub(crate) mod received;
pub(crate) mod saved_files;
pub(crate) mod stamping;
pub(crate) mod text;
