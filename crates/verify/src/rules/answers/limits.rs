//! Limits on the requests of a reader.

/// Maximum number of requests that are under way at a node. The manual's reverse proxy allows a reader twice as many.
pub(crate) const OPEN_REQUESTS: usize = 16;

/// Maximum number of entries about one subject that are read from a node's list.
pub(crate) const MAX_LISTED: usize = 10_000;
