//! `jurat council join`

use std::{
    collections::BTreeMap,
    ffi::OsString,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_api::counts;
use jurat_client::{is_url, key_file, url::check_peer};
use jurat_config::{Enrolment, Succession, predecessor_of};
use jurat_council::{CouncilChange, CouncilHistory, Member, MemberName, MembershipChange, Newcomer, Seat};
use jurat_crypto::{KeyUse, Seed};
use jurat_text::{Command, names};
use jurat_trust::FederationId;
use serde::Serialize;
use zeroize::Zeroizing;

use super::{
    addresses::{Addresses, ChosenListeners},
    change_text,
    correction::misnamed_writer,
    federation_name, invitation, leave, new,
    node_files::{
        encrypt_key, genesis_json, move_listeners, new_seed, node_toml, require_data, reuse_seed, write_key,
    },
    setup::{self, NewMember, SetupArguments},
    sign,
    succession::{PredecessorArguments, SuccessionEnd, Successor},
    typed_places::Places,
};
use crate::{
    Failure,
    node::init::steps,
    registry::operation::client_of,
    shared::change_file,
    shared::{
        client::Client,
        context::Context,
        files,
        history::read_history,
        keys::{new_passphrase, passphrase::PassphraseArguments},
        node_dir::NodeDir,
        operation_arguments::federation_id,
        output::Output,
    },
};

/// Prepare a new node, and write its request to join a council
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat council join node-5 --name node-5 --council council/node-1 --peer 10.0.0.5:8101 \\\n    \
    --http https://log.example --key desk.key --spare spare.key\n\
    Rerun it on the same directory to write a new request for the current epoch.\n\
    A solo log takes three newcomers at once: docs/growing.md."
)]
#[command(mut_arg("passphrase_file", |arg| arg.help(new_passphrase::HELP)))]
pub(crate) struct Arguments {
    #[command(flatten)]
    newcomer: NewcomerArguments,
    #[command(flatten)]
    joining: JoinArguments,
}

