//! The way to newer rules. Those before the fifth treat the adoption as a deal between the federations that it names, so
//! these need teams, and must do without a witness if the remaining operators are absent.

use jurat_api::status_json::MemberStatus;
use jurat_client::registry_json::{FederationShown, Query, Summary};
use jurat_text::Command;
use jurat_trust::{FederationId, KeyRole, RulesVersion, Status};

use super::create::Arguments;
use crate::{
    Failure,
    registry::operation::{AskArguments, history_of},
    shared::{
        client::Client,
        context::Context,
        output::Output,
        registry::{OpenRegistry, ask_node, seats_without_vote},
        status,
    },
};

/// The team that a federation without any adds.
const NEW_TEAM: &str = "board";

/// Returns the running members whose programs don't know these rules, and the absent ones that may not.
fn unprepared(members: &[MemberStatus], rules: RulesVersion) -> [Vec<&str>; 2] {
    let knows = |member: &MemberStatus| member.registry_rules.is_some_and(|known| known >= rules.number());
    let lacking = members.iter().filter(|member| !knows(member));
    let (older, silent): (Vec<_>, Vec<_>) =
        lacking.partition(|member| member.connected && member.version.is_some());
    [older, silent].map(|members| members.into_iter().map(|member| &*member.name).collect())
}

/// Refuses to propose rules that a member's program does not know: it would stop where the others adopt them.
pub(super) fn check_members(
    context: &Context,
    rules: RulesVersion,
    ask: &AskArguments,
    output: Output,
) -> Result<(), Failure> {
    let Some(client) = ask.client(context)? else { return Ok(()) };
    let members = crate::runtime()?.block_on(status::fetch(&client))?.members;
    output.say("Upgrade all followers before the last approval: this command can only check the members.");
    let [older, silent] = unprepared(&members, rules);
    if !silent.is_empty() {
        output.complain(&format!(
            "not connected to this node: {}; upgrade them before they connect again if their programs don't know \
             version {rules} of the rules, or they stop",
            silent.join(", ")
        ));
    }
    if older.is_empty() {
        return Ok(());
    }
    Err(Failure::Rejected(format!(
        "the programs of {} don't know version {rules} of the rules, and would stop: upgrade them first",
        older.join(", ")
    )))
}

/// Prints all steps of an adoption and fails, unless the command and the named federations are ready for it.
pub(super) fn require_preparation(
    context: &Context,
    rules: RulesVersion,
    arguments: &Arguments,
    output: Output,
) -> Result<(), Failure> {
    let Arguments { by, team, affects, ask, .. } = arguments;
    let (own, team) = (by.federation(context)?, context.team(team.as_ref())?);
    let Some(client) = ask.client(context)? else { return Ok(()) };
    let Summary { rules: in_force, .. } = ask_node(&client, &Query::Summary)?.answer;
    if in_force >= rules.number() && ask.sign_only.is_none() {
        return Err(Failure::Rejected(format!(
            "version {in_force} of the rules is in force, so {rules} can't be adopted"
        )));
    }
    if in_force >= RulesVersion::FIFTH.number() {
        return Ok(());
    }

    let has_team = team.is_some() && !ask.is_by_node_alone();
    let failure = if team.is_some() { Failure::Rejected } else { Failure::Usage };
    let named = [own].into_iter().chain(affects.iter().filter(|id| *id != own));
    let named = named.map(|id| Ok(ask_node(&client, &Query::Federation(id.clone()))?.answer));
    let named: Vec<FederationShown> = named.collect::<Result<_, Failure>>()?;
    // A file may be signed before the others are ready.
    if has_team && (ask.sign_only.is_some() || named.iter().all(|federation| federation.operational)) {
        return Ok(());
    }

    let reachable = reachable_rules(rules, client, &named, output).map_err(|error| match error {
        Failure::Rejected(message) => failure(message),
        other => other,
    })?;
    output.say(&steps(reachable, in_force, arguments, &named).join("\n"));
    if reachable < rules {
        output.say(&format!(
            "Version {reachable} gives the votes to the present members. Then ask for {rules} again."
        ));
    }
    Err(failure(format!("nothing is proposed yet: version {in_force} of the rules needs the printed steps")))
}

