//! The dates and decisions of a solo log in its published copy. With them, the copy continues the last backup.
//!
//! A decision has a time, the hashes of its entries and a signature, so it needs no redaction.

use jurat_content::StoredBatch;
use jurat_log::{LeafIndex, TreeSize};
use jurat_store::LogError;
use tokio::sync::watch;

use super::{
    destination::{PublishError, Writer},
    source::Source,
};
use crate::batches::{PUBLISHED_BATCHES, published_path, read_run};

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

impl OpenFile {
    /// Returns true if no file was created since the start or the last failure.
    pub(super) const fn is_unknown(&self) -> bool {
        self.last == 0
    }

    /// Returns the sequence of the last batch in a published file, if that is this one.
    pub(super) fn last_in(&self, number: u64, content: &[u8]) -> Option<u64> {
        (self.number == number && self.lines.as_bytes() == content).then_some(self.last)
    }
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
        let may_be_unsynced = self.open_decisions.is_unknown();
        let last = self.sequence_at(size)?;
        let full = last / PUBLISHED_BATCHES;
        self.add_full_decisions(writer, shown, full, stop)?;

        // Reading the growing file makes its replacement conditional, so that a slow request can't shorten it later.
        let path = published_path(full);
        let published = writer.page(&path)?.unwrap_or_default();
        let content = self.decisions(full, last, || Ok(published.clone()))?;
        if published != content || (may_be_unsynced && !content.is_empty()) {
            writer.queue_page(&path, content)?;
        }
        Ok(())
    }

    /// Stores the first `full` files, as far as a copy of size `shown` may lack them.
    pub(super) fn add_full_decisions(
        &mut self,
        writer: &mut dyn Writer,
        shown: TreeSize,
        full: u64,
        stop: &watch::Receiver<bool>,
    ) -> Result<(), PublishError> {
        let stored =
            writer.page(STORED)?.and_then(|text| str::from_utf8(&text).ok()?.trim().parse::<u64>().ok());
        // Batches beyond the checkpoint may be those that a restored log has lost.
        let mut next = stored.unwrap_or(0).min(self.sequence_at(shown)? / PUBLISHED_BATCHES);

        while next < full {
            if stop.has_changed().unwrap_or(true) {
                return Err(PublishError::Stopped);
            }
            let end = full.min(next + FILES_AT_ONCE);
            let mut files = Vec::new();
            for number in next..end {
                let path = published_path(number);
                let content =
                    self.decisions(number, u64::MAX, || Ok(writer.page(&path)?.unwrap_or_default()))?;
                files.push((path, content));
            }
            writer.put(files)?;
            writer.queue_page(STORED, format!("{end}\n").into_bytes())?;
            next = end;
        }
        Ok(())
    }

    /// Records the number of full files in a copy that has grown to size `new`, from `old` if that is known.
    pub(super) fn count_full_decisions(
        &self,
        writer: &mut dyn Writer,
        old: Option<TreeSize>,
        new: TreeSize,
    ) -> Result<(), PublishError> {
        let full = self.sequence_at(new)? / PUBLISHED_BATCHES;
        if full > old.map_or(Ok(0), |old| self.sequence_at(old))? / PUBLISHED_BATCHES {
            writer.queue_page(STORED, format!("{full}\n").into_bytes())?;
        }
        Ok(())
    }

    /// Returns the sequence of the batch that brought the log to a size.
    pub(super) fn sequence_at(&self, size: TreeSize) -> Result<u64, LogError> {
        let last = size.value().checked_sub(1).and_then(|index| LeafIndex::new(index).ok());
        last.map_or(Ok(0), |index| Ok(self.log.batch_of(index)?.sequence))
    }

    /// Returns the size of the log after the batch with a sequence.
    pub(super) fn size_after(&self, sequence: u64) -> Result<TreeSize, LogError> {
        let end = self.log.sequence_record(sequence)?.map_or(0, |batch| batch.first.value() + batch.count);
        Ok(TreeSize::new(end).unwrap_or(TreeSize::MAX))
    }

    /// Creates the file with this number, without the batches after `last`. `published` returns the copy's version.
    pub(super) fn decisions(
        &mut self,
        number: u64,
        last: u64,
        published: impl FnOnce() -> Result<Vec<u8>, PublishError>,
    ) -> Result<Vec<u8>, PublishError> {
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
            for published in read_run(published()?.as_slice()) {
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
        Ok(content)
    }
}
