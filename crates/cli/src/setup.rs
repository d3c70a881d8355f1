//! `jurat use`

mod settings;

use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use clap::Args;
use data_encoding::HEXLOWER;
use jurat_client::{
    internal::is_url,
    registry_json::{FederationShown, Query, Summary},
};
use jurat_crypto::{SignatureType, Vkey};
use jurat_member::CouncilHistory;
use jurat_trust::FederationId;

use crate::{
    Failure,
    attest::Attestor,
    client::Client,
    defaults::{ConfigText, Defaults, config_path},
    files,
    history::{TypedNetwork, anchor, read_history, read_pinned_history},
    names,
    node_dir::NodeDir,
    operation_arguments::federation_id,
    output::Output,
    passphrase::PassphraseArguments,
    public_key::PublicKey,
    registry::ask_node,
    verify::public_key,
};

const TIMEOUT: Duration = Duration::from_secs(10);

/// Remember a council, your key and the signers that you trust; alone, show them
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat use https://log.example --key ana.key --attestor desk.pub\n\
    pins the council's history. Then 'jurat attest FILE' and 'jurat verify FILE' need no flags.\n\n\
    The settings are in ~/.config/jurat/config.toml, or in the file that JURAT_CONFIG names. To stop\n\
    trusting a signer, delete its line there. --proxy is not remembered: set ALL_PROXY for that.")]
pub(super) struct Arguments {
    /// The URLs or directories of the nodes, in the order in which to ask them, members first; or council.json, to stay offline
    #[arg(value_name = "URL|DIR|FILE")]
    sources: Vec<OsString>,
    /// Refuse any network but this one: its id, or its words in quotes. Required to change to another network
    #[arg(long, value_name = "ID", requires = "sources", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    /// Attest with the key in this file, and trust it
    #[arg(short = 'k', long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Also trust this vkey, or the one in a file; repeatable
    #[arg(long, value_name = "VKEY")]
    attestor: Vec<OsString>,
    /// Also trust the attestors of this federation, whom 'jurat verify --online' looks up; repeatable
    #[arg(long, value_name = "ID", value_parser = federation_id)]
    federation: Vec<FederationId>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let (path, _) = config_path()
        .ok_or_else(|| Failure::Usage("there is no home directory: name a file with JURAT_CONFIG".into()))?;
    let Arguments { sources, key, attestor, federation, .. } = arguments;
    if !(sources.is_empty() && key.is_none() && attestor.is_empty() && federation.is_empty()) {
        remember(arguments, &path, output)?;
    }
    settings::print(&path, &Defaults::with_environment(Defaults::read_if_present(&path)?), output)
}

/// Changes all the named settings, or none.
fn remember(arguments: &Arguments, path: &Path, output: Output) -> Result<(), Failure> {
    if path.exists() && !path.is_file() {
        return Err(Failure::Usage(format!(
            "{} is not a file: name one with JURAT_CONFIG",
            names::shown(path)
        )));
    }
    let own = arguments.key.as_deref().map(|key| own_key(key, &arguments.passphrase)).transpose()?;
    let trusted = arguments.attestor.iter().map(|key| public_key("--attestor", key).map(written_out));
    let trusted: Vec<String> = trusted.collect::<Result<_, _>>()?;
    let sources = arguments.sources.iter().map(|source| Source::read(source, arguments.network));
    let sources: Vec<Source> = sources.collect::<Result<_, _>>()?;

    fs::create_dir_all(files::directory_of(path)).map_err(|error| files::unwritable(path, &error))?;
    let _lock = files::lock_directory_of(path);
    let known = Defaults::read_if_present(path)?;
    let mut text = if path.exists() { ConfigText::read(path)? } else { ConfigText::new() };
    if sources.is_empty() && known.council.is_none() && !arguments.federation.is_empty() {
        return Err(Failure::Usage("a federation belongs to one network: name a node's URL too".into()));
    }

    let node = if sources.is_empty() {
        known.node.as_deref()
    } else {
        sources.iter().find_map(|source| source.url.as_deref())
    };
    let mut notes: Vec<String> =
        arguments.federation.iter().map(|id| look_up(id, node)).collect::<Result<_, _>>()?;
    notes.extend(pin(&sources, arguments.network.is_some(), path, &known, &mut text)?);
    if let Some((file, vkey)) = &own {
        if known.attestor_key.as_deref().is_some_and(|former| former != Path::new(file)) {
            notes.push("the keys that you trusted stay trusted: if your former key was stolen, delete its line in the settings".into());
        }
        text.set("attestor_key", Some(file))?;
        text.add("trusted_keys", &vkey.to_string())?;
    }
    trusted.iter().try_for_each(|key| text.add("trusted_keys", key))?;
    arguments.federation.iter().try_for_each(|id| text.add("trusted_federations", &id.to_string()))?;
    text.write(path)?;
    output.complain_of(notes);
    Ok(())
}

