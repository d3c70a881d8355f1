//! The sources that an operator names for a restore, and the messages of the library that performs it.

use std::{ffi::OsStr, path::Path, rc::Rc};

use jurat_backup::{
    BatchFile, HistorySource, LogFiles, LostIndex, NewestHistory, NodeFileError, Published, ReadFailure,
    RestoreError, RestoreSources,
};
use jurat_client::without_passwords;
use jurat_config::{Config, layout::BACKUP_LOG};
use jurat_council::CouncilHistory;
use jurat_log::{Attestation, Entry, Fetch as _, LeafIndex, MAX_RECEIPT_BYTES, Receipt};
use jurat_text::{Command, names};
use jurat_verify::rules::{is_receipt, restore_signed};

use crate::{
    Failure,
    shared::{
        files,
        history::read_history,
        log_source::{LogArguments, Tiles, read_checkpoint, source, stored_log},
        node_dir::NodeDir,
        output::Output,
    },
};

/// A log at a URL or in a directory.
struct NamedLog(Tiles);

impl LogFiles for NamedLog {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        self.0.clone().fetch(path, limit).map_err(|failure| ReadFailure::Unreadable(failure.to_string()))
    }
}

/// Reads files as receipts or checkpoints, and opens everything else as a log.
pub(crate) fn open(
    places: &[impl AsRef<OsStr>],
    history: &CouncilHistory,
    output: Output,
) -> Result<RestoreSources, Failure> {
    let mut remains = RestoreSources::default();
    for place in places.iter().map(Path::new) {
        let named = |message| format!("{}: {message}", without_passwords(&names::shown(place)));
        add(&mut remains, place, history, output).map_err(|failure| failure.map(named))?;
    }
    Ok(remains)
}

/// Adds a receipt, a checkpoint, a backup or a log, which the council must have certified.
fn add(
    remains: &mut RestoreSources,
    place: &Path,
    history: &CouncilHistory,
    output: Output,
) -> Result<(), Failure> {
    if place.is_file() {
        if let Some((index, entry)) = entry_in(place) {
            remains.add_entry(index, entry.encode());
        }
        return add_checkpoint(remains, place, history);
    }

    if NodeDir::exists(place) && place.join(BACKUP_LOG).is_dir() {
        let (config, tiles) = (NodeDir::as_written(place)?.config, place.join(BACKUP_LOG));
        return remains.add_other_backup(&config, &tiles, history, &warner(output)).map_err(stopped);
    }
    if BatchFile::beside(place).0.is_file() {
        return remains.add_backup(place, history, &warner(output)).map(drop).map_err(stopped);
    }

    let stored = stored_log(place)?;
    let mut tiles = Tiles::new(source(stored.as_os_str())?);
    let (note, tiles) = match LogArguments::latest_of(stored).open_certified() {
        Ok(log) => (log.note, log.source),
        // Another copy may have the tiles that this one lacks.
        Err(failure) => (tiles.latest().map_err(|_| failure)?, tiles),
    };
    remains.add_log(Rc::new(NamedLog(tiles)), note, BatchFile::beside(place), history).map_err(stopped)
}

/// Adds the checkpoint in a file, which the council must have certified.
pub(crate) fn add_checkpoint(
    remains: &mut RestoreSources,
    file: &Path,
    history: &CouncilHistory,
) -> Result<(), Failure> {
    remains.add_note(read_checkpoint(file)?, history).map(drop).map_err(stopped)
}

/// Gives the reason why a restore stops its exit code.
pub(crate) fn stopped(error: impl Into<RestoreError>) -> Failure {
    let error = match error.into() {
        RestoreError::File(error) => return file_failure(error),
        error => error,
    };
    match &error {
        RestoreError::Forked { .. } | RestoreError::Source(ReadFailure::Invalid(_)) => {
            Failure::CheckFailed(error.to_string())
        }
        RestoreError::CopyMissing { new_copy, .. } => {
            Failure::Local(format!("{error} with:{}", Command::new("touch").path(new_copy, "FILE").line()))
        }
        RestoreError::Spool { folder, error } => files::unwritable(folder, error).into(),
        _ => Failure::local(error),
    }
}

/// Gives the error of a node's file its exit code.
pub(crate) fn file_failure(error: NodeFileError) -> Failure {
    match error {
        NodeFileError::Unreadable(reason) => Failure::Local(reason),
        NodeFileError::Unwritable(error) => error.into(),
    }
}

/// Returns a function that prints a restore's warnings.
pub(crate) fn warner(output: Output) -> impl Fn(&str) {
    move |warning| output.complain(&format!("warning: {warning}"))
}

/// Returns the attestation in a file with its index, if that is the receipt of one.
fn entry_in(file: &Path) -> Option<(LeafIndex, Entry)> {
    let bytes = files::read_bounded(file, MAX_RECEIPT_BYTES, "receipt").ok()?;
    let receipt = Receipt::parse(&restore_signed(bytes, is_receipt)).ok()?;
    Some((receipt.index(), Entry::Attestation(Attestation::from_envelope(receipt.extra()).ok()?)))
}

/// Returns the council's history in a node's directory, or its genesis alone.
pub(crate) fn kept_history(config: &Config) -> Result<CouncilHistory, Failure> {
    let genesis = config.read_genesis().map_err(Failure::local)?;
    if config.council.exists() {
        return read_history(&config.council);
    }
    CouncilHistory::new(genesis).map_err(Failure::local)
}

pub(crate) fn describe_rejoin(name: &str, is_disaster: bool) -> String {
    let condition =
        if is_disaster { "it has heard from every survivor" } else { "the council has its new voting key" };
    format!(
        "{name} rejoins when you start it: it copies the log, and signs nothing until {condition}\n  \
         policies stay valid"
    )
}

/// Returns the newest history that a rejoin can find, and stores it as the node's.
pub(crate) fn newest_history(
    given: Option<CouncilHistory>,
    config: &Config,
    published: Option<&Published>,
    output: Output,
) -> Result<CouncilHistory, Failure> {
    let NewestHistory { history, source, .. } =
        NewestHistory::choose(kept_history(config)?, given, published, config, &warner(output))
            .map_err(stopped)?;
    if source == HistorySource::Published {
        output.complain("the published copy shows that the members have changed since: using its history");
    }
    if source != HistorySource::Own {
        files::write_whole(&config.council, history.to_json().as_bytes())?;
    }
    Ok(history)
}

/// Replaces a missing or damaged index. A solo log may take its batches `from` further sources.
pub(crate) fn rebuild_lost_index(config: &Config, from: &[String], output: Output) -> Result<(), Failure> {
    let Some(lost) = LostIndex::of(config).map_err(Failure::local)? else { return Ok(()) };
    let history = kept_history(config)?;
    let aside = if history.council().size() == 1 {
        let rebuilt =
            lost.rebuild(open(from, &history, output)?, &history, &warner(output)).map_err(stopped)?;
        if let Some(reason) = rebuilt.unusable_copy {
            output.complain(&format!("warning: {reason}"));
            output.complain(
                "once it can be read, delete index.redb and repair again, for its dates and decisions",
            );
        }
        output.complain_of(rebuilt.losses.iter().map(ToString::to_string));
        rebuilt.aside
    } else {
        let aside = lost.rejoin().map_err(Failure::local)?;
        describe_rejoin(config.name.as_str(), false).lines().for_each(|line| output.complain(line.trim()));
        aside
    };
    if let Some(aside) = aside {
        output.complain(&format!(
            "the index was unusable, and is replaced; the old log is in {}",
            names::shown(&aside)
        ));
    }
    Ok(())
}
