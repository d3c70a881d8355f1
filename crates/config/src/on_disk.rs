//! A member's data directory: it is opened and recovered at the start, or only checked.

use std::{fs, io, path::Path, sync::Arc};

use jurat_council::CouncilHistory;
use jurat_engine::{Clock, StoredLedger, tell_torn_tail};
use jurat_member::{Core, Limits, Record, RecoverError, State};
use jurat_store::{DataDir, FoundJournal, Journal, LogStore, ScratchFs, Vfs};
use tracing::warn;

use crate::check_recovery_finished;
use crate::directory::{mail_files, restore_date::RestoreDate};
use crate::{
    Config, DataError, NodeFiles, add_council_proofs,
    directory::{council_files::check_proofs, run_mark},
    old_data,
};

/// Contents of a data directory when a node starts.
#[derive(Debug)]
pub struct OnDisk {
    /// The log.
    pub ledger: StoredLedger,
    /// The state stored with the log, if there is any.
    pub state: Option<State>,
    /// The journal, ready for new records.
    pub journal: Journal,
    /// The journal's records, oldest first.
    pub records: Vec<Record>,
}

impl OnDisk {
    /// Opens the log and the journal, and reads the input of [`Core::recover`].
    pub fn read(dir: &DataDir) -> Result<Self, DataError> {
        let Found { ledger, state, journal, records } = Found::read(dir)?;
        Ok(Self { ledger, state, journal: resume(journal)?, records })
    }
}

/// The contents of a data directory whose journal is not rewritten yet.
struct Found {
    ledger: StoredLedger,
    state: Option<State>,
    journal: FoundJournal,
    records: Vec<Record>,
}

impl Found {
    fn read(dir: &DataDir) -> Result<Self, DataError> {
        // The log is created first. So if there is a journal but no index, the index was lost.
        let (store, state) =
            if Journal::is_begun(dir)? { LogStore::open_existing(dir) } else { LogStore::open(dir) }?;
        // Stored state was in a journal first, so the journal must exist.
        if !state.is_empty() {
            Journal::check_begun(dir)?;
        }
        let journal = Journal::read(dir)?;
        let records = journal.records().iter().map(|bytes| jurat_codec::decode(bytes));
        let records = records.collect::<Result<_, _>>().map_err(DataError::Record)?;
        let state: Option<State> = match &*state {
            [] => None,
            bytes => Some(State::decode(bytes, store.snapshot()?.as_deref()).map_err(DataError::State)?),
        };
        Ok(Self { ledger: StoredLedger::new(store)?, state, journal, records })
    }
}

fn resume(journal: FoundJournal) -> Result<Journal, DataError> {
    let recovered = journal.resume()?;
    tell_torn_tail(&recovered);
    Ok(recovered.journal)
}

/// Opens the data directory, which belongs to this node alone.
pub fn open_data(vfs: Arc<dyn Vfs>, config: &Config, files: &NodeFiles) -> Result<DataDir, DataError> {
    // An interrupted `council accept` leaves this state, in which a new journal would lose the node's promises.
    let aside = config.data_aside(files.genesis.network());
    if aside.exists() && !config.data.join("format").exists() {
        let (aside, data) = (aside.display(), config.data.display());
        return Err(DataError::Refused(format!(
            "this node's data was set aside: move {aside} back to {data}"
        )));
    }
    check_recovery_finished(config)?;
    RestoreDate::of(&config.data).check()?;
    if is_unused(&config.data) {
        run_mark::check_first_start(config, files)?;
    }
    let network = files.genesis.network();
    Ok(DataDir::open_for(vfs, &config.data, network, &files.member.link)?)
}

/// Restores the core to its last state.
pub fn recover(
    dir: &DataDir,
    config: &Config,
    files: &NodeFiles,
    limits: Limits,
    clock: &Clock,
) -> Result<(Core<StoredLedger>, Journal), DataError> {
    let published = old_data::published_size(config, files);
    // These are created after the journal.
    if ["bulletins.redb", "bulletins.mark", "owner"].iter().any(|name| config.data.join(name).exists()) {
        Journal::check_begun(dir)?;
    }
    let Found { ledger, mut state, journal, records } = Found::read(dir)?;
    if let Some(state) = &state {
        old_data::check_journal(config, &state.position, &records)?;
    }
    if let Some(State { position, .. }) = &mut state
        && let Err(reason) = add_council_proofs(&files.genesis, position, ledger.reader())
    {
        warn!(reason, "others can't verify the council's history that this node serves");
    }
    let core = jurat_engine::recover(
        files.genesis.clone(),
        limits,
        files.seed.clone(),
        ledger,
        state,
        records,
        clock,
    )?;
    old_data::check_recovered(config, &core, published)?;
    check_proofs(config, files, core.history())?;
    old_data::check_not_outgrown(config, &core, files)?;
    let further = |given: &&CouncilHistory| given.steps().len() > core.history().steps().len();
    config.check_addresses(files.council.as_ref().filter(further).unwrap_or(core.history()))?;
    mail_files::check(dir)?;
    // Only now, so that no refusal of data changes the journal.
    Ok((core, resume(journal)?))
}

/// Logs a warning if the index is about to be converted, which can't be undone.
pub fn tell_conversion(data: &Path) {
    if let Some(notice) = LogStore::conversion_notice(data) {
        warn!("{notice}");
    }
}

/// Returns true if a data directory is missing or has no data, like the mount point of a volume that is not mounted.
#[must_use]
pub fn is_unused(data: &Path) -> bool {
    let is_data = |entry: io::Result<fs::DirEntry>| {
        entry.map_or(true, |entry| {
            !["format", "lock", "lost+found", "staging"].iter().any(|name| entry.file_name() == *name)
        })
    };
    fs::read_dir(data).map_or_else(|_| !data.exists(), |mut entries| !entries.any(is_data))
}

/// Opens a member's data as a start would, and closes it again. Returns the council's history if there is data.
pub fn check_stored_data(
    vfs: Arc<dyn Vfs>,
    config: &Config,
    files: &NodeFiles,
    before_recovery: impl FnOnce(),
) -> Result<Option<Arc<CouncilHistory>>, DataError> {
    let clock = Clock::start();
    if is_unused(&config.data) {
        if config.data.exists() || config.data_aside(files.genesis.network()).exists() {
            open_data(Arc::new(ScratchFs::default()), config, files)?;
        }
        run_mark::check_first_start(config, files)?;
        let first = CouncilHistory::new(files.genesis.clone()).map_err(RecoverError::from)?;
        check_proofs(config, files, &first)?;
        config.check_addresses(files.council.as_ref().unwrap_or(&first))?;
        return Ok(None);
    }
    let dir = open_data(vfs, config, files)?;
    before_recovery();
    let (core, _) = recover(&dir, config, files, Limits::default(), &clock)?;
    Ok(Some(core.history().clone()))
}
