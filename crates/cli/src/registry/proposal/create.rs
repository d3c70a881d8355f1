//! `jurat proposal create`

use std::path::PathBuf;

use clap::Args;
use jurat_bulletin::{Effort, WorkRules};
use jurat_client::registry_json::{Query, Summary};
use jurat_council::{CouncilChange, WorkJson};
use jurat_crypto::VerifyingKey;
use jurat_text::Command;
use jurat_trust::{
    Act, Action, ActionType, Admission, BULLETIN_PRICE, Description, Draft, FederationId, KeySet,
    MAX_PAYLOAD_BYTES, Motion, NewMember, OrderedTime, Parameter, PolicyChange, ProposalId, RECLAIM_VOTES,
    Recovery, RulesVersion, TeamId, TextError, WitnessRule, WriterMode, WriterSetting, view::Stance,
};

use super::{
    adoption,
    check::{Checked, say_what_is_missing},
};
use crate::{
    Failure,
    registry::{
        operation::{AskArguments, ask_with_requests},
        payload,
    },
    shared::{
        change_file::read_request,
        context::Context,
        files,
        operation_arguments::{By, federation_id, now, public_key, team_id, time},
        output::Output,
        registry::ask_node,
        writers::{self, WriterArguments},
    },
};

/// Default number of days for a decision.
const DEFAULT_DAYS: u64 = 14;

/// Put an action to the council's vote, or propose a deal to other federations
#[derive(Debug, Args)]
#[command(
    override_usage = "jurat proposal create [OPTIONS] --description <TEXT> <--admit|--action|...>",
    after_help = "Example: jurat proposal create --admit fed:lab --description 'Our partner' --as fed:press \\\n    \
    --key /var/lib/jurat/press --node http://127.0.0.1:8100\n\
    prints the proposal's id, by which the others approve it. Any quorum of the council's seats decides.\n\
    A deal takes --action, --team and --affects. It is only recorded, and all affected federations must\n\
    approve it."
)]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(super) by: By,
    /// The proposing team, which must also sign; not needed for council votes
    #[arg(long, value_parser = team_id)]
    pub(super) team: Option<TeamId>,
    /// Another affected federation; repeatable; not needed for council votes
    #[arg(long = "affects", value_name = "FEDERATION", value_parser = federation_id)]
    pub(super) affects: Vec<FederationId>,
    /// A human-readable description, public for ever
    #[arg(long, value_parser = description, value_name = "TEXT")]
    pub(super) description: Description,
    /// Whether an outside witness is needed [default: for a deal, if an affected federation asks for one]
    #[arg(long, value_name = "RULE")]
    witness: Option<Witness>,
    /// The voting deadline, such as 2026-12-01T00:00:00Z [default: in 14 days]
    #[arg(long, value_name = "TIME", value_parser = time)]
    expires: Option<OrderedTime>,
    #[command(flatten)]
    what: What,
    #[command(flatten)]
    pub(super) ask: AskArguments,
}

impl Arguments {
    fn draft(&self, context: &Context, action: ActionType, payload: Vec<u8>) -> Result<Draft, Failure> {
        let expires = self.expires.unwrap_or_else(|| now().plus_days(DEFAULT_DAYS));
        let draft = Draft::new(
            TeamId::none(),
            self.affects.clone(),
            action,
            self.description.clone(),
            payload,
            expires,
        )
        .map_err(|error| Failure::Usage(error.to_string()))?;
        let mut draft = match self.witness {
            Some(Witness::Required) => draft.with_witness(WitnessRule::Required),
            Some(Witness::Waived) => draft.with_witness(WitnessRule::Waived),
            None => draft,
        };
        draft.team = self.team_for(context, &draft)?;
        Ok(draft)
    }

    /// Returns the team that signs. The user's default team must not stand in the way of a node's vote.
    fn team_for(&self, context: &Context, draft: &Draft) -> Result<TeamId, Failure> {
        let is_motion = !matches!(Motion::read(draft, RulesVersion::FIFTH), Ok(None));
        // Without a node, the rules in force are not known.
        let is_vote = is_motion
            && (self.ask.nodes(context)?.is_none()
                || self.ask.rules(context)? >= RulesVersion::FIFTH.number());
        match context.team(self.team.as_ref())? {
            Some(team) if !(is_vote && self.ask.is_by_node_alone()) => Ok(team),
            _ if is_vote => Ok(TeamId::none()),
            _ if is_motion => Err(Failure::Usage(
                "this council's rules need a --team, and a quorum named with --affects; version 5 needs neither ('jurat \
                 proposal create --adopt-rules 5')".into(),
            )),
            _ => Err(Failure::Usage("a deal between federations needs the --team that proposes it".into())),
        }
    }

