//! A replica's journal on its own thread. All records that arrive during a sync share the next one.

use std::{
    path::Path,
    sync::{Arc, mpsc},
    thread,
};

use jurat_store::{DataDir, Journal, StdFs};

use crate::{Result, links, or_exit};

type Job = (Vec<Vec<u8>>, Box<dyn FnOnce() + Send>);

/// Handle of a journal's thread.
pub struct Disk(mpsc::Sender<Job>);

impl Disk {
    pub fn open(path: &Path) -> Result<Self> {
        let journal = Journal::open(&DataDir::open(Arc::new(StdFs), path, links::network())?)?.journal;
        let (sender, jobs) = mpsc::channel();
        thread::Builder::new().name("journal".into()).spawn(move || or_exit(work(journal, &jobs)))?;
        Ok(Self(sender))
    }

    /// Appends records, and calls `then` once they and all earlier ones are durable.
    pub fn store(&self, records: Vec<Vec<u8>>, then: impl FnOnce() + Send + 'static) {
        or_exit(self.0.send((records, Box::new(then))));
    }
}

fn work(mut journal: Journal, jobs: &mpsc::Receiver<Job>) -> Result<()> {
    while let Ok(first) = jobs.recv() {
        let mut effects = Vec::new();
        for (records, effect) in std::iter::once(first).chain(jobs.try_iter()) {
            for record in records {
                journal.append(&record)?;
            }
            effects.push(effect);
        }
        journal.sync()?;
        for effect in effects {
            effect();
        }
    }
    Ok(())
}
