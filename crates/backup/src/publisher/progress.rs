//! Progress of publishing, for the node's status and metrics.

use std::{
    collections::BTreeSet,
    mem::take,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use jurat_api::{Trouble, Urgency, status_json::PublishingStatus};
use jurat_client::time::rfc3339;
use jurat_engine::{DiskSpace, unix_millis};
use jurat_log::{LeafIndex, TreeSize};
use jurat_store::LogReader;

use jurat_config::{Withheld, WithheldFile};

/// The check of the problem that a node lists while its published copy may have an entry that it withholds.
pub const WITHHOLDING_CHECK: &str = "withholding";
/// Time for which the published copy may lag without an alarm.
const ALARM_AFTER: Duration = Duration::from_mins(1);
/// Number of failed rounds in a row after which a lag raises the alarm sooner.
const ALARM_FAILURES: u8 = 3;
/// Maximum number of files that one of the publisher's threads leaves for the other. The scrubber finds the rest.
const MAX_NOTED: usize = 256;

/// A handle to the progress. The publisher's threads update it, and request handlers read it.
#[derive(Clone, Debug)]
pub struct PublishProgress(Arc<Mutex<PublishReport>>, Arc<Mutex<Notes>>);

/// The files and entries that one thread notes for another.
#[derive(Default, Debug)]
struct Notes {
    /// The files that a write without a response may yet change.
    unanswered: BTreeSet<String>,
    /// The flawed files for the next round, if the upkeep has asked for one.
    request: Option<BTreeSet<String>>,
    /// The withheld entries that the copy is known to lack.
    removed: BTreeSet<u64>,
}

/// Progress and counters of publishing since the start of the node.
#[derive(Clone, Debug)]
pub struct PublishReport {
    /// The part that `/status` shows.
    pub status: PublishingStatus,
    /// Time of the last success, in seconds since the Unix epoch; 0 before the first.
    pub last_success: u64,
    /// Number of stored files.
    pub files: u64,
    /// Size of the stored files, in bytes.
    pub bytes: u64,
    /// Number of repeated requests.
    pub retries: u64,
    /// Number of failed rounds.
    pub failures: u64,
    /// Number of files that the scrubber has read.
    pub scrubbed: u64,
    /// Number of flaws in those files.
    pub flaws: u64,
    /// Number of doubtful files that were left to the scrubber's passes, because there were too many.
    pub unwatched: u64,
    /// The damage to a synchronous copy that the node can't repair.
    pub damage: Option<String>,
    /// The space on the copy's disk, if the copy is a directory.
    pub disk: Option<DiskSpace>,
    /// The reason for the node's stop, if it has forked from its copy or was evicted from it.
    pub fork: Option<String>,
    /// Start of the first round whose news are not published yet.
    behind_since: Option<Instant>,
}

impl PublishReport {
    /// Returns the time for which the node has been trying to bring the copy up to date.
    pub fn lag(&self) -> Option<Duration> {
        self.behind_since.map(|since| since.elapsed())
    }
}

impl PublishProgress {
    pub(super) fn new(to: String) -> Self {
        let status =
            PublishingStatus { to, log_size: None, last_success: None, last_error: None, failures: 0 };
        let report = PublishReport {
            status,
            last_success: 0,
            files: 0,
            bytes: 0,
            retries: 0,
            failures: 0,
            scrubbed: 0,
            flaws: 0,
            unwatched: 0,
            damage: None,
            fork: None,
            disk: None,
            behind_since: None,
        };
        Self(Arc::new(Mutex::new(report)), Arc::default())
    }

    /// Returns the current progress.
    pub fn report(&self) -> PublishReport {
        self.lock().clone()
    }

    /// Returns an alarm if readers of the copy miss entries or redactions.
    pub fn alarm(&self) -> Option<String> {
        let report = self.lock();
        let lag = report
            .lag()
            .filter(|lag| *lag > ALARM_AFTER || report.status.failures >= ALARM_FAILURES.into())?;
        let reason = report.status.last_error.as_deref().unwrap_or("the node is still copying");
        Some(format!("the published copy has been behind for {} s: {reason}", lag.as_secs()))
    }

    /// Returns a problem until the copy is known to lack all entries that the node withholds.
    pub fn problem_of_withheld(&self, list: &WithheldFile, log: &LogReader) -> Option<Trouble> {
        let (withheld, size) = (list.current().ok()?, log.head().size);
        let notes = self.notes();
        let is_pending =
            |index: &&LeafIndex| size.contains(**index) && !notes.removed.contains(&index.value());
        let pending: Vec<_> = withheld.0.keys().filter(is_pending).map(ToString::to_string).collect();
        let entries = match &pending[..] {
            [] => return None,
            [one] => format!("entry {one}"),
            several => format!("entries {}", several.join(", ")),
        };
        Some(Urgency::Warning.of(
            WITHHOLDING_CHECK,
            format!("the published copy may still have the withheld {entries}"),
            "the node keeps trying; if this lasts, make sure that it can write to the copy",
        ))
    }

    /// Records that the copy lacks these entries.
    pub(super) fn set_removed(&self, indexes: BTreeSet<u64>) {
        self.notes().removed = indexes;
    }

    /// Records that a round may put back all entries but these.
    pub(super) fn release_except(&self, withheld: &Withheld) {
        let is_withheld =
            |index: &u64| LeafIndex::new(*index).is_ok_and(|index| withheld.0.contains_key(&index));
        self.notes().removed.retain(is_withheld);
    }

    /// Records that a round has something to publish or to check.
    pub(super) fn fall_behind(&self) {
        self.lock().behind_since.get_or_insert_with(Instant::now);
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
        report.behind_since = None;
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

    /// Records that the scrubber has read some files.
    pub(super) fn scrubbed(&self, files: usize, flaws: usize) {
        let mut report = self.lock();
        report.scrubbed += files as u64;
        report.flaws += flaws as u64;
    }

    /// Records a doubtful file that is not read again before the scrubber's pass reaches it.
    pub(super) fn unwatched(&self) {
        self.lock().unwatched += 1;
    }

    /// Records the damage that the node can't repair, or that there is none.
    pub(super) fn set_damage(&self, damage: Option<String>) {
        self.lock().damage = damage;
    }

    /// Records the space on the copy's disk.
    pub(super) fn set_disk(&self, disk: Option<DiskSpace>) {
        self.lock().disk = disk;
    }

    /// Records that the node has stopped at a fork.
    pub(super) fn set_fork(&self, reason: String) {
        self.lock().fork = Some(reason);
    }

    /// Records a write that got no response, and so may take effect at any time.
    pub(super) fn unanswered(&self, name: String) {
        let mut notes = self.notes();
        if notes.unanswered.len() < MAX_NOTED {
            notes.unanswered.insert(name);
        } else {
            self.unwatched();
        }
    }

    /// Returns the files of such writes since the last call.
    pub(super) fn take_unanswered(&self) -> BTreeSet<String> {
        take(&mut self.notes().unanswered)
    }

    /// Asks for a round even if the log is idle, and leaves flawed files to it.
    pub(super) fn ask_for_round(&self, flawed: Vec<String>) {
        let mut notes = self.notes();
        let request = notes.request.get_or_insert_default();
        for name in flawed {
            if request.len() < MAX_NOTED {
                request.insert(name);
            } else {
                self.unwatched();
            }
        }
    }

    /// Returns true if the upkeep has asked for a round.
    pub(super) fn has_request(&self) -> bool {
        self.notes().request.is_some()
    }

    /// Returns the flawed files if the upkeep has asked for a round since the last call.
    pub(super) fn take_request(&self) -> Option<BTreeSet<String>> {
        self.notes().request.take()
    }

    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.1.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, PublishReport> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
