//! The threads that write the journal and the log.

use std::{io, sync::mpsc as std_mpsc, time::Instant};

use jurat_member::Sealed;
use jurat_store::Journal;
use tokio::sync::mpsc;
use tracing::{debug, error};

use crate::{
    Handle, Peers,
    driver::{DiskReport, StoreJob},
    evidence::EvidenceKeeper,
    histograms::Histograms,
    journal_writer,
};

/// Niceness that the store thread adds to the node's. It keeps a third of the usual share of a busy processor, because
/// a flush holds locks that the driver needs.
#[cfg(target_os = "linux")]
const STORE_NICENESS: i32 = 5;

/// The threads that write to the disk, and the senders of their jobs.
pub(crate) struct DiskThreads {
    pub(crate) jobs: std_mpsc::Sender<journal_writer::Job>,
    pub(crate) stored_later: std_mpsc::Sender<StoreJob>,
    pub(crate) journal_thread: std::thread::JoinHandle<()>,
    pub(crate) store_thread: std::thread::JoinHandle<()>,
}

/// Starts the thread that writes the journal, and the one that then stores the log and evidence.
pub(crate) fn start_disk_threads(
    journal: Journal,
    keeper: EvidenceKeeper,
    handle: &Handle,
) -> io::Result<DiskThreads> {
    let Handle { peers, back, .. } = handle;
    let histograms = handle.histograms.clone();
    let (stored_later, queue) = std_mpsc::channel();
    let stored = back.clone();
    let store_thread = std::thread::Builder::new().name("store".into()).spawn(move || {
        give_way();
        while let Ok(job) = queue.recv() {
            match job {
                StoreJob::Flush(plan) => write_flush(&stored, plan, &histograms),
                StoreJob::Keep(accusation) => keeper.keep(&accusation),
            }
        }
    })?;
    let plans = stored_later.clone();
    let (release_back, failed_back, peers) = (back.clone(), back.clone(), peers.clone());
    let hooks = journal_writer::JournalHooks {
        release: Box::new(move |sealed| release(&peers, &release_back, sealed)),
        flush: Box::new(move |plan| {
            let _ = plans.send(StoreJob::Flush(plan));
        }),
        failed: Box::new(move |message| {
            let _ = failed_back.send(DiskReport::Failed(message));
        }),
        stats: handle.journal_stats.clone(),
        histograms: handle.histograms.clone(),
    };
    let (jobs, journal_thread) = journal_writer::spawn(journal, hooks)?;
    Ok(DiskThreads { jobs, stored_later, journal_thread, store_thread })
}

/// Lowers this thread's priority, so that a flush delays votes and receipts less. Systems other than Linux have one
/// priority for all threads of a process.
fn give_way() {
    #[cfg(target_os = "linux")]
    let _ = rustix::process::nice(STORE_NICENESS);
}

/// Applies an effect that was released by the journal.
fn release(peers: &Peers, back: &mpsc::UnboundedSender<DiskReport>, sealed: Sealed) {
    match sealed {
        Sealed::Send(to, frame) => peers.send(to, &frame),
        Sealed::Back(event) => {
            // This fails only if the driver has stopped with the node.
            let _ = back.send(DiskReport::Event(event));
        }
    }
}

/// Writes a flush of the log and notifies the driver.
fn write_flush(
    back: &mpsc::UnboundedSender<DiskReport>,
    plan: jurat_store::FlushPlan,
    histograms: &Histograms,
) {
    let began = Instant::now();
    let told = match plan.write() {
        Ok(head) => {
            let took = histograms.flush.observe_since(began);
            debug!(sequence = head.sequence, ?took, "batches stored");
            DiskReport::Stored(head)
        }
        Err(error) => {
            error!(%error, "the log can't be written: this node stops");
            DiskReport::Failed(error.to_string())
        }
    };
    let _ = back.send(told);
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #[test]
    fn only_the_thread_that_gives_way_loses_priority() {
        let niceness = || rustix::process::getpriority_process(None).unwrap();
        let before = niceness();
        let lowered = std::thread::spawn(move || {
            super::give_way();
            niceness()
        });
        assert_eq!([lowered.join().unwrap(), niceness()], [(before + super::STORE_NICENESS).min(19), before]);
    }
}