/// Returns the rules that the named federations can adopt in one step. Fails, before anyone changes a setting, if they
/// are too few.
fn reachable_rules(
    rules: RulesVersion,
    client: Client,
    named: &[FederationShown],
    output: Output,
) -> Result<RulesVersion, Failure> {
    let Summary { rules: in_force, council, .. } = ask_node(&client, &Query::Summary)?.answer;
    let history = history_of(None, Some(&client))?;
    let lone = crate::runtime()?.block_on(seats_without_vote(&client));
    let registry = OpenRegistry::Node(client);

    // A founder's or a successor's seat shows in its link key. One that a proposal gave shows only in `council`.
    let (mut present, mut former) = (Vec::new(), Vec::new());
    for seat in history.seats() {
        let key = registry.key(seat.member.link.key())?.answer;
        let holders = if seat.is_member_in(history.epoch()) { &mut present } else { &mut former };
        holders.extend(key.federation.filter(|_| key.role == Some(KeyRole::Admin)).map(|holder| holder.id));
    }
    let counts_members = in_force >= RulesVersion::FOURTH.number();
    let mut dissolved = Vec::new();
    for id in &council {
        let shown: FederationShown = registry.ask(&Query::Federation(id.clone()))?.answer;
        if shown.status == Status::Dissolved && in_force >= RulesVersion::SECOND.number() {
            dissolved.push(id);
        } else if !present.contains(id) && (counts_members || !former.contains(id)) {
            present.push(id.clone());
        }
    }
    present.retain(|id| !dissolved.contains(&id));

    let is_named = |id: &&FederationId| named.iter().any(|federation| federation.id == **id);
    let quorum = |seats: usize| jurat_pbft::quorum(seats.saturating_sub(dissolved.len()).max(1));
    let of_members = quorum(history.council().size()).saturating_sub(present.iter().filter(is_named).count());
    let recorded = council.iter().filter(is_named).filter(|id| present.contains(id)).count();
    let of_records = if counts_members { of_members } else { quorum(council.len()).saturating_sub(recorded) };
    if of_records == 0 {
        return Ok(rules);
    }
    if of_members == 0 && rules >= RulesVersion::FOURTH {
        return Ok(RulesVersion::FOURTH);
    }

    for link in lone {
        let name = link.split('+').next().unwrap_or_default();
        let register = Command::new("jurat federation register")
            .operand(format!("fed:{name}-seat"), "FEDERATION")
            .option("--name", name, "NAME")
            .flag("--recoverable")
            .option("--admin", &link, "LINK-KEY")
            .flag("--key NODE-DIRECTORY");
        output.say(&format!(
            "The member {name} has no federation to name. Its operator can add its link key to one, or run:{}",
            register.line()
        ));
    }
    let others: Vec<_> = present.iter().filter(|id| !is_named(id)).map(FederationId::as_str).collect();
    Err(Failure::Rejected(format!(
        "version {in_force} of the rules needs --affects for {} more of the members' federations ({}); the proposal waits \
         for all that it names, so leave out absent operators",
        of_records.min(of_members).max(1),
        others.join(", ")
    )))
}

