//! Progress of publishing, for the node's status and metrics.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use jurat_client::time::rfc3339;
use jurat_engine::{PublishingStatus, unix_millis};
use jurat_log::TreeSize;

/// A handle to the progress. The publisher updates it, and request handlers read it.
#[derive(Clone, Debug)]
pub(crate) struct Progress(Arc<Mutex<Report>>);

/// Progress and counters of publishing since the start of the node.
#[derive(Clone, Debug)]
pub(crate) struct Report {
    pub(crate) status: PublishingStatus,
    /// Time of the last success, in seconds since the Unix epoch; 0 before the first.
    pub(crate) last_success: u64,
    pub(crate) files: u64,
    pub(crate) bytes: u64,
    pub(crate) retries: u64,
    pub(crate) failures: u64,
}

impl Progress {
    pub(super) fn new(to: String) -> Self {
        let status =
            PublishingStatus { to, log_size: None, last_success: None, last_error: None, failures: 0 };
        let report = Report { status, last_success: 0, files: 0, bytes: 0, retries: 0, failures: 0 };
        Self(Arc::new(Mutex::new(report)))
    }

    /// Returns the current progress.
    pub(crate) fn report(&self) -> Report {
        self.lock().clone()
    }

    /// Records a stored file.
    pub(super) fn stored(&self, bytes: usize) {
        let mut report = self.lock();
        report.files += 1;
        report.bytes += bytes as u64;
    }

    /// Records a repeated request.
    pub(super) fn retried(&self) {
        self.lock().retries += 1;
    }

    /// Records that readers now find a log of this size.
    pub(super) fn reached(&self, size: TreeSize) {
        let (now, mut report) = (unix_millis(), self.lock());
        report.last_success = now / 1_000;
        report.status.log_size = Some(size.value());
        report.status.last_success = Some(rfc3339(now));
        report.status.last_error = None;
        report.status.failures = 0;
    }

    /// Records a failed round.
    pub(super) fn failed(&self, error: String) {
        let mut report = self.lock();
        report.failures += 1;
        report.status.failures += 1;
        report.status.last_error = Some(error);
    }

    fn lock(&self) -> MutexGuard<'_, Report> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
