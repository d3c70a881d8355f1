//! Offline recovery: changes to the data directory of a stopped node whose data is lost, old or damaged.
//!
//! Nothing is deleted: unusable files move to `lost-N`. A marker keeps the node from starting until the work is done,
//! since a directory that is half restored looks like a sound one with a shorter log.

mod import;
mod survey;

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

pub use import::LogCopy;
use jurat_api::counts;
use jurat_config::{Config, DataError, NodeFiles, RECOVERY_MARK, RestoreDate, mail_files};
use jurat_council::MemberName;
use jurat_crypto::{Digest, NetworkId, Vkey};
use jurat_engine::{Clock, StoredLedger};
use jurat_log::{Checkpoint, TreeSize};
use jurat_member::{Absence, Incarnation, Ledger as _, Record, State, records_for_rejoin};
use jurat_store::{
    DataDir, DataDirError, DiskError, Journal, JournalError, LogError, LogReader, LogStore, ScratchFs, StdFs,
    catch_damage,
};
pub use survey::VerifiedBatches;
pub(crate) use survey::{OfferedBatches, Survey, certified_checkpoint};

use crate::examine;

const LOG: [&str; 3] = ["index.redb", "index", "log"];
const JOURNAL: [&str; 2] = ["journal", "synced"];

/// The end of a log's executed batches.
#[derive(Debug, Clone, Copy, Default)]
pub struct LogEnd {
    /// Number of entries.
    pub size: u64,
    sequence: u64,
    /// Time of the last batch, in milliseconds.
    time: u64,
}

/// The data with which a member rejoins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeptData {
    /// The member begins an empty log.
    Nothing,
    /// The log was restored, and the journal may not fit it.
    Log,
    /// The node would start with both.
    LogAndJournal,
}

/// A locked data directory that is being recovered.
#[derive(Debug)]
pub struct OfflineRecovery {
    dir: DataDir,
    network: NetworkId,
    /// The place for unusable files. It is created when it is needed.
    aside: PathBuf,
}

impl OfflineRecovery {
    /// Returns true if a node would start with its log and its journal. Fails for a reason that new data won't cure.
    pub fn is_sound(config: &Config, files: &NodeFiles) -> Result<bool, DataError> {
        let index = LogStore::check_index(&config.data).map_err(DataError::from);
        Ok(unless_lost(index.and_then(|()| examine(config, files)))?.flatten().is_some())
    }

    /// Returns the end of a stopped node's log, if it can be continued. Nothing is changed.
    pub fn usable_log(config: &Config, network: NetworkId) -> Result<Option<LogEnd>, DataError> {
        let dir = DataDir::open_existing(Arc::new(ScratchFs::default()), &config.data, network)?;
        dir.map_or(Ok(None), |dir| usable_end(&dir))
    }

    /// Returns a stopped node's log as its next start would have it, if it can be continued. Nothing is changed.
    pub fn replayed_log(config: &Config, files: &NodeFiles) -> Result<Option<LogReader>, DataError> {
        let dir =
            DataDir::open_existing(Arc::new(ScratchFs::default()), &config.data, files.genesis.network())?;
        let Some(dir) = dir else { return Ok(None) };
        if usable_end(&dir)?.is_none() {
            return Ok(None);
        }
        let (store, state) = open_log(&dir)?;
        let log = store.reader();
        let ledger = StoredLedger::new(store)?;
        let records = read_journal(&dir)?.unwrap_or_default();
        // A journal that doesn't fit leaves the stored log, and the restoration reports it.
        let _ = jurat_engine::recover(
            files.genesis.clone(),
            jurat_member::Limits::default(),
            files.seed.clone(),
            ledger,
            state,
            records,
            &Clock::start(),
        );
        Ok(Some(log))
    }

    /// Returns true if a node has a journal, which may hold entries beyond its log.
    #[must_use]
    pub fn has_journal(config: &Config) -> bool {
        JOURNAL.iter().any(|name| config.data.join(name).exists())
    }

    /// Locks or creates a node's data directory. The node doesn't start again until the recovery has finished.
    pub fn begin(config: &Config, network: NetworkId, owner: &Vkey) -> Result<Self, DataError> {
        // A further restore would keep the misdated record.
        RestoreDate::of(&config.data).check()?;
        let dir = DataDir::open_for(Arc::new(StdFs), &config.data, network, owner)?;
        let marker = config.data.join(RECOVERY_MARK);
        durably("create", &marker, File::create(&marker).map(drop))?;

        let last = numbers_aside(&config.data).max().unwrap_or(0);
        Ok(Self { dir, network, aside: config.data.join(format!("lost-{}", last.saturating_add(1))) })
    }

