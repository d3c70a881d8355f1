//! The flags that choose the log from which a registry is rebuilt.

use std::{
    ffi::{OsStr, OsString},
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_council::CouncilHistory;
use jurat_verify::{Anchor, rules::Replayed, source::Lookup};

use crate::{
    Failure,
    shared::{
        context::Context,
        history::{TypedNetwork, check_network},
        log_source::{self, LogArguments},
        signers,
        target::no_anchor,
    },
};

/// Arguments that select a part of a log, and the required signers of its checkpoint.
#[derive(Debug, Args)]
pub(crate) struct LogChoice {
    /// The policy that the log's checkpoint must satisfy
    #[arg(short = 'p', long, value_name = "FILE", requires = "log")]
    policy: Option<PathBuf>,
    /// The council, for the registry's genesis: council.json, genesis.json, a node's URL
    /// or directory [default: the log's location]; also verifies the checkpoint, unless you give --policy
    #[arg(short = 'c', long, value_name = "SOURCE", requires = "log")]
    council: Option<OsString>,
    /// Require this network id, as hex or quoted words
    #[arg(long, value_name = "ID", requires = "log", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    /// Read the log as of this signed checkpoint or receipt
    #[arg(long, value_name = "FILE", requires = "log")]
    checkpoint: Option<PathBuf>,
    /// Read the log as of this size; the node must have a checkpoint for it
    #[arg(long, value_name = "SIZE", requires = "log", conflicts_with = "checkpoint")]
    at: Option<u64>,
}

impl LogChoice {
    /// Reads the whole log and rebuilds the registry.
    pub(crate) fn replay(&self, context: &Context, log: &OsStr) -> Result<Replayed, Failure> {
        let mut council = signers::read(None, self.council.as_deref().map(Path::new), self.network)?;
        let mut policy = self.policy.as_deref().map(signers::read_file).transpose()?;
        if council.is_none() && policy.is_none() {
            let pinned = context.required_target(log, None)?;
            let is_history_alone = pinned.history().is_some() && pinned.witness_policy().is_none();
            *(if is_history_alone { &mut council } else { &mut policy }) = Some(pinned);
        }
        council.iter_mut().chain(&mut policy).try_for_each(|anchor| signers::update(context, anchor, log))?;
        // A policy that describes another council stands alone.
        if let (Some(council), Some(typed)) = (&council, &policy) {
            policy = council.require_witnesses(typed).ok().or(policy);
        }
        let anchor = policy.as_ref().or(council.as_ref()).ok_or_else(no_anchor)?;
        let history = history_for(context, council.as_ref().unwrap_or(anchor), log, self.network)?;

        let arguments = LogArguments::of(log, self.checkpoint.clone()).within(context);
        let opened = match self.at {
            Some(size) => arguments.open_at(size, policy.as_ref())?,
            None => arguments.open(None).inspect(|log| arguments.warn_if_superseded(log, anchor))?,
        };
        Replayed::of(&opened, anchor, &history, &mut |_, _| {})
    }
}

/// Reads all of the log that `--registry` names.
pub(crate) fn replay_all(context: &Context, log: &OsStr, anchor: &Anchor) -> Result<Lookup, Failure> {
    let history = history_for(context, anchor, log, None)?;
    Lookup::replay(log_source::source_in(context, log)?, anchor, &history)
}

/// Returns the reader's history, or else the one that is where the log is.
pub(crate) fn history_for(
    context: &Context,
    anchor: &Anchor,
    log: &OsStr,
    network: Option<TypedNetwork>,
) -> Result<CouncilHistory, Failure> {
    let advice = |message| format!("{message}; give the genesis with --council, instead of --policy");
    match anchor.history() {
        Some(history) => check_network(history, "your history".as_ref(), network).map(|()| history.clone()),
        None => context
            .history(log)
            .and_then(|offered| check_network(&offered, log.as_ref(), network).map(|()| offered))
            .map_err(|failure| failure.map(advice)),
    }
}
