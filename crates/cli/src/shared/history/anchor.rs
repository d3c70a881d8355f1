//! A reader's copy of a council's history. It only grows, because a quorum of retired keys could sign another
//! continuation of a short one.

use std::path::{Path, PathBuf};

use jurat_crypto::{Digest, NetworkId};
use jurat_member::CouncilHistory;
use jurat_verify::internal::first_conflict;

use super::read_history;
use crate::{
    Failure, names,
    shared::{
        context::Context,
        defaults::places::{self, Readers},
        files,
        output::Output,
    },
};

/// An update of the pinned history, from the nodes that a command is about to reach.
pub(crate) struct Refresh {
    pub(crate) file: PathBuf,
    pub(crate) node: String,
    /// True if the command must stop at another network or a conflicting history.
    pub(crate) must_agree: bool,
    /// True if the histories come from the poll that opens the command's view.
    pub(crate) polls: bool,
}

impl Refresh {
    pub(crate) fn run(&self, context: &Context, output: Output) -> Result<(), Failure> {
        match self.update(context, output) {
            Err(failure @ Failure::False(_)) if self.must_agree => return Err(failure),
            Err(failure) => output.complain(failure.message()),
            Ok(()) => {}
        }
        Ok(())
    }

    fn update(&self, context: &Context, output: Output) -> Result<(), Failure> {
        // A lost pin is not replaced on a node's word.
        let known = read_history(&self.file)?;
        let ours = known.genesis().network();
        // The command itself reports a node that doesn't answer.
        let offered = if self.polls {
            let view = context.location(&self.node).and_then(|location| location.view(Some(&known.into())));
            view.map(|view| view.histories().to_vec()).unwrap_or_default()
        } else {
            Vec::from_iter(context.history(&self.node))
        };
        offered.iter().try_for_each(|offered| self.learn(ours, offered, output))
    }

    fn learn(&self, ours: NetworkId, offered: &CouncilHistory, output: Output) -> Result<(), Failure> {
        let theirs = offered.genesis().network();
        if theirs == ours {
            let _lock = files::lock_directory_of(&self.file);
            if extend(&self.file, offered)?.is_none() {
                output.complain(&format!(
                    "the council has changed: your history is updated to epoch {}",
                    offered.epoch()
                ));
            }
        } else if self.must_agree {
            return Err(Failure::False(format!(
                "the node belongs to network {theirs}, but you have pinned {ours}; nothing was sent. \
                 'jurat use URL --network ID' changes to another network"
            )));
        }
        Ok(())
    }
}

/// Like [`extend`], but tells the user what happened, and returns the longer history.
pub(crate) fn keep(file: &Path, offered: CouncilHistory, output: Output) -> Result<CouncilHistory, Failure> {
    let shown = names::shown(file);
    let _lock = files::lock_directory_of(file);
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
        return Err(Failure::False(format!("{shown} is of network {ours}, and the source of {theirs}")));
    }
    let Some(epoch) = first_conflict(known, offered) else { return Ok(()) };

    let json = offered.to_json();
    let evidence = file.with_extension(format!("{:.16}.evidence", Digest::of(json.as_bytes()).to_string()));
    files::write_whole(&evidence, json.as_bytes())?;
    Err(Failure::False(format!(
        "the source's history conflicts with {shown} at the end of epoch {epoch}: rely on neither until you have asked \
         the members. 'jurat evidence verify {} --council {shown}' names the signers",
        names::shown(&evidence)
    )))
}
