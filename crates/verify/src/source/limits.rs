//! Limits on the requests that a reader makes at once.

/// Maximum number of requests that are under way at a node. The manual's reverse proxy allows a reader twice as many.
pub(crate) const OPEN_REQUESTS: usize = 16;
/// Number of files that are asked about together, before any of their answers is used.
pub(crate) const FILES_AT_ONCE: usize = 8 * OPEN_REQUESTS;
