//! `jurat proposal show`

use clap::Args;
use data_encoding::BASE64;
use jurat_api::counts;
use jurat_client::registry_json::{AsOf, ProposalShown, Query};
use jurat_crypto::Digest;
use jurat_trust::{Action, FederationId, Outcome, ProposalStatus, TeamId};

use super::Checked;
use crate::{
    Failure,
    registry::{
        bars,
        operation::{action_in_words, resolution_in_words},
        payload::document_in,
    },
    shared::{
        context::Context,
        keys::key_names::{KeyNames, hex},
        output::Output,
        registry::{RegistrySource, TypedProposal},
    },
};

/// Show a proposal: its text, its effect and the votes
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat proposal show PROPOSAL --node http://127.0.0.1:8100")]
pub(crate) struct Arguments {
    /// The proposal's id, or a prefix
    #[arg(value_parser = TypedProposal::new)]
    proposal: TypedProposal,
    #[command(flatten)]
    registry: RegistrySource,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let registry = arguments.registry.open(context)?;
    let proposal = arguments.proposal.find(&registry)?;
    let shown: AsOf<ProposalShown> = registry.ask(&Query::Proposal(proposal))?;
    let ballots = Checked::read(&registry, proposal)?.ballots().unwrap_or_default();
    output.result(&shown, || describe(&shown, &ballots));
    if shown.answer.status == ProposalStatus::Pending && ballots.is_empty() {
        output.complain_of(bars::warnings(proposal, &shown.answer.proposer, &registry));
    }
    Ok(())
}

fn describe(shown: &AsOf<ProposalShown>, ballots: &str) -> String {
    let proposal = &shown.answer;
    let affected: Vec<&str> = proposal.affected.iter().map(FederationId::as_str).collect();
    let mut text = format!(
        "proposal {}\n  by           {}{}\n  action       {}\n  status       {}\n  affects      {}\n  \
         made         {}\n  until        {}\n  witness      {}{ballots}",
        proposal.id,
        proposal.proposer,
        teams(std::slice::from_ref(&proposal.team)),
        effect(proposal),
        proposal.status,
        affected.join(", "),
        proposal.created_at,
        proposal.expires_at,
        if proposal.requires_external_witness { "needed" } else { "not needed" }
    );
    text += match proposal.outcome {
        Outcome::None => "",
        Outcome::Done => "\n  outcome      carried out",
        Outcome::Void => "\n  outcome      could no longer be carried out",
    };
    for line in proposal.description.as_str().lines() {
        text += &format!("\n  | {line}");
    }
    for approval in &proposal.approvals {
        text += &format!("\n  {} approved at {}{}", approval.federation, approval.at, teams(&approval.teams));
    }
    for witness in &proposal.witnesses {
        text += &format!("\n  {} witnessed at {}, team {}", witness.federation, witness.at, witness.team);
    }
    if let Some(rejection) = &proposal.rejection {
        text += &format!("\n  {} rejected at {}", rejection.federation, rejection.at);
    }
    text + &format!("\nas of {}, {}", counts::entries(shown.log_size), shown.time)
}

/// Names the teams that signed beside a federation, if any did.
fn teams(teams: &[TeamId]) -> String {
    let named: Vec<_> = teams.iter().filter(|team| **team != TeamId::none()).map(TeamId::as_str).collect();
    if named.is_empty() { String::new() } else { format!(", team {}", named.join(", ")) }
}

/// Describes the effect of an approval, which is determined here from the payload.
fn effect(proposal: &ProposalShown) -> String {
    let payload = BASE64.decode(proposal.payload.as_bytes()).unwrap_or_default();
    if let Some(effect) = resolution_in_words(&proposal.action, &payload) {
        return format!("{}: {effect}", proposal.action);
    }
    if let Some(digest) = document_in(&payload) {
        return format!("{}, recorded only, for the document with SHA-256 {digest}", proposal.action);
    }
    match Action::read(&proposal.action, &payload) {
        Ok(Some(action)) => {
            let keys = match &action {
                Action::Recover(recovery) => recovery.admin.keys().iter().map(hex).collect(),
                _ => Vec::new(),
            };
            format!("{}: {}", proposal.action, KeyNames::read().describe_in(action_in_words(&action), &keys))
        }
        Ok(None) if payload.is_empty() => format!("{}, recorded only", proposal.action),
        Ok(None) => format!(
            "{}, recorded only, with a payload of {} bytes, SHA-256 {}",
            proposal.action,
            payload.len(),
            Digest::of(&payload)
        ),
        Err(error) => format!("{}: {error}", proposal.action),
    }
}
