//! The one loader behind the flags that name a council: `--council` and `--policy`.

use std::{
    ffi::OsStr,
    path::{Path, PathBuf},
};

use clap::{ArgGroup, Args};
use jurat_client::internal::is_url;
use jurat_log::{Checkpoint, Note, Policy, TreeSize};
use jurat_member::MAX_HISTORY_BYTES;
pub(crate) use jurat_verify::internal::checkpoint;
use jurat_verify::{Anchor, internal::Signers};

use crate::{
    Failure, files,
    history::{TypedNetwork, check_network, read_history},
    names,
};

/// Arguments that name the signers of a log's checkpoint.
#[derive(Debug, Args)]
pub(crate) struct SignerArguments {
    /// Refuse a checkpoint that this policy does not accept
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Or one that the council with this history has not certified
    #[arg(short = 'c', long, value_name = "COUNCIL.json", conflicts_with = "policy")]
    council: Option<PathBuf>,
}

impl SignerArguments {
    pub(crate) fn read(&self) -> Result<Option<Anchor>, Failure> {
        read(self.policy.as_deref(), self.council.as_deref(), None)
    }
}

/// Returns the demand for `--council` or `--policy`.
pub(crate) fn required() -> ArgGroup {
    ArgGroup::new("trusted").args(["council", "policy"]).required(true).multiple(true)
}

/// Reads the value of `--council` or else of `--policy`. A file's content decides whether it is a history or a policy.
/// Only `--council` also takes a URL or a directory: someone who asks for a policy must not get a history from there.
pub(crate) fn read(
    policy: Option<&Path>,
    council: Option<&Path>,
    network: Option<TypedNetwork>,
) -> Result<Option<Anchor>, Failure> {
    let Some(source) = council else { return policy.map(read_file).transpose() };
    let is_place = source.is_dir() || source.to_str().is_some_and(is_url);
    let anchor = if is_place { read_history(source)?.into() } else { parse_file(source, Failure::False)? };

    match anchor.history() {
        Some(history) => check_network(history, source, network)?,
        None if network.is_some() => {
            let shown = names::shown(source);
            return Err(Failure::Usage(format!(
                "--network needs a council's history, and {shown} is a policy"
            )));
        }
        None => {}
    }
    Ok(Some(anchor))
}

/// Reads a file with a history or a policy.
pub(crate) fn read_file(path: &Path) -> Result<Anchor, Failure> {
    parse_file(path, Failure::Unreachable)
}

/// The two flags have different exit codes for a `malformed` file.
fn parse_file(path: &Path, malformed: fn(String) -> Failure) -> Result<Anchor, Failure> {
    let content = files::read_bounded(path, MAX_HISTORY_BYTES, "history or policy")?;
    Anchor::of_file(&content, &names::shown(path)).map_err(|failure| malformed(failure.message().into()))
}

/// Returns the policy itself, or that of a history's last epoch.
pub(crate) fn present_policy(anchor: &Anchor) -> Result<Policy, Failure> {
    match anchor.signers() {
        Signers::Policy(policy) => Ok(policy.clone()),
        Signers::Council(history) => {
            let policy =
                history.policy_of(history.epoch()).map_err(|error| Failure::False(error.to_string()))?;
            policy.ok_or_else(|| Failure::False("the council has no policy".into()))
        }
    }
}

/// Returns the policy by which a checkpoint is checked.
pub(crate) fn policy_for(anchor: &Anchor, note: &Note) -> Result<Policy, Failure> {
    // The checkpoint of an empty log names no epoch.
    let checkpoint =
        Checkpoint::parse(note.text()).ok().filter(|checkpoint| checkpoint.size() != TreeSize::EMPTY);
    Ok(anchor.rule(checkpoint.as_ref())?.map_err(Failure::False)?.policy)
}

/// Like [`Anchor::update`], for any place with a history, such as a node's directory.
pub(crate) fn update(anchor: &mut Anchor, place: &OsStr) -> Result<(), Failure> {
    let Some(known) = anchor.history() else { return Ok(()) };
    match read_history(place) {
        Ok(offered) if offered.genesis().network() == known.genesis().network() => anchor.extend(offered),
        _ => Ok(()),
    }
}
