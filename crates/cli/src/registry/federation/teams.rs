//! `jurat federation add-team`, `enable-team` and `disable-team`

use clap::Args;
use jurat_crypto::VerifyingKey;
use jurat_trust::{Act, KeySet, NewTeam, TeamId};

use crate::{
    Failure,
    registry::operation::{AskArguments, ask},
    shared::{
        context::Context,
        operation_arguments::{By, public_key, team_id},
        output::Output,
    },
};

/// Add a team to a federation; the team's keys must also sign
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation add-team board --as fed:lab --member eva.pub --member kim.pub \\\n    \
    --threshold 2 --key ana.key --node http://127.0.0.1:8100 --sign-only team.json"
)]
pub(crate) struct AddArguments {
    /// The team's id, unique within the federation; public for ever
    #[arg(value_parser = team_id)]
    team: TeamId,
    /// A team key: a vkey, hex, or a file with either; repeatable
    #[arg(long = "member", value_name = "KEY", value_parser = public_key, required = true)]
    members: Vec<VerifyingKey>,
    /// Number of keys that must sign
    #[arg(long, default_value_t = 1, value_name = "N")]
    threshold: u8,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

pub(super) fn add(context: &Context, arguments: &AddArguments, output: Output) -> Result<(), Failure> {
    let keys = KeySet::new(arguments.members.iter().copied(), arguments.threshold)
        .map_err(|error| Failure::Usage(error.to_string()))?;
    let team = NewTeam { id: arguments.team.clone(), keys };
    ask(context, arguments.by.federation(context)?, Act::AddTeam(team), &arguments.ask, output)
}

/// Arguments that select a team.
#[derive(Debug, Args)]
struct Switched {
    /// The team's id
    #[arg(value_parser = team_id)]
    team: TeamId,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

/// Enable a team
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation enable-team board --as fed:lab --key ana.key --node http://127.0.0.1:8100"
)]
pub(crate) struct EnableArguments {
    #[command(flatten)]
    switched: Switched,
}

/// Disable a team; it stays on record
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation disable-team board --as fed:lab --key ana.key --node http://127.0.0.1:8100"
)]
pub(crate) struct DisableArguments {
    #[command(flatten)]
    switched: Switched,
}

pub(super) fn enable(context: &Context, arguments: &EnableArguments, output: Output) -> Result<(), Failure> {
    arguments.switched.set(context, true, output)
}

pub(super) fn disable(
    context: &Context,
    arguments: &DisableArguments,
    output: Output,
) -> Result<(), Failure> {
    arguments.switched.set(context, false, output)
}

impl Switched {
    fn set(&self, context: &Context, active: bool, output: Output) -> Result<(), Failure> {
        ask(
            context,
            self.by.federation(context)?,
            Act::SetTeam { team: self.team.clone(), active },
            &self.ask,
            output,
        )
    }
}