    /// Returns the number of these federations that the proposal affects.
    fn affected_among(&self, context: &Context, federations: &[FederationId]) -> Result<usize, Failure> {
        let own = self.by.federation(context)?;
        Ok(federations.iter().filter(|id| *id == own || self.affects.contains(id)).count())
    }
}

/// The witness rule of a proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Witness {
    /// Always require a witness
    Required,
    /// Require no witness; refused if an affected federation asks for one
    Waived,
}

/// The flags of each action.
const ACTIONS: [&[&str]; 12] = [
    &["admit"],
    &["end_admission"],
    &["action", "payload", "document"],
    &["suspend"],
    &["reinstate"],
    &["set_policy"],
    &["recover", "new_admins", "new_threshold"],
    &["bulletin_price"],
    &["adopt_rules"],
    &["council_add", "member"],
    &["council_remove"],
    &["erase"],
];

/// Returns the flags of all other actions, with which a flag of this one conflicts.
fn actions_except(own: &'static str) -> impl Iterator<Item = &'static str> {
    ACTIONS.into_iter().filter(move |flags| !flags.contains(&own)).flatten().copied()
}

/// Arguments for the action to propose.
#[derive(Debug, Args)]
#[group(skip)]
#[command(
    group = clap::ArgGroup::new("what"),
    group = clap::ArgGroup::new("terms").args(writers::FLAGS).multiple(true).conflicts_with_all(ACTIONS.concat()),
    group = clap::ArgGroup::new("any").args(ACTIONS.map(|flags| flags[0])).args(writers::FLAGS).multiple(true).required(true),
)]
struct What {
    /// A deal's action type, such as data.share; public, and recorded but not enforced
    #[arg(long, value_name = "TYPE", value_parser = action_type, group = "what")]
    action: Option<ActionType>,
    /// The deal's contract or other document; only its SHA-256 digest is logged
    #[arg(long, value_name = "FILE", requires = "action", conflicts_with_all = actions_except("action").chain(["payload"]))]
    document: Option<PathBuf>,
    /// The action's payload, as bytes; the whole file is public for ever
    #[arg(long, value_name = "FILE", requires = "action", conflicts_with_all = actions_except("action"))]
    payload: Option<PathBuf>,
    /// Admit a federation: its keys may write, and readers see that the council knows it
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id, group = "what")]
    admit: Option<FederationId>,
    /// End the admission of a federation
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id, group = "what")]
    end_admission: Option<FederationId>,
    #[command(flatten)]
    terms: WriterArguments,
    /// Suspend a federation
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id, group = "what")]
    suspend: Option<FederationId>,
    /// Let a suspended or quarantined federation take part again
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id, group = "what")]
    reinstate: Option<FederationId>,
    /// Set a parameter of the registry's policy, such as trust.success-step=250; repeatable
    #[arg(long, value_name = "NAME=VALUE", value_parser = parameter, group = "what")]
    set_policy: Vec<(Parameter, u32)>,
    /// Replace all admin keys of a federation that has opted in to recovery; the new keys must also sign
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id, group = "what", requires = "new_admins")]
    recover: Option<FederationId>,
    /// With --recover, a new admin key: a vkey, hex, or a file with either; repeatable
    #[arg(long = "new-admin", value_name = "KEY", value_parser = public_key, requires = "recover", conflicts_with_all = actions_except("recover"), id = "new_admins")]
    new_admins: Vec<VerifyingKey>,
    /// Number of new admin keys that must sign its operations
    #[arg(long, default_value_t = 1, value_name = "N", requires = "recover", conflicts_with_all = actions_except("recover"))]
    new_threshold: u8,
    /// Set the base proof-of-work difficulty of bulletins, in the network's unit
    #[arg(long, value_name = "EFFORT", group = "what")]
    bulletin_price: Option<u32>,
    /// Adopt a newer version of the registry's rules, such as 5
    #[arg(long, value_name = "VERSION", value_parser = rules, group = "what")]
    adopt_rules: Option<RulesVersion>,
    /// Add the node of a federation to the council
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id, group = "what", requires = "member")]
    council_add: Option<FederationId>,
    /// The node's request to join, as 'jurat council join' wrote it
    #[arg(long, value_name = "FILE", requires = "council_add", conflicts_with_all = actions_except("council_add"))]
    member: Option<PathBuf>,
    /// Remove the node of a federation from the council
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id, group = "what")]
    council_remove: Option<FederationId>,
    /// Erase an attestation or a refused entry from all members' disks, for ever; repeatable
    #[arg(long, value_name = "INDEX", group = "what")]
    erase: Vec<jurat_log::LeafIndex>,
}

