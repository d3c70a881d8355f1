//! The work that the registry asks of a member's operator.

use jurat_api::{
    Trouble,
    Urgency::{Note, Warning},
    WaitingVote,
    registry_json::FederationShown,
};
use jurat_council::{CouncilHistory, Seat};
use jurat_engine::unix_millis;
use jurat_text::Command;
use jurat_trust::{
    FederationId, KeyBytes, KeyStanding, MILLIS_PER_DAY, Proposals, RECLAIM_VOTES, Registry, RulesVersion,
    Status,
};
use serde::Deserialize;

use jurat_config::{KnownAdmins, Succession, predecessor_of};

/// Number of digits by which commands name a proposal.
const SHORT_ID: usize = 12;
/// The action types of the proposals that lead to newer rules.
const ADOPTIONS: [&str; 2] = ["registry.rules", RECLAIM_VOTES];
/// Maximum number of pending proposals among which one of those is looked for.
const MAX_VOTES_SEARCHED: usize = 32;
/// Maximum number of characters of a member's name in a suggested id with a suffix.
const MAX_STEM: usize = 32;
/// Highest number in the suffix of a suggested id.
const MAX_SUFFIX: u32 = 9;

/// The fields of a member's summary that call for action.
#[derive(Debug, Deserialize)]
pub struct Upkeep {
    /// The version of the rules in force.
    pub rules: u8,
    /// Link keys of the members that have no vote, as vkeys.
    pub members_without_vote: Vec<String>,
    pub(crate) votes_of_former_members: usize,
    pub(crate) waiting_votes: Vec<WaitingVote>,
    /// True if a vote on newer rules is under way. Only the node itself knows that.
    #[serde(skip)]
    pub(crate) is_adopting: bool,
}

/// Returns true if the member with this link key has a pending vote on newer rules, whether it has voted or not.
pub(crate) fn is_adopting(registry: &Registry, link: &KeyBytes) -> bool {
    let Some(own) = registry.seat_holder(link) else { return false };
    let pending = registry.list_proposals(Proposals::Awaiting(own), 0, MAX_VOTES_SEARCHED);
    pending.iter().any(|vote| ADOPTIONS.contains(&vote.action.as_str()) && vote.expires_at.0 >= unix_millis())
}

/// Returns the waiting votes, and the work that the council's rules need.
#[must_use]
pub fn problems_of_registry(upkeep: &Upkeep) -> Vec<Trouble> {
    let latest = RulesVersion::LATEST;
    let adopt = |rules: RulesVersion| {
        if upkeep.is_adopting {
            return "the council is voting on newer rules: ask the members who have yet to vote".into();
        }
        let command = Command::new("jurat proposal create")
            .option("--adopt-rules", rules, "VERSION")
            .flag("--description upgrade --key DIR");
        format!("upgrade all members, then run:{}", command.line())
    };

    let mut problems: Vec<_> = upkeep.waiting_votes.iter().map(waiting).collect();
    if !upkeep.members_without_vote.is_empty() {
        problems.push(Warning.of(
            "registry",
            format!("members without a vote in the registry: {}", upkeep.members_without_vote.join(", ")),
            "each makes this link key an admin key of its federation: docs/registry.md, \"Who votes\"",
        ));
    }
    if upkeep.votes_of_former_members > 0 {
        let found =
            format!("former members still hold {} of the registry's votes", upkeep.votes_of_former_members);
        problems.push(Warning.of("registry", found, adopt(RulesVersion::FOURTH)));
    } else if upkeep.rules < latest.number() {
        let found =
            format!("the registry uses version {} of its rules, and {latest} is available", upkeep.rules);
        problems.push(Note.of("registry", found, adopt(latest)));
    }
    problems
}

fn waiting(WaitingVote { proposal, proposer, action, expires_at }: &WaitingVote) -> Trouble {
    let id = proposal.get(..SHORT_ID).unwrap_or(proposal);
    let line = |start, node| Command::new(start).operand(id, "PROPOSAL").flag(node).line();
    Warning.of(
        "registry",
        format!("{proposer} proposes {action}, and this member can vote until {expires_at}"),
        format!(
            "read it, then approve or reject it:{}{}{}",
            line("jurat proposal show", "--node DIR"),
            line("jurat proposal approve", "--key DIR"),
            line("jurat proposal reject", "--key DIR"),
        ),
    )
}

