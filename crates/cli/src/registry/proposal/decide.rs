//! `jurat proposal approve`, `reject`, `withdraw` and `witness`

use clap::Args;
use jurat_attest::Signer;
use jurat_client::registry_json::{Query, RequirementsShown, VoteShown};
use jurat_trust::{Act, FederationId, KeyRole, Operation, ProposalId, TeamId};

use super::check::say_what_is_missing;
use crate::{
    Failure,
    registry::operation::{AskArguments, ask},
    shared::{
        context::Context,
        keys::key_names::hex,
        operation_arguments::{By, federation_id, team_id},
        output::Output,
        registry::{OpenRegistry, TypedProposal, ask_node, if_known},
    },
};

/// Arguments that select a proposal, and the federation that decides.
#[derive(Debug, Args)]
struct About {
    /// The proposal's id; a prefix is enough if you trust the node to resolve it
    #[arg(value_parser = TypedProposal::new)]
    proposal: TypedProposal,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

impl About {
    fn ask(
        &self,
        context: &Context,
        act: impl FnOnce(ProposalId) -> Act,
        output: Output,
    ) -> Result<(), Failure> {
        let proposal = self.proposal.find_at(self.ask.client(context)?)?;
        ask(context, self.by.federation(context)?, act(proposal), &self.ask, output)
    }
}

/// Arguments that select a proposal, and the federation or the seat that answers it.
#[derive(Debug, Args)]
struct Answer {
    /// The proposal's id; a prefix is enough if you trust the node to resolve it
    #[arg(value_parser = TypedProposal::new)]
    proposal: TypedProposal,
    /// The federation that you act for; a member without one votes with its directory as --key
    #[arg(long = "as", value_name = "FEDERATION", value_parser = federation_id)]
    federation: Option<FederationId>,
    #[command(flatten)]
    ask: AskArguments,
}

impl Answer {
    /// Approves by these teams, or rejects if there is no list of them.
    fn give(&self, context: &Context, teams: Option<Vec<TeamId>>, output: Output) -> Result<(), Failure> {
        let proposal = self.proposal.find_at(self.ask.client(context)?)?;
        // A file may be signed before its proposal is submitted, so the node need not know that.
        let known = self
            .ask
            .client(context)?
            .map(|client| if_known(ask_node(&client, &Query::Requirements(proposal))));
        let known: Option<RequirementsShown> = known.transpose()?.flatten();
        let vote = known.as_ref().and_then(|known| known.vote.as_ref());

        if let Some(link) = self.lone_link_key(context, vote)? {
            self.ask.sign_and_deliver(
                context,
                Operation::ballot(proposal, teams.is_some()),
                &link,
                output,
            )?;
        } else {
            let act = match teams {
                None => Act::Reject { proposal },
                Some(teams) if teams.is_empty() && known.is_some() && vote.is_none() => {
                    return Err(Failure::Usage(
                        "this proposal needs a --team that approves, and that team's --key".into(),
                    ));
                }
                // The user's default team must not stand in the way of a node's vote.
                Some(teams) if teams.is_empty() || (vote.is_some() && self.ask.is_by_node_alone()) => {
                    Act::Approve { proposal, teams: vec![TeamId::none()] }
                }
                Some(teams) => Act::Approve { proposal, teams },
            };
            ask(context, context.federation(self.federation.as_ref())?, act, &self.ask, output)?;
        }

        // The answer is in the log, so the command has succeeded whatever happens here.
        let _ = say_what_is_missing(context, proposal, &self.ask, output);
        Ok(())
    }

    /// Returns the signing key if it is that of a member without a federation. A successor may have the name of a
    /// federation that is not its own, so the node's word goes before `--as`.
    fn lone_link_key(&self, context: &Context, vote: Option<&VoteShown>) -> Result<Option<Signer>, Failure> {
        if !self.ask.has_only_link_key() {
            return Ok(None);
        }
        let Some(client) = self.ask.client(context)? else {
            return context
                .federation_if_any(self.federation.as_ref())?
                .is_none()
                .then(|| self.ask.only_key())
                .transpose();
        };
        let Some(vote) = vote else { return Ok(None) };
        // Reading the key may ask for its passphrase, so this is avoided where every member has a federation.
        let registry = OpenRegistry::Node(client);
        let is_held =
            |link: &String| vote.seats.iter().any(|seat| seat.link == *link && seat.federation.is_some());
        let former = registry.former_links();
        let mut lone: Vec<_> = registry.member_names().into_iter().map(|(link, _)| link).collect();
        lone.retain(|link| !is_held(link) && !former.contains(link));
        if lone.is_empty() {
            return Ok(None);
        }

        let key = self.ask.only_key()?;
        let public = key.verifying_key();
        let is_lone =
            lone.contains(&hex(&public)) && registry.key(&public)?.answer.role != Some(KeyRole::Admin);
        Ok(is_lone.then_some(key))
    }
}

/// Vote for an action of the council, or approve a deal that affects your federation
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat proposal approve PROPOSAL --as fed:press --key /var/lib/jurat/press \\\n    \
    --node http://127.0.0.1:8100\n\
    Your vote is final, so read 'jurat proposal show' first. A deal also needs a --team and its --key,\n\
    and 'jurat collusion risk' shows whether it bars your next deal."
)]
pub(crate) struct ApproveArguments {
    #[command(flatten)]
    answer: Answer,
    /// An approving team, which must also sign; repeatable; not needed for council votes
    #[arg(long = "team", value_name = "TEAM", value_parser = team_id)]
    teams: Vec<TeamId>,
}

/// Vote against an action of the council, or reject a deal that affects your federation
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat proposal reject PROPOSAL --as fed:press --key admin.key --node http://127.0.0.1:8100\n\
    A vote stays open as long as a quorum could still approve."
)]
pub(crate) struct RejectArguments {
    #[command(flatten)]
    answer: Answer,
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

/// Witness a proposal that does not affect your federation; the team must also sign
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat proposal witness PROPOSAL --as fed:court --team board --key admin.key \\\n    \
    --key board.key --node http://127.0.0.1:8100"
)]
pub(crate) struct WitnessArguments {
    #[command(flatten)]
    about: About,
    /// The team that witnesses
    #[arg(long, value_parser = team_id)]
    team: Option<TeamId>,
}

pub(super) fn approve(
    context: &Context,
    arguments: &ApproveArguments,
    output: Output,
) -> Result<(), Failure> {
    let mut teams = arguments.teams.clone();
    if teams.is_empty() {
        teams.extend(context.team(None)?);
    }
    teams.sort_unstable();
    teams.dedup();
    arguments.answer.give(context, Some(teams), output)
}

pub(super) fn reject(context: &Context, arguments: &RejectArguments, output: Output) -> Result<(), Failure> {
    arguments.answer.give(context, None, output)
}

pub(super) fn withdraw(
    context: &Context,
    arguments: &WithdrawArguments,
    output: Output,
) -> Result<(), Failure> {
    arguments.about.ask(context, |proposal| Act::Withdraw { proposal }, output)
}

pub(super) fn witness(
    context: &Context,
    arguments: &WitnessArguments,
    output: Output,
) -> Result<(), Failure> {
    let unnamed = || Failure::Usage("say which team witnesses: --team TEAM".into());
    let team = context.team(arguments.team.as_ref())?.ok_or_else(unnamed)?;
    arguments.about.ask(context, |proposal| Act::Witness { proposal, team }, output)
}
