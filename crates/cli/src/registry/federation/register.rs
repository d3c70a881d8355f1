//! `jurat federation register`, `configure` and `dissolve`: a federation's registration and rules.

use clap::Args;
use jurat_client::registry_json::{AsOf, FederationShown, Query};
use jurat_crypto::VerifyingKey;
use jurat_trust::{
    Act, DEFAULT_MIN_TEAM_COUNT, FederationId, KeySet, Name, NewTeam, Registration, Settings, TextError,
};

use crate::{
    Failure,
    registry::operation::{AskArguments, ask},
    shared::{
        context::Context,
        operation_arguments::{By, federation_id, public_key, team},
        output::Output,
        registry::ask_node,
    },
};

fn name(text: &str) -> Result<Name, TextError> {
    Name::new(text)
}

/// Register a federation; all its keys must sign
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation register fed:lab --name 'The lab' --admin ana.pub \\\n    \
    --team board=ana-board.pub --team data=ben.pub --team legal=2:eva.pub,kim.pub \\\n    \
    --key ana.key --node http://127.0.0.1:8100 --sign-only register.json\n\
    A key can be registered only once per network. With --sign-only the others sign after you."
)]
pub(crate) struct Arguments {
    /// The federation's id, such as fed:lab; public for ever, like its teams' ids
    #[arg(value_name = "FEDERATION", value_parser = federation_id)]
    federation: FederationId,
    /// The display name, public for ever
    #[arg(long, value_parser = name)]
    name: Name,
    /// An admin key: a vkey, hex, or a file with either; repeatable
    #[arg(long = "admin", value_name = "KEY", value_parser = public_key, required = true)]
    admins: Vec<VerifyingKey>,
    /// Number of admin keys that must sign its operations
    #[arg(long, default_value_t = 1, value_name = "N")]
    threshold: u8,
    /// A team, as ID=KEY,KEY, or ID=2:KEY,KEY if two of its keys must sign; repeatable
    #[arg(long = "team", value_name = "TEAM", value_parser = team)]
    teams: Vec<NewTeam>,
    /// Minimum number of active teams for proposing, approving and witnessing
    #[arg(long, default_value_t = DEFAULT_MIN_TEAM_COUNT, value_name = "N")]
    min_teams: u8,
    /// Don't require an outside witness for proposals that affect the federation
    #[arg(long)]
    without_witness: bool,
    /// Let a quorum of the council replace the admin keys if they are lost or stolen; can't be changed later
    #[arg(long)]
    recoverable: bool,
    #[command(flatten)]
    ask: AskArguments,
}

fn usage(error: impl std::fmt::Display) -> Failure {
    Failure::Usage(error.to_string())
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let admin = KeySet::new(arguments.admins.iter().copied(), arguments.threshold).map_err(usage)?;
    let settings = Settings::new(arguments.name.clone());
    let mut settings = settings.with_min_team_count(arguments.min_teams).map_err(usage)?;
    settings.requires_external_witness = !arguments.without_witness;
    let settings = settings.with_recovery(arguments.recoverable);
    let registration = Registration { admin, teams: arguments.teams.clone(), settings };
    ask(context, &arguments.federation, Act::Register(registration), &arguments.ask, output)
}

/// Change a federation's name and settings
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation configure --as fed:lab --min-teams 2 --witness false \\\n    \
    --key ana.key --node http://127.0.0.1:8100\n\
    Omitted settings keep their current values."
)]
pub(crate) struct ConfigureArguments {
    #[command(flatten)]
    by: By,
    /// The display name, public for ever
    #[arg(long, value_parser = name)]
    name: Option<Name>,
    /// Minimum number of active teams for proposing, approving and witnessing
    #[arg(long, value_name = "N")]
    min_teams: Option<u8>,
    /// Require an outside witness for proposals that affect the federation
    #[arg(long, value_name = "BOOL")]
    witness: Option<bool>,
    /// Let a quorum of the council replace the admin keys if they are lost or stolen. Only founders of the council can
    /// choose this after registration, and it can't be undone
    #[arg(long)]
    recoverable: bool,
    #[command(flatten)]
    ask: AskArguments,
}

pub(super) fn configure(
    context: &Context,
    arguments: &ConfigureArguments,
    output: Output,
) -> Result<(), Failure> {
    let ConfigureArguments { by, name, min_teams, witness, recoverable, ask: asking } = arguments;
    let (name, min_teams, witness) = match (name, min_teams, witness) {
        (Some(name), Some(min_teams), Some(witness)) => (name.clone(), *min_teams, *witness),
        _ => {
            let Some(client) = asking.client(context)? else {
                let message = "without --node give all of --name, --min-teams and --witness";
                return Err(Failure::Usage(message.into()));
            };
            let known: AsOf<FederationShown> =
                ask_node(&client, &Query::Federation(by.federation(context)?.clone()))?;
            let FederationShown { name: known_name, min_team_count, requires_external_witness, .. } =
                known.answer;
            (
                name.clone().unwrap_or(known_name),
                min_teams.unwrap_or(min_team_count),
                witness.unwrap_or(requires_external_witness),
            )
        }
    };
    let mut settings = Settings::new(name).with_min_team_count(min_teams).map_err(usage)?;
    settings.requires_external_witness = witness;
    ask(
        context,
        by.federation(context)?,
        Act::Configure(settings.with_recovery(*recoverable)),
        asking,
        output,
    )
}

/// Dissolve a federation permanently
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation dissolve --as fed:lab --key ana.key --node http://127.0.0.1:8100"
)]
pub(crate) struct DissolveArguments {
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

pub(super) fn dissolve(
    context: &Context,
    arguments: &DissolveArguments,
    output: Output,
) -> Result<(), Failure> {
    ask(context, arguments.by.federation(context)?, Act::Dissolve, &arguments.ask, output)
}
