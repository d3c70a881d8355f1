//! The threads that write the journal and the log.

use std::{
    io,
    sync::{Arc, atomic::Ordering::Relaxed, mpsc},
    thread,
    time::Instant,
};

use jurat_member::Sealed;
use jurat_store::{FlushPlan, Journal};
use tracing::{debug, error};

use crate::{
    Handle, Job, Released,
    driver::{DiskReport, StoreJob},
    evidence::EvidenceKeeper,
    journal_writer,
};

/// Niceness that the store thread adds to the node's. It keeps a third of the usual share of a busy processor, because
/// a flush holds locks that the driver needs.
#[cfg(target_os = "linux")]
const STORE_NICENESS: i32 = 5;

/// The sender of a thread's jobs, and the thread. It completes all jobs and ends when the sender is dropped.
type DiskThread<J> = (mpsc::Sender<J>, thread::JoinHandle<()>);

/// Starts the thread that stores the log and evidence.
pub(crate) fn start_store(keeper: EvidenceKeeper, member: Arc<Handle>) -> io::Result<DiskThread<StoreJob>> {
    let (sender, jobs) = mpsc::channel();
    let thread = thread::Builder::new().name("store".into()).spawn(move || {
        give_way();
        for job in jobs {
            match job {
                StoreJob::Flush(plan) => write_flush(&member, plan),
                StoreJob::Keep(accusation) => keeper.keep(&accusation),
            }
        }
    })?;
    Ok((sender, thread))
}

/// Starts the thread that writes the journal, and then passes flushes on to `store`.
pub(crate) fn start_journal(
    journal: Journal,
    store: mpsc::Sender<StoreJob>,
    member: Arc<Handle>,
) -> io::Result<DiskThread<Job>> {
    // A start doesn't shorten the journal.
    member.journal_stats.bytes.store(journal.bytes(), Relaxed);
    let (sender, jobs) = mpsc::channel();
    let thread = thread::Builder::new().name("journal".into()).spawn(move || {
        let release = |released| release(&member, &store, released);
        if let Err(error) = journal_writer::run(journal, &jobs, &member, release) {
            error!(error, "the journal can't be written: this node stops");
            member.report_disk_failure(error);
        }
    })?;
    Ok((sender, thread))
}

/// Lowers this thread's priority, so that a flush delays votes and receipts less. Systems other than Linux have one
/// priority for all threads of a process.
fn give_way() {
    #[cfg(target_os = "linux")]
    let _ = rustix::process::nice(STORE_NICENESS);
}

/// Applies effects that waited for the journal. Sending fails only if the node stops, or a client has gone.
fn release(member: &Handle, store: &mpsc::Sender<StoreJob>, released: Released) {
    match released {
        Released::Flush(plan) => drop(store.send(StoreJob::Flush(plan))),
        Released::Sealed(effects, acks) => {
            for effect in effects {
                match effect {
                    Sealed::Send(to, frame) => member.peers.send(to, &frame),
                    Sealed::Back(event) => drop(member.back.send(DiskReport::Event(event))),
                }
            }
            for ack in acks {
                let _ = ack.send(());
            }
        }
    }
}

/// Writes a flush of the log and notifies the driver.
fn write_flush(member: &Handle, plan: FlushPlan) {
    let began = Instant::now();
    match plan.write() {
        Ok(head) => {
            let took = member.histograms.flush.observe_since(began);
            debug!(sequence = head.sequence, ?took, "batches stored");
            let _ = member.back.send(DiskReport::Stored(head));
        }
        Err(error) => {
            error!(%error, "the log can't be written: this node stops");
            member.report_disk_failure(error.to_string());
        }
    }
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
