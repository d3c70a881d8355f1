//! `jurat trust show`

use clap::Args;
use jurat_client::registry_json::{AsOf, MAX_PAGE, Query, TrustPage, TrustShown};
use jurat_trust::FederationId;

use crate::{
    Failure,
    shared::{
        context::Context,
        operation_arguments::federation_id,
        output::{Output, table},
        registry::RegistrySource,
    },
};

/// Show who trusts whom, or one federation's outgoing or incoming trust
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat trust show --of fed:lab --node http://127.0.0.1:8100")]
pub(crate) struct Arguments {
    /// The trusting federation [default: all]
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id)]
    of: Option<FederationId>,
    /// The trusted federation [default: all]
    #[arg(long = "in", id = "in", value_name = "FEDERATION", value_parser = federation_id)]
    target: Option<FederationId>,
    #[command(flatten)]
    registry: RegistrySource,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let registry = arguments.registry.open(context)?;
    let mut skip = 0;
    loop {
        let (source, target) = (arguments.of.clone(), arguments.target.clone());
        let page: AsOf<TrustPage> = registry.ask(&Query::Trust { source, target, skip, limit: MAX_PAGE })?;
        output.result(&page, || {
            let header = [
                "SOURCE",
                "TARGET",
                "RELATIONSHIP",
                "SCORE",
                "WENT WELL",
                "FAILED",
                "WITNESS",
                "LAST INTERACTION",
            ];
            table(header, page.answer.trust.iter().map(row))
        });
        match page.answer.next {
            // Stop if the node does not advance; otherwise it would be asked for ever.
            Some(next) if next > skip => skip = next,
            _ => return Ok(()),
        }
    }
}

fn row(trust: &TrustShown) -> [String; 8] {
    let mutual = if trust.mutual { ", mutual" } else { "" };
    [
        trust.source.to_string(),
        trust.target.to_string(),
        format!("{}{mutual}", trust.relationship),
        trust.score.to_string(),
        trust.successful.to_string(),
        trust.failed.to_string(),
        if trust.witness_allowed { "may" } else { "may not" }.into(),
        trust.last_interaction.clone().unwrap_or_else(|| "none".into()),
    ]
}
