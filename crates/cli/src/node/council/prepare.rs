//! `jurat council prepare`

use std::{net::SocketAddr, path::PathBuf};

use clap::Args;
use jurat_client::{key_file, time::rfc3339_seconds};
use jurat_config::Config;
use jurat_council::{Founder, Genesis, MemberName, RulesVersion};
use jurat_crypto::Seed;
use jurat_engine::unix_millis;
use jurat_log::UnixSeconds;
use jurat_text::{Command, names};
use serde::Serialize;

use super::{
    accept,
    addresses::{Addresses, ChosenListeners},
    correction::Correction,
    member_file,
    node_files::{move_listeners, new_seed, node_toml, reuse_seed, write_key},
    typed_places::{self, Places},
};
use crate::{
    Failure,
    node::init::steps,
    shared::{
        files,
        keys::{new_passphrase, passphrase::PassphraseArguments},
        node_dir::NodeDir,
        output::Output,
    },
};

const DAY: u64 = 24 * 60 * 60;

/// Create your node's directory, key and member file, to found a council
#[derive(Debug, Args)]
#[command(
    override_usage = "jurat council prepare [OPTIONS] --name <NAME> --origin <ORIGIN> --peer <HOST:PORT>\n       \
    --http <URL> <DIR>",
    after_help = "Example: jurat council prepare press --name press --origin log.example/council \\\n    \
    --peer press.example:8101 --http https://log.press.example\n\
    Send press/press.member to the other founders. Keep the key on this machine.\n\
    Rerunning it keeps the key, and corrects the member file and the addresses."
)]
#[command(mut_arg("passphrase_file", |arg| arg.help(new_passphrase::HELP)))]
pub(crate) struct Arguments {
    /// The directory to create; the member file is NAME.member in it
    dir: PathBuf,
    /// Your organisation's name among the members
    #[arg(long)]
    name: String,
    /// The log's origin, on which the founders agree: its public URL without the scheme
    #[arg(long)]
    origin: String,
    /// The address that other members connect to
    #[arg(long, value_name = "HOST:PORT")]
    peer: String,
    /// Your node's public URL
    #[arg(long, value_name = "URL")]
    http: String,
    /// Listen address for peer links [default: the port in --peer]
    #[arg(long, value_name = "ADDRESS")]
    peer_listen: Option<SocketAddr>,
    /// HTTP listen address [default: the port in --http; 127.0.0.1:8100 for a reverse proxy]
    #[arg(long, value_name = "ADDRESS")]
    http_listen: Option<SocketAddr>,
    /// Days until the member file expires
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=365))]
    days: u64,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The founder, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct PreparedFounder {
    /// The node's directory, for `jurat run`.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    dir: PathBuf,
    /// The member file, for the other founders.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    member: PathBuf,
    /// The founder's name.
    name: String,
    /// Origin of the log to be founded.
    origin: String,
    /// Its address for the other members.
    peer: String,
    /// The URL at which it serves the log.
    http: String,
    /// End of the time in which a council can be founded with the file.
    expires: String,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let usage = |error: &dyn std::fmt::Display| Failure::Usage(error.to_string());
    let name = MemberName::new(arguments.name.as_str()).map_err(|error| usage(&error))?;
    let origin = typed_places::origin(&arguments.origin)?;
    let chosen = ChosenListeners::of(&arguments.dir);
    let Places { peer, http, peer_listen, http_listen } = Places::new(
        &arguments.peer,
        &arguments.http,
        arguments.peer_listen.or(chosen.peer),
        arguments.http_listen.or(chosen.http),
    )?;
    let until = unix_millis() / 1000 + arguments.days * DAY;
    let until = UnixSeconds::new(until).map_err(Failure::internal)?;

    let again = NodeDir::exists(&arguments.dir);
    let former = NodeDir::as_written(&arguments.dir).ok();
    let former_addresses = former.as_ref().and_then(Addresses::of);
    let seed = if again { own_seed(arguments, &name, output)? } else { new_seed()? };
    let founder = Founder::of_seed(name.clone(), peer, http, origin.clone(), until, &seed);
    let member = founder.member().map_err(|error| usage(&error))?;
    // Refuse a name that no council can have before anything is written.
    Genesis::founded_with(RulesVersion::LATEST, origin, vec![member]).map_err(|error| usage(&error))?;
    if again {
        move_listeners(&arguments.dir, http_listen, peer_listen)?;
    } else {
        steps::check_service(&arguments.dir)?;
        let passphrase = new_passphrase::or_ask(arguments.passphrase.read()?)?;
        files::make_empty_dir(&arguments.dir)?;
        write_key(&arguments.dir, &name, &seed, passphrase.as_ref().map(|passphrase| passphrase.as_slice()))?;
        let config = node_toml(&name, http_listen, peer_listen, &std::collections::BTreeMap::new());
        files::write_whole(&arguments.dir.join("node.toml"), config.as_bytes())?;
    }
    let path = arguments.dir.join(format!("{name}.member"));
    member_file::write(&path, &founder)?;
    let described = founder.description();
    let prepared = PreparedFounder {
        dir: arguments.dir.clone(),
        member: path,
        name: name.to_string(),
        origin: founder.origin().to_string(),
        peer: described.peer.to_string(),
        http: described.http.to_string(),
        expires: rfc3339_seconds(until.value()),
    };
    // The record of the last run would still show the old listeners.
    let node = NodeDir::as_written(&arguments.dir)?;
    let next = if has_accepted(&node, &prepared.origin) {
        let correction = Correction {
            node: &node,
            founder: &founder,
            member_file: &prepared.member,
            former: former_addresses,
            has_moved_listeners: former.is_none_or(|former| former.config != node.config),
        };
        steps::describe(&correction.apply()?)
    } else {
        next_steps(&prepared, &node.config)
    };
    output.result(&prepared, || format!("{}\n{next}", describe(&prepared, &node.config)));
    Ok(())
}

