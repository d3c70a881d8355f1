//! `jurat council policy`

use std::ffi::OsString;

use clap::Args;
use jurat_council::Member;
use jurat_log::{Policy, TreeSize};
use jurat_pbft::Epoch;
use serde::Serialize;

use crate::{
    Failure,
    shared::{context::Context, files, history::read_history, output::Output},
};

/// Print a council's current or past policy file
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat council policy council > council.policy\n\
    The default is the latest known epoch.")]
pub(crate) struct Arguments {
    /// The council's directory or that of one of its nodes, council.json, or a node's URL [default: your pinned history]
    source: Option<OsString>,
    /// Print the policy for this log size
    #[arg(long, value_name = "SIZE", conflicts_with = "epoch")]
    at: Option<u64>,
    /// Print the policy for this epoch
    #[arg(long, value_name = "N")]
    epoch: Option<u64>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Printed {
    /// The log's origin.
    origin: String,
    /// The epoch of the policy.
    epoch: u64,
    /// The text of the policy file.
    policy: String,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let source = match &arguments.source {
        Some(source) => source.as_ref(),
        None => context.default_history()?,
    };
    let history = read_history(source)?;
    let epoch = match (arguments.at, arguments.epoch) {
        (Some(size), _) => {
            history.epoch_at(TreeSize::new(size).map_err(|error| Failure::Usage(error.to_string()))?)
        }
        (None, Some(epoch)) => Epoch(epoch),
        (None, None) => history.epoch(),
    };
    // The founder's copy has the founders' URLs. Without it the policy verifies just as well.
    let first = source.join("policy");
    let first = first.exists().then(|| files::read_policy(&first)).transpose()?;
    // The file may be that of another log, or of a later epoch.
    let is_founder = |log: &jurat_log::policy::PolicyLog| {
        history.genesis().members().iter().any(|founder| founder.log == log.vkey)
    };
    let policy = match first {
        Some(first)
            if epoch == Epoch(0)
                && first.logs().len() == history.genesis().members().len()
                && first.logs().iter().all(is_founder) =>
        {
            first
        }
        first => {
            let logs = first.as_ref().map_or(&[][..], Policy::logs);
            let url = |founder: &Member| {
                logs.iter().find(|log| log.vkey == founder.log)?.url.as_ref().map(ToString::to_string)
            };
            history.policy_with(epoch, url).map_err(Failure::internal)?.ok_or_else(|| {
                let last = history.epoch();
                Failure::Rejected(format!(
                    "the council's history ends with epoch {last}, there is no epoch {epoch}"
                ))
            })?
        }
    };
    let printed = Printed {
        origin: history.genesis().origin().to_string(),
        epoch: epoch.0,
        policy: policy.to_string(),
    };
    output.document(&printed, || printed.policy.trim_end().to_owned());
    Ok(())
}
