//! `jurat council accept`

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_config::{Config, Enrolment, LastBackup, layout};
use jurat_council::{Genesis, MAX_HISTORY_BYTES, Member};
use jurat_text::{Command, names};
use jurat_trust::{FederationId, WriterMode};
use serde::Serialize;

use super::{
    agreement::Agreement,
    former_data::DataMoves,
    member_file::{self, Expiry, MemberFile},
    node_files::{genesis_json, read_seed},
    setup::{NewMember, SetupArguments},
};
use crate::{
    Failure,
    node::init::steps,
    shared::{
        files,
        history::TypedNetwork,
        keys::passphrase::PassphraseArguments,
        node_dir::{NodeDir, Settings},
        output::Output,
    },
};

/// Verify a new council's genesis, and install it in your node's directory
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat council accept genesis.json *.member --dir press --key desk.key --spare spare.key\n\
    Take each member file from the member itself, not from whoever made the genesis. Then compare the\n\
    network id, printed as words, with every other founder by phone. If it matches, you all have the\n\
    same members, keys and rules. If the node has run with a wrong genesis, stop it and accept the right\n\
    one in the same way."
)]
pub(crate) struct Arguments {
    /// The genesis from 'jurat council found'
    genesis: PathBuf,
    /// The files of the other founders
    #[arg(value_name = "MEMBER", required = true)]
    members: Vec<PathBuf>,
    /// Your node's directory from 'jurat council prepare'
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Require this network id, as hex or quoted words. Also accepts expired member files
    #[arg(long, value_name = "ID", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    #[command(flatten)]
    setup: SetupArguments,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// A member of the new council, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Accepted {
    /// The completed directory.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    dir: PathBuf,
    /// Name of the directory's member.
    name: String,
    /// The policy file for verifiers.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    policy: PathBuf,
    /// Only if the node had run with another genesis: where that data was moved.
    #[serde(
        serialize_with = "jurat_text::names::serialize_optional",
        skip_serializing_if = "Option::is_none"
    )]
    put_aside: Option<PathBuf>,
    /// Only with `--key`: the steps that are left to do, for people.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    remaining: Vec<String>,
    #[serde(flatten)]
    agreement: Agreement,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let node = NodeDir::in_force(&arguments.dir)?;
    let config = &node.config;
    config.links().map_err(Failure::local)?;
    let genesis = read_genesis(&arguments.genesis)?;
    if arguments.network.is_some_and(|typed| !typed.is(genesis.network())) {
        return Err(Failure::Rejected(format!(
            "{} belongs to network {}, not to the one that you gave: ask the others for their genesis, and who made \
             this one",
            names::shown(&arguments.genesis),
            genesis.network()
        )));
    }
    let passphrase = arguments.passphrase.read_for(&config.key)?;
    let passphrase = passphrase.as_deref().map(Vec::as_slice);
    let seed = read_seed(config, passphrase)?;
    let own = Member::of_seed(config.name.clone(), genesis.origin(), &seed)
        .map_err(|error| Failure::Rejected(error.to_string()))?;
    let members = read_members(arguments, config, output)?;
    let wrong = differences(&genesis, &own, &members, &arguments.genesis);
    for message in &wrong {
        output.complain(message);
    }
    if !wrong.is_empty() {
        let (path, dir) = (names::shown(&arguments.genesis), names::shown(&arguments.dir));
        return Err(Failure::Rejected(format!("{path} is not accepted; nothing in {dir} was changed")));
    }
    let is_new = config.read_genesis().ok().is_none_or(|known| known != genesis);
    let moves = DataMoves::plan(config, &genesis, &own)?;
    let url = own_url(&node, &members);
    let setup = arguments.setup.begin(
        NewMember {
            dir: &arguments.dir,
            name: &own.name,
            seed: &seed,
            passphrase,
            url: &url,
            genesis: &genesis,
            federation: FederationId::new(format!("fed:{}", own.name)).map_err(Failure::internal)?,
        },
        output,
    )?;

    if is_new {
        // A backup with another genesis doesn't restore this member. Usually there is no record to remove.
        let _ = std::fs::remove_file(LastBackup::of(config).0);
    }
    let policy = complete(&arguments.dir, config, &genesis, &members, &url)?;
    let put_aside = moves.apply()?;
    if is_new && !config.data.join("format").exists() {
        super::node_files::create_solo_data(&arguments.dir, &genesis)?;
    }
    let agreement =
        Agreement::new(&genesis, &members).map_err(|error| Failure::Rejected(error.to_string()))?;
    let remaining = setup.map(|setup| setup.install(&arguments.dir, &url, None, output)).transpose()?;
    warn_of_gaps(arguments, config, &genesis, output);

    let (dir, name) = (arguments.dir.clone(), own.name.to_string());
    let accepted =
        Accepted { dir, name, policy, put_aside, remaining: remaining.unwrap_or_default(), agreement };
    output.result(&accepted, || describe(&accepted));
    Ok(())
}

/// Returns the command that accepts a genesis, with a member's directory if that is known.
pub(super) fn command(genesis: &Path, dir: Option<&Path>) -> Command {
    let accept = Command::new("jurat council accept").path(genesis, "GENESIS").placeholder("*.member");
    match dir {
        Some(dir) => accept.path_option("--dir", dir, "DIR"),
        None => accept.flag("--dir DIR"),
    }
}

/// The flags with which that command sets a public member up.
pub(super) const FIRST_KEYS: &str = "--key desk.key --spare spare.key";