/// Returns true if the node was set up with `--key` and `--spare` as a member of this log.
fn is_set_up(node: &NodeDir, origin: &str) -> bool {
    node.config.needs_safeguards && has_accepted(node, origin)
}

fn has_accepted(node: &NodeDir, origin: &str) -> bool {
    node.config.read_genesis().is_ok_and(|genesis| genesis.origin().as_str() == origin)
}

/// Returns the seed of a directory that was prepared before.
fn own_seed(arguments: &Arguments, name: &MemberName, output: Output) -> Result<Seed, Failure> {
    let node = NodeDir::as_last_run(&arguments.dir)?;
    let config = &node.config;
    let dir = names::shown(&arguments.dir);
    if config.name != *name || config.follow.is_some() {
        return Err(Failure::Usage(format!("{dir} belongs to another node: choose another directory")));
    }
    if let Some(genesis) = config.read_genesis().ok().filter(|_| config.data.exists())
        && genesis.origin().as_str() != arguments.origin
    {
        return Err(Failure::Usage(format!(
            "{dir} already has the data of the log {}, whose origin can't change: give that one, or use another directory",
            genesis.origin()
        )));
    }
    if config.data.exists() && !is_set_up(&node, &arguments.origin) {
        return Err(Failure::Usage(format!(
            "{dir} already has the data of a council. To correct its address, set announce = \"{}\" under [peer] in \
             {dir}/node.toml, check listen there, and restart the node",
            arguments.peer
        )));
    }
    let passphrase = arguments.passphrase.read_for(&config.key)?;
    reuse_seed(config, passphrase.as_deref().map(Vec::as_slice), output)
}

fn describe(PreparedFounder { name, origin, peer, http, .. }: &PreparedFounder, config: &Config) -> String {
    let peer_listen = config.peer.as_ref().map_or_else(String::new, |peer| peer.listen.to_string());
    format!(
        "{name} is ready for the council of {origin}\n  \
         members reach it at  {peer}; it listens on {peer_listen}\n  \
         readers reach it at  {http}; it listens on {}",
        config.http.listen
    )
}

fn next_steps(PreparedFounder { dir, member, expires, .. }: &PreparedFounder, config: &Config) -> String {
    let mut left = Vec::new();
    if !key_file::is_sealed(&config.key) {
        let encrypt = Command::new("jurat passphrase").path(dir, "DIR");
        left.push(format!("Encrypt the node's key, since you gave no passphrase:{}", encrypt.line()));
    }
    let found = Command::new("jurat council found").path(member, "MEMBER").placeholder("*.member");
    let accept = accept::command("genesis.json".as_ref(), Some(dir)).flag(accept::FIRST_KEYS);
    left.extend([
        format!(
            "Send {} to the other founders before {expires}. Nobody else needs node.key.",
            names::shown(member)
        ),
        format!("One of you makes the genesis, with the others' member files here:{}", found.line()),
        format!("With the genesis and the others' member files here, accept it:{}", accept.line()),
    ]);
    steps::describe(&left)
}