/// Describes a federation that the user wants to trust. An unknown id is refused, since anyone could register it.
fn look_up(id: &FederationId, node: Option<&str>) -> Result<String, Failure> {
    let client = node.and_then(|node| Client::new(node, TIMEOUT).ok());
    let Some(member) = client.filter(|client| ask_node::<Summary>(client, &Query::Summary).is_ok()) else {
        return Ok(format!(
            "no member could be asked about {id}: check its spelling, since anyone can register an unused id"
        ));
    };

    let known = ask_node::<FederationShown>(&member, &Query::Federation(id.clone()))
        .map_err(|failure| failure.map(|reason| format!("{reason}; 'jurat federation list' shows the ids")))?
        .answer;
    let seat = if known.on_council {
        "a seat on the council"
    } else {
        "no seat on the council; anyone can choose such a name"
    };
    Ok(format!("{id} calls itself \"{}\", and has {seat}", known.name))
}

/// A place that the user named, with the facts that were learned there.
struct Source {
    history: CouncilHistory,
    url: Option<String>,
    federation: Option<String>,
}

impl Source {
    fn read(typed: &OsString, network: Option<TypedNetwork>) -> Result<Self, Failure> {
        let Some(dir) = NodeDir::at(Path::new(typed)) else {
            let url = typed.to_str().filter(|text| is_url(text)).map(Into::into);
            if url.is_none() && !Path::new(typed).exists() {
                let advice =
                    "name a URL that begins with https:// or http://, a node's directory, or council.json";
                return Err(Failure::Usage(advice.into()));
            }
            return Ok(Self { history: read_pinned_history(typed, network)?, url, federation: None });
        };

        // A follower has no history beside its configuration.
        let url = dir.url();
        let place = if dir.history().is_some() { typed.as_os_str() } else { url.as_ref() };
        let history = read_pinned_history(place, network)?;
        Ok(Self { history, federation: dir.federation(Some(&url)), url: Some(url) })
    }
}

/// Stores the sources' history beside the configuration, and names it there with their nodes. Returns a note for the user.
fn pin(
    sources: &[Source],
    is_network_named: bool,
    path: &Path,
    known: &Defaults,
    text: &mut ConfigText,
) -> Result<Option<String>, Failure> {
    let mut networks = sources.iter().map(|source| source.history.genesis().network());
    let Some(network) = networks.next() else { return Ok(None) };
    if let Some(other) = networks.find(|other| *other != network) {
        return Err(Failure::False(format!(
            "the sources belong to different networks: {network} and {other}"
        )));
    }

    // Each network has its own file, so a user who returns to one still has its longest history.
    let name = format!("council-{:.16}.json", network.to_string());
    let (mut file, mut note) = (files::directory_of(path).join(&name), None);
    let pinned =
        known.council.as_ref().map(|file| (file, read_history(file).map(|ours| ours.genesis().network())));
    match pinned {
        Some((pinned, Ok(ours))) if ours == network => file.clone_from(pinned),
        Some((_, ours)) if !is_network_named => {
            let advice = format!("if you mean to use network {network}, add --network with that id");
            return Err(match ours {
                Ok(ours) => Failure::False(format!("you have pinned another network, {ours}: {advice}")),
                Err(failure) => failure.map(|reason| format!("{reason}; {advice}")),
            });
        }
        // The history of this network was lost.
        Some((pinned, _)) if *pinned == file => {}
        Some(_) => {
            let copy = files::aside_path(path, &files::digest(path)?);
            text.write(&copy)?;
            // Anyone could register a trusted federation's id in the other network.
            for key in ["node", "federation", "team", "trusted_federations"] {
                text.set(key, None)?;
            }
            note = Some(format!(
                "your keys stay, but the nodes and federations of the former network don't; to go back, restore the settings from {}",
                names::shown(&copy)
            ));
        }
        None if !is_network_named && sources.iter().any(|source| source.url.is_some()) => {
            note = Some(
                "the network is pinned on the node's word: compare its id or its words with a member's"
                    .into(),
            );
        }
        None => {}
    }

    for source in sources {
        anchor::extend(&file, &source.history)?;
    }
    if known.council.as_ref() != Some(&file) {
        text.set("council", Some(&name))?;
    }
    let nodes: Vec<&str> = sources.iter().filter_map(|source| source.url.as_deref()).collect();
    if !nodes.is_empty() {
        text.set("node", Some(&nodes.join(",")))?;
    }
    if let Some(federation) = sources.iter().find_map(|source| source.federation.as_deref()) {
        text.set("federation", Some(federation))?;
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
fn written_out(public: PublicKey) -> String {
    match public.name {
        Some(name) => Vkey::new(name, SignatureType::Ed25519, public.key).to_string(),
        None => HEXLOWER.encode(public.key.as_bytes()),
    }
}