    /// Lets the node start again. Returns the place of the files that were set aside, if there are any.
    pub fn finish(self) -> Result<Option<PathBuf>, DataError> {
        let marker = self.dir.path().join(RECOVERY_MARK);
        durably("remove", &marker, fs::remove_file(&marker))?;
        Ok(self.aside.exists().then_some(self.aside))
    }

    /// Returns the directories of tiles that recoveries have set aside.
    #[must_use]
    pub fn logs_aside(config: &Config) -> Vec<PathBuf> {
        let logs = numbers_aside(&config.data).map(|number| config.data.join(format!("lost-{number}/log")));
        logs.filter(|log| log.join("checkpoint").exists()).collect()
    }

    /// Prepares a member of a council to rejoin at its next start. Data that isn't kept is set aside.
    pub fn rejoin(
        &self,
        kept: KeptData,
        lost: Vec<MemberName>,
        minimum: &[Checkpoint],
    ) -> Result<(), DataError> {
        let mut records = self.usable_journal()?;
        if kept != KeptData::LogAndJournal {
            records = records_for_rejoin(records, self.network, kept != KeptData::Nothing);
            self.set_aside(&JOURNAL)?;
        }
        if kept == KeptData::Nothing {
            self.empty_log()?;
        }

        let mut incarnation = Incarnation::new(Digest::from_bytes(rand::random()));
        incarnation.lost = lost;
        incarnation.minimum = minimum.iter().map(tree).collect();
        records.push(Record::Incarnation(incarnation));
        self.write_journal(&records)?;
        mail_files::replace_lost(&self.dir)
    }

    /// Replaces the log by an empty one, unless it can be continued. Returns the new place of the replaced tiles.
    pub fn discard_unusable_log(&self) -> Result<Option<PathBuf>, DataError> {
        if usable_end(&self.dir)?.is_some() {
            return Ok(None);
        }
        self.empty_log()?;
        Ok(Some(self.aside.join("log")))
    }

    /// Replaces a log that contradicts its published copy by an empty one.
    pub fn abandon_log(&self) -> Result<(), DataError> {
        self.set_aside(&JOURNAL)?;
        // Under its usual name, later recoveries would have to reach its checkpoint.
        self.set_aside_as("log", "forked-log")?;
        self.empty_log()
    }

    /// Continues a solo log if it contains all these checkpoints, with an entry that records the restoration. Returns
    /// the number of recovered entries.
    pub fn continue_alone(&self, files: &NodeFiles, minimum: &[Checkpoint]) -> Result<u64, DataError> {
        let records = self.usable_journal()?;
        let (store, state) = open_log(&self.dir)?;
        let ledger = StoredLedger::new(store)?;
        let mut core = jurat_engine::recover(
            files.genesis.clone(),
            jurat_member::Limits::default(),
            files.seed.clone(),
            ledger,
            state,
            records,
            &Clock::start(),
        )?;

        let size = core.view().head.0.value();
        let signed = core.position().signed.map(|(size, root, _)| (size, root));
        check_contains(core.ledger(), minimum.iter().map(tree).chain(signed))?;
        if size == 0 {
            return Err(DataError::Refused(
                "no entries were recovered: name a backup or a mirror with --reach, or found a log with a new origin".into(),
            ));
        }

        if !core.record_restoration(Digest::from_bytes(rand::random())) {
            return Err(DataError::Refused(
                "this node can't add to the log: it is not its only member".into(),
            ));
        }
        RestoreDate::of(self.dir.path()).write(core.position().time)?;
        self.write_journal(&core.live_records())?;
        mail_files::replace_lost(&self.dir)?;
        Ok(size)
    }

    /// Fails unless the stored log contains all these checkpoints.
    pub fn check_reached(&self, minimum: &[Checkpoint]) -> Result<(), DataError> {
        check_contains(&StoredLedger::new(open_log(&self.dir)?.0)?, minimum.iter().map(tree))
    }

    /// Returns the journal's records, or sets a damaged journal aside.
    fn usable_journal(&self) -> Result<Vec<Record>, DataError> {
        let records = read_journal(&self.dir)?;
        if records.is_none() {
            self.set_aside(&JOURNAL)?;
        }
        Ok(records.unwrap_or_default())
    }

