//! The dates and decisions of a solo log in its published copy. With them, the copy continues the last backup.
//!
//! A decision has a time, the hashes of its entries and a signature, so it needs no redaction.

use jurat_log::{LeafIndex, TreeSize};
use jurat_store::LogError;
use tokio::sync::watch;

use super::{
    place::{File, PublishError, Writer},
    source::Source,
};
use crate::batches::{PUBLISHED_BATCHES, StoredBatch, published_path, read_run};

/// File with the number of full files. The checkpoint doesn't tell, since its publisher may have stored no decisions.
const STORED: &str = "decisions/stored";
/// Maximum number of files that are stored together.
const FILES_AT_ONCE: u64 = 16;

/// The lines of the last file that was created. Each round extends that file, and would otherwise encode it anew.
#[derive(Default)]
pub(super) struct OpenFile {
    number: u64,
    /// The sequence of its last batch.
    last: u64,
    lines: String,
}

impl Source {
    /// Returns true if this node is the log's only member.
    pub(super) fn is_solo(&self) -> bool {
        self.replication.as_ref().is_some_and(|replication| replication.is_alone())
    }

    /// Stores the batches that a copy of size `shown` needs before it shows `size`.
    pub(super) fn add_decisions(
        &mut self,
        writer: &mut dyn Writer,
        shown: TreeSize,
        size: TreeSize,
        stop: &watch::Receiver<bool>,
    ) -> Result<(), PublishError> {
        // A round that failed or was killed may have left the last file without syncing its name.
        let may_be_unsynced = self.open_decisions.last == 0;
        let last = self.sequence_at(size)?;
        let full = last / PUBLISHED_BATCHES;
        let stored =
            writer.page(STORED)?.and_then(|text| str::from_utf8(&text).ok()?.trim().parse::<u64>().ok());
        // Batches beyond the checkpoint may be those that a restored log has lost.
        let mut next = stored.unwrap_or(0).min(self.sequence_at(shown)? / PUBLISHED_BATCHES);

        while next < full {
            if stop.has_changed().unwrap_or(true) {
                return Err(PublishError::Stopped);
            }
            let end = full.min(next + FILES_AT_ONCE);
            let files =
                (next..end).map(|number| self.decisions(writer, number, last)).collect::<Result<_, _>>()?;
            writer.put(files)?;
            writer.queue_page(STORED, format!("{end}\n").into_bytes())?;
            next = end;
        }

        // Reading the growing file makes its replacement conditional, so that a slow request can't shorten it later.
        let (path, content) = self.decisions(writer, full, last)?;
        if writer.page(&path)?.unwrap_or_default() != content || (may_be_unsynced && !content.is_empty()) {
            writer.queue_page(&path, content)?;
        }
        Ok(())
    }

    /// Returns the sequence of the batch that brought the log to a size.
    fn sequence_at(&self, size: TreeSize) -> Result<u64, LogError> {
        let last = size.value().checked_sub(1).and_then(|index| LeafIndex::new(index).ok());
        last.map_or(Ok(0), |index| Ok(self.log.batch_of(index)?.sequence))
    }

    /// Creates the file with this number, without the batches after `last`.
    fn decisions(&mut self, writer: &mut dyn Writer, number: u64, last: u64) -> Result<File, PublishError> {
        let path = published_path(number);
        let before = number * PUBLISHED_BATCHES;
        let last = last.min(before + PUBLISHED_BATCHES);
        let mut file = std::mem::take(&mut self.open_decisions);
        if file.number != number || file.last > last {
            file = OpenFile { number, last: before, lines: String::new() };
        }

        let mut batches = Vec::new();
        for sequence in file.last + 1..=last {
            let Some(mut batch) = StoredBatch::of(&self.log, sequence)? else { continue };
            if batch.is_undated()
                && let Ok(end) = TreeSize::new(batch.end)
            {
                batch.checkpoint = self.unreplicated.checkpoints.get(&end).map(ToString::to_string);
            }
            batches.push(batch);
        }

        // An index that was rebuilt from tiles lacks decisions, and a crash loses the latest checkpoints. The copy may be
        // the last place that has them.
        let is_incomplete = |batch: &StoredBatch| batch.record.is_empty() || batch.is_undated();
        if batches.iter().any(is_incomplete) {
            for published in read_run(writer.page(&path)?.unwrap_or_default().as_slice()) {
                if let Some(own) = batches.iter_mut().find(|own| own.sequence == published.sequence)
                    && (own.record.is_empty() || (own.is_undated() && own.record == published.record))
                {
                    *own = published;
                }
            }
        }

        // The history's own file is written later. A restore without it would continue an epoch that has ended.
        if let Some(history) = self.history()
            && let Some(step) = history.steps().last()
            && let Some(batch) = batches.iter_mut().find(|batch| batch.end == step.size.value())
        {
            batch.history = Some(history.to_json());
        }

        // The hashes of pruned entries are not public.
        batches.retain(|batch| batch.first >= self.minimum.value());
        file.lines.extend(batches.iter().map(StoredBatch::to_line));
        let content = file.lines.clone().into_bytes();
        // A successor may still get the checkpoints that it lacks.
        if !batches.iter().any(is_incomplete) {
            self.open_decisions = OpenFile { last, ..file };
        }
        Ok((path, content))
    }
}