/// Returns the problems of a present member's admin keys. While it `is_enrolling`, the enrolment reports the missing ones.
pub(super) fn of_federation(
    registry: &Registry,
    history: &CouncilHistory,
    own: &Seat,
    succession: &Succession,
    known: &KnownAdmins,
    is_enrolling: bool,
) -> Vec<Trouble> {
    let link = |seat: &Seat| KeyBytes::from(seat.member.link.key());
    let federation_of = |seat: &Seat| {
        let federation = registry.federation(registry.seat_holder(&link(seat))?)?;
        (federation.status != Status::Dissolved).then(|| FederationShown::from(federation))
    };
    let Some(federation) = federation_of(own) else {
        if let Some(id) = registry.seat_holder(&link(own)) {
            return vec![dissolved(id)];
        }
        let is_ours = |former: &&Seat| former.member.name == own.member.name || succession.has_begun();
        let inherited = predecessor_of(history, own).filter(is_ours).and_then(federation_of);
        return match inherited {
            Some(inherited) => vec![Succession::unmoved(&inherited.id)],
            None if is_enrolling => Vec::new(),
            None => vec![no_federation(registry, own)],
        };
    };

    let is_admin = |seat: &&Seat| federation.admin_keys.contains(&link(seat).to_string());
    let mut problems = Vec::new();
    // The directory may be read-only. The node then only notes that it is no admin.
    let _ = known.update(&link(own).to_string(), &federation.admin_keys);
    if !is_admin(&own) {
        problems.extend(taken(registry, &federation, &link(own), known));
    }
    for former in history.seats().filter(|seat| seat.left.is_some()) {
        let report = registry.key_report(&link(former));
        if report.federation.is_none_or(|holder| holder.id != federation.id) {
            continue;
        }
        // A retirement leaves a key an hour by default, but a thief can give it a year.
        let works_on = match report.standing {
            KeyStanding::InGrace(revocation) => revocation.grace_until.0 > unix_millis() + MILLIS_PER_DAY,
            _ => is_admin(&former),
        };
        problems.extend(works_on.then(|| Succession::unretired(&federation.id, former)));
        if let Some(successor) = report.successor {
            problems.extend(Succession::rotated(&federation.id, former, &successor.to_string(), history));
        }
    }
    problems
}

fn dissolved(federation: &FederationId) -> Trouble {
    Warning.of(
        "federation",
        format!("this node's federation {federation} is dissolved, and vouches for none of its staff"),
        "if you didn't do that, an admin key is stolen. A new federation needs new keys, also for the node: \
         docs/operating.md, \"A new key for your own node\"",
    )
}

/// Returns the problem of a node that has lost its place among the admins to keys that its operator doesn't know.
fn taken(
    registry: &Registry,
    federation: &FederationShown,
    link: &KeyBytes,
    known: &KnownAdmins,
) -> Option<Trouble> {
    // A federation that got its seat by a vote need never have had the node as an admin.
    registry.key_report(link).federation?;

    let known = known.read().unwrap_or_default();
    let unknown: Vec<&str> =
        federation.admin_keys.iter().filter(|key| !known.contains(key)).map(String::as_str).collect();
    if unknown.is_empty() {
        return None;
    }
    let should_be_admin = known.contains(&link.to_string());
    let level = if should_be_admin { Warning } else { Note };
    Some(level.of(
        "federation",
        format!("this node is no longer an admin of {}, and doesn't know these admin keys: {}", federation.id, unknown.join(", ")),
        "if they are yours, add a line for each to the node's file admin-keys. If not, the federation was taken from you: \
         docs/registry.md, \"Lost or stolen keys\"",
    ))
}

fn no_federation(registry: &Registry, own: &Seat) -> Trouble {
    let name = own.member.name.as_str();
    let id = free_federation(name, |id| registry.federation(id).is_some());
    Note.of(
        "federation",
        "this member has no federation, so it can vote, but neither propose nor vouch for its staff",
        format!(
            "if you have one already, see docs/registry.md, \"Who votes\". Otherwise register one with a spare admin key:{}{}",
            keygen(name, "spare", "spare").line(),
            registration_of(&id, name, "spare.pub", "spare.key").line()
        ),
    )
}

/// Returns an id for a member's federation that nobody has registered: `fed:NAME`, or else one with a suffix.
pub fn free_federation(name: &str, is_taken: impl Fn(&FederationId) -> bool) -> String {
    // An id has no room for a suffix after the longest name.
    let stem: String = name.chars().take(MAX_STEM).collect();
    let numbered = (2..=MAX_SUFFIX).map(|number| format!("fed:{stem}-{number}"));
    let is_free = |id: &String| FederationId::new(id.as_str()).is_ok_and(|id| !is_taken(&id));
    // A squatter can't take the last resort in advance.
    let last_resort = || format!("fed:{stem}-{:08x}", rand::random::<u32>());
    std::iter::once(format!("fed:{name}")).chain(numbered).find(is_free).unwrap_or_else(last_resort)
}

/// Returns the command that registers a federation for the member in `DIR`, with a spare's public key and its file.
pub fn registration_of(id: &str, name: &str, spare: &str, file: &str) -> Command {
    Command::new("jurat federation register")
        .operand(id, "FEDERATION")
        .option("--name", name, "NAME")
        .flag("--recoverable --admin DIR")
        .option("--admin", spare, "SPARE.pub")
        .flag("--key DIR")
        .path_option("--key", file, "SPARE.key")
}

/// Returns the command that makes a member's key for a role, in the files `STEM.key` and `STEM.pub`.
pub(super) fn keygen(member: &str, role: &str, stem: &str) -> Command {
    Command::new("jurat keygen")
        .option("--name", format!("{member}/{role}"), "NAME")
        .path_option("-o", format!("{stem}.key"), "FILE")
        .path_option(">", format!("{stem}.pub"), "FILE")
}