/// The arguments that `join` has beside those of `replace`.
#[derive(Debug, Default, Args)]
pub(super) struct JoinArguments {
    /// Listen address for peer links [default: the port in --peer]
    #[arg(long, value_name = "ADDRESS")]
    peer_listen: Option<SocketAddr>,
    /// HTTP listen address [default: the port in --http; 127.0.0.1:8100 for a reverse proxy]
    #[arg(long, value_name = "ADDRESS")]
    http_listen: Option<SocketAddr>,
    #[command(flatten)]
    setup: SetupArguments,
    /// The federation to register for these keys [default: fed:NAME]
    #[arg(long, value_name = "ID", requires = "key", value_parser = federation_id)]
    federation: Option<FederationId>,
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
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct JoinRequest {
    /// The newcomer's directory, for `jurat run`.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    dir: PathBuf,
    /// The request, for `jurat council sign`.
    #[serde(serialize_with = "jurat_text::names::serialize")]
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
    /// Only with `--key`, or if you replace your own node: the work that is left to you, in words.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    remaining: Vec<String>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    request(&arguments.newcomer, &arguments.joining, None, output)
}

/// Creates the node's directory if there is none, and its request: to join, or to take a member's place.
pub(super) fn request(
    arguments: &NewcomerArguments,
    joining: &JoinArguments,
    replaces: Option<(&str, &PredecessorArguments)>,
    output: Output,
) -> Result<(), Failure> {
    let usage = |error: &dyn std::fmt::Display| Failure::Usage(error.to_string());
    let name = MemberName::new(arguments.name.clone()).map_err(|error| usage(&error))?;
    let history = read_history(&arguments.council)?;
    let path = arguments.dir.join(format!("{name}.change"));
    let again = NodeDir::exists(&arguments.dir);
    let existing = again.then(|| own_node(arguments, &name, &history)).transpose()?;
    if !again {
        steps::check_service(&arguments.dir)?;
    }
    let was_encrypted = replaces.is_some_and(|(_, given)| given.is_encrypted());
    let passphrase = passphrase_for(arguments, existing.as_ref(), was_encrypted)?;
    let passphrase = passphrase.as_deref().map(Vec::as_slice);
    let known_seed =
        existing.as_ref().map(|node| reuse_seed(&node.config, passphrase, output)).transpose()?;
    if let Some((_, given)) = replaces
        && let Some(seed) = &known_seed
        && let Some(seat) = history.seat_with_link(&seed.signing_key(KeyUse::Link).verifying_key())
        && let Some(former) = predecessor_of(&history, seat).filter(|_| seat.left.is_none())
    {
        given.check(former, &history)?;
        let progress = take_over(arguments, given, seed, former, &history, output)?;
        let requested = JoinRequest {
            dir: arguments.dir.clone(),
            change: path,
            name: name.to_string(),
            replaces: Some(former.member.name.to_string()),
            epoch: seat.joined.0.saturating_sub(1),
            peer: seat.peer.as_ref().map_or_default(ToString::to_string),
            http: seat.http.as_ref().map_or_default(ToString::to_string),
            remaining: progress.lines(),
        };
        output.result(&requested, || format!("{name} has been a member since epoch {}", seat.joined));
        return conclude(progress, given, output);
    }

    known_seed
        .as_ref()
        .filter(|_| replaces.is_none())
        .map_or(Ok(()), |seed| check_unseated(seed, &arguments.dir, &history))?;
    let leaves = replaces.map(|(name, _)| leave::member(name, &history)).transpose()?;
    let succession = replaces.map(|(_, given)| given).zip(leaves.and_then(|id| history.seat(id)));
    succession.map_or(Ok(()), |(given, former)| given.check(former, &history))?;
    let addresses = addresses(arguments, &history)?;
    // An operator who comes back with --from or --key means the request that is there.
    let continues = again && succession.is_some_and(|(given, _)| given.is_given());
    let places = places(arguments, joining, continues.then_some(&*path))?;

    let seed = known_seed.map_or_else(new_seed, Ok)?;
    let (network, epoch) = (history.genesis().network(), history.epoch());
    let newcomer =
        Newcomer::of_seed(name.clone(), places.peer.clone(), places.http.clone(), &seed, network, epoch);
    let change = match leaves {
        None => MembershipChange::Add(newcomer),
        Some(leave) => MembershipChange::Replace { leave, join: newcomer },
    };
    let change = CouncilChange::new(epoch, change);
    // Before writing anything, refuse a request that would be invalid whoever signs it.
    invitation::check_request(&change, &history).map_err(|refusal| Failure::Rejected(refusal.to_string()))?;
    let (dir, url) = (&*arguments.dir, places.http.as_str());
    let setup = if joining.setup.is_given() {
        let federation = choose_federation(arguments, joining, existing.as_ref())?;
        let genesis = history.genesis();
        joining.setup.begin(
            NewMember { dir, name: &name, seed: &seed, passphrase, url, genesis, federation },
            output,
        )?
    } else {
        None
    };

    if let Some(node) = &existing {
        update(arguments, joining, node, &places, output)?;
    } else {
        let config = node_toml(&name, places.http_listen, places.peer_listen, &addresses);
        make(dir, &name, (&seed, passphrase), &history, &config, leaves.is_some())?;
    }
    files::write_whole(&NodeDir::as_written(dir)?.config.council, history.to_json().as_bytes())?;
    change_file::write_request(&path, &history, &change, output)?;
    invitation::warn_of_witnesses(&change, &history, output);
    change_text::warn_of_lost_seat(&change, &history, output);
    let progress =
        succession.map(|(given, former)| take_over(arguments, given, &seed, former, &history, output));
    let progress = progress.transpose()?.unwrap_or_default();
    let seating = || Some(seating(&path, &change, &history));
    let left = setup.map(|setup| setup.install(dir, url, seating(), output)).transpose()?;
    let requested = JoinRequest {
        dir: dir.into(),
        change: path.clone(),
        name: name.to_string(),
        replaces: replaces.map(|(name, _)| name.to_owned()),
        epoch: epoch.0,
        peer: places.peer.to_string(),
        http: url.into(),
        remaining: left.clone().unwrap_or_else(|| progress.lines()),
    };
    output.result(&requested, || {
        let next =
            left.as_deref().map_or_else(|| next_steps(arguments, &path, &change, &history), steps::describe);
        format!("{}\n{next}", change_text::describe(&change, &history))
    });

    match succession {
        Some((given, former)) if given.is_given() || former.member.name == name => {
            return conclude(progress, given, output);
        }
        _ if left.is_some() || invitation::needs_companions(&change, &history) => {}
        _ => output.say(&format!(
            "once it is a member, give it a federation with a spare admin key; this says how:{}",
            Command::new("jurat doctor").path(dir, "DIR").line()
        )),
    }
    Ok(())
}

/// Returns the passphrase of the node's key. If its predecessor's `was_encrypted`, only a person can choose none.
fn passphrase_for(
    arguments: &NewcomerArguments,
    existing: Option<&NodeDir>,
    was_encrypted: bool,
) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
    // An operator may name the predecessor only when repeating the command.
    let config = existing.map(|node| &node.config);
    if let Some(config) = config {
        let marks = Succession::of(config);
        let has_inherited = marks.has_begun() && !marks.pending.exists();
        if !was_encrypted || has_inherited || key_file::is_sealed(&config.key) {
            return arguments.passphrase.read_for(&config.key);
        }
    }

