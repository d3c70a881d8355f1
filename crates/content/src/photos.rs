//! The lists of photos: a row for each statement with a picture's hash, by kind and signing key. Nodes decode no pictures.
//!
//! The lists follow from the log alone. A task reads each entry once, soon after it is stored, so an upgrade, a restore
//! or a repair needs no step of its own.

mod run;
pub(crate) mod tags;
pub(crate) mod withdrawn;

use std::{
    collections::{BTreeMap, BTreeSet},
    iter::successors,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard},
    time::Duration,
};

use jurat_api::{PHOTO_PAGE_ROWS, PhotoKind, PhotoList, PhotoSigner, PhotoSigners};
use jurat_council::standing::standing_in;
use jurat_log::lookup::LOOKUP_RUN;
use jurat_photo::Row;
use jurat_store::{LogError, LogReader};
use jurat_trust::{FederationId, KeyBytes, KeyRole, standing::Standing};
use tokio::{sync::watch, task::spawn_blocking, time::timeout};
use tracing::warn;

pub use self::run::row_of;
use self::{run::Run, tags::EntryTags, withdrawn::Withdrawn};

/// Interval at which the task looks for new entries.
const LOOK: Duration = Duration::from_millis(500);
/// Pause after the log could not be read.
const REST: Duration = Duration::from_mins(10);
/// Maximum size of the entries that one step reads, in bytes.
const STEP_BYTES: usize = 2 << 20;
/// Maximum number of steps that a reader takes itself.
const READERS_STEPS: usize = 8;
/// Maximum number of rotations that are followed to name a key's successors.
const MAX_ROTATIONS: usize = 16;
/// Maximum number of signers of photos that are named.
const MAX_SIGNERS: usize = 10_000;
/// Maximum number of signers of findings that are named. With the most successors, all signers still fit a reader's limit of 16 MiB.
const MAX_FINDING_SIGNERS: usize = 2_000;

/// The lists of one log.
#[derive(Debug)]
pub struct PhotoLists {
    log: LogReader,
    /// The folder with a file for each complete run. It only saves time at the next start.
    dir: PathBuf,
    /// Held during a step, so that readers of the lists never wait for the disk.
    stepping: Mutex<()>,
    lists: RwLock<Lists>,
    /// The explorer's index, which shares the reading of the entries.
    pub tags: EntryTags,
}

#[derive(Debug, Default)]
struct Lists {
    /// Number of entries that were read.
    size: u64,
    runs: BTreeMap<u64, Run>,
    erased: BTreeSet<u64>,
    attestors: BTreeMap<KeyBytes, Attestor>,
    admitted: BTreeSet<FederationId>,
    withdrawn: Arc<Withdrawn>,
}

/// A key that a federation has enrolled.
#[derive(Debug)]
struct Attestor {
    federation: FederationId,
    /// The index of its enrolment.
    enrolled: Option<u64>,
    replaced_by: Option<KeyBytes>,
}

impl PhotoLists {
    /// Creates empty lists, which keep their files in a data directory.
    pub fn new(log: LogReader, data: &Path) -> Arc<Self> {
        let dir = data.join("photos");
        let tags = EntryTags::new(log.clone(), dir.clone());
        Arc::new(Self { log, dir, stepping: Mutex::default(), lists: RwLock::default(), tags })
    }

    /// Follows the log until `stop` changes.
    pub async fn keep_current(self: Arc<Self>, mut stop: watch::Receiver<bool>) {
        loop {
            let mut pause = LOOK;
            if self.has_news() {
                let wanted = self.log.head().size.value();
                let lists = self.clone();
                pause = match spawn_blocking(move || lists.step()).await {
                    Ok(Ok(())) if self.size() < wanted => Duration::ZERO,
                    Ok(Ok(())) => LOOK,
                    Ok(Err(error)) => {
                        warn!(%error, "the lists of photos can't be brought up to date");
                        REST
                    }
                    Err(_) => return,
                };
            }
            if timeout(pause, stop.changed()).await.is_ok() {
                return;
            }
        }
    }

