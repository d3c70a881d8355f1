//! `jurat use`

mod forget;
pub(crate) mod settings;
mod sources;

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    time::Duration,
};

use clap::Args;
use data_encoding::HEXLOWER;
use jurat_client::{
    Servers, is_insecure_url, is_url,
    registry_json::{FederationShown, Query, Summary},
};
use jurat_crypto::{SignatureType, Vkey};
use jurat_text::names;
use jurat_trust::FederationId;
use jurat_verify::Anchor;

use self::sources::{Source, Sources};
use crate::{
    Failure,
    files::{attest::Attestor, verify::public_key},
    shared::{
        asked_nodes::AskedNodes,
        context::Context,
        defaults::{ConfigText, Defaults, List, Pin, config_path, places},
        files,
        history::{TypedNetwork, anchor},
        keys::{passphrase::PassphraseArguments, public_key::PublicKey},
        memory,
        network::allows_insecure_http,
        operation_arguments::federation_id,
        output::Output,
        registry::ask_node,
        signers,
    },
};

const TIMEOUT: Duration = Duration::from_secs(10);

const CHANGED: &str = "this log is now the default for writing, and the former one stays pinned";
const OWN_SIGNERS: &str =
    "each log has its own signers, so name those of this one with --key, --attestor or --federation";
const NODES_WORD: &str =
    "The network is pinned on the node's word: compare its id or its words with a member's.";
const LOSS_ACCEPTED: &str = "forgot the log's earlier checkpoints: repeat the withdrawals and revocations that it has lost, \
    before you attest the lost files again";
const ASKS: &str = "'jurat verify' asks this node, which so learns the public files that you check; --offline sends nothing.";

/// Set or show your defaults: pinned logs, signing key and trusted signers
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat use https://log.example --key ana.key --attestor desk.pub\n\
    pins the council's history. Then 'jurat attest FILE' and 'jurat verify FILE' need no flags.\n\n\
    Example: jurat use https://log.other.example --network ID --attestor lab.pub\n\
    pins a second log, which becomes the default for writing. You can verify receipts from both logs,\n\
    and each has its own signers. 'jurat use log.example/council' makes a pinned log the default again.\n\n\
    The settings are in ~/.config/jurat/config.toml, or in the file that JURAT_CONFIG names.\n\
    --proxy and --insecure-http are remembered for the default log.")]
pub(crate) struct Arguments {
    /// Node URLs or directories, in order of preference, members first; or council.json, to stay offline; or a pinned
    /// log's origin
    #[arg(value_name = "URL|DIR|FILE|LOG")]
    sources: Vec<OsString>,
    /// Require this network id, as hex or quoted words. Required to pin an additional log
    #[arg(long, value_name = "ID", requires = "sources", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    /// Attest with the key in this file, and trust it in the default log
    #[arg(short = 'k', long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Also trust this vkey or public key file in the default log; repeatable
    #[arg(long, value_name = "VKEY")]
    attestor: Vec<OsString>,
    /// Also trust the attestors of this federation, whom 'jurat verify' looks up; repeatable
    #[arg(long, value_name = "ID", value_parser = federation_id)]
    federation: Vec<FederationId>,
    /// Require this policy's outside witnesses in the default log, on top of its history
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Let 'jurat attest' publish the names of files
    #[arg(long, conflicts_with = "no_names")]
    names: bool,
    /// Undo --names
    #[arg(long)]
    no_names: bool,
    /// Stop trusting a key or federation in all logs, or unpin a log; takes a name, id or file; repeatable
    #[arg(long, value_name = "SIGNER|LOG")]
    forget: Vec<OsString>,
    /// Accept that a restore has lost entries of the default log, and forget its larger checkpoints
    #[arg(long)]
    accept_loss: bool,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let (path, _) = config_path()
        .ok_or_else(|| Failure::Usage("there is no home directory: name a file with JURAT_CONFIG".into()))?;
    let Arguments { sources, key, attestor, federation, policy, forget, names, no_names, .. } = arguments;
    let invocation = context.invocation();
    let has_values = sources.len() + attestor.len() + federation.len() + forget.len() > 0
        || key.is_some()
        || policy.is_some()
        || invocation.proxy.is_some();
    let changes = has_values || *names || *no_names || invocation.is_insecure;
    let consequences = if changes { remember(context, arguments, &path, output)? } else { Vec::new() };
    if arguments.accept_loss {
        memory::accept_loss(&Defaults::read_if_present(&path)?.default_pin())?;
        output.complain(LOSS_ACCEPTED);
    }
    settings::print(&path, &Defaults::with_environment(Defaults::read_if_present(&path)?), output)?;
    for consequence in consequences {
        output.say(consequence);
    }
    Ok(())
}