fn description(text: &str) -> Result<Description, TextError> {
    Description::new(text)
}

fn action_type(text: &str) -> Result<ActionType, String> {
    let action = ActionType::new(text).map_err(|error| error.to_string())?;
    match Action::read(&action, &[]) {
        Ok(None) => Ok(action),
        _ => Err(format!("the network obeys {action}: see the options for it, such as --suspend")),
    }
}

fn parameter(text: &str) -> Result<(Parameter, u32), String> {
    let (name, value) = text.split_once('=').ok_or("a number is set as NAME=VALUE")?;
    let parameter = Parameter::named(name)
        .ok_or_else(|| format!("the policy has no {name:?}; 'jurat registry show' lists what it has"))?;
    let value = value.parse().map_err(|error| format!("{name}: {error}"))?;
    Ok((parameter, value))
}

fn rules(text: &str) -> Result<RulesVersion, String> {
    let known = text.parse().ok().and_then(RulesVersion::numbered);
    known.ok_or_else(|| format!("this program knows the rules up to version {}", RulesVersion::LATEST))
}

impl What {
    fn admission(&self) -> Option<Admission> {
        let federation = self.admit.as_ref().or(self.end_admission.as_ref())?;
        Some(Admission::new(federation.clone(), self.admit.is_some()))
    }

    /// Returns the action's type and payload.
    fn read(&self) -> Result<(ActionType, Vec<u8>), Failure> {
        let action = if let Some(action) = &self.action {
            let payload = match (&self.payload, &self.document) {
                (Some(path), _) => files::read_bounded(path, MAX_PAYLOAD_BYTES, "payload")?,
                (None, Some(path)) => payload::of_document(&files::digest(path)?),
                (None, None) => Vec::new(),
            };
            return Ok((action.clone(), payload));
        } else if let Some(effort) = self.bulletin_price {
            let action =
                ActionType::new(BULLETIN_PRICE).map_err(|error| Failure::Usage(error.to_string()))?;
            return Ok((action, effort.to_be_bytes().into()));
        } else if let Some(admission) = self.admission() {
            return Ok((ActionType::new(Admission::TYPE).map_err(Failure::internal)?, admission.payload()));
        } else if let settings @ [_, ..] = self.terms.settings().as_slice() {
            let action = ActionType::new(WriterSetting::TYPE).map_err(Failure::internal)?;
            return Ok((action, WriterSetting::payload(settings)));
        } else if let Some(federation) = &self.suspend {
            Action::Suspend(federation.clone())
        } else if let Some(federation) = &self.reinstate {
            Action::Reinstate(federation.clone())
        } else if let Some(federation) = &self.recover {
            let admin = KeySet::new(self.new_admins.iter().copied(), self.new_threshold);
            let admin = admin.map_err(|error| Failure::Usage(error.to_string()))?;
            Action::Recover(Recovery { federation: federation.clone(), admin }.into())
        } else if let Some(rules) = self.adopt_rules {
            rules.adoption()
        } else if let Some(federation) = &self.council_remove {
            Action::CouncilRemove(federation.clone())
        } else if let (Some(federation), Some(member)) = (&self.council_add, &self.member) {
            Action::CouncilAdd(member_of(federation, &read_request(member)?)?.into())
        } else {
            let change = PolicyChange::new(self.set_policy.iter().copied());
            Action::SetPolicy(change.map_err(|error| Failure::Usage(error.to_string()))?)
        };
        let action_type = action.action_type().map_err(|error| Failure::Usage(error.to_string()))?;
        Ok((action_type, action.payload()))
    }
}

/// Returns the new member that the request describes.
fn member_of(federation: &FederationId, request: &CouncilChange) -> Result<NewMember, Failure> {
    let Some(newcomer) = request.change().joins() else {
        return Err(Failure::Usage("the request is one to leave: give one to join".into()));
    };
    let name = jurat_crypto::KeyName::new(newcomer.name.as_str());
    let name = name.map_err(|error| Failure::Usage(error.to_string()))?;
    let [link, vote, log, cosign] = *newcomer.keys();
    Ok(NewMember { federation: federation.clone(), name, link, vote, log, cosign })
}

/// Returns true if the proposal adopts the fourth rules without a quorum of the votes that earlier rules count. The
/// node then checks it against the members that order the log.
fn must_reclaim_votes(context: &Context, arguments: &Arguments) -> Result<bool, Failure> {
    if arguments.what.adopt_rules != Some(RulesVersion::FOURTH) {
        return Ok(false);
    }
    let Some(client) = arguments.ask.client(context)? else { return Ok(false) };

    let summary = ask_node::<Summary>(&client, &Query::Summary)?.answer;
    let has_quorum =
        arguments.affected_among(context, &summary.council)? >= jurat_pbft::quorum(summary.council.len());
    Ok(summary.rules < RulesVersion::FOURTH.number() && !has_quorum)
}

