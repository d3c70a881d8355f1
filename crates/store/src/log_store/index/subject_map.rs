//! The latest subject map: the stored pages, with their [backlog](super::backlog) applied in a cache.

use jurat_log::{ChangedPages, SubjectBatch, SubjectCache, TreeSize};
use redb::ReadableDatabase as _;

use super::{
    Index, SUBJECT_MAPS, SUBJECT_REGIONS,
    backlog::{self, BACKLOG, Backlog, Row, shard_of},
};
use crate::log_store::{LogError, memory::Generation};

/// Size in bytes above which the cache is reduced. A million subjects take about 70 MiB.
const CACHE_BYTES: usize = if cfg!(test) { 64 << 10 } else { 96 << 20 };

/// The subject map of all appended batches.
pub(in crate::log_store) struct LatestSubjects {
    pub(in crate::log_store) cache: SubjectCache,
    /// Number of rows in the stored backlog of each shard.
    waiting: [usize; 16],
    /// Rows added since the last planned flush.
    added: [Vec<Row>; 16],
    /// True if the last plan had subjects.
    has_flushed: bool,
}

/// The changes that a flush makes to the subject map.
pub(in crate::log_store) struct SubjectFlush {
    changed: ChangedPages,
    added: [Vec<Row>; 16],
}

impl LatestSubjects {
    /// Replays the backlog of an index whose log has this size. The result must have the recorded root.
    pub(in crate::log_store) fn resume(mut index: &Index, size: TreeSize) -> Result<Self, LogError> {
        let recorded = index.subject_map(size)?;
        let (mut cache, mut waiting) = (SubjectCache::new(recorded), [0; 16]);
        let table = index.done((|| Ok(index.database.begin_read()?.open_table(BACKLOG)?))())?;
        for (shard, waiting) in (0..).zip(&mut waiting) {
            let rows = index.done(Backlog::Subjects.read(&table, shard))?;
            *waiting = rows.len();
            cache.add(&mut index, &SubjectBatch::of_keys(rows))?;
        }
        if cache.root() != recorded.root() {
            return Err(index.damaged_subjects());
        }
        Ok(Self { cache, waiting, added: Default::default(), has_flushed: false })
    }

    /// Adds a batch, and returns its entries about subjects that already had one. `reserve` gets the size of the pages that
    /// were read for it, and may refuse the batch.
    pub(in crate::log_store) fn add(
        &mut self,
        mut index: &Index,
        batch: &SubjectBatch,
        reserve: impl FnOnce(usize) -> Result<(), LogError>,
    ) -> Result<Vec<Row>, LogError> {
        let repeats = self.cache.add_if(&mut index, batch, reserve)?;
        batch.keys().iter().for_each(|row| self.added[shard_of(&row.0)].push(*row));
        Ok(repeats)
    }

    /// Plans the flush of a log of this size. The previous flush must be complete. Returns `None` if no subject
    /// was added since.
    pub(in crate::log_store) fn plan(&mut self, size: TreeSize) -> Option<SubjectFlush> {
        let has_rows = self.added.iter().any(|rows| !rows.is_empty());
        // The pages of the previous flush can be evicted now, even if nothing was added since.
        let may_be_full = std::mem::replace(&mut self.has_flushed, has_rows) || has_rows;
        let changed_bytes = (may_be_full && self.cache.bytes() > CACHE_BYTES).then(|| {
            self.cache.evict();
            self.cache.bytes()
        });
        if !has_rows {
            return None;
        }
        let added = std::mem::take(&mut self.added);
        self.waiting = std::array::from_fn(|shard| self.waiting[shard] + added[shard].len());
        let mut allowed = backlog::allowed(size);
        if let Some(bytes) = changed_bytes {
            // Changed pages can leave the cache only after they are written. Rows need not have equal shares of them.
            let rows: usize = self.waiting.iter().sum();
            allowed = if bytes > CACHE_BYTES {
                0
            } else {
                allowed.min(CACHE_BYTES / 2 / bytes.div_ceil(rows).max(1))
            };
        }
        let changed = self.cache.take_changes(backlog::fullest(self.waiting, allowed));
        (0..16).filter(|shard| changed.shards >> shard & 1 == 1).for_each(|shard| self.waiting[shard] = 0);
        Some(SubjectFlush { changed, added })
    }
}

impl SubjectFlush {
    pub(super) fn write(
        &self,
        transaction: &redb::WriteTransaction,
        generation: &Generation,
    ) -> Result<(), redb::Error> {
        let mut table = transaction.open_table(SUBJECT_REGIONS)?;
        for (region, page) in &self.changed.pages {
            table.insert(&*region.to_bytes(), &**page)?;
        }
        let mut table = transaction.open_table(SUBJECT_MAPS)?;
        for (size, root) in &generation.subject_roots {
            table.insert(size.value(), (root.digest().as_bytes(), self.changed.check))?;
        }
        Backlog::Subjects.update(transaction, self.changed.shards, &self.added, generation.end.size)
    }
}

#[cfg(test)]
mod tests {
    use std::{path::Path, sync::Arc};

    use jurat_crypto::{Digest, NetworkId};
    use jurat_log::{LeafIndex, SearchTerm, UnixMillis};

    use super::*;
    use crate::{Batch, DataDir, LogEntry, LogStore, MemFs};

    #[test]
    fn a_map_that_outgrows_its_cache_stays_right() {
        let open = |fs: &MemFs| {
            let dir = DataDir::open(Arc::new(fs.clone()), Path::new("/data"), NetworkId(Digest::of(b"")));
            LogStore::open(&dir.unwrap()).unwrap().0
        };
        let term = |i: u64| SearchTerm::Subject(Digest::of(&(i % 7_000).to_be_bytes()));
        let entry = |i: u64| LogEntry::with_terms(i.to_be_bytes().into(), [term(i)].into()).unwrap();
        let (fs, mut next) = (MemFs::new(), 0);
        let (mut store, mut never_flushed) = (open(&fs), open(&MemFs::new()));
        for (sequence, count) in (0..60).zip([500, 20, 20, 20].into_iter().cycle()) {
            let entries = (next..next + count).map(entry).collect();
            let batch = Batch { sequence, time: UnixMillis(0), record: [].into(), entries };
            next += count;
            assert_eq!(store.append(batch.clone()).unwrap(), never_flushed.append(batch).unwrap());
            while let Some(plan) = store.plan_flush(&b""[..], None).unwrap() {
                plan.write().unwrap();
            }
            assert!(store.shared.subjects().cache.bytes() <= CACHE_BYTES);
            let find =
                |store: &LogStore| store.reader().find(term(sequence), LeafIndex::default(), 9).unwrap();
            assert_eq!(find(&store), find(&never_flushed));
            if sequence % 7 == 0 {
                drop(store);
                store = open(&fs);
            }
        }
        assert!(never_flushed.shared.subjects().cache.bytes() > 4 * CACHE_BYTES);
    }
}
