//! `jurat proposal approve`, `reject`, `withdraw` and `witness`

use clap::Args;
use jurat_trust::{Act, ProposalId, TeamId};

use crate::{
    Failure,
    operation::{AskArguments, ask},
    operation_arguments::{By, team_id},
    output::Output,
    registry::TypedProposal,
};

/// Arguments that select a proposal, and the federation that decides.
#[derive(Debug, Args)]
struct About {
    /// The proposal's id; its beginning is enough if you trust the node to say which one that is
    #[arg(value_parser = TypedProposal::new)]
    proposal: TypedProposal,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

impl About {
    fn ask(&self, act: impl FnOnce(ProposalId) -> Act, output: Output) -> Result<(), Failure> {
        let proposal = self.proposal.find_at(self.ask.client()?)?;
        ask(&self.by.federation, act(proposal), &self.ask, output)
    }
}

/// Approve a proposal that affects the federation; the named teams sign too
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat proposal approve PROPOSAL --as fed:press --team board --key admin.key --key board.key \\\n    \
    --node http://127.0.0.1:8100\n\
    A federation decides once. 'jurat proposal show' says what is decided, 'jurat collusion risk' what it would look like."
)]
pub(crate) struct ApproveArguments {
    #[command(flatten)]
    about: About,
    /// A team that approves; repeatable
    #[arg(long = "team", value_name = "TEAM", value_parser = team_id, required = true)]
    teams: Vec<TeamId>,
}

/// Reject a proposal that affects the federation, which ends it
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat proposal reject PROPOSAL --as fed:press --key admin.key --node http://127.0.0.1:8100"
)]
pub(crate) struct RejectArguments {
    #[command(flatten)]
    about: About,
}

/// Withdraw a proposal of your federation
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat proposal withdraw PROPOSAL --as fed:lab --key admin.key --node http://127.0.0.1:8100"
)]
pub(crate) struct WithdrawArguments {
    #[command(flatten)]
    about: About,
}

/// Witness a proposal that does not affect the federation; the team signs too
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat proposal witness PROPOSAL --as fed:court --team board --key admin.key --key board.key \\\n    \
    --node http://127.0.0.1:8100"
)]
pub(crate) struct WitnessArguments {
    #[command(flatten)]
    about: About,
    /// The team that witnesses
    #[arg(long, value_parser = team_id)]
    team: TeamId,
}

pub(super) fn approve(arguments: &ApproveArguments, output: Output) -> Result<(), Failure> {
    let mut teams = arguments.teams.clone();
    teams.sort_unstable();
    teams.dedup();
    arguments.about.ask(|proposal| Act::Approve { proposal, teams }, output)
}

pub(super) fn reject(arguments: &RejectArguments, output: Output) -> Result<(), Failure> {
    arguments.about.ask(|proposal| Act::Reject { proposal }, output)
}

pub(super) fn withdraw(arguments: &WithdrawArguments, output: Output) -> Result<(), Failure> {
    arguments.about.ask(|proposal| Act::Withdraw { proposal }, output)
}

pub(super) fn witness(arguments: &WitnessArguments, output: Output) -> Result<(), Failure> {
    let team = arguments.team.clone();
    arguments.about.ask(|proposal| Act::Witness { proposal, team }, output)
}