/// Returns the node's URL. The file in its directory comes first, since a copy may be older than a correction.
fn own_url(node: &NodeDir, members: &[MemberFile]) -> String {
    let own = member_file::read_own(node);
    let file = own.iter().chain(members).find(|file| *file.name() == node.config.name);
    file.map_or_default(|file| file.founder.description().http.to_string())
}

/// Warns a member that was set up for the public of a genesis that doesn't suit that.
fn warn_of_gaps(arguments: &Arguments, config: &Config, genesis: &Genesis, output: Output) {
    let Ok(Some(enrolment)) = Enrolment::read(config) else { return };
    if enrolment.network != genesis.network().to_string() {
        output.complain(
            "warning: your first keys have signed for another genesis: repeat this with --key and --spare",
        );
    }
    if arguments.setup.is_given() && genesis.writers().mode != WriterMode::Known {
        output.complain(
            "warning: strangers can write to this log, and take the name of a later member's federation. Unless you all \
             want that, have the genesis made again with --writers known",
        );
    }
}

fn read_genesis(path: &Path) -> Result<Genesis, Failure> {
    let json = files::read_text(path, MAX_HISTORY_BYTES, "genesis")?;
    serde_json::from_slice(&json).map_err(|error| {
        Failure::Malformed(format!("{} is not a genesis: {error}; ask for it again", names::shown(path)))
    })
}

/// Reads the given member files, and adds this node's own from its directory if it is not among them.
fn read_members(arguments: &Arguments, config: &Config, output: Output) -> Result<Vec<MemberFile>, Failure> {
    // The id covers all keys, and founders whose nodes have run can't renew their files.
    let expiry = if arguments.network.is_some() { Expiry::Ignored } else { Expiry::Enforced };
    let given = member_file::read_all(&arguments.members, expiry, output)?;
    if given.iter().any(|file| *file.name() == config.name) {
        return Ok(given);
    }
    let own = arguments.dir.join(format!("{}.member", config.name));
    member_file::read_all(&[&arguments.members[..], &[own]].concat(), expiry, output)
}

/// Returns a sentence for each difference between the genesis and the members' signed requests.
fn differences(genesis: &Genesis, own: &Member, files: &[MemberFile], path: &Path) -> Vec<String> {
    let path = names::shown(path);
    if let Some(file) = files.iter().find(|file| file.founder.origin() != genesis.origin()) {
        let (origin, file, other) = (genesis.origin(), names::shown(&file.path), file.founder.origin());
        return vec![format!(
            "{path} is for the log {origin}, and {file} for {other}: they are of two foundings"
        )];
    }
    let mut wrong = Vec::new();
    for member in genesis.members() {
        let name = &member.name;
        let file = files.iter().find(|file| file.name() == name);
        wrong.extend(match file {
            _ if member == own => None,
            _ if *name == own.name => Some(format!(
                "{path} has other keys for {name} than your node: send your member file to whoever makes the \
                 genesis, for a new one"
            )),
            None => Some(format!("{path} has the member {name}: give the member file too, as you got it from {name}")),
            Some(file) if file.founder.member().as_ref() != Ok(member) => Some(format!(
                "{path} has other keys for {name} than {}: ask {name} whether this is its latest file, and ask \
                 for a genesis made with that one",
                names::shown(&file.path)
            )),
            Some(_) => None,
        });
    }
    for file in files.iter().filter(|file| genesis.members().iter().all(|member| member.name != *file.name()))
    {
        wrong.push(format!(
            "{path} lacks {}: ask for a genesis with all members, or leave {} out",
            file.name(),
            names::shown(&file.path)
        ));
    }
    wrong
}

/// Writes the missing files of the node: the genesis, the others' addresses, and the policy for verifiers.
/// Returns the path of the policy.
fn complete(
    dir: &Path,
    config: &Config,
    genesis: &Genesis,
    members: &[MemberFile],
    own_url: &str,
) -> Result<PathBuf, Failure> {
    let described = || members.iter().map(|file| file.founder.description());
    let others = described().filter(|member| member.name != config.name);
    let others: BTreeMap<&str, String> =
        others.map(|member| (member.name.as_str(), member.peer.to_string())).collect();
    let url = |member: &Member| described().find(|described| described.name == member.name);
    let urls = genesis.members().iter().filter_map(url);
    let urls =
        urls.map(|member| if member.name == config.name { own_url.into() } else { member.http.to_string() });
    let policy =
        genesis.policy(&urls.collect::<Vec<_>>()).map_err(|error| Failure::Rejected(error.to_string()))?;
    let mut settings = Settings::read(dir)?;
    settings.set_addresses(&others)?;
    files::write_whole(&config.genesis, genesis_json(genesis)?.as_bytes())?;
    settings.write(dir)?;
    let path = layout::POLICY.path(config);
    files::write_whole(&path, policy.to_string().as_bytes())?;
    Ok(path)
}

fn describe(accepted: &Accepted) -> String {
    let Accepted { dir, name, policy, put_aside, remaining, agreement } = accepted;
    let aside = put_aside.as_ref().map_or_else(String::new, |aside| {
        format!("the node began with another genesis; its data is in {} now\n", names::shown(aside))
    });
    let next = if remaining.is_empty() {
        format!(
            "start the node with:{}\nfor a spare admin key and a first writer, repeat this command with {FIRST_KEYS}",
            Command::new("jurat run").path(dir, "DIR").line()
        )
    } else {
        steps::describe(remaining)
    };
    format!(
        "{name} accepts the {}\n{aside}\
         read these words to each of the others on the phone; if theirs differ, don't start the node\n\
         policy for verifiers: {}\n{next}",
        agreement.describe(),
        names::shown(policy)
    )
}
