//! `jurat federation add-keys`, `rotate-key`, `retire-key` and `revoke-key`

use clap::Args;
use jurat_client::registry_json::{FederationShown, Query};
use jurat_crypto::VerifyingKey;
use jurat_trust::{
    Act, FederationId, KeyBytes, KeyGroup, OrderedTime, RegistryRules, RevocationTerms, Rotation,
    RulesVersion, TeamId,
};

use crate::{
    Failure,
    registry::{
        federation::typed_key::TypedKey,
        operation::{AskArguments, ask},
    },
    shared::{
        context::Context,
        keys::key_names::KeyNames,
        operation_arguments::{By, GraceArguments, past_time, public_key, team_id},
        output::Output,
        registry::{OpenRegistry, if_offered},
    },
};

/// Add keys to the admin group or a team, and set its threshold; the new keys must also sign
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat federation add-keys ben.pub --threshold 2 --as fed:lab \\\n    \
    --key ana.key --key ben.key --node http://127.0.0.1:8100\n\
    Without KEY arguments, only the threshold changes.")]
pub(crate) struct AddArguments {
    /// A vkey, hex, a file with one of them, or a node's directory for its link key
    #[arg(value_name = "KEY", value_parser = public_key)]
    added: Vec<VerifyingKey>,
    /// Number of the group's keys that must sign from then on
    #[arg(long, value_name = "N")]
    threshold: u8,
    /// The team to add the keys to [default: the admin group]
    #[arg(long, value_name = "TEAM", value_parser = team_id)]
    team: Option<TeamId>,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

pub(super) fn add(context: &Context, arguments: &AddArguments, output: Output) -> Result<(), Failure> {
    let group = arguments.team.clone().map_or(KeyGroup::Admin, KeyGroup::Team);
    let act = Act::ChangeKeys { group, add: sorted(&arguments.added), threshold: arguments.threshold };
    ask(context, &arguments.by.federation, act, &arguments.ask, output)
}

/// Rotate a key; only the old and new keys must sign
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation rotate-key ana.pub ana-2027.pub --as fed:lab --key ana.key \\\n    \
    --key ana-2027.key --grace 7 --node http://127.0.0.1:8100\n\
    Works for admin, team and attestor keys. The new key can be rotated after a day."
)]
pub(crate) struct RotateArguments {
    /// The old key: a fingerprint prefix, a vkey, hex, or a file with one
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

pub(super) fn rotate(context: &Context, arguments: &RotateArguments, output: Output) -> Result<(), Failure> {
    let old = arguments.old.find(arguments.ask.client(context)?, &arguments.by.federation)?;
    let rotation = Rotation { old, new: arguments.new, grace_until: arguments.grace.end() };
    ask(context, &arguments.by.federation, Act::RotateKey(rotation.into()), &arguments.ask, output)
}

/// Retire a key; its earlier signatures stay trusted
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation retire-key '3f2a 91c4' --as fed:lab --key ana.key \\\n    \
    --node http://127.0.0.1:8100\n\
    'jurat federation show' lists the fingerprints. The key stops working at once, or after the grace\n\
    period that you give. Under the first version of the rules, it works for another hour unless you say\n\
    otherwise. Without a node, the version is taken from the genesis. For a stolen key, see 'jurat\n\
    federation revoke-key'."
)]
pub(crate) struct RetireArguments {
    #[command(flatten)]
    end: EndArguments,
}

#[derive(Debug, Args)]
struct EndArguments {
    /// The key: a fingerprint prefix, a vkey, hex, or a file with one
    #[arg(value_name = "KEY", value_parser = TypedKey::new)]
    revoked: TypedKey,
    #[command(flatten)]
    grace: GraceArguments,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

/// Revoke a compromised key, and warn readers about its later signatures
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation revoke-key ben.pub --stolen-since 2025-03-01 --with-successors \\\n    \
    --as fed:lab --key ana.key --node http://127.0.0.1:8100\n\
    Lists the keys that the stolen one has added since, and the commands that remove them.\n\
    The key may be retired or replaced already. Without --stolen-since, it is only retired, as by\n\
    'jurat federation retire-key'."
)]
pub(crate) struct RevokeArguments {
    /// Report the key as compromised since this time; its receipts stay valid
    #[arg(long, value_name = "TIME", value_parser = past_time, conflicts_with_all = ["until", "grace"])]
    stolen_since: Option<OrderedTime>,
    /// Also revoke all keys that replaced it, as a thief may have rotated it
    #[arg(long, conflicts_with_all = ["until", "grace"])]
    with_successors: bool,
    #[command(flatten)]
    end: EndArguments,
}

