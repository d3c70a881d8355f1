//! The remains of a log outside its node: receipts, checkpoints, mirrors and backups.

use std::{cmp::Reverse, ffi::OsStr, path::Path, sync::Arc};

use jurat_client::internal::without_passwords;
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, Note, TreeSize};
use jurat_member::CouncilHistory;
use jurat_server::{
    Config, RunError,
    internal::{BatchFile, LogCopy, Salvage},
};
use jurat_store::{DataDir, Journal, LogError, LogStore, StdFs};

use crate::{
    Failure, names,
    shared::{
        history::read_history,
        log_source::{LogArguments, OpenedLog, read_checkpoint},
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
        let copy = (!place.is_file()).then(|| LogArguments::latest_of(place).open_certified()).transpose()?;
        let note = copy.as_ref().map_or_else(|| read_checkpoint(place), |copy| Ok(copy.note.clone()))?;

        let checkpoint = Checkpoint::parse(note.text()).ok().filter(|checkpoint| {
            let policy = history.policy_of(history.epoch_at(checkpoint.size())).ok().flatten();
            policy.is_some_and(|policy| policy.check(&note).is_ok())
        });
        let uncertified =
            "this council has not certified the checkpoint; if members have changed, name a newer history";
        self.checkpoints.push(checkpoint.ok_or_else(|| Failure::False(uncertified.into()))?);
        self.notes.push(note);
        let batches = BatchFile::beside(place);
        if let Some(copy) = &copy
            && batches.0.is_file()
        {
            self.batches.push((copy.checkpoint.clone(), batches));
        }
        self.copies.extend(copy);
        Ok(())
    }

    /// Adds files that the node itself has left, if there are any. They may be damaged.
    pub(crate) fn add_own(&mut self, place: &Path, history: &CouncilHistory, output: Output) {
        if place.exists()
            && let Err(failure) = self.add(place, history)
        {
            output.complain(&format!("warning: {}: {}", names::shown(place), failure.message()));
        }
    }

    /// Extends a solo log as far as the copies and its own old tiles reach.
    pub(crate) fn restore(
        &mut self,
        salvage: &Salvage,
        history: &CouncilHistory,
        output: Output,
    ) -> Result<(), RunError> {
        salvage.discard_unusable_log()?;
        // A checkpoint counts even if its tiles are damaged.
        for place in salvage.logs_aside().into_iter().flat_map(|log| [log.join("checkpoint"), log]) {
            self.add_own(&place, history, output);
        }

        self.copies.sort_by_key(|copy| Reverse(copy.checkpoint.size()));
        self.batches.sort_by_cached_key(|(_, batches)| Reverse(batches.reach()));
        for copy in self.copies.iter().map(Importable) {
            let batches = self.batches.iter().find(|(end, _)| copy.extends(end.size(), end.root()));
            match salvage.import(history, &copy, &self.notes, batches.map(|(_, batches)| batches)) {
                Err(RunError::Stopped(reason)) => output.complain(&format!("warning: {reason}")),
                imported => imported?,
            }
        }
        Ok(())
    }
}

/// An opened log, as the store imports it.
struct Importable<'a>(&'a OpenedLog);

impl LogCopy for Importable<'_> {
    fn checkpoint(&self) -> &Checkpoint {
        &self.0.checkpoint
    }

    fn extends(&self, size: TreeSize, root: &Digest) -> bool {
        self.0.reader.confirm(size, root).is_ok()
    }

    fn entries(&self, bundle: u64) -> Result<Vec<Vec<u8>>, String> {
        self.0.proven_bundle(bundle).map_err(|failure| failure.message().to_owned())
    }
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
    let remains = (history.council().size() == 1).then(|| Remains::open(from, &history)).transpose()?;
    let rebuild = || {
        let salvage = Salvage::begin(config, network, &owner)?;
        if let Some(mut remains) = remains {
            remains.restore(&salvage, &history, output)?;
            salvage.check_reached(&remains.checkpoints)?;
        } else {
            salvage.rejoin(false, Vec::new(), &[])?;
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
