//! `jurat trust witnesses`

use clap::Args;
use jurat_client::registry_json::{AsOf, EligibleWitnesses, Query};
use jurat_trust::{FederationId, Score};

use super::score;
use crate::{
    Failure,
    shared::{
        context::Context,
        operation_arguments::federation_id,
        output::{Output, table},
        registry::RegistrySource,
    },
};

/// List the federations that may witness a federation's proposals, the most trusted first
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat trust witnesses fed:lab --exclude fed:press --node http://127.0.0.1:8100"
)]
pub(crate) struct Arguments {
    /// The federation that proposes
    #[arg(value_parser = federation_id)]
    proposer: FederationId,
    /// Leave out an affected federation; repeatable
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id)]
    exclude: Vec<FederationId>,
    /// Minimum score, in place of the policy's; may be 0
    #[arg(long, value_name = "SCORE", value_parser = score)]
    least: Option<Score>,
    #[command(flatten)]
    registry: RegistrySource,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let Arguments { proposer, exclude, least, registry } = arguments;
    let query = Query::Witnesses { proposer: proposer.clone(), excluded: exclude.clone(), least: *least };
    let registry = registry.open(context)?;
    let eligible: AsOf<EligibleWitnesses> = registry.ask(&query)?;
    // After a typing error, the federation that was meant would be listed as a witness.
    for excluded in exclude {
        if let Err(failure) = registry.ask::<serde_json::Value>(&Query::Federation(excluded.clone())) {
            output.complain(&format!("--exclude {excluded}: {}", failure.message()));
        }
    }
    output.result(&eligible, || {
        let witnesses = &eligible.answer.witnesses;
        if witnesses.is_empty() {
            return format!("nobody: a witness needs the trust of {proposer} with {} or more and its permission, and must be active with an active team", eligible.answer.least);
        }
        let rows =
            witnesses.iter().map(|witness| [witness.federation.to_string(), witness.score.to_string()]);
        table(["FEDERATION", "SCORE"], rows)
    });
    Ok(())
}
