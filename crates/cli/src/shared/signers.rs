//! The one loader behind the flags that name a council: `--council` and `--policy`.

use std::{
    ffi::OsStr,
    io::ErrorKind,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_client::is_url;
use jurat_council::MAX_HISTORY_BYTES;
use jurat_log::{Checkpoint, Note, Policy, TreeSize};
use jurat_text::names;
use jurat_verify::Anchor;

use crate::{
    Failure,
    shared::{
        context::Context,
        files,
        history::{TypedNetwork, check_network, read_history},
        target::Demand,
    },
};

/// Arguments that name the signers of a log's checkpoint.
#[derive(Debug, Args)]
pub(crate) struct SignerArguments {
    /// Verify the checkpoint against this policy
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Verify the checkpoint against this council history; --policy adds its outside witnesses
    #[arg(short = 'c', long, value_name = "COUNCIL.json")]
    council: Option<PathBuf>,
}

impl SignerArguments {
    pub(crate) fn read(&self) -> Result<Option<Anchor>, Failure> {
        read(self.policy.as_deref(), self.council.as_deref(), None)
    }
}

/// Returns the anchor of a command without a source: the typed one, or else the default log's history.
pub(crate) fn read_or_default(
    context: &Context,
    policy: Option<&Path>,
    council: Option<&Path>,
    network: Option<TypedNetwork>,
) -> Result<Option<Anchor>, Failure> {
    let typed = read(policy, council, network)?;
    let anchor = context.target(None, typed, Demand::History)?;
    match anchor.as_ref().and_then(Anchor::history) {
        Some(history) => check_network(history, "your history".as_ref(), network)?,
        None if network.is_some() => return Err(network_needs_history()),
        None => {}
    }
    Ok(anchor)
}

pub(crate) fn network_needs_history() -> Failure {
    Failure::Usage("--network needs a council's history: give --council".into())
}

/// Reads `--council`, `--policy`, or a history with a policy's witnesses. A file's content decides which it is.
/// Only `--council` also takes a URL or a directory: someone who asks for a policy must not get a history from there.
pub(crate) fn read(
    policy: Option<&Path>,
    council: Option<&Path>,
    network: Option<TypedNetwork>,
) -> Result<Option<Anchor>, Failure> {
    let Some(source) = council else { return policy.map(read_file).transpose() };
    let is_place = source.is_dir() || source.to_str().is_some_and(is_url);
    let anchor =
        if is_place { read_history(source)?.into() } else { parse_file(source, Failure::Malformed)? };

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
    let Some(policy) = policy else { return Ok(Some(anchor)) };
    let both = anchor.require_witnesses(&read_file(policy)?);
    both.map(Some).map_err(|failure| failure.about(&"--policy with --council"))
}

/// Reads a file with a history or a policy.
pub(crate) fn read_file(path: &Path) -> Result<Anchor, Failure> {
    parse_file(path, |message| Failure::io(path, &ErrorKind::InvalidData.into(), message))
}

/// The two flags have different exit codes for a `malformed` file.
fn parse_file(path: &Path, malformed: impl FnOnce(String) -> Failure) -> Result<Anchor, Failure> {
    let content = files::read_bounded(path, MAX_HISTORY_BYTES, "history or policy")?;
    Anchor::of_file(&content, &names::shown(path)).map_err(|failure| malformed(failure.message().into()))
}

/// Returns the policy that lists the witnesses of a checkpoint.
pub(crate) fn policy_for(anchor: &Anchor, note: &Note) -> Result<Policy, Failure> {
    // The checkpoint of an empty log names no epoch.
    let checkpoint =
        Checkpoint::parse(note.text()).ok().filter(|checkpoint| checkpoint.size() != TreeSize::EMPTY);
    let rule = anchor.rule(checkpoint.as_ref())?.map_err(Failure::CheckFailed)?;
    Ok(rule.witnesses.as_ref().unwrap_or(&rule.policy).clone())
}

/// Like [`Anchor::update`], for any place with a history, such as a node's directory.
pub(crate) fn update(context: &Context, anchor: &mut Anchor, place: &OsStr) -> Result<(), Failure> {
    let Some(known) = anchor.history() else { return Ok(()) };
    match context.history(place) {
        Ok(offered) if offered.genesis().network() == known.genesis().network() => anchor.extend(offered),
        _ => Ok(()),
    }
}
