//! The remains of a log outside its node: receipts, checkpoints, mirrors, backups and its published copy.

mod divergence;
mod merged;
mod plan;
mod pool;
mod published;

use std::{collections::BTreeMap, ffi::OsStr, path::Path, sync::Arc};

use jurat_client::internal::without_passwords;
use jurat_crypto::Digest;
use jurat_log::{Attestation, Checkpoint, Entry, MAX_NOTE_BYTES, MAX_RECEIPT_BYTES, Note, Receipt};
use jurat_member::CouncilHistory;
use jurat_server::{
    Config,
    internal::{BatchFile, KeptData, Salvage, certified_checkpoint},
};
use jurat_store::{DataDir, Journal, LogError, LogStore, StdFs};
use jurat_verify::Source;

use self::pool::Pool;
pub(crate) use self::{
    divergence::{CopiedBranch, Divergence},
    plan::Plan,
    published::Published,
};
use crate::{
    Failure, names,
    shared::{
        files,
        history::read_history,
        log_source::{LogArguments, OpenedLog, Tiles, read_checkpoint, source},
        output::Output,
    },
};

/// Checkpoints that the council has certified, and the copies of the log that some of them came with.
#[derive(Default)]
pub(crate) struct Remains {
    pub(crate) checkpoints: Vec<Checkpoint>,
    notes: Vec<Note>,
    copies: Vec<OpenedLog>,
    /// The batches of those copies that are backups, each with its checkpoint.
    batches: Vec<(Checkpoint, BatchFile)>,
    /// The other copies, which may have published batches and a list of redactions.
    pub(crate) sources: Vec<Arc<dyn Source>>,
    /// The entries in the receipts, by leaf hash.
    entries: BTreeMap<Digest, Vec<u8>>,
    /// The files of all copies, including those that are too incomplete to be opened alone.
    pool: Pool,
    /// True if the node's own data contradicts its published copy.
    pub(crate) abandons_own_log: bool,
}

impl Remains {
    /// Reads files as receipts or checkpoints, and opens everything else as a log.
    pub(crate) fn open(places: &[impl AsRef<OsStr>], history: &CouncilHistory) -> Result<Self, Failure> {
        let mut remains = Self::default();
        for place in places.iter().map(Path::new) {
            let named = |message| format!("{}: {message}", without_passwords(&names::shown(place)));
            remains.add(place, history).map_err(|failure| failure.map(named))?;
        }
        Ok(remains)
    }

    /// Adds a receipt, a checkpoint or a log, which the council must have certified.
    pub(crate) fn add(&mut self, place: &Path, history: &CouncilHistory) -> Result<(), Failure> {
        if place.is_file() {
            self.entries.extend(entry_in(place).map(|entry| (entry.leaf_hash(), entry.encode())));
            return self.add_note(read_checkpoint(place)?, history).map(drop);
        }

        let files = source(place.as_os_str())?;
        self.pool.0.push(files.clone());
        let copy = LogArguments::latest_of(place).open_certified();
        let note = match &copy {
            Ok(copy) => copy.note.clone(),
            // Another copy may have the tiles that this one lacks.
            Err(failure) => Tiles::new(files.clone()).latest().map_err(|_| failure.clone())?,
        };
        let checkpoint = self.add_note(note, history)?;
        let batches = BatchFile::beside(place);
        if batches.0.is_file() {
            self.batches.push((checkpoint, batches));
        } else {
            self.add_source(files, &checkpoint, history);
        }
        self.copies.extend(copy.ok());
        Ok(())
    }

    /// Adds the node's published copy, and returns its log if it has one.
    pub(crate) fn add_published(
        &mut self,
        copy: &Arc<Published>,
        history: &CouncilHistory,
    ) -> Result<Option<&OpenedLog>, Failure> {
        let mut tiles = Tiles::new(copy.clone());
        let backup = self.batches.last().map(|(end, _)| end);
        let decided = || last_decided(&**copy, backup).or_else(|| last_decided(&**copy, None));
        let mut note = match tiles.latest().or_else(|failure| decided().ok_or(failure)) {
            Err(_) if copy.get("checkpoint", MAX_NOTE_BYTES)?.is_none() => return Ok(None),
            note => note?,
        };
        let shown = self.add_note(note.clone(), history)?;
        // The node would refuse to start behind these decisions, so the log must reach them.
        if let Some(later) = later_decided(&**copy, &shown, history) {
            self.add_note(later.clone(), history)?;
            note = later;
        }

        self.pool.0.push(copy.clone());
        self.sources.push(copy.clone());
        let log = OpenedLog::new(tiles, &note, note.clone())
            .or_else(|failure| self.pool.open(&note).next().ok_or(failure))?;
        self.copies.push(log);
        Ok(self.copies.last())
    }

    /// Adds the log at the largest known checkpoint, with each file from any copy that has it.
    fn add_pooled(&mut self) {
        let size = |note: &&Note| Checkpoint::parse(note.text()).ok().map(|checkpoint| checkpoint.size());
        if let Some(note) = self.notes.iter().max_by_key(size) {
            self.copies.extend(self.pool.open(note));
        }
    }

    /// Adds a copy's decisions. They are stored after their tiles and before the checkpoint, so a solo node that died
    /// while it published may have left more entries than `shown`.
    fn add_source(&mut self, source: Arc<dyn Source>, shown: &Checkpoint, history: &CouncilHistory) {
        if history.council().size() == 1
            && let Some(note) = later_decided(&*source, shown, history)
            && let Ok(log) = OpenedLog::new(Tiles::new(source.clone()), &note, note.clone())
            && log.confirm(shown).is_ok()
        {
            self.notes.push(note);
            self.copies.push(log);
        }
        self.sources.push(source);
    }

