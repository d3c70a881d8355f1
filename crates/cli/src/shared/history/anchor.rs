//! A reader's copy of a council's history. It only grows, because a quorum of retired keys could sign another
//! continuation of a short one.

use std::path::Path;

use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_text::{Command, names};
use jurat_verify::rules::first_conflict;

use super::read_history;
use crate::{
    Failure,
    shared::{
        defaults::places::{self, Readers},
        files,
        network::tell_once,
        output::Output,
    },
};

/// Updates a pinned history from a node's, and tells the user if the council has changed.
pub(crate) fn learn(file: &Path, offered: &CouncilHistory) -> Result<(), Failure> {
    let _lock = files::lock_directory_of(file)?;
    if extend(file, offered)?.is_none() {
        tell_once(&format!("the council has changed: your history is updated to epoch {}", offered.epoch()));
    }
    Ok(())
}

/// Like [`extend`], but tells the user what happened, and returns the longer history.
pub(crate) fn keep(file: &Path, offered: CouncilHistory, output: Output) -> Result<CouncilHistory, Failure> {
    let shown = names::shown(file);
    let _lock = files::lock_directory_of(file)?;
    let Some(known) = extend(file, &offered)? else {
        output.say(&format!("wrote {shown}"));
        return Ok(offered);
    };
    if offered.epoch() < known.epoch() {
        output
            .complain(&format!("the source knows only epoch {}, so {shown} stays as it is", offered.epoch()));
    }
    Ok(known)
}

/// Stores a history, or returns that in the file if it is at least as long. A conflicting history is stored beside the
/// file. The caller holds the directory's lock.
pub(crate) fn extend(file: &Path, offered: &CouncilHistory) -> Result<Option<CouncilHistory>, Failure> {
    // A node can't start with a history in place of its genesis.
    if file.is_dir() || file.ends_with("genesis.json") {
        let shown = names::shown(file);
        return Err(Failure::Usage(format!(
            "a history is kept in a file such as council.json, not in {shown}"
        )));
    }

    if file.is_file() {
        let known = read_history(file)?;
        check_agreement(file, &known, offered)?;
        if offered.epoch() <= known.epoch() {
            return Ok(Some(known));
        }
    }
    // A pipe or a device is written to as it is.
    let json = offered.to_json();
    if file.exists() && !file.is_file() {
        files::write_whole(file, json.as_bytes())?;
    } else {
        places::replace(file, json.as_bytes(), Readers::Usual)?;
    }
    Ok(None)
}

fn check_agreement(file: &Path, known: &CouncilHistory, offered: &CouncilHistory) -> Result<(), Failure> {
    let shown = names::shown(file);
    let [ours, theirs] = [known, offered].map(|history| history.genesis().network());
    if ours != theirs {
        return Err(Failure::Rejected(format!("{shown} is of network {ours}, and the source of {theirs}")));
    }
    let Some(epoch) = first_conflict(known, offered) else { return Ok(()) };

    let json = offered.to_json();
    let evidence = file.with_extension(format!("{:.16}.evidence", Digest::of(json.as_bytes()).to_string()));
    files::write_whole(&evidence, json.as_bytes())?;
    Err(Failure::Fork(format!(
        "the source's history conflicts with {shown} at the end of epoch {epoch}: rely on neither until you have asked \
         the members. This names the signers:{}",
        Command::new("jurat evidence verify")
            .path(&evidence, "EVIDENCE")
            .path_option("--council", file, "FILE")
            .line()
    )))
}
