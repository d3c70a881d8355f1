//! `jurat federation list`

use clap::Args;
use jurat_client::registry_json::{AsOf, FederationBrief, FederationPage, MAX_PAGE, Query};
use jurat_trust::Status;

use crate::{
    Failure,
    shared::{
        context::Context,
        output::{Output, table},
        registry::RegistrySource,
    },
};

/// List the federations
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat federation list --node http://127.0.0.1:8100")]
pub(crate) struct Arguments {
    #[command(flatten)]
    registry: RegistrySource,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let registry = arguments.registry.open(context)?;
    let mut after = None;
    loop {
        let page: AsOf<FederationPage> =
            registry.ask(&Query::Federations { after: after.clone(), limit: MAX_PAGE })?;
        output.result(&page, || {
            let rows = page.answer.federations.iter().map(row);
            table(["FEDERATION", "NAME", "STATUS", "TEAMS", "REPUTATION", ""], rows)
        });
        match page.answer.next {
            // Stop if the node does not advance; otherwise it would be asked for ever.
            Some(next) if after.is_none_or(|after| next > after) => after = Some(next),
            _ => return Ok(()),
        }
    }
}

fn row(federation: &FederationBrief) -> [String; 6] {
    // Only deals need teams, so a federation without any lacks nothing.
    let lacks_teams =
        !federation.operational && federation.active_teams > 0 && federation.status == Status::Active;
    let notes = [(federation.on_council, "on the council"), (lacks_teams, "too few teams for deals")];
    let notes: Vec<&str> = notes.into_iter().filter(|(holds, _)| *holds).map(|(_, note)| note).collect();
    [
        federation.id.to_string(),
        federation.name.to_string(),
        federation.status.to_string(),
        federation.active_teams.to_string(),
        federation.reputation.to_string(),
        notes.join(", "),
    ]
}
