//! `jurat federation add-keys`, `rotate-key`, `retire-key` and `revoke-key`

use clap::Args;
use jurat_client::time::parse_rfc3339;
use jurat_crypto::VerifyingKey;
use jurat_trust::{Act, KeyGroup, OrderedTime, RevocationTerms, Rotation, RulesVersion, TeamId};
use jurat_verify::source::KeyLoss;

use crate::{
    Failure,
    registry::{
        federation::typed_key::TypedKey,
        operation::{AskArguments, adoption_of, ask},
    },
    shared::{
        context::Context,
        keys::key_names::KeyNames,
        operation_arguments::{By, GraceArguments, past_time, public_key, team_id},
        output::Output,
        registry::OpenRegistry,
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
    ask(context, arguments.by.federation(context)?, act, &arguments.ask, output)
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
    let old = arguments.old.find(arguments.ask.client(context)?, arguments.by.federation(context)?)?;
    let rotation = Rotation { old, new: arguments.new, grace_until: arguments.grace.end() };
    ask(context, arguments.by.federation(context)?, Act::RotateKey(rotation.into()), &arguments.ask, output)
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
    /// Also retire all keys that replaced it, at once
    #[arg(long, conflicts_with_all = ["until", "grace"])]
    with_successors: bool,
    #[command(flatten)]
    grace: GraceArguments,
    #[command(flatten)]
    end: EndArguments,
}

#[derive(Debug, Args)]
struct EndArguments {
    /// The key: a fingerprint prefix, a vkey, hex, or a file with one
    #[arg(value_name = "KEY", value_parser = TypedKey::new)]
    revoked: TypedKey,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

/// Revoke a compromised key, and warn readers about its later signatures
#[derive(Debug, Args)]
#[command(
    override_usage = "jurat federation revoke-key [OPTIONS] --stolen-since <TIME> <KEY>",
    after_help = "Example: jurat federation revoke-key ben.pub --stolen-since 2025-03-01 \\\n    \
    --as fed:lab --key ana.key --node http://127.0.0.1:8100\n\
    The key may be retired or replaced already. A thief can rotate a key, so all its successors are\n\
    revoked too, unless it was rotated before the theft. The command then lists the keys that the stolen\n\
    one has added, and the commands that remove them."
)]
pub(crate) struct RevokeArguments {
    /// The earliest time at which somebody else may have had the key; its receipts stay valid
    #[arg(long, value_name = "TIME", value_parser = past_time)]
    stolen_since: Option<OrderedTime>,
    /// Keep the keys that replaced it, since their rightful holder has them
    #[arg(long)]
    keep_successors: bool,
    /// Revoke the keys that replaced it, even if it was rotated before the theft
    #[arg(long, conflicts_with = "keep_successors")]
    with_successors: bool,
    #[command(flatten)]
    end: EndArguments,
}

pub(super) fn retire(context: &Context, arguments: &RetireArguments, output: Output) -> Result<(), Failure> {
    let RetireArguments { with_successors, grace, end } = arguments;
    if *with_successors {
        end.ask.require_fourth_rules(context, "--with-successors")?;
    }
    if let Some(past) = grace.past() {
        output.complain(&format!("{past} has passed, so the key stops now"));
    }
    let rules = end.ask.rules(context)?;
    let (key, retirement) = end.look_up(context)?;
    retirement.tell(*with_successors, output);
    if let Some(until) = retirement.works_until.filter(|_| rules < RulesVersion::THIRD.number()) {
        let latest = RulesVersion::THIRD;
        return Err(Failure::Rejected(format!(
            "the key was replaced or revoked and works until {until}: version {rules} of the registry's rules can't end \
             that sooner, version {latest} can:{}",
            adoption_of(latest.number()).line()
        )));
    }

    let grace_until = match grace.given() {
        Some(until) => until,
        // Any time in the past will do.
        None if rules >= RulesVersion::SECOND.number() => OrderedTime(0),
        None => grace.end(),
    };
    let act = if *with_successors {
        RevocationTerms::at_once(None, true).revoke(key)
    } else {
        // An absurd number of days must stay a time that can be encoded, and that the registry refuses.
        RevocationTerms::GraceUntil(grace_until.min(OrderedTime(u64::MAX / 2))).revoke(key)
    };
    ask(context, end.by.federation(context)?, act, &end.ask, output)
}