    /// Reads the newest entries. Returns false if too many are left, as while the lists are first built.
    pub fn catch_up(&self) -> Result<bool, LogError> {
        let wanted = self.log.head().size.value();
        if self.lag() > LOOKUP_RUN {
            return Ok(false);
        }
        for _ in 0..READERS_STEPS {
            if self.has_news() {
                self.step()?;
            }
            if self.size() >= wanted {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads all entries, however long that takes.
    pub fn read_all(&self) -> Result<(), LogError> {
        while self.has_news() {
            self.step()?;
        }
        Ok(())
    }

    fn has_news(&self) -> bool {
        self.lag() > 0 || self.log.erased_count() != self.read().erased.len()
    }

    /// Number of entries that the lists cover.
    pub fn size(&self) -> u64 {
        self.read().size
    }

    /// Number of entries that the lists don't cover yet.
    pub fn lag(&self) -> u64 {
        self.log.head().size.value().saturating_sub(self.size())
    }

    /// Returns true if two keys are the same, or attestors of one federation.
    pub fn are_colleagues(&self, one: KeyBytes, other: KeyBytes) -> bool {
        let lists = self.read();
        let federation = |key| lists.attestors.get(&key).map(|attestor| &attestor.federation);
        one == other || federation(one).is_some_and(|id| federation(other) == Some(id))
    }

    /// Returns true if a key is or was an attestor of the federation.
    pub fn attests_for(&self, key: KeyBytes, federation: &FederationId) -> bool {
        self.read().attestors.get(&key).is_some_and(|attestor| attestor.federation == *federation)
    }

    /// Returns the keys that are or were attestors of a federation.
    pub fn attestors_of(&self, federation: &FederationId) -> Vec<KeyBytes> {
        let lists = self.read();
        let own = lists.attestors.iter().filter(|(_, attestor)| attestor.federation == *federation);
        own.map(|(key, _)| *key).collect()
    }

    /// Returns the statements that the withdrawals so far name.
    pub fn withdrawn(&self) -> Arc<Withdrawn> {
        self.read().withdrawn.clone()
    }

    /// Number of rows, including those that are withheld.
    pub fn count(&self) -> usize {
        self.read().runs.values().map(Run::count).sum()
    }

    /// Adds a stored run, or some entries of one.
    fn step(&self) -> Result<(), LogError> {
        let _stepping = self.stepping.lock().unwrap_or_else(PoisonError::into_inner);
        self.forget_erased();

        let from = self.size();
        let number = from / LOOKUP_RUN;
        let end = (number + 1) * LOOKUP_RUN;
        if from.is_multiple_of(LOOKUP_RUN)
            && self.tags.is_stored(number)
            && let Some(mut run) = Run::load(&self.dir, number, &self.log)
        {
            let has_changed = run.remove(&self.read().erased);
            self.write().add(number, run, end);
            if has_changed {
                self.save(number);
            }
            return Ok(());
        }

        let entries = self.log.entries_within(from..end, STEP_BYTES)?;
        let size = from + entries.len() as u64;
        self.tags.add(from, &entries);
        self.write().add(number, Run::of_entries(from, &entries), size);
        if size == end {
            self.save(number);
        }
        Ok(())
    }

    /// Removes the rows of erased entries, from the disk too: a hash shows the outlines of its photo.
    fn forget_erased(&self) {
        if self.log.erased_count() == self.read().erased.len() {
            return;
        }
        let erased: BTreeSet<u64> = self.log.erased().into_iter().map(|(index, _)| index.value()).collect();
        let numbers: BTreeSet<u64> = erased.iter().map(|index| index / LOOKUP_RUN).collect();
        for number in numbers {
            let has_changed = self.write().runs.get_mut(&number).is_some_and(|run| run.remove(&erased));
            if has_changed && self.size() >= (number + 1) * LOOKUP_RUN {
                self.save(number);
            }
        }
        self.write().erased = erased;
    }

    fn save(&self, number: u64) {
        let saved = self.read().runs.get(&number).map(|run| run.save(&self.dir, number, &self.log));
        if let Some(Err(error)) = saved {
            warn!(%error, run = number, "a list of photos can't be stored, so the next start reads its entries again");
        }
    }

    /// Returns the first rows of some keys, by index, from an entry on.
    pub fn page(
        &self,
        kind: PhotoKind,
        keys: &BTreeSet<KeyBytes>,
        from: u64,
        is_served: impl Fn(u64) -> bool,
    ) -> Vec<Row> {
        let mut page = Vec::new();
        for run in self.read().runs.range(from / LOOKUP_RUN..).map(|(_, run)| run) {
            let rows = keys.iter().flat_map(|key| run.rows_of(&kind.of(*key)));
            page.extend(rows.filter(|row| row.index() >= from && is_served(row.index())));
            if page.len() >= PHOTO_PAGE_ROWS {
                break;
            }
        }
        page.sort_by_key(|row: &Row| row.index());
        page.truncate(PHOTO_PAGE_ROWS);
        page
    }

    /// Returns the lists that have rows from an entry to the end of its run. Each comes after the index of its first one.
    pub fn lists_from(&self, from: u64) -> Vec<(u64, PhotoList)> {
        let mut lists = self.read().runs.get(&(from / LOOKUP_RUN)).map_or_default(|run| run.lists_from(from));
        lists.sort_unstable();
        lists
    }

    /// Returns the index of the first finding that has a row.
    pub fn first_finding(&self) -> Option<u64> {
        let lists = self.read();
        let starts = lists.runs.values().flat_map(|run| run.lists_from(0));
        starts.filter(|(_, list)| list.kind == PhotoKind::Finding).map(|(first, _)| first).min()
    }

    /// Returns a list's rows in one run.
    pub fn rows_in(&self, run: u64, list: &PhotoList) -> Vec<Row> {
        self.read().runs.get(&run).map_or_default(|run| run.rows_of(list).to_vec())
    }

    /// Returns the enrolled attestors that have rows. Any other key can be searched only by pinning it.
    pub fn signers(&self) -> PhotoSigners {
        self.signers_below(self.size())
    }

    /// Like [`signers`](Self::signers), for the rows of the first `size` entries.
    pub fn signers_below(&self, size: u64) -> PhotoSigners {
        let lists = self.read();
        PhotoSigners {
            log_size: size,
            published: false,
            signers: lists.signers(PhotoKind::Photo, size, MAX_SIGNERS),
            finding_signers: Some(lists.signers(PhotoKind::Finding, size, MAX_FINDING_SIGNERS)),
        }
    }

    fn read(&self) -> RwLockReadGuard<'_, Lists> {
        self.lists.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, Lists> {
        self.lists.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Lists {
    fn signers(&self, kind: PhotoKind, size: u64, limit: usize) -> Vec<PhotoSigner> {
        let has_rows = |key: &KeyBytes| {
            self.runs
                .values()
                .any(|run| run.rows_of(&kind.of(*key)).first().is_some_and(|row| row.index() < size))
        };
        let next = |key: &KeyBytes| self.attestors.get(key)?.replaced_by;

        // Strangers can enrol any number of keys, but can't push out those of the council or of earlier federations.
        let mut attestors: Vec<_> = self.attestors.iter().collect();
        attestors
            .sort_by_key(|(_, attestor)| (!self.admitted.contains(&attestor.federation), attestor.enrolled));
        let signers = attestors.into_iter().filter(|(key, _)| has_rows(key)).take(limit);
        let signers = signers.map(|(key, attestor)| PhotoSigner {
            key: key.to_string(),
            federation: attestor.federation.clone(),
            admitted: self.admitted.contains(&attestor.federation),
            successors: successors(attestor.replaced_by, next)
                .take(MAX_ROTATIONS)
                .map(|key| key.to_string())
                .collect(),
        });
        signers.collect()
    }

    /// Adds the next part of a run, after which the lists cover `size` entries.
    fn add(&mut self, number: u64, part: Run, size: u64) {
        for standing in part.standings().iter().filter_map(|entry| standing_in(entry)) {
            match standing {
                Standing::Federation(federation) if federation.admitted => {
                    self.admitted.insert(federation.id);
                }
                Standing::Federation(federation) => {
                    self.admitted.remove(&federation.id);
                }
                Standing::Key(record) => {
                    if let Some((federation, KeyRole::Attestor)) = record.holder {
                        let attestor = Attestor {
                            federation,
                            enrolled: record.term.enrolled,
                            replaced_by: record.replaced_by,
                        };
                        self.attestors.insert(record.key, attestor);
                    }
                }
                Standing::Start { .. } => {}
            }
        }
        if !part.withdrawn().is_empty() {
            Arc::make_mut(&mut self.withdrawn).0.extend(part.withdrawn());
        }
        self.runs.entry(number).or_default().append(part);
        self.size = size;
    }
}

#[cfg(test)]
mod tests;