    fn empty_log(&self) -> Result<(), DataError> {
        self.set_aside(&LOG)?;
        LogStore::open(&self.dir)?;
        Ok(())
    }

    fn write_journal(&self, records: &[Record]) -> Result<(), DataError> {
        let encoded: Vec<_> = records.iter().map(jurat_codec::encode).collect();
        Ok(Journal::open(&self.dir)?.journal.rotate(encoded.iter().map(Vec::as_slice))?)
    }

    fn set_aside(&self, names: &[&str]) -> Result<(), DataError> {
        names.iter().try_for_each(|name| self.set_aside_as(name, name))
    }

    fn set_aside_as(&self, name: &str, new_name: &str) -> Result<(), DataError> {
        let path = self.dir.path().join(name);
        if path.exists() {
            durably("create", &self.aside, fs::create_dir_all(&self.aside))?;
            durably("move", &path, fs::rename(&path, self.aside.join(new_name)))?;
        }
        Ok(())
    }
}

/// Returns the journal's records, or `None` if it is missing or damaged.
fn read_journal(dir: &DataDir) -> Result<Option<Vec<Record>>, DataError> {
    let found = Journal::check_begun(dir).and_then(|()| Journal::read(dir));
    let Some(found) = unless_lost(found.map_err(Into::into))? else { return Ok(None) };
    let records = found.records().iter().map(|bytes| jurat_codec::decode(bytes));
    records.collect::<Result<_, _>>().map(Some).map_err(DataError::Record)
}

fn open_log(dir: &DataDir) -> Result<(LogStore, Option<State>), DataError> {
    let (store, state) = LogStore::open_existing(dir)?;
    if state.is_empty() {
        return Ok((store, None));
    }
    let state = State::decode(&state, store.snapshot()?.as_deref()).map_err(DataError::State)?;
    Ok((store, Some(state)))
}

/// Returns the end of the stored log, unless it is missing, old or damaged.
fn usable_end(dir: &DataDir) -> Result<Option<LogEnd>, DataError> {
    // Opening the log with an old index would replace the checkpoint that shows how long it was.
    if LogStore::outdated_index(dir.path()).is_some() {
        return Ok(None);
    }
    let opened =
        catch_damage(|| LogStore::check_index(dir.path()).map_err(Into::into).and_then(|()| open_log(dir)));
    let Some((store, state)) = opened.map(unless_lost).transpose()?.flatten() else { return Ok(None) };
    let head = store.reader().head();
    let time = state.map_or(0, |state| state.position.time);
    Ok(Some(LogEnd { size: head.size.value(), sequence: head.sequence.unwrap_or(0), time }))
}

fn tree(checkpoint: &Checkpoint) -> (u64, Digest) {
    (checkpoint.size().value(), *checkpoint.root())
}

/// Fails unless the log contains the trees with these sizes and roots.
fn check_contains(log: &StoredLedger, trees: impl Iterator<Item = (u64, Digest)>) -> Result<(), DataError> {
    let root_at = |size| log.root_at(TreeSize::new(size).ok()?);
    let missed = trees.filter(|(size, root)| root_at(*size) != Some(*root)).map(|(size, _)| size).max();
    let Some(missed) = missed else { return Ok(()) };
    Err(DataError::Refused(format!(
        "the log has {}, and {}",
        counts::entries(log.head().0),
        Absence::Unrecoverable(missed)
    )))
}

/// Returns the numbers of the folders `lost-N` in a data directory.
fn numbers_aside(data: &Path) -> impl Iterator<Item = u32> {
    let entries = fs::read_dir(data).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.strip_prefix("lost-")?.parse().ok())
}

/// Returns `None` for an error which says that the log or the journal is missing, old or damaged.
fn unless_lost<T>(result: Result<T, DataError>) -> Result<Option<T>, DataError> {
    match result {
        Err(error @ (DataError::Log(LogError::Disk(_)) | DataError::Journal(JournalError::Disk(_)))) => {
            Err(error)
        }
        Err(DataError::Log(_) | DataError::Journal(_) | DataError::Recover(_) | DataError::Refused(_)) => {
            Ok(None)
        }
        result => result.map(Some),
    }
}

/// Syncs the directory in which a name has changed.
fn durably(action: &'static str, path: &Path, changed: io::Result<()>) -> Result<(), DataError> {
    let synced = changed.and_then(|()| File::open(path.with_file_name("."))?.sync_all());
    synced.map_err(|error| DataDirError::from(DiskError::new(action, path, error)).into())
}
