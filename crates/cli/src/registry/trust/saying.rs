//! `jurat trust establish`, `record` and `set`: statements of a federation about another.

use clap::Args;
use jurat_client::registry_json::{AsOf, Query, TrustPage, TrustShown};
use jurat_trust::{Act, FederationId, Relationship, Score};

use super::score;
use crate::{
    Failure,
    registry::operation::{AskArguments, ask},
    shared::{
        context::Context,
        operation_arguments::{By, federation_id},
        output::Output,
        registry::ask_node,
    },
};

fn relationship(text: &str) -> Result<Relationship, String> {
    let known = Relationship::ALL.into_iter().find(|relationship| relationship.to_string() == text);
    known.ok_or_else(|| {
        let names: Vec<String> = Relationship::ALL.iter().map(ToString::to_string).collect();
        format!("a relationship is one of {}", names.join(", "))
    })
}

/// Trust another federation, or change the relationship
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat trust establish fed:court --as fed:lab --relationship trusted --key ana.key \\\n    \
    --node http://127.0.0.1:8100\n\
    For an existing relationship, this changes only what you give, and never the score, its age or\n\
    counters: see 'jurat trust set'."
)]
pub(crate) struct EstablishArguments {
    /// The federation to trust
    #[arg(value_parser = federation_id)]
    target: FederationId,
    /// none, peer, parent, child, trusted or allied; required for a new relationship
    #[arg(long, value_parser = relationship)]
    relationship: Option<Relationship>,
    /// Initial score, in basis points; the registry's policy caps it, normally at 5000 [default: 5000]
    #[arg(long, value_parser = score)]
    score: Option<Score>,
    /// Don't let the target witness your proposals
    #[arg(long)]
    no_witness: bool,
    /// Let the target witness your proposals (the initial default)
    #[arg(long, conflicts_with = "no_witness")]
    may_witness: bool,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

pub(super) fn establish(
    context: &Context,
    arguments: &EstablishArguments,
    output: Output,
) -> Result<(), Failure> {
    let known = known_trust(context, arguments)?;
    let relationship = arguments.relationship.or(known.as_ref().map(|known| known.relationship));
    let said = (arguments.may_witness || arguments.no_witness).then_some(arguments.may_witness);
    if known.is_some() && arguments.score.is_some() {
        output.complain("there is trust already, so --score has no effect: use 'jurat trust set'");
    }
    if relationship.is_some() && said.is_none() && arguments.ask.nodes(context)?.is_none() {
        output.complain("this lets it witness, even if existing trust does not: say --may-witness or --no-witness, or give --node");
    }
    let act = Act::EstablishTrust {
        target: arguments.target.clone(),
        relationship: relationship
            .ok_or_else(|| Failure::Usage("say how the two relate: --relationship trusted".into()))?,
        witness_allowed: said.or(known.map(|known| known.witness_allowed)).unwrap_or(true),
        score: arguments.score.map_or_else(|| score("5000"), Ok).map_err(Failure::Usage)?,
    };
    ask(context, arguments.by.federation(context)?, act, &arguments.ask, output)
}

/// Returns the existing trust. The operation's sequence makes sure that nobody changes it in the meantime.
fn known_trust(context: &Context, arguments: &EstablishArguments) -> Result<Option<TrustShown>, Failure> {
    let Some(client) = arguments.ask.client(context)? else { return Ok(None) };
    let (source, target) = (Some(arguments.by.federation(context)?.clone()), Some(arguments.target.clone()));
    let query = Query::Trust { source, target, skip: 0, limit: 1 };
    let page: AsOf<TrustPage> = ask_node(&client, &query)?;
    Ok(page.answer.trust.into_iter().next())
}

/// Record an interaction with a trusted federation, and update its score
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat trust record fed:court went-well --as fed:lab --key ana.key \\\n    \
    --node http://127.0.0.1:8100")]
pub(crate) struct RecordArguments {
    /// The other federation
    #[arg(value_parser = federation_id)]
    target: FederationId,
    /// The outcome
    outcome: InteractionOutcome,
    /// Leave the score as it is
    #[arg(long)]
    keep_score: bool,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

/// The outcome of an interaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum InteractionOutcome {
    WentWell,
    Failed,
}

pub(super) fn record(context: &Context, arguments: &RecordArguments, output: Output) -> Result<(), Failure> {
    let successful = arguments.outcome == InteractionOutcome::WentWell;
    let target = arguments.target.clone();
    let act = if arguments.keep_score {
        Act::NoteInteraction { target, successful }
    } else {
        Act::RecordInteraction { target, successful }
    };
    ask(context, arguments.by.federation(context)?, act, &arguments.ask, output)
}

/// Set a trust score directly, up to its earned cap
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat trust set fed:court 3000 --as fed:lab --key ana.key --node http://127.0.0.1:8100"
)]
pub(crate) struct SetArguments {
    /// The federation to score
    #[arg(value_parser = federation_id)]
    target: FederationId,
    /// The score in basis points, 0 to 10000
    #[arg(value_parser = score)]
    score: Score,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

pub(super) fn set(context: &Context, arguments: &SetArguments, output: Output) -> Result<(), Failure> {
    let act = Act::SetScore { target: arguments.target.clone(), score: arguments.score };
    ask(context, arguments.by.federation(context)?, act, &arguments.ask, output)
}