    fn add_note(&mut self, note: Note, history: &CouncilHistory) -> Result<Checkpoint, Failure> {
        let uncertified =
            "this council has not certified the checkpoint; if members have changed, name a newer history";
        let checkpoint =
            certified_checkpoint(&note, history).ok_or_else(|| Failure::False(uncertified.into()))?;
        self.checkpoints.push(checkpoint.clone());
        self.notes.push(note);
        Ok(checkpoint)
    }

    /// Adds files that the node itself has left, if there are any. They may be damaged.
    pub(crate) fn add_own(&mut self, place: &Path, history: &CouncilHistory, output: Output) {
        if place.exists()
            && let Err(failure) = self.add(place, history)
        {
            output.complain(&format!("warning: {}: {}", names::shown(place), failure.message()));
        }
    }
}

/// Returns the last checkpoint in a copy's decisions, unverified. The search begins at the batch of `from`.
fn last_decided(source: &dyn Source, from: Option<&Checkpoint>) -> Option<Note> {
    jurat_server::internal::last_decided(from, |path, limit| source.get(path, limit).ok()?)
}

/// Returns the last checkpoint in a copy's decisions, if it is certified and larger than the one that the copy shows.
fn later_decided(source: &dyn Source, shown: &Checkpoint, history: &CouncilHistory) -> Option<Note> {
    let note = last_decided(source, Some(shown))?;
    (certified_checkpoint(&note, history)?.size() > shown.size()).then_some(note)
}

/// Returns the attestation in a file, if that is the receipt of one.
fn entry_in(file: &Path) -> Option<Entry> {
    let bytes = files::read_bounded(file, MAX_RECEIPT_BYTES, "receipt").ok()?;
    let receipt = Receipt::parse(&files::restore_signed(bytes, files::is_receipt)).ok()?;
    Attestation::from_envelope(receipt.extra()).ok().map(Entry::Attestation)
}

/// Returns the council's history in a node's directory, or its genesis alone.
pub(crate) fn kept_history(config: &Config) -> Result<CouncilHistory, Failure> {
    let genesis = config.read_genesis().map_err(Failure::unreachable)?;
    if config.council.exists() {
        return read_history(&config.council);
    }
    CouncilHistory::new(genesis).map_err(Failure::unreachable)
}

pub(crate) fn describe_rejoin(name: &str, is_disaster: bool) -> String {
    let condition =
        if is_disaster { "it has heard from every survivor" } else { "the council has its new voting key" };
    format!(
        "{name} rejoins when you start it: it copies the log, and signs nothing until {condition}\n  \
         policies stay valid; programs up to release 2 can't read the council's history after that: docs/upgrading.md"
    )
}

/// Replaces a missing or damaged index. A solo log builds it from its tiles; a member needs the others' decisions.
pub(crate) fn rebuild_lost_index(config: &Config, from: &[String], output: Output) -> Result<(), Failure> {
    let Some(owner) = DataDir::owner(&StdFs, &config.data) else { return Ok(()) };
    let network = config.read_genesis().map_err(Failure::unreachable)?.network();
    let dir =
        DataDir::open_for(Arc::new(StdFs), &config.data, network, &owner).map_err(Failure::unreachable)?;
    let is_missing = config.data.join("index.redb").metadata().map_or(true, |index| index.len() == 0);
    if !is_missing && matches!(LogStore::check_index(&config.data), Ok(()) | Err(LogError::Disk(_))) {
        return Ok(());
    }
    // If more than the index is lost, the operator has to decide.
    Salvage::check_finished(config).map_err(Failure::unreachable)?;
    Journal::check_begun(&dir).and_then(|()| Journal::read(&dir)).map_err(Failure::unreachable)?;
    drop(dir);

    let history = kept_history(config)?;
    let mut solo = None;
    if history.council().size() == 1 {
        let mut remains = Remains::open(from, &history)?;
        // The tiles have the entries, so only the batches come from the published copy.
        let published = Published::of(config);
        remains.sources.extend(published.clone().map(|copy| copy as Arc<dyn Source>));
        let plan = remains.plan(config, &history, output)?;
        if let Some(copy) = published
            && let Err(failure) = copy.check()
        {
            output.complain(&format!("warning: {}", copy.unusable(&failure)));
            output.complain(
                "once it can be read, delete index.redb and repair again, for its dates and decisions",
            );
        }
        output.complain_of(plan.losses());
        solo = Some((remains, plan));
    }
    let rebuild = || {
        let salvage = Salvage::begin(config, network, &owner)?;
        if let Some((mut remains, plan)) = solo {
            remains.restore(&plan, &salvage, &history)?;
            salvage.check_reached(&remains.checkpoints)?;
        } else {
            salvage.rejoin(KeptData::Nothing, Vec::new(), &[])?;
            describe_rejoin(config.name.as_str(), false)
                .lines()
                .for_each(|line| output.complain(line.trim()));
        }
        salvage.finish()
    };
    if let Some(aside) = rebuild().map_err(Failure::unreachable)? {
        output.complain(&format!(
            "the index was unusable, and is replaced; the old log is in {}",
            names::shown(&aside)
        ));
    }
    Ok(())
}
