//! The system's limit on open files, which connections share with the journal and the log.

#[cfg(unix)]
use rustix::process::{Resource, getrlimit, setrlimit};
use tracing::warn;

/// Number of open files besides clients' connections: links, requests to others, the journal, the index and
/// tiles.
const OTHER_FILES: usize = 512;
/// Number of further files to ask for. The search tables need them only in a log of hundreds of millions of entries.
const SPARE_FILES: u64 = 2048;
/// Limit below which a flush of the log, which opens dozens of tiles at once, may fail beside many clients.
const LEAST_FILES: usize = 256;

/// Raises the limit for this many connections, as far as the system permits. Returns the number of
/// connections that may be open. Some files are reserved, since a journal that can't open its next file would
/// stop the node.
pub(crate) fn room_for_connections(wanted: usize) -> usize {
    let needed = u64::try_from(wanted.saturating_add(OTHER_FILES)).unwrap_or(u64::MAX);
    match raise_limit(needed.saturating_add(SPARE_FILES)) {
        Some(current) if current < needed => {
            let current = usize::try_from(current).unwrap_or(usize::MAX);
            let room = current.saturating_sub(OTHER_FILES).max(current / 2);
            warn!(files = current, connections = room, "the limit on open files leaves room for few clients");
            if current < LEAST_FILES {
                warn!(
                    files = current,
                    "with fewer than {LEAST_FILES} open files the node may stop under load: raise 'ulimit -n'"
                );
            }
            room
        }
        _ => wanted,
    }
}

/// Raises the limit towards `needed`, and returns it if there is one.
#[cfg(unix)]
fn raise_limit(needed: u64) -> Option<u64> {
    let mut limit = getrlimit(Resource::Nofile);
    if limit.current.is_some_and(|current| current < needed) {
        limit.current = Some(limit.maximum.map_or(needed, |maximum| maximum.min(needed)));
        // The next line detects a failure.
        let _ = setrlimit(Resource::Nofile, limit);
    }
    getrlimit(Resource::Nofile).current
}

#[cfg(not(unix))]
const fn raise_limit(_: u64) -> Option<u64> {
    None
}
