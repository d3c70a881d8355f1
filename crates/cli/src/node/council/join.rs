//! `jurat council join`

use std::{
    collections::BTreeMap,
    ffi::OsString,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_api::internal::counts;
use jurat_client::{internal::is_url, url::check_peer};
use jurat_crypto::{KeyUse, Seed};
use jurat_member::{CouncilChange, CouncilHistory, Member, MemberName, MembershipChange, Newcomer, Seat};
use jurat_server::internal::predecessor_of;
use serde::Serialize;

use super::{
    change_file, invitation, leave, new,
    node_files::{genesis_json, new_seed, node_toml, require_data, reuse_seed, write_key},
    succession::{PredecessorArguments, Progress, Successor},
    typed_places::Places,
};
use crate::{
    Failure, names,
    registry::operation::client_of,
    shared::{
        context::Context, files, history::read_history, keys::passphrase::PassphraseArguments,
        node_dir::NodeDir, output::Output,
    },
};

/// Prepare a new node, and write its request to join a council
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat council join node-5 --name node-5 --council council/node-1 --peer 10.0.0.5:8101 \\\n    \
    --http 10.0.0.5:8100\n\
    Rerun it on the same directory to write a new request for the current epoch.\n\
    A solo log takes three newcomers at once: docs/growing.md."
)]
pub(crate) struct Arguments {
    #[command(flatten)]
    newcomer: NewcomerArguments,
}

