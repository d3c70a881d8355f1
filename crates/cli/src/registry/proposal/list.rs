//! `jurat proposal list`

use clap::Args;
use jurat_client::registry_json::{AsOf, MAX_PAGE, ProposalBrief, ProposalPage, Query, WhichProposals};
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

/// Maximum length of a description in a list, in characters.
const SHORT: usize = 40;

/// List proposals, the newest first
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat proposal list --awaiting fed:press --node http://127.0.0.1:8100")]
pub(crate) struct Arguments {
    /// Only proposals by this federation
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id)]
    by: Option<FederationId>,
    /// Only pending proposals that affect this federation
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id, conflicts_with = "by")]
    awaiting: Option<FederationId>,
    /// Maximum number of results
    #[arg(short = 'n', long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
    #[command(flatten)]
    registry: RegistrySource,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let registry = arguments.registry.open(context)?;
    let which = match (&arguments.by, &arguments.awaiting) {
        (Some(by), _) => WhichProposals::By(by.clone()),
        (None, Some(awaiting)) => WhichProposals::Awaiting(awaiting.clone()),
        (None, None) => WhichProposals::All,
    };
    let (mut skip, end) = (0, arguments.limit as usize);
    while skip < end {
        let limit = (end - skip).min(MAX_PAGE);
        let page: AsOf<ProposalPage> =
            registry.ask(&Query::Proposals { which: which.clone(), skip, limit })?;
        output.result(&page, || {
            let header = ["PROPOSAL", "PROPOSER", "ACTION", "STATUS", "APPROVED", "UNTIL", "DESCRIPTION"];
            table(header, page.answer.proposals.iter().map(row))
        });
        match page.answer.next {
            // Stop if the node does not advance; otherwise it would be asked for ever.
            Some(next) if next > skip => skip = next,
            _ => return Ok(()),
        }
    }
    output.complain(&format!("the list stops at {end}; raise --limit for more"));
    Ok(())
}

fn row(proposal: &ProposalBrief) -> [String; 7] {
    let first = proposal.description.as_str().lines().next().unwrap_or_default();
    let mut short: String = first.chars().take(SHORT).collect();
    if short.len() < proposal.description.as_str().len() {
        short.push_str("..");
    }
    [
        proposal.id.clone(),
        proposal.proposer.to_string(),
        proposal.action.to_string(),
        proposal.status.to_string(),
        format!("{} of {}", proposal.approvals, proposal.affected),
        proposal.expires_at.clone(),
        short,
    ]
}
