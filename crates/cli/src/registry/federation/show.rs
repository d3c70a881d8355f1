//! `jurat federation show`

use clap::Args;
use jurat_api::counts;
use jurat_client::registry_json::{AsOf, FederationShown, KeyShown, Query};
use jurat_text::printable;
use jurat_trust::FederationId;
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        context::Context, keys::key_names::KeyNames, operation_arguments::federation_id, output::Output,
        registry::RegistrySource,
    },
};

/// Show a federation's settings, teams and keys
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat federation show fed:lab --node http://127.0.0.1:8100")]
pub(crate) struct Arguments {
    /// The federation's id
    #[arg(value_parser = federation_id)]
    federation: FederationId,
    #[command(flatten)]
    registry: RegistrySource,
}

/// A federation, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Details {
    #[serde(flatten)]
    shown: AsOf<FederationShown>,
    /// True if it has a seat, or the council [admitted](registry.md#admitting-a-federation) it.
    admitted: bool,
    /// Its attestors' keys, oldest first, each as `/api/v1/registry/keys/HEX` shows it.
    attestors: Vec<KeyShown>,
    /// Its admin keys whose nodes have [left the council](registry.md#who-votes), if there are any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    former_member_keys: Vec<String>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let registry = arguments.registry.open(context)?;
    let shown: AsOf<FederationShown> = registry.ask(&Query::Federation(arguments.federation.clone()))?;
    let page = registry.attestors(&arguments.federation)?.answer;

    let mut former_member_keys = registry.former_links();
    former_member_keys.retain(|key| shown.answer.admin_keys.contains(key));

    let admitted = page.federation.admitted;
    let details = Details { shown, admitted, attestors: page.attestors, former_member_keys };
    output.result(&details, || {
        let named = details.attestors.iter().filter_map(|key| Some((key.key.clone(), key.name.clone()?)));
        describe(&details, &KeyNames::read().with(named.chain(registry.member_names())))
    });
    Ok(())
}

fn describe(
    Details { shown, admitted, attestors, former_member_keys }: &Details,
    names: &KeyNames,
) -> String {
    let federation = &shown.answer;
    let operational = if federation.operational {
        String::new()
    } else {
        format!(", needs {} active teams for deals with others", federation.min_team_count)
    };
    let council = if federation.on_council {
        ", on the council"
    } else if *admitted {
        ", admitted by the council"
    } else {
        ", not admitted by the council"
    };
    let recovery = if federation.recoverable { "by the council" } else { "none" };
    let witness = if federation.requires_external_witness { "needed" } else { "not needed" };
    let mut text = format!(
        "{}: {}\n  status       {}{operational}{council}\n  registered   {}\n  reputation   {}\n  \
         proposals    {}, success rate {}\n  witness      {witness}\n  recovery     {recovery}\n  admin        {} of {} keys must sign",
        federation.id,
        federation.name,
        federation.status,
        federation.created_at,
        federation.reputation,
        federation.proposal_count,
        federation.success_rate,
        federation.threshold,
        federation.admin_keys.len()
    );
    for key in &federation.admin_keys {
        text += &format!("\n    {}", names.describe(key));
        if former_member_keys.contains(key) {
            text += "\n      its node has left the council: retire it once the other admin keys suffice";
        }
    }
    for team in &federation.teams {
        let off = if team.active { "" } else { ", switched off" };
        text += &format!(
            "\n  team {}: {} of {} keys must sign{off}{}",
            team.id,
            team.threshold,
            team.keys.len(),
            keys(&team.keys, names)
        );
    }
    for retired in &federation.retired_keys {
        let group = retired.team.as_ref().map_or_else(|| "admin".into(), |team| format!("team {team}"));
        let until = if retired.works {
            format!("still works until {}, or until you revoke it", retired.works_until)
        } else {
            "out of use".into()
        };
        text += &format!("\n  former key of {group}, {until}\n    {}", names.describe(&retired.key));
        if let Some(successor) = &retired.successor {
            text += &format!("\n    replaced by {}", names.describe(successor));
        }
    }
    text += &describe_attestors(attestors, names);
    for evidence in &federation.evidence {
        text += &format!("\n  quarantined for evidence {evidence}");
    }
    text + &format!("\nas of {}, {}", counts::entries(shown.log_size), shown.time)
}

fn describe_attestors(attestors: &[KeyShown], names: &KeyNames) -> String {
    let in_use = attestors.iter().filter(|attestor| attestor.standing != "revoked").count();
    let mut text = format!("\n  attestors    {in_use} in use, {} out of use", attestors.len() - in_use);
    for attestor in attestors {
        text += &format!("\n    {}", names.describe(&attestor.key));
        let successor = attestor.successor.as_ref().map(|key| format!("replaced by {}", names.describe(key)));
        for line in attestor.revocation_in_words().into_iter().chain(successor) {
            text += &format!("\n      {}", printable(&line));
        }
    }
    text
}

fn keys(keys: &[String], names: &KeyNames) -> String {
    keys.iter().map(|key| format!("\n    {}", names.describe(key))).collect()
}