/// A node that wants to join, and the council that it wants to join.
#[derive(Debug, Args)]
pub(super) struct NewcomerArguments {
    /// The directory to create; the request is NAME.change in it
    dir: PathBuf,
    /// The new member's name: never used before, or that of the member it replaces
    #[arg(long)]
    name: String,
    /// The council: a node's URL, a member's directory, council.json or genesis.json
    #[arg(short = 'c', long, value_name = "SOURCE")]
    council: OsString,
    /// The new node's peer address [default: a free local port]
    #[arg(long, value_name = "HOST:PORT")]
    peer: Option<String>,
    /// The new node's HTTP address; give a URL for HTTPS [default: a free local port]
    #[arg(long, value_name = "HOST:PORT|URL")]
    http: Option<String>,
    /// A founder's peer address; repeatable. List all founders if the new node accepts no inbound connections, as
    /// behind NAT
    #[arg(long, value_delimiter = ',', value_name = "NAME=HOST:PORT")]
    peer_address: Vec<String>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The request, as `--json` prints it.
#[derive(Debug, Serialize)]
struct Requested {
    /// The newcomer's directory, for `jurat run`.
    #[serde(serialize_with = "crate::names::serialize")]
    dir: PathBuf,
    /// The request, for `jurat council sign`.
    #[serde(serialize_with = "crate::names::serialize")]
    change: PathBuf,
    /// The newcomer's name.
    name: String,
    /// Only for `jurat council replace`: the name of the member that leaves.
    #[serde(skip_serializing_if = "Option::is_none")]
    replaces: Option<String>,
    /// The epoch that the change ends.
    epoch: u64,
    /// Its address for the other members.
    peer: String,
    /// The URL at which it serves the log.
    http: String,
    /// Only if you replace your own node: the work that is left to you, in words.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    remaining: Vec<String>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    request(&arguments.newcomer, None, output)
}

/// Creates the node's directory if there is none, and its request: to join, or to take a member's place.
pub(super) fn request(
    arguments: &NewcomerArguments,
    replaces: Option<(&str, &PredecessorArguments)>,
    output: Output,
) -> Result<(), Failure> {
    let usage = |error: &dyn std::fmt::Display| Failure::Usage(error.to_string());
    let name = MemberName::new(arguments.name.clone()).map_err(|error| usage(&error))?;
    let history = read_history(&arguments.council)?;
    let path = arguments.dir.join(format!("{name}.change"));
    let again = NodeDir::exists(&arguments.dir);
    let known_seed = again.then(|| own_seed(arguments, &name, &history, output)).transpose()?;
    if let Some((_, given)) = replaces
        && let Some(seed) = &known_seed
        && let Some(seat) = history.seat_with_link(&seed.signing_key(KeyUse::Link).verifying_key())
        && let Some(former) = predecessor_of(&history, seat).filter(|_| seat.left.is_none())
    {
        given.check(former, &history)?;
        let progress = take_over(arguments, given, seed, former, &history, output)?;
        let requested = Requested {
            dir: arguments.dir.clone(),
            change: path,
            name: name.to_string(),
            replaces: Some(former.member.name.to_string()),
            epoch: seat.joined.0.saturating_sub(1),
            peer: seat.peer.as_ref().map(ToString::to_string).unwrap_or_default(),
            http: seat.http.as_ref().map(ToString::to_string).unwrap_or_default(),
            remaining: progress.lines(),
        };
        output.result(&requested, || format!("{name} has been a member since epoch {}", seat.joined));
        return conclude(progress, given, output);
    }

    let leaves = replaces.map(|(name, _)| leave::member(name, &history)).transpose()?;
    let succession = replaces.map(|(_, given)| given).zip(leaves.and_then(|id| history.seat(id)));
    succession.map_or(Ok(()), |(given, former)| given.check(former, &history))?;
    let addresses = addresses(arguments, &history)?;
    // An operator who comes back with --from or --key means the request that is there.
    let continues = again && succession.is_some_and(|(given, _)| given.is_given());
    let earlier = continues.then(|| change_file::read_request(&path).ok()).flatten();
    let earlier = earlier.as_ref().and_then(|change| change.change().joins());
    let peer = arguments.peer.clone().or_else(|| earlier.map(|newcomer| newcomer.peer.to_string()));
    let http = arguments.http.clone().or_else(|| earlier.map(|newcomer| newcomer.http.to_string()));
    if again && (peer.is_none() || http.is_none()) {
        let dir = names::shown(&arguments.dir);
        return Err(Failure::Usage(format!(
            "{dir} is a node already: for a new request, give --peer and --http"
        )));
    }
    let (free_http, free_peer) = new::ports(1, None)?[0];
    let peer = peer.unwrap_or_else(|| free_peer.to_string());
    let http = http.unwrap_or_else(|| free_http.to_string());
    let url = if http.contains("://") { http } else { format!("http://{http}") };
    let Places { peer, http: url, peer_listen, http_listen } = Places::new(&peer, &url, None, None)?;

    let seed = known_seed.map_or_else(new_seed, Ok)?;
    let (network, epoch) = (history.genesis().network(), history.epoch());
    let newcomer = Newcomer::of_seed(name.clone(), peer.clone(), url.clone(), &seed, network, epoch);
    let change = match leaves {
        None => MembershipChange::Add(newcomer),
        Some(leave) => MembershipChange::Replace { leave, join: newcomer },
    };
    let change = CouncilChange::new(epoch, change);
    // Before writing anything, refuse a request that would be invalid whoever signs it.
    invitation::check_request(&change, &history).map_err(|refusal| Failure::False(refusal.to_string()))?;
    if again {
        // The owner may have chosen other listeners, behind a router or a proxy.
        let config = NodeDir::as_last_run(&arguments.dir)?.config;
        let listens = (config.http.listen, config.links().map_err(Failure::unreachable)?.listen);
        let file = names::shown(&arguments.dir.join("node.toml"));
        if listens != (http_listen, peer_listen) {
            output.complain(&format!(
                "the node listens on {} and {}, but this request leads to {http_listen} and {peer_listen}: check {file}",
                listens.0, listens.1
            ));
        }
        if !arguments.peer_address.is_empty() {
            output.complain(&format!("--peer-address counts only for a new directory: write it into {file}"));
        }
    } else {
        let config = node_toml(&name, http_listen, peer_listen, &addresses);
        make(arguments, &name, &seed, &history, &config, leaves.is_some())?;
    }
    files::write_whole(&NodeDir::as_written(&arguments.dir)?.config.council, history.to_json().as_bytes())?;
    change_file::write_request(&path, &history, &change, output)?;
    change_file::warn_of_older_readers(&change, &history, output);
    change_file::warn_of_lost_seat(&change, &history, output);
    let progress =
        succession.map(|(given, former)| take_over(arguments, given, &seed, former, &history, output));
    let progress = progress.transpose()?.unwrap_or_default();
    let requested = Requested {
        dir: arguments.dir.clone(),
        change: path.clone(),
        name: name.to_string(),
        replaces: replaces.map(|(name, _)| name.to_owned()),
        epoch: epoch.0,
        peer: peer.to_string(),
        http: url.to_string(),
        remaining: progress.lines(),
    };
    if invitation::needs_companions(&change, &history) {
        let steps = invitation::next_steps(name.as_str(), &path, &arguments.dir);
        output.result(&requested, || format!("{}\n{steps}", change_file::describe(&change, &history)));
        return Ok(());
    }
    output.result(&requested, || {
        format!(
            "{}\nrequest: {path}\n{} to sign it, each with: jurat council sign {path} DIR\n\
             start the node before the request is submitted: jurat run {}",
            change_file::describe(&change, &history),
            counts::counted(history.council().quorum(), "member has", "members have"),
            names::shown(&arguments.dir),
            path = names::shown(&path)
        )
    });
    match succession {
        Some((given, former)) if given.is_given() || former.member.name == name => {
            conclude(progress, given, output)
        }
        _ => {
            output.say("once it is a member, give it a federation with a spare admin key: docs/registry.md, \"Who votes\"");
            Ok(())
        }
    }
}

fn take_over(
    arguments: &NewcomerArguments,
    given: &PredecessorArguments,
    seed: &Seed,
    former: &Seat,
    history: &CouncilHistory,
    output: Output,
) -> Result<Progress, Failure> {
    let url = match NodeDir::at(Path::new(&arguments.council)) {
        Some(member) => Some(member.url()),
        None => arguments.council.to_str().filter(|source| is_url(source)).map(str::to_owned),
    };
    let node = client_of(&Context::default(), url.as_deref())?;
    let NewcomerArguments { dir, passphrase, .. } = arguments;
    Successor { dir, seed, former, history, node, given, passphrase, output }.take_over()
}

/// Prints the remaining work. Fails only if the user gave the means to move the federation, and it has not moved.
fn conclude(progress: Progress, given: &PredecessorArguments, output: Output) -> Result<(), Failure> {
    progress.print(output);
    let Some(failure) = progress.failure else { return Ok(()) };
    let failure = failure.map(|reason| format!("the federation's keys were not changed: {reason}"));
    if given.is_given() {
        return Err(failure);
    }
    output.complain(&format!("warning: {}", failure.message()));
    Ok(())
}

/// Returns the known addresses of founders that are still members. Members that joined later stated theirs in
/// their requests, which are in the history.
fn addresses<'a>(
    arguments: &NewcomerArguments,
    history: &'a CouncilHistory,
) -> Result<BTreeMap<&'a str, String>, Failure> {
    let mut known: BTreeMap<String, String> = BTreeMap::new();
    if NodeDir::exists(Path::new(&arguments.council)) {
        let member = NodeDir::as_last_run(Path::new(&arguments.council))?.config;
        if let Some(links) = member.peer {
            known.extend(links.addresses);
            known.insert(member.name.to_string(), links.listen.to_string());
        }
    }
    for pair in &arguments.peer_address {
        let Some((name, address)) = pair.split_once('=') else {
            return Err(Failure::Usage(format!("--peer-address takes NAME=HOST:PORT, not {pair:?}")));
        };
        check_peer(address).map_err(|error| Failure::Usage(format!("--peer-address {name}: {error}")))?;
        known.insert(name.into(), address.into());
    }
    let members = history.members_of(history.epoch());
    let founders = members.filter(|seat| seat.peer.is_none()).map(|seat| seat.member.name.as_str());
    Ok(founders.filter_map(|name| Some((name, known.remove(name)?))).collect())
}

