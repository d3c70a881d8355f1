//! A disk whose writes neither end nor fail, such as a stalled network volume.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use jurat_api::{Trouble, Urgency};
use jurat_store::{DataDir, WriteMonitor};

/// Time after which an unfinished write or sync is a problem.
const MAX_WRITE: Duration = Duration::from_secs(15);

/// The watch on a data directory's writes. It relies on the regular looks for the node's log.
pub(crate) struct DiskWatch {
    writes: Arc<WriteMonitor>,
    /// The number of the oldest unfinished write, and the first look that saw it.
    oldest: Mutex<Option<(u64, Instant)>>,
}

impl DiskWatch {
    pub(crate) fn new(dir: &DataDir) -> Self {
        Self { writes: dir.write_monitor(), oldest: Mutex::default() }
    }

    pub(crate) fn problem(&self) -> Option<Trouble> {
        let mut oldest = self.oldest.lock().unwrap_or_else(PoisonError::into_inner);
        let number = self.writes.oldest_write()?;
        oldest.take_if(|(known, _)| *known != number);
        let (_, since) = oldest.get_or_insert((number, Instant::now()));
        let waited = since.elapsed();
        (waited >= MAX_WRITE).then(|| {
            Urgency::Wrong.of(
                "disk",
                format!("the disk hangs: a write or sync has not ended for {} s", waited.as_secs()),
                "check the volume and the kernel's log; the node continues by itself once the disk answers",
            )
        })
    }
}