/// Refuses a price that no node would adopt, and warns if too few of the council are asked to approve it.
fn check_price(context: &Context, effort: u32, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let client = arguments.ask.client(context)?;
    let founded = arguments.ask.history(context)?.genesis().rules().work;
    let possible = WorkJson::new(&WorkRules { bulletins: Effort::new(effort), ..founded }).rules();
    possible.map_err(|error| Failure::Usage(format!("--bulletin-price: {error}")))?;
    let Some(client) = client else { return Ok(()) };
    let Summary { council, rules, .. } = ask_node(&client, &Query::Summary)?.answer;
    let affected = arguments.affected_among(context, &council)?;
    let needed = jurat_pbft::quorum(council.len());
    if rules < RulesVersion::FIFTH.number() && affected < needed {
        output.complain(&format!(
            "the price changes only if the proposal affects a quorum of the council's federations, {needed} unless some are dissolved, and it affects {affected}: name them with --affects"
        ));
    }
    Ok(())
}

/// Checks that the rules know settings for writers, and warns of limits that an open log would ignore.
fn check_writers(
    context: &Context,
    settings: &[WriterSetting],
    ask: &AskArguments,
    output: Output,
) -> Result<(), Failure> {
    let Some(client) = ask.client(context)?.filter(|_| !settings.is_empty()) else { return Ok(()) };
    ask.require_fourth_rules(context, "a decision on writers")?;

    let is_open = crate::runtime()?
        .block_on(writers::fetch(&client))
        .is_some_and(|policy| policy.mode == WriterMode::Open);
    if is_open && !settings.iter().any(|setting| matches!(setting, WriterSetting::Mode(_))) {
        output.complain(
            "this log is open, so no limit applies until the council also decides --writers limited",
        );
    }
    Ok(())
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    check_writers(context, &arguments.what.terms.settings(), &arguments.ask, output)?;
    if let Some(effort) = arguments.what.bulletin_price {
        check_price(context, effort, arguments, output)?;
    }
    if let Some(rules) = arguments.what.adopt_rules {
        adoption::check_members(context, rules, &arguments.ask, output)?;
        adoption::require_preparation(context, rules, arguments, output)?;
    }
    if arguments.what.admission().is_some() {
        arguments.ask.require_fourth_rules(context, "an admission")?;
    }
    if let Some(federation) = &arguments.what.council_remove {
        output.complain(&crate::shared::seats::lost_seat_warning(federation.as_str(), federation.as_str()));
    }
    let (action, payload) = if must_reclaim_votes(context, arguments)? {
        (ActionType::new(RECLAIM_VOTES).map_err(Failure::internal)?, Vec::new())
    } else if !arguments.what.erase.is_empty() {
        let node = &arguments
            .ask
            .nodes(context)?
            .ok_or_else(|| Failure::Usage("--erase needs --node, which has the entries".into()))?;
        arguments.ask.require_fourth_rules(context, "an erasure")?;
        let tombstones =
            crate::shared::log_source::redactions::tombstones_at(node, &arguments.what.erase, output)?;
        (ActionType::new(jurat_trust::ERASE).map_err(Failure::internal)?, tombstones)
    } else {
        arguments.what.read()?
    };
    let draft = arguments.draft(context, action, payload)?;
    let id = ask_with_requests(
        context,
        arguments.by.federation(context)?,
        Act::Propose(draft),
        &[],
        &arguments.ask,
        output,
    )?;

    let checked = say_what_is_missing(context, ProposalId(id), &arguments.ask, output)?;
    let Some(checked) = checked.filter(Checked::is_pending) else { return Ok(()) };
    if checked.vote().is_some() {
        let approve = Command::new("jurat proposal approve").operand(id, "ID").flag("--key NODE-DIRECTORY");
        output.say(&format!("the members' operators vote with:{}", approve.line()));
    }
    if checked.vote().is_some() && checked.seats(Stance::Approved).is_empty() {
        output.say("pass this id to one of them: their nodes report a vote only once a seat has approved it");
    }
    if checked.lacks_witness() && checked.witnesses().next().is_none() {
        output.complain(
            "nobody can witness this proposal, so it can't pass yet: the proposer has to trust a federation that it does \
             not affect ('jurat trust establish'), which can then witness it",
        );
    }
    if checked.lacks_witness() && arguments.what.adopt_rules.is_some() {
        output.complain(
            "to adopt the rules without a witness, take this back ('jurat proposal withdraw'), and run this command without --team: it prints the steps",
        );
    }
    Ok(())
}
