//! `jurat federation add-keys`, `add-attestors`, `rotate-key` and `revoke-key`

use clap::Args;
use jurat_client::registry_json::{AsOf, FederationShown, Query, RetiredKeyShown};
use jurat_crypto::VerifyingKey;
use jurat_trust::{Act, FederationId, KeyBytes, KeyGroup, OrderedTime, RegistryRules, Rotation, TeamId};

use crate::{
    Failure,
    client::Client,
    defaults::KeyNames,
    operation::{AskArguments, By, GraceArguments, ask, public_key, team_id},
    output::Output,
    registry::{TypedKey, ask_node},
};

/// Add keys to the admin group or a team, and say how many must sign; the new keys sign too
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat federation add-keys ben.pub --threshold 2 --as fed:lab \\\n    \
    --key ana.key --key ben.key --node http://127.0.0.1:8100\n\
    Without a key, only the threshold changes.")]
pub(crate) struct AddArguments {
    /// A vkey, hex, or a file with one of them
    #[arg(value_name = "KEY", value_parser = public_key)]
    added: Vec<VerifyingKey>,
    /// Number of the group's keys that must sign from then on
    #[arg(long, value_name = "N")]
    threshold: u8,
    /// The team whose keys they are [default: the admin group]
    #[arg(long, value_name = "TEAM", value_parser = team_id)]
    team: Option<TeamId>,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

pub(super) fn add(arguments: &AddArguments, output: Output) -> Result<(), Failure> {
    let group = arguments.team.clone().map_or(KeyGroup::Admin, KeyGroup::Team);
    let act = Act::ChangeKeys { group, add: sorted(&arguments.added), threshold: arguments.threshold };
    ask(&arguments.by.federation, act, &arguments.ask, output)
}

/// Vouch for keys that sign attestations; they sign too
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation add-attestors ana.pub --as fed:lab --key ana-admin.key --key ana.key \\\n    \
    --node http://127.0.0.1:8100"
)]
pub(crate) struct AttestorArguments {
    /// A vkey, hex, or a file with one of them
    #[arg(value_name = "KEY", value_parser = public_key, required = true)]
    attestors: Vec<VerifyingKey>,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

pub(super) fn add_attestors(arguments: &AttestorArguments, output: Output) -> Result<(), Failure> {
    let act = Act::AddAttestors { keys: sorted(&arguments.attestors) };
    ask(&arguments.by.federation, act, &arguments.ask, output)
}

/// Replace a key by a new one; only these two sign
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation rotate-key ana.pub ana-2027.pub --as fed:lab --key ana.key --key ana-2027.key \\\n    \
    --grace 7 --node http://127.0.0.1:8100\n\
    Whatever the old key is for: admin, team or attestor. The new key can be rotated after a day."
)]
pub(crate) struct RotateArguments {
    /// The old key: a vkey, hex, a file with one of them, or the first digits of an admin's or team's key
    #[arg(value_parser = TypedKey::new)]
    old: TypedKey,
    /// The new key
    #[arg(value_parser = public_key)]
    new: VerifyingKey,
    #[command(flatten)]
    grace: GraceArguments,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

pub(super) fn rotate(arguments: &RotateArguments, output: Output) -> Result<(), Failure> {
    let old = arguments.old.find(arguments.ask.client()?, &arguments.by.federation)?;
    let rotation = Rotation { old, new: arguments.new, grace_until: arguments.grace.end() };
    ask(&arguments.by.federation, Act::RotateKey(rotation.into()), &arguments.ask, output)
}

/// Revoke a key, whatever it is for
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation revoke-key ben.pub --as fed:lab --key ana.key --node http://127.0.0.1:8100\n\
    It stops working at once, or after the grace that you give. A key that was replaced can be revoked too, as\n\
    long as it still works. Under the first version of the rules, a key works for another hour unless you say\n\
    otherwise. Without a node, the version is taken from the genesis."
)]
pub(crate) struct RevokeArguments {
    /// The key: a vkey, hex, a file with one of them, or the first digits of an admin's or team's key
    #[arg(value_name = "KEY", value_parser = TypedKey::new)]
    revoked: TypedKey,
    #[command(flatten)]
    grace: GraceArguments,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

pub(super) fn revoke(arguments: &RevokeArguments, output: Output) -> Result<(), Failure> {
    let (federation, client) = (&arguments.by.federation, arguments.ask.client()?);
    let rules = arguments.ask.rules()?;
    let grace_until = match arguments.grace.given() {
        Some(until) => until,
        // Any time in the past will do.
        None if rules >= RegistryRules::Second.number() => OrderedTime(0),
        None => arguments.grace.end(),
    };
    let key = arguments.revoked.find(arguments.ask.client()?, federation)?;
    let retired = client.map(|client| retired(&client, federation, &key)).transpose()?.flatten();
    if let Some(successor) = retired.as_ref().and_then(|retired| retired.successor.as_ref()) {
        // A thief needs nobody's consent to rotate a key.
        output.complain(&format!(
            "this key was replaced by {}, which stays in use: if the rightful holder doesn't have that key, revoke it too",
            KeyNames::read().beside(successor)
        ));
    }
    if let Some(retired) = retired.filter(|retired| retired.works && rules < RegistryRules::Third.number()) {
        return Err(Failure::False(format!(
            "the key was replaced or revoked and works until {}: version {rules} of the registry's rules can't end \
             that sooner, version {latest} can ('jurat proposal create --adopt-rules {latest}')",
            retired.works_until,
            latest = RegistryRules::Third
        )));
    }
    ask(federation, Act::RevokeKey { key, grace_until }, &arguments.ask, output)
}

/// Returns the record of an admin's or team's key if it was replaced or revoked.
fn retired(
    client: &Client,
    federation: &FederationId,
    key: &VerifyingKey,
) -> Result<Option<RetiredKeyShown>, Failure> {
    let key = KeyBytes::from(key).to_string();
    let shown: AsOf<FederationShown> = ask_node(client, &Query::Federation(federation.clone()))?;
    Ok(shown.answer.retired_keys.into_iter().find(|retired| retired.key == key))
}

/// Sorts keys, as operations require.
fn sorted(keys: &[VerifyingKey]) -> Vec<VerifyingKey> {
    let mut keys = keys.to_vec();
    keys.sort_unstable();
    keys
}