/// Returns the commands of all operators. The first federation is the proposer.
fn steps(rules: RulesVersion, in_force: u8, arguments: &Arguments, named: &[FederationShown]) -> Vec<String> {
    let mut lines = vec![
        "Each operator runs the lines of their own federation, in this order. ADMIN is their node's directory, or an".into(),
        "admin key with --node. TEAM-KEY is a key of the named team, and ID is the id that the proposal gets.".into(),
    ];
    let mut commands: Vec<_> = named.iter().flat_map(preparation).collect();

    let create = Command::new("jurat proposal create").option("--adopt-rules", rules, "VERSION");
    let create = create.option("--description", arguments.description.as_str(), "TEXT");
    let create =
        named[1..].iter().fold(create, |create, other| create.option("--affects", &other.id, "FEDERATION"));
    commands.push(by_team(create, &named[0]));
    // Under the first rules, proposing is not approving.
    let approvers = named.iter().skip((in_force >= RulesVersion::SECOND.number()).into());
    let approve = Command::new("jurat proposal approve").placeholder("ID");
    commands.extend(approvers.map(|approver| by_team(approve.clone(), approver)));
    lines.extend(commands.iter().map(|command| format!("  {command}")));

    if named.iter().any(|federation| federation.requires_external_witness) {
        lines.push(
            "Afterwards, 'jurat federation configure --witness true' has your deals need a witness again."
                .into(),
        );
    }
    lines
}

fn preparation(federation: &FederationShown) -> Vec<Command> {
    let active = federation.teams.iter().filter(|team| team.active).count();
    let lacks_teams = active.max(1) < federation.min_team_count.into();
    let mut configure = Command::new("jurat federation configure");
    if lacks_teams {
        configure = configure.option("--min-teams", active.max(1), "N");
    }
    if federation.requires_external_witness {
        configure = configure.flag("--witness false");
    }

    let mut commands = Vec::new();
    if lacks_teams || federation.requires_external_witness {
        commands.push(by_admin(configure, federation));
    }
    let (team, keys) = signing_team(federation);
    if let ([], [key]) = (federation.teams.as_slice(), keys.as_slice()) {
        commands
            .push(Command::new("jurat keygen").option("--name", team, "NAME").path_option("-o", key, "FILE"));
        let add = Command::new("jurat federation add-team")
            .operand(team, "TEAM")
            .path_option("--member", key, "FILE");
        commands.push(by_admin(add, federation).path_option("--key", key, "FILE"));
    } else if active == 0 {
        commands
            .push(by_admin(Command::new("jurat federation enable-team").operand(team, "TEAM"), federation));
    }
    commands
}

/// Returns the team that will sign for a federation, and its key files.
fn signing_team(federation: &FederationShown) -> (&str, Vec<String>) {
    if let Some(team) = federation.teams.iter().min_by_key(|team| !team.active) {
        return (team.id.as_str(), vec!["TEAM-KEY".into(); team.threshold.into()]);
    }
    let name =
        federation.id.as_str().trim_start_matches("fed:").replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    (NEW_TEAM, vec![format!("{NEW_TEAM}-{name}.key")])
}

fn by_admin(command: Command, federation: &FederationShown) -> Command {
    let command = command.option("--as", &federation.id, "FEDERATION");
    (0..federation.threshold).fold(command, |command, _| command.flag("--key ADMIN"))
}

fn by_team(command: Command, federation: &FederationShown) -> Command {
    let (team, keys) = signing_team(federation);
    let command = by_admin(command, federation).option("--team", team, "TEAM");
    keys.iter().fold(command, |command, key| command.path_option("--key", key, "TEAM-KEY"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn members_that_would_stop_are_known_by_what_they_say() {
        let member = |name: &str, version: Option<&str>, registry_rules: Option<u8>| {
            let member = json!({
                "name": name, "connected": true, "lag": 0, "silence": 0, "version": version,
                "registry_rules": registry_rules,
            });
            serde_json::from_value::<MemberStatus>(member).unwrap()
        };
        let members = [
            member("new", Some("0.1.0"), Some(3)),
            member("newer", Some("0.2.0"), Some(4)),
            member("old", Some("0.1.0"), Some(2)),
            member("older", Some("0.1.0"), None),
            member("down", None, None),
            MemberStatus { connected: false, ..member("stopped", Some("0.1.0"), Some(2)) },
        ];
        assert_eq!(
            unprepared(&members, RulesVersion::numbered(3).unwrap()),
            [vec!["old", "older"], vec!["down", "stopped"]]
        );
    }
}
