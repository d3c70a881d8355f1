//! `jurat registry show`

use clap::Args;
use jurat_api::counts;
use jurat_client::registry_json::{AsOf, Query, Summary};
use jurat_trust::FederationId;

use crate::{
    Failure,
    shared::{context::Context, output::Output, registry::RegistrySource},
};

/// Show the registry's size, the council and the policy in force
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat registry show --node http://127.0.0.1:8100")]
pub(crate) struct Arguments {
    #[command(flatten)]
    registry: RegistrySource,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let summary: AsOf<Summary> = arguments.registry.open(context)?.ask(&Query::Summary)?;
    output.result(&summary, || {
        let policy = summary.answer.policy.iter();
        let policy: String = policy.map(|(name, value)| format!("\n    {name:<28} {value}")).collect();
        format!("{}\n  policy{policy}", describe(&summary))
    });
    Ok(())
}

/// Describes the whole registry, for people.
pub(super) fn describe(summary: &AsOf<Summary>) -> String {
    let AsOf { log_size, root, time, answer } = summary;
    let council: Vec<&str> = answer.council.iter().map(FederationId::as_str).collect();
    format!(
        "registry of network {}\n  log          {}, root {root}\n  time         {time}\n  \
         federations  {}\n  trust        {}\n  proposals    {}\n  council      {}\n  rules        version {}\n  digest       {}",
        answer.network,
        counts::entries(log_size),
        answer.federations,
        answer.trusts,
        answer.proposals,
        council.join(", "),
        answer.rules,
        answer.registry_digest
    )
}