/// Changes all the named settings, or none. Returns what a new pin means for the user.
fn remember(
    context: &Context,
    arguments: &Arguments,
    path: &Path,
    output: Output,
) -> Result<Vec<&'static str>, Failure> {
    if path.exists() && !path.is_file() {
        return Err(Failure::Usage(format!(
            "{} is not a file: name one with JURAT_CONFIG",
            names::shown(path)
        )));
    }
    let own = arguments.key.as_deref().map(|key| own_key(key, &arguments.passphrase)).transpose()?;
    let trusted = arguments.attestor.iter().map(|key| public_key("--attestor", key).map(written_out));
    let trusted: Vec<String> = trusted.collect::<Result<_, _>>()?;
    check_first_pin(context, arguments)?;
    let Sources { sources, mut notes } = Sources::read(context, &arguments.sources, arguments.network, path)?;

    places::create_directory(files::directory_of(path)).map_err(|error| files::unwritable(path, &error))?;
    let _lock = files::lock_directory_of(path)?;
    let mut text = if places::is_absent(path) { ConfigText::new() } else { ConfigText::read(path)? };
    let known = text.parse_to_edit(path)?;
    if sources.is_empty() && known.council.is_none() && !arguments.federation.is_empty() {
        return Err(Failure::Usage("a federation belongs to one network: name a node's URL too".into()));
    }

    notes.extend(pin(&sources, arguments.network.is_some(), &known, &mut text)?);
    for typed in &arguments.forget {
        notes.push(forget::run(typed, path, &mut text)?);
    }
    if let Some(proxy) = &context.invocation().proxy {
        text.set("proxy", proxy)?;
    }
    if context.invocation().is_insecure {
        text.switch("insecure_http", true);
    }
    if arguments.names || arguments.no_names {
        text.switch("names", arguments.names);
    }
    let changed = text.parse(path)?;
    let is_nodes_word = known.council.is_none()
        && arguments.network.is_none()
        && sources.iter().any(|source| source.url.is_some());
    let is_new_node = changed.node.is_some() && known.pins.iter().all(|pin| pin.node != changed.node);
    for id in &arguments.federation {
        notes.push(look_up(context, id, changed.node.as_deref())?);
        text.add(List::Federations, &id.to_string())?;
    }
    if let Some((file, vkey)) = &own {
        if known.attestor_key.as_deref().is_some_and(|former| former != Path::new(file)) {
            notes.push("the keys that you trusted stay trusted: if your former key was stolen, remove it with --forget".into());
        }
        text.set("attestor_key", file)?;
        text.add(List::Keys, &vkey.to_string())?;
    }
    trusted.iter().try_for_each(|key| text.add(List::Keys, key))?;
    if let Some(policy) = &arguments.policy {
        text.set("policy", &keep_policy(policy, &changed)?)?;
    }
    text.write(path)?;
    if !sources.is_empty() {
        AskedNodes::probe(&changed.default_pin());
    }
    output.complain_of(notes);
    Ok([is_nodes_word.then_some(NODES_WORD), is_new_node.then_some(ASKS)].into_iter().flatten().collect())
}

/// Refuses to pin a first network on the word of plain HTTP, which anybody on the way can forge. A further log needs
/// `--network` in any case.
fn check_first_pin(context: &Context, arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { sources, network, .. } = arguments;
    let texts = || sources.iter().map(|source| source.to_str().unwrap_or_default());
    let is_checked = network.is_some() || context.settings().council.is_some() || !texts().all(is_url);
    let is_insecure =
        |text: &str| Servers::parse(text).is_ok_and(|it| it.named().iter().any(|url| is_insecure_url(url)));
    if is_checked || allows_insecure_http(context.invocation()) || !texts().any(is_insecure) {
        return Ok(());
    }
    Err(Failure::Usage(
        "over http://, anybody on the way can choose the network that you pin: use https://, or add --network ID, or else \
         --insecure-http"
            .into(),
    ))
}

/// Copies a policy beside the settings, so that the demand doesn't depend on a file that others may replace. Returns the
/// name of the copy.
fn keep_policy(file: &Path, settings: &Defaults) -> Result<String, Failure> {
    let history = settings.default_pin().history()?;
    let history =
        history.ok_or_else(|| Failure::Usage("--policy adds to a history: name a node's URL too".into()))?;
    let name = format!("witnesses-{:.16}.policy", history.genesis().network().to_string());

    let policy = signers::read_file(file)?;
    Anchor::from(history).require_witnesses(&policy)?;
    let copy = files::directory_of(&settings.file).join(&name);
    places::replace(&copy, &policy.present_policy()?.to_bytes(), places::Readers::Usual)?;
    Ok(name)
}

