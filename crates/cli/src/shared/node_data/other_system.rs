//! The counterpart of `system.rs` where files have no Unix owners and modes to find fault with.

use std::{
    io,
    path::{Path, PathBuf},
};

use jurat_config::Config;

pub(crate) const fn denied_access(_: &Config) -> Option<String> {
    None
}

pub(crate) const fn other_owner(_: &Config) -> Option<u32> {
    None
}

pub(crate) const fn is_write_denied(_: &Path) -> bool {
    false
}

pub(crate) fn free_bytes(_: &Path) -> io::Result<u64> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) const fn foreign_places(_: &Path, _: &Path, _: &[PathBuf]) -> Vec<PathBuf> {
    Vec::new()
}