pub(super) fn revoke(context: &Context, arguments: &RevokeArguments, output: Output) -> Result<(), Failure> {
    let RevokeArguments { stolen_since, keep_successors, with_successors, end } = arguments;
    let since = stolen_since.ok_or_else(|| {
        Failure::Usage(
            "give --stolen-since, the earliest time at which somebody else may have had the key; if nobody has, use \
             'jurat federation retire-key'"
                .into(),
        )
    })?;
    end.ask.require_fourth_rules(context, "a report of theft, unlike 'jurat federation retire-key',")?;
    let (key, retirement) = end.look_up(context)?;

    // A key can be rotated only once, so a rotation before the theft is its rightful holder's.
    let is_earlier = |ended: Option<OrderedTime>| ended.is_some_and(|ended| ended < since);
    let is_own_rotation = !*with_successors
        && !*keep_successors
        && is_earlier(retirement.ended)
        && is_earlier(end.proven_end(context, &key)?);
    let with_successors = !(*keep_successors || is_own_rotation);
    retirement.tell(with_successors, output);
    let act = RevocationTerms::at_once(Some(since), with_successors).revoke(key);
    ask(context, end.by.federation(context)?, act, &end.ask, output)
}

impl EndArguments {
    /// Returns the named key, and what the node knows about it, if one is named.
    fn look_up(&self, context: &Context) -> Result<(VerifyingKey, Retirement), Failure> {
        let (client, federation) = (self.ask.client(context)?, self.by.federation(context)?);
        let key = self.revoked.find(client.clone(), federation)?;
        let retirement = client.map(|client| Retirement::of(&OpenRegistry::Node(client), &key));
        Ok((key, retirement.transpose()?.unwrap_or_default()))
    }

    /// Returns the time of the key's end as the log proves it. A node's word for it could save a thief's key.
    fn proven_end(&self, context: &Context, key: &VerifyingKey) -> Result<Option<OrderedTime>, Failure> {
        let Some(client) = self.ask.client(context)? else { return Ok(None) };
        KeyLoss::since(context.location_of(&client)?, &self.ask.history(context)?, key).map_err(|failure| {
            Failure::Incomplete(format!(
                "nothing was sent, since the node doesn't prove that the key was replaced before the theft: {failure}; \
                 ask another node, or give --with-successors or --keep-successors"
            ))
        })
    }
}

/// A key's name, and the remains of its earlier rotation or revocation.
#[derive(Default)]
struct Retirement {
    /// The name under which it was enrolled.
    name: Option<String>,
    /// Time at which it was first rotated or revoked.
    ended: Option<OrderedTime>,
    /// The key in use that replaced it, hex.
    successor: Option<String>,
    /// End of its grace period, if that still runs.
    works_until: Option<String>,
}

impl Retirement {
    fn of(node: &OpenRegistry, key: &VerifyingKey) -> Result<Self, Failure> {
        let shown = node.key(key)?.answer;
        let works_until = shown.grace_until.filter(|_| shown.standing == "in-grace");
        let ended = shown.revoked_at.as_deref().and_then(parse_rfc3339).map(OrderedTime);
        Ok(Self { name: shown.name, ended, successor: shown.successor, works_until })
    }

    /// Names the key's holder, and the fate of its successor.
    fn tell(&self, ends_successor: bool, output: Output) {
        if let Some(name) = &self.name {
            output.say(&format!("this key was enrolled as {name}"));
        }
        if let Some(successor) = &self.successor {
            let fate = if ends_successor { "stops working too" } else { "stays in use" };
            let successor = KeyNames::read().describe(successor);
            output.complain(&format!("this key was replaced by {successor}, which {fate}"));
        }
    }
}

/// Sorts keys, as operations require.
pub(super) fn sorted(keys: &[VerifyingKey]) -> Vec<VerifyingKey> {
    let mut keys = keys.to_vec();
    keys.sort_unstable();
    keys
}