    let passphrase = new_passphrase::or_ask(arguments.passphrase.read()?)?;
    if was_encrypted && passphrase.is_none() && !new_passphrase::is_asked_for() {
        return Err(Failure::Usage(
            "the old node's key is encrypted, so the new one needs a passphrase too: set JURAT_PASSPHRASE, or give \
             --passphrase-file"
                .into(),
        ));
    }
    if let Some((config, passphrase)) = config.zip(passphrase.as_ref()) {
        encrypt_key(config, passphrase)?;
    }
    Ok(passphrase)
}

/// Refuses a request of a node that has its seat.
fn check_unseated(seed: &Seed, dir: &Path, history: &CouncilHistory) -> Result<(), Failure> {
    match history.seat_with_link(&seed.signing_key(KeyUse::Link).verifying_key()) {
        Some(seat) if seat.left.is_none() => Err(Failure::Rejected(format!(
            "{} is a member already; if an address is wrong, this says how to correct it:{}",
            seat.member.name,
            Command::new("jurat doctor").path(dir, "DIR").line()
        ))),
        _ => Ok(()),
    }
}

/// Returns the new node's addresses: the typed ones, those of the request that it `continues`, or free local ports.
fn places(
    arguments: &NewcomerArguments,
    joining: &JoinArguments,
    continues: Option<&Path>,
) -> Result<Places, Failure> {
    let earlier = continues.and_then(|path| change_file::read_request(path).ok());
    let earlier = earlier.as_ref().and_then(|change| change.change().joins());
    let peer = arguments.peer.clone().or_else(|| earlier.map(|newcomer| newcomer.peer.to_string()));
    let http = arguments.http.clone().or_else(|| earlier.map(|newcomer| newcomer.http.to_string()));
    if NodeDir::exists(&arguments.dir) && (peer.is_none() || http.is_none()) {
        let dir = names::shown(&arguments.dir);
        return Err(Failure::Usage(format!(
            "{dir} is a node already: for a new request, give --peer and --http"
        )));
    }
    let (free_http, free_peer) = new::ports(1, None)?[0];
    let peer = peer.unwrap_or_else(|| free_peer.to_string());
    let http = http.unwrap_or_else(|| free_http.to_string());
    let url = if http.contains("://") { http } else { format!("http://{http}") };
    let chosen = ChosenListeners::of(&arguments.dir);
    Places::new(&peer, &url, joining.peer_listen.or(chosen.peer), joining.http_listen.or(chosen.http))
}

/// Brings an existing node in line with its new request, or says where it differs.
fn update(
    arguments: &NewcomerArguments,
    joining: &JoinArguments,
    node: &NodeDir,
    places: &Places,
    output: Output,
) -> Result<(), Failure> {
    let Places { http_listen, peer_listen, .. } = *places;
    let listens = (node.config.http.listen, node.config.links().map_err(Failure::local)?.listen);
    let file = names::shown(&node.path.join("node.toml"));
    if listens == (http_listen, peer_listen) {
        // The node listens where the request leads.
    } else if joining.setup.is_given() || joining.http_listen.is_some() || joining.peer_listen.is_some() {
        move_listeners(&node.path, http_listen, peer_listen)?;
        output.complain(&format!("the node listens on {http_listen} and {peer_listen} from its next start"));
    } else {
        // The owner may have chosen other listeners, behind a router or a proxy.
        output.complain(&format!(
            "the node listens on {} and {}, but this request leads to {http_listen} and {peer_listen}: check {file}",
            listens.0, listens.1
        ));
    }
    if !arguments.peer_address.is_empty() {
        output.complain(&format!("--peer-address counts only for a new directory: write it into {file}"));
    }
    let former = Addresses::of(node).and_then(|former| former.url).unwrap_or_default();
    if let Some((Enrolment { writer, .. }, name)) = misnamed_writer(node, &former, places.http.as_str()) {
        output.complain(&format!(
            "warning: verdicts will call your writer {name}, as {} has it. For the new host's name, repeat this with a \
             new file in --key",
            writer.file
        ));
    }
    if Enrolment::path(&node.config).exists() {
        setup::write_proxy(&NodeDir::as_written(&node.path)?, places.http.as_str())?;
    }
    Ok(())
}

