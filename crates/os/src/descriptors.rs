//! File descriptors, which a shared host or a container may limit. Fewer of them make a command slower.

use std::{io, sync::LazyLock};

/// Number of descriptors that are set aside for runtimes and for polls of several nodes.
const RESERVED_DESCRIPTORS: usize = 24;
/// Number of descriptors for each concurrent job. Several stages have that many jobs at once.
const DESCRIPTORS_PER_JOB: usize = 8;

/// The number of descriptors that the process could still open when it first asked.
static FREE_DESCRIPTORS: LazyLock<usize> = LazyLock::new(|| {
    #[cfg(unix)]
    if let Some(limit) = rustix::process::getrlimit(rustix::process::Resource::Nofile).current {
        // The listing has a descriptor of its own.
        let open = std::fs::read_dir("/dev/fd").map_or(3, |open| open.count().saturating_sub(1));
        return usize::try_from(limit).unwrap_or(usize::MAX).saturating_sub(open);
    }
    usize::MAX
});

/// Returns the number of jobs, up to `wanted`, that may open files or connections at once. It is at least 1.
pub fn concurrency(wanted: usize) -> usize {
    wanted.min(FREE_DESCRIPTORS.saturating_sub(RESERVED_DESCRIPTORS) / DESCRIPTORS_PER_JOB).max(1)
}

/// Returns true if descriptors are so scarce that nothing optional may keep one open.
pub fn lacks_descriptors() -> bool {
    concurrency(2) == 1
}

/// Fails if the process began with fewer free descriptors.
pub fn demand_descriptors(count: usize) -> io::Result<()> {
    match count.saturating_sub(*FREE_DESCRIPTORS) {
        0 => Ok(()),
        missing => Err(io::Error::other(format!(
            "the limit on open files is too low: raise 'ulimit -n' by at least {missing}"
        ))),
    }
}