/// Describes a federation that the user wants to trust. An unknown id is refused, since anyone could register it.
fn look_up(context: &Context, id: &FederationId, node: Option<&str>) -> Result<String, Failure> {
    let client = node.and_then(|node| context.client(node, TIMEOUT).ok());
    let Some(member) = client.filter(|client| ask_node::<Summary>(client, &Query::Summary).is_ok()) else {
        return Ok(format!(
            "no member could be asked about {id}: check its spelling, since anyone can register an unused id"
        ));
    };

    let known = ask_node::<FederationShown>(&member, &Query::Federation(id.clone()))
        .map_err(|failure| failure.remarking(&"'jurat federation list' shows the ids"))?
        .answer;
    let seat = if known.on_council {
        "a seat on the council"
    } else {
        "no seat on the council; anyone can choose such a name"
    };
    Ok(format!("{id} calls itself \"{}\", and has {seat}", known.name))
}

/// Stores the sources' history beside the configuration, and makes their log the default. Returns a note for the user.
fn pin(
    sources: &[Source],
    is_network_named: bool,
    known: &Defaults,
    text: &mut ConfigText,
) -> Result<Option<String>, Failure> {
    let mut networks = sources.iter().map(|source| source.history.genesis().network());
    let Some(network) = networks.next() else { return Ok(None) };
    if let Some(other) = networks.find(|other| *other != network) {
        return Err(Failure::Rejected(format!(
            "the sources belong to different networks: {network} and {other}"
        )));
    }

    // Each network has its own file, so a user who returns to one still has its longest history.
    let name = format!("council-{:.16}.json", network.to_string());
    let own_file = files::directory_of(&known.file).join(&name);
    let network_of = |pin: &Pin| Ok::<_, Failure>(pin.history()?.map(|history| history.genesis().network()));
    let pinned = known.pins.iter().position(|pin| network_of(pin) == Ok(Some(network)));
    if pinned.is_none() && !is_network_named {
        let advice = format!("if you mean to use network {network}, add --network with that id");
        let ours = network_of(&known.pins[0]).map_err(|failure| failure.remarking(&advice))?;
        if let Some(ours) = ours {
            return Err(Failure::Rejected(format!("you have pinned another network, {ours}: {advice}")));
        }
    }

    // The history of this network may have been lost.
    let place = pinned.or_else(|| known.pins.iter().position(|pin| pin.council.as_ref() == Some(&own_file)));
    let anchor = sources[0].history.clone().into();
    let is_top_free =
        known.council.is_none() && (known.policy.is_none() || known.pins[0].is_log_of(&anchor)?);
    let note = match place {
        Some(0) => None,
        Some(_) => {
            text.change_default(place)?;
            Some(CHANGED.into())
        }
        None if !is_top_free => {
            text.change_default(None)?;
            Some(format!("{CHANGED}; {OWN_SIGNERS}"))
        }
        None => None,
    };

    let file = place.and_then(|place| known.pins[place].council.as_ref());
    for source in sources {
        anchor::extend(file.unwrap_or(&own_file), &source.history)?;
    }
    if file.is_none() {
        text.set("council", &name)?;
    }
    let nodes: Vec<&str> = sources.iter().filter_map(|source| source.url.as_deref()).collect();
    if !nodes.is_empty() {
        text.set("node", &nodes.join(","))?;
    }
    if let Some(federation) = sources.iter().find_map(|source| source.federation.as_deref()) {
        text.set("federation", federation)?;
    }
    Ok(note)
}

/// Returns the absolute path of a key that can attest, and its public half.
fn own_key(file: &Path, passphrase: &PassphraseArguments) -> Result<(String, Vkey), Failure> {
    // The typed text is not repeated, since it could be a secret key.
    let absolute = std::path::absolute(file).ok().filter(|path| path.is_file());
    let absolute = absolute.and_then(|path| path.into_os_string().into_string().ok()).ok_or_else(|| {
        Failure::Usage("--key takes an existing file with a path in UTF-8; 'jurat keygen' makes one".into())
    })?;
    Ok((absolute, Attestor::open(file, passphrase)?.vkey()))
}

/// Returns a key as text, so that the trust in it doesn't depend on a file that others may replace.
pub(super) fn written_out(public: PublicKey) -> String {
    match public.name {
        Some(name) => Vkey::new(name, SignatureType::Ed25519, public.key).to_string(),
        None => HEXLOWER.encode(public.key.as_bytes()),
    }
}