impl RevokeArguments {
    /// Returns the terms that the user asked for. No receipt can be undone, so a past `--until` can only be a claim.
    fn terms(
        &self,
        context: &Context,
        rules: u8,
        output: Output,
    ) -> Result<Option<RevocationTerms>, Failure> {
        if self.stolen_since.is_some() || self.with_successors {
            self.end.ask.require_fourth_rules(context, "--stolen-since or --with-successors")?;
            return Ok(Some(RevocationTerms::new(self.stolen_since, self.with_successors)));
        }

        let Some(past) = self.end.grace.past() else { return Ok(None) };
        if rules >= RulesVersion::FOURTH.number() {
            output.complain(&format!("{past} has passed, so --until is recorded as --stolen-since"));
            return Ok(Some(RevocationTerms::new(Some(past), false)));
        }
        if rules >= RegistryRules::Second.number() {
            output.complain(&format!(
                "{past} has passed, and version {rules} of the rules doesn't record it: the key stops now"
            ));
        }
        Ok(None)
    }
}

pub(super) fn retire(
    context: &Context,
    RetireArguments { end }: &RetireArguments,
    output: Output,
) -> Result<(), Failure> {
    if let Some(past) = end.grace.past() {
        output.complain(&format!("{past} has passed, so the key stops now"));
    }
    end_use(context, end, end.ask.rules(context)?, None, output)
}

pub(super) fn revoke(context: &Context, arguments: &RevokeArguments, output: Output) -> Result<(), Failure> {
    let rules = arguments.end.ask.rules(context)?;
    let terms = arguments.terms(context, rules, output)?;
    end_use(context, &arguments.end, rules, terms, output)?;
    if terms.is_none_or(|terms| terms.stolen_since.is_none()) {
        output.say(
            "no theft is reported: if somebody else has had the key, run this again with --stolen-since",
        );
    }
    Ok(())
}

fn end_use(
    context: &Context,
    arguments: &EndArguments,
    rules: u8,
    terms: Option<RevocationTerms>,
    output: Output,
) -> Result<(), Failure> {
    let federation = &arguments.by.federation;
    let key = arguments.revoked.find(arguments.ask.client(context)?, federation)?;

    let node = arguments.ask.client(context)?.map(OpenRegistry::Node);
    let retirement =
        node.map(|node| Retirement::of(&node, federation, &key)).transpose()?.unwrap_or_default();
    if let Some(name) = &retirement.name {
        output.say(&format!("this key was enrolled as {name}"));
    }
    if let Some(successor) = &retirement.successor {
        // A thief needs nobody's consent to rotate a key.
        let fate = if terms.is_some_and(|terms| terms.with_successors) {
            "is revoked too"
        } else {
            "stays in use: if the rightful holder doesn't have that key, revoke it too, or use 'revoke-key --with-successors'"
        };
        output.complain(&format!(
            "this key was replaced by {}, which {fate}",
            KeyNames::read().describe(successor)
        ));
    }
    if let Some(until) = retirement.works_until.filter(|_| rules < RegistryRules::Third.number()) {
        return Err(Failure::False(format!(
            "the key was replaced or revoked and works until {until}: version {rules} of the registry's rules can't end \
             that sooner, version {latest} can ('jurat proposal create --adopt-rules {latest}')",
            latest = RegistryRules::Third
        )));
    }

    let grace_until = match arguments.grace.given() {
        Some(until) => until,
        // Any time in the past will do.
        None if rules >= RegistryRules::Second.number() => OrderedTime(0),
        None => arguments.grace.end(),
    };
    // An absurd number of days must stay a time that the registry refuses, and not turn into terms.
    let grace_until = grace_until.min(OrderedTime(u64::MAX / 2));
    let act = terms.map_or(Act::RevokeKey { key, grace_until }, |terms| terms.revoke(key));
    ask(context, federation, act, &arguments.ask, output)
}

/// A key's name, and the remains of its earlier rotation or revocation.
#[derive(Default)]
struct Retirement {
    /// The name under which it was enrolled.
    name: Option<String>,
    /// The key in use that replaced it, hex.
    successor: Option<String>,
    /// End of its grace period, if that still runs.
    works_until: Option<String>,
}

impl Retirement {
    fn of(node: &OpenRegistry, federation: &FederationId, key: &VerifyingKey) -> Result<Self, Failure> {
        if let Some(shown) = if_offered(node.key(key))? {
            let works_until = shown.grace_until.filter(|_| shown.standing == "in-grace");
            return Ok(Self { name: shown.name, successor: shown.successor, works_until });
        }

        // Nodes with earlier programs report only the keys of admins and teams.
        let key = KeyBytes::from(key).to_string();
        let shown: FederationShown = node.ask(&Query::Federation(federation.clone()))?.answer;
        let retired = shown.retired_keys.into_iter().find(|retired| retired.key == key);
        Ok(retired.map_or_else(Self::default, |retired| Self {
            name: None,
            successor: retired.successor,
            works_until: retired.works.then_some(retired.works_until),
        }))
    }
}

/// Sorts keys, as operations require.
pub(super) fn sorted(keys: &[VerifyingKey]) -> Vec<VerifyingKey> {
    let mut keys = keys.to_vec();
    keys.sort_unstable();
    keys
}