/// Returns the federation that the newcomer will register, unless the council's node knows it already.
fn choose_federation(
    arguments: &NewcomerArguments,
    joining: &JoinArguments,
    existing: Option<&NodeDir>,
) -> Result<FederationId, Failure> {
    let earlier = || Some(Enrolment::read(&existing?.config).ok()??.federation);
    let id = match joining.federation.clone().or_else(earlier) {
        Some(id) => id,
        None => FederationId::new(format!("fed:{}", arguments.name)).map_err(Failure::internal)?,
    };
    let node = council_node(arguments)?;
    if federation_name::is_taken(node.as_ref(), &id) {
        return Err(Failure::Rejected(format!(
            "{id} is registered already: add --federation {}. If it is yours, join without --key and --spare, and make \
             the node one of its admins: docs/registry.md, \"Who votes\"",
            federation_name::free(node.as_ref(), &arguments.name)
        )));
    }
    Ok(id)
}

/// Returns the step by which a newcomer gets its seat.
fn seating(request: &Path, change: &CouncilChange, history: &CouncilHistory) -> String {
    let sign = sign::command(request.file_name().unwrap_or_default().as_ref());
    let request = names::shown(request);
    if invitation::needs_companions(change, history) {
        return format!(
            "Send {request} to the log's operator, who signs it with two others. Once you are a member, compare your \
             history with theirs: docs/growing.md, \"Afterwards\"."
        );
    }
    format!(
        "Send {request} to the members. {} to sign it in turn, each with its own directory, and the last runs the command that this prints:{}",
        counts::counted(history.council().quorum(), "member has", "members have"),
        sign.line()
    )
}

/// Tells a newcomer without `--key` and `--spare` how to go on.
fn next_steps(
    arguments: &NewcomerArguments,
    request: &Path,
    change: &CouncilChange,
    history: &CouncilHistory,
) -> String {
    if invitation::needs_companions(change, history) {
        let federation =
            federation_name::free(council_node(arguments).ok().flatten().as_ref(), &arguments.name);
        return invitation::next_steps(&arguments.name, &federation, request, &arguments.dir);
    }
    format!(
        "request: {}\n{} to sign it, each with:{}\nstart the node before the request is submitted:{}",
        names::shown(request),
        counts::counted(history.council().quorum(), "member has", "members have"),
        sign::command(request).line(),
        Command::new("jurat run").path(&arguments.dir, "DIR").line(),
    )
}

/// Returns a client of the node in `--council`, unless that names a file.
fn council_node(arguments: &NewcomerArguments) -> Result<Option<Client>, Failure> {
    let url = match NodeDir::at(Path::new(&arguments.council)) {
        Some(member) => Some(member.url()),
        None => arguments.council.to_str().filter(|source| is_url(source)).map(str::to_owned),
    };
    client_of(&Context::default(), url.as_deref())
}

fn take_over(
    arguments: &NewcomerArguments,
    given: &PredecessorArguments,
    seed: &Seed,
    former: &Seat,
    history: &CouncilHistory,
    output: Output,
) -> Result<SuccessionEnd, Failure> {
    let node = council_node(arguments)?;
    let NewcomerArguments { dir, passphrase, .. } = arguments;
    Successor { dir, seed, former, history, node, given, passphrase, output }.take_over()
}

/// Prints the remaining work. Fails only if the user gave the means to move the federation, and it has not moved.
fn conclude(progress: SuccessionEnd, given: &PredecessorArguments, output: Output) -> Result<(), Failure> {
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

/// Opens a directory with an earlier request, if that is for this name and council.
fn own_node(
    arguments: &NewcomerArguments,
    name: &MemberName,
    history: &CouncilHistory,
) -> Result<NodeDir, Failure> {
    let node = NodeDir::as_last_run(&arguments.dir)?;
    let genesis = node.config.read_genesis().map_err(Failure::local)?;
    if node.config.name != *name || genesis != *history.genesis() {
        let dir = names::shown(&arguments.dir);
        return Err(Failure::Usage(format!("{dir} belongs to another node: choose another directory")));
    }
    Ok(node)
}

fn make(
    dir: &Path,
    name: &MemberName,
    (seed, passphrase): (&Seed, Option<&[u8]>),
    history: &CouncilHistory,
    config: &str,
    is_successor: bool,
) -> Result<(), Failure> {
    files::make_empty_dir(dir)?;
    write_key(dir, name, seed, passphrase)?;
    files::write_whole(&dir.join("genesis.json"), genesis_json(history.genesis())?.as_bytes())?;
    files::write_whole(&dir.join("node.toml"), config.as_bytes())?;
    if is_successor && history.council().size() == 1 {
        let member =
            Member::of_seed(name.clone(), history.genesis().origin(), seed).map_err(Failure::internal)?;
        require_data(dir, history.genesis(), &member)?;
    }
    Ok(())
}
