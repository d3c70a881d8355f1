//! The state by which a node turns entries away: the core's terms for clients, and the room on its disk.

use std::{
    path::PathBuf,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use jurat_crypto::Digest;
use jurat_member::{AdmissionPolicy, Core, Denial, Event, Frame};
use jurat_store::{DataDir, WriteMonitor};
use tokio::time::Instant;
use tracing::{info, warn};

use crate::{StoredLedger, denials::Denials, disk_space::DiskSpace, refusal_pace::RefusalPace};

/// Interval at which a busy node measures its disk.
const MEASURE_INTERVAL: Duration = Duration::from_millis(20);

/// The terms and the room for new entries. The driver writes them, and submissions read them.
#[derive(Debug)]
pub struct Entrance {
    data: PathBuf,
    pub(crate) patience: Arc<WriteMonitor>,
    state: Mutex<EntranceState>,
    /// True while the node orders nothing, for lack of room.
    is_paused: AtomicBool,
    /// Size of strangers' entries that were screened and have not reached the core, in bytes.
    pub(crate) under_way: AtomicU64,
    /// Number of clients' entries that were turned away.
    pub denied: AtomicU64,
    /// Number of other members' entries that were turned away.
    pub inadmissible: AtomicU64,
    /// Number of frames that were ignored for lack of room.
    pub ignored_frames: AtomicU64,
}

#[derive(Debug)]
struct EntranceState {
    admission_policy: Arc<AdmissionPolicy>,
    /// The disk as it will be once all executed and waiting entries are stored.
    disk: Option<DiskSpace>,
    next_measure: Instant,
    denials: Denials,
    refusals: RefusalPace,
}

impl Entrance {
    pub(crate) fn new(core: &Core<StoredLedger>, dir: &DataDir) -> Self {
        let state = EntranceState {
            admission_policy: Arc::new(core.admission_policy().clone()),
            disk: DiskSpace::of(dir.path()),
            next_measure: Instant::now(),
            denials: Denials::default(),
            refusals: RefusalPace(Instant::now()),
        };
        Self {
            data: dir.path().into(),
            patience: dir.write_monitor(),
            state: Mutex::new(state),
            is_paused: AtomicBool::new(false),
            under_way: AtomicU64::new(0),
            denied: AtomicU64::new(0),
            inadmissible: AtomicU64::new(0),
            ignored_frames: AtomicU64::new(0),
        }
    }

    fn state(&self) -> MutexGuard<'_, EntranceState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the present terms, and the disk as it will be once all accepted entries are stored.
    pub fn look(&self) -> (Arc<AdmissionPolicy>, Option<DiskSpace>) {
        let state = self.state();
        (state.admission_policy.clone(), state.disk)
    }

    /// Returns true while the node orders nothing, for lack of room.
    pub fn is_paused(&self) -> bool {
        self.is_paused.load(Relaxed)
    }

    /// Returns the reason why the core refused or dropped an entry after its last submission.
    pub fn denial_of(&self, leaf: &Digest) -> Option<Denial> {
        self.state().denials.get(leaf)
    }

    /// Returns the core's refusal of an entry that was submitted at this time.
    pub(crate) fn denial_since(&self, leaf: &Digest, submitted: Instant) -> Option<Denial> {
        self.state().denials.since(leaf, submitted)
    }

    /// Returns the time at which to answer a request of this size, if nothing of it passes.
    pub(crate) fn refusal_time(&self, bytes: u64) -> Instant {
        self.state().refusals.take_turn(bytes, Instant::now())
    }

    /// Marks the refusals of entries that are submitted again as outdated.
    pub(crate) fn outdate_denials<'a>(&self, leaves: impl Iterator<Item = &'a Digest>) {
        self.state().denials.outdate(leaves);
    }

    /// Returns true if an event must not reach the core. A node without room ignores whatever would make it write,
    /// and later catches up as it does after a partition.
    pub(crate) fn ignores(&self, event: &Event) -> bool {
        let is_ignored = self.is_paused()
            && matches!(event, Event::Frame(_, frame) if !matches!(frame, Frame::Clock(_) | Frame::Signatures(_)
                | Frame::Checkpoint(_) | Frame::FetchCheckpoint(_) | Frame::FetchEntries(_) | Frame::FetchBatches(..)));
        if is_ignored {
            self.ignored_frames.fetch_add(1, Relaxed);
        }
        is_ignored
    }

    /// Takes over the results of the core's last steps.
    pub(crate) fn update(&self, core: &mut Core<StoredLedger>) {
        let now = Instant::now();
        let admission_policy = core.take_admission_policy().map(Arc::new);
        let denials = core.take_denied();
        self.denied.fetch_add(denials.len() as u64, Relaxed);
        self.inadmissible.store(core.inadmissible_entries(), Relaxed);

        let mut state = self.state();
        if let Some(admission_policy) = admission_policy {
            state.admission_policy = admission_policy;
        }
        for (leaf, denial) in denials {
            state.denials.insert(leaf, if core.is_current() { denial } else { denial.while_behind() }, now);
        }
        if now >= state.next_measure {
            state.next_measure = now + MEASURE_INTERVAL;
            drop(state);
            self.measure(core);
        }
    }

    fn measure(&self, core: &Core<StoredLedger>) {
        let disk =
            DiskSpace::of(&self.data).map(|disk| disk.after(core.ledger().reader().unflushed_bytes() as u64));
        // Waiting entries don't cause a pause, because they would never leave during one.
        let waiting = core.view().waiting_bytes as u64;
        self.state().disk = disk.map(|disk| disk.after(waiting));

        let margin = |disk: DiskSpace| if self.is_paused() { disk.floor / 8 } else { 0 };
        let is_paused =
            self.patience.is_waiting() || disk.is_some_and(|disk| disk.free < disk.floor + margin(disk));
        match (self.is_paused.swap(is_paused, Relaxed), is_paused) {
            (false, true) => {
                warn!("the disk is almost full: this node only serves reads until there is room");
            }
            (true, false) => info!("the disk has room again: this node resumes"),
            _ => {}
        }
    }
}