/// Returns the seed of a directory with an earlier request, if that is for this name and council.
fn own_seed(
    arguments: &NewcomerArguments,
    name: &MemberName,
    history: &CouncilHistory,
    output: Output,
) -> Result<Seed, Failure> {
    let dir = &arguments.dir;
    let config = NodeDir::as_last_run(dir)?.config;
    let genesis = config.read_genesis().map_err(Failure::unreachable)?;
    if config.name != *name || genesis != *history.genesis() {
        let dir = names::shown(dir);
        return Err(Failure::Usage(format!("{dir} belongs to another node: choose another directory")));
    }
    reuse_seed(&config, &arguments.passphrase, output)
}

fn make(
    arguments: &NewcomerArguments,
    name: &MemberName,
    seed: &Seed,
    history: &CouncilHistory,
    config: &str,
    is_successor: bool,
) -> Result<(), Failure> {
    let (dir, passphrase) = (&arguments.dir, arguments.passphrase.read()?);
    files::make_empty_dir(dir)?;
    write_key(dir, name, seed, passphrase.as_ref().map(|passphrase| passphrase.as_slice()))?;
    files::write_whole(&dir.join("genesis.json"), genesis_json(history.genesis())?.as_bytes())?;
    files::write_whole(&dir.join("node.toml"), config.as_bytes())?;
    if is_successor && history.council().size() == 1 {
        let member =
            Member::of_seed(name.clone(), history.genesis().origin(), seed).map_err(Failure::unreachable)?;
        require_data(dir, history.genesis(), &member)?;
    }
    Ok(())
}
