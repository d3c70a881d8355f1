//! `jurat peer`

pub(crate) mod pull;

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use clap::{Args, Subcommand, ValueEnum};
use jurat_api::counts;
use jurat_client::{check_private_url, time::rfc3339, without_passwords};
use jurat_crypto::Vkey;
use jurat_engine::unix_millis;
use jurat_gossip::{
    Address, Transport,
    peers::{BootstrapManifest, Bucket, Peer, PeerKey, Reach, Role, Source},
};
use jurat_log::{MAX_NOTE_BYTES, Origin, UnixMillis};
use jurat_server::{LogPeers as Peers, PeersError};
use jurat_store::{MAX_SOURCES, MirrorDir, MirroredLog};
use jurat_verify::rules::{is_note, restore_signed};
use serde::Serialize;
use serde_json::Value;

use crate::{
    Failure,
    logs::mirror::{mirror_dir, root},
    shared::{client::Client, files, history::TypedNetwork, node_dir::NodeDir, output::Output},
};

/// Manage the servers that a mirrored or followed log is read from
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Add(AddArguments),
    Remove(RemoveArguments),
    List(ListArguments),
    Import(ImportArguments),
    Pull(pull::Arguments),
}

/// Arguments that select a log.
#[derive(Debug, Args)]
struct MirrorArguments {
    /// The node's or mirror's directory
    dir: PathBuf,
    /// The log's origin, if several are mirrored and the node follows none
    #[arg(long, value_name = "ORIGIN")]
    log: Option<String>,
}

/// Add a peer; needs no restart
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat peer add reader http://lab.example:8100\n\
    A peer that served a fork stays disabled until you add it again.")]
pub(crate) struct AddArguments {
    #[command(flatten)]
    log: MirrorArguments,
    /// The peer's URL, with USER:PASSWORD@ if needed
    #[arg(value_name = "URL")]
    address: String,
    /// The peer's purpose: sync to read the log, push to forward submissions. Without a push peer, submissions go to
    /// the sync peers
    #[arg(long, value_enum, default_value_t = Use::Sync)]
    bucket: Use,
    /// The peer's role in the network
    #[arg(long, value_enum, default_value_t = Part::Participant)]
    role: Part,
    /// Require the address to use this transport
    #[arg(long, value_enum)]
    transport: Option<Way>,
}

/// Remove a peer
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat peer remove reader http://lab.example:8100")]
pub(crate) struct RemoveArguments {
    #[command(flatten)]
    log: MirrorArguments,
    /// The peer's URL
    #[arg(value_name = "URL")]
    address: String,
    /// The bucket to remove the peer from
    #[arg(long, value_enum, default_value_t = Use::Sync)]
    bucket: Use,
}

/// List peers with their health and next retry
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat peer list reader")]
pub(crate) struct ListArguments {
    #[command(flatten)]
    log: MirrorArguments,
}

/// Add the peers of a signed bootstrap manifest
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat peer import reader peers.manifest --signer seeds.example+1b..+A7.. --network ID\n\
    Peers on a private transport are used at once; others only with --clearnet."
)]
pub(crate) struct ImportArguments {
    #[command(flatten)]
    log: MirrorArguments,
    /// The manifest, a signed note
    #[arg(value_name = "FILE")]
    manifest: PathBuf,
    /// The vkey of a trusted signer; repeatable
    #[arg(long, value_name = "VKEY", required = true)]
    signer: Vec<Vkey>,
    /// The manifest's network id, as hex or quoted words
    #[arg(long, value_name = "ID", value_parser = TypedNetwork::new)]
    network: TypedNetwork,
    /// Use peers on the open internet, too
    #[arg(long)]
    clearnet: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Use {
    Sync,
    Push,
    Bootstrap,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Part {
    Participant,
    Relay,
    Seed,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Way {
    Clearnet,
    Onion,
    Rns,
    Loopback,
}

/// A peer, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct PeerJson {
    /// The log's origin.
    log: String,
    /// Its use: `sync`, `push` or `bootstrap`.
    bucket: Bucket,
    /// Its address.
    address: String,
    /// One of `loopback`, `onion`, `rns` or `clearnet`.
    transport: String,
    /// The origin of the entry: `operator`, `bundle` for a manifest, `bootstrap_promoted` for a manifest's peer
    /// from which the log is read, `runtime`.
    source: Source,
    /// `participant`, `relay` or `seed`.
    role: Role,
    /// True if it is used; false once it has shown a fork.
    enabled: bool,
    /// True if it has failed fewer than three times in a row.
    healthy: bool,
    /// The number of consecutive failures.
    failures: u32,
    /// The last time at which it answered.
    last_seen: Option<String>,
    /// The last time at which it was in step.
    last_sync_ok: Option<String>,
    /// The last time at which it accepted a submission.
    last_push_ok: Option<String>,
    /// The last error since the last success; or null.
    last_error: Option<String>,
    /// The earliest time of the next request; null after a success.
    next_try: Option<String>,
    /// The number of entries that another source has and this one lacks; null unless the node is running and both
    /// sizes are known.
    lag: Option<u64>,
}

/// The result of an import, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct ImportedPeers {
    /// The number of peers that were not known before.
    new: usize,
    /// The manifest's peers from which the log is read now.
    used: Vec<String>,
    /// Its other peers: on the open internet without `--clearnet`, not over HTTP, or beyond 32 sources.
    unused: Vec<String>,
}

pub(crate) fn run(command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Add(arguments) => add(arguments, output),
        Command::Remove(arguments) => remove(arguments, output),
        Command::List(arguments) => list(&arguments.log, output),
        Command::Import(arguments) => import(arguments, output),
        Command::Pull(arguments) => pull::run(arguments, output),
    }
}

/// Returns the log that the arguments select.
fn chosen(arguments: &MirrorArguments) -> Result<(MirrorDir, MirroredLog), Failure> {
    let dir = mirror_dir(&root(&arguments.dir)?);
    let mut logs = dir.logs().map_err(Failure::local)?.into_iter().flatten().collect::<Vec<_>>();
    let mut named = arguments.log.clone();
    if named.is_none() && NodeDir::exists(&arguments.dir) {
        named = NodeDir::in_force(&arguments.dir)?.config.follow;
    }
    if let Some(named) = &named {
        let origin = Origin::new(named.as_str()).map_err(|error| Failure::Usage(error.to_string()))?;
        logs.retain(|log| *log.origin() == origin);
    }
    match (logs.len(), named) {
        (1, _) => Ok((dir, logs.swap_remove(0))),
        (0, Some(named)) => Err(Failure::Rejected(format!("{named} is not mirrored"))),
        (0, None) => Err(Failure::Rejected("no log is mirrored: begin with 'jurat mirror add'".into())),
        (count, _) => Err(Failure::Usage(format!("{count} logs are mirrored: say which one with --log"))),
    }
}

fn parsed(text: &str) -> Result<Address, Failure> {
    let text = without_passwords(text);
    text.parse().map_err(|error| Failure::Usage(format!("{text:?}: {error}")))
}

/// Returns true if a log can be read at such an address.
fn is_readable(address: &Address) -> bool {
    !address.as_str().starts_with("tcp:")
}

fn failed(error: PeersError) -> Failure {
    match error {
        PeersError::Full(_) => Failure::Rejected(error.to_string()),
        error => Failure::local(error),
    }
}

fn add(arguments: &AddArguments, output: Output) -> Result<(), Failure> {
    let (dir, log) = chosen(&arguments.log)?;
    let public = without_passwords(&arguments.address);
    let has_password = public != arguments.address;
    if has_password && arguments.bucket != Use::Sync {
        let advice =
            "only a source has a password: add it without --bucket first, then again without the password";
        return Err(Failure::Usage(advice.into()));
    }
    let address = match arguments.transport {
        Some(way) => Address::over(way.into(), &public)
            .map_err(|error| Failure::Usage(format!("{public:?}: {error}")))?,
        None => parsed(&arguments.address)?,
    };
    if !is_readable(&address) {
        return Err(Failure::Usage(format!("{address}: logs are read over http:// or https://")));
    }
    jurat_client::url::check_onion(address.as_str()).map_err(Failure::Usage)?;
    check_private_url(address.as_str()).map_err(Failure::Usage)?;
    let key = PeerKey { bucket: arguments.bucket.into(), address };
    let with = match key.bucket {
        Bucket::Sync if has_password => {
            jurat_server::Source::new(&arguments.address)
                .map_err(|error| Failure::Usage(error.to_string()))?;
            Some(replace_source(&log, &key.address, Some(&arguments.address))?)
        }
        Bucket::Sync => Some(with_sources(&log, std::slice::from_ref(&key.address))?),
        _ => None,
    };
    let peers = Peers { dir: &dir, log: &log };
    let now = UnixMillis(unix_millis());
    peers
        .change(|peers| {
            peers.add(key.clone(), Source::Operator, arguments.role.into(), now)?;
            peers.enable(&key, true, now);
            Ok(())
        })
        .map_err(failed)?;
    if let Some(with) = &with {
        dir.put_sources(with).map_err(Failure::local)?;
    }
    list(&arguments.log, output)
}

/// Adds these sources to a log.
fn with_sources(log: &MirroredLog, more: &[Address]) -> Result<MirroredLog, Failure> {
    let mut sources = log.sources().to_vec();
    for address in more {
        if !sources.iter().any(|source| Peers::address_of(source).as_ref() == Some(address)) {
            sources.push(address.to_string());
        }
    }
    log.clone().read_from(sources).map_err(|error| Failure::Usage(error.to_string()))
}

/// Removes the source at an address, whatever its password, and adds another one.
fn replace_source(
    log: &MirroredLog,
    address: &Address,
    new: Option<&String>,
) -> Result<MirroredLog, Failure> {
    let others = log.sources().iter().filter(|source| Peers::address_of(source).as_ref() != Some(address));
    log.clone()
        .read_from(others.chain(new).cloned().collect())
        .map_err(|error| Failure::Usage(error.to_string()))
}

fn remove(arguments: &RemoveArguments, output: Output) -> Result<(), Failure> {
    let (dir, log) = chosen(&arguments.log)?;
    // A source can be named as it was given, although a new peer needs the one spelling of its address.
    let address = Peers::address_of(&arguments.address).map_or_else(|| parsed(&arguments.address), Ok)?;
    let key = PeerKey { bucket: arguments.bucket.into(), address };
    // Before the first sync, a source has no record among the peers.
    let mut was_source = false;
    if key.bucket == Bucket::Sync {
        let without = replace_source(&log, &key.address, None)?;
        was_source = without.sources().len() < log.sources().len();
        dir.put_sources(&without).map_err(Failure::local)?;
    }
    let peers = Peers { dir: &dir, log: &log };
    let had_record = peers.change(|peers| Ok(peers.remove(&key))).map_err(failed)?.is_some();
    let role = format!("a {} peer of {}", name(key.bucket), log.origin());
    if !had_record && !was_source {
        return Err(Failure::Rejected(format!("{} is not {role}", key.address)));
    }
    output.say(&format!("{} is no longer {role}", key.address));
    Ok(())
}

fn list(arguments: &MirrorArguments, output: Output) -> Result<(), Failure> {
    let (dir, log) = chosen(arguments)?;
    let peers = Peers { dir: &dir, log: &log }.read().map_err(failed)?;
    let sizes = sizes(&arguments.dir, &log);
    let largest = sizes.iter().map(|(_, size)| *size).max();
    for (key, peer) in peers.iter() {
        let size = sizes.iter().find(|(address, _)| *address == key.address).map(|(_, size)| *size);
        let lag = largest.zip(size).map(|(largest, size)| largest - size);
        let shown = PeerJson::new(log.origin(), key, peer, lag.filter(|_| key.bucket == Bucket::Sync));
        output.result(&shown, || shown.describe());
    }
    Ok(())
}

const PATIENCE: Duration = Duration::from_secs(2);

/// Returns the sizes of the log at its sources, as reported by the node if it is running.
fn sizes(dir: &Path, log: &MirroredLog) -> Vec<(Address, u64)> {
    let told = || {
        let client = Client::new(&NodeDir::in_force(dir).ok()?.url(), PATIENCE).ok()?;
        let body = crate::runtime().ok()?.block_on(client.get("/logs")).ok()?;
        serde_json::from_slice::<Value>(&body).ok()
    };
    let told = told().unwrap_or_default();
    let logs = told["logs"].as_array().into_iter().flatten();
    let sources = logs.filter(|shown| shown["origin"] == log.origin().as_str());
    let sources = sources.filter_map(|shown| shown["sources"].as_array()).flatten();
    sources
        .filter_map(|source| Some((source["source"].as_str()?.parse().ok()?, source["log_size"].as_u64()?)))
        .collect()
}

fn import(arguments: &ImportArguments, output: Output) -> Result<(), Failure> {
    let (dir, log) = chosen(&arguments.log)?;
    let bytes = files::read_bounded(&arguments.manifest, MAX_NOTE_BYTES, "manifest")?;
    let bytes = restore_signed(bytes, is_note);
    let now = UnixMillis(unix_millis());
    let manifest =
        BootstrapManifest::open_if(&bytes, &arguments.signer, |network| arguments.network.is(network), now)
            .map_err(|error| Failure::CheckFailed(error.to_string()))?;
    let reach = if arguments.clearnet { Reach::Clearnet } else { Reach::PrivateOnly };
    let room = MAX_SOURCES.saturating_sub(log.sources().len());
    let addresses = manifest.peers().iter().map(|(address, _)| address.clone());
    let is_usable = |address: &Address| {
        reach.allows(address.transport())
            && is_readable(address)
            && check_private_url(address.as_str()).is_ok()
    };
    let (mut used, mut unused): (Vec<_>, Vec<_>) = addresses.partition(is_usable);
    unused.extend(used.split_off(room.min(used.len())));
    let with = with_sources(&log, &used)?;
    let peers = Peers { dir: &dir, log: &log };
    let new = peers.change(|peers| {
        let new = peers.add_manifest(&manifest, now)?;
        used.iter().try_for_each(|address| peers.promote(address, now).transpose().map(drop))?;
        Ok(new)
    });
    let new = new.map_err(failed)?;
    dir.put_sources(&with).map_err(Failure::local)?;
    let text = |addresses: &[Address]| addresses.iter().map(ToString::to_string).collect();
    let imported = ImportedPeers { new, used: text(&used), unused: text(&unused) };
    output.result(&imported, || {
        format!(
            "{} new peers; used: {}; not used: {}",
            new,
            imported.used.join(" "),
            imported.unused.join(" ")
        )
    });
    Ok(())
}

impl PeerJson {
    fn new(log: &Origin, key: &PeerKey, peer: &Peer, lag: Option<u64>) -> Self {
        let time = |time: Option<UnixMillis>| time.map(|time| rfc3339(time.0));
        Self {
            log: log.to_string(),
            bucket: key.bucket,
            address: key.address.to_string(),
            transport: key.address.transport().to_string(),
            source: peer.source,
            role: peer.role,
            enabled: peer.enabled,
            healthy: peer.is_healthy(),
            failures: peer.failures,
            last_seen: time(peer.last_seen),
            last_sync_ok: time(peer.last_sync_ok),
            last_push_ok: time(peer.last_push_ok),
            last_error: peer.last_error.clone(),
            next_try: time(peer.cooldown_until),
            lag,
        }
    }

    fn describe(&self) -> String {
        let health = match (self.enabled, self.healthy) {
            (false, _) => "OFF",
            (true, true) if self.last_sync_ok.is_none() && self.last_push_ok.is_none() => "no answer yet",
            (true, true) => "healthy",
            (true, false) => "UNHEALTHY",
        };
        let mut text = format!("{}  {health}", self.address);
        let words = [name(self.bucket), self.transport.clone(), name(self.source), name(self.role)];
        text += &format!("\n  {}", words.join(", "));
        if let Some(time) = self.last_sync_ok.as_ref().or(self.last_push_ok.as_ref()) {
            text += &format!("\n  last success  {time}");
        }
        if let Some(lag) = self.lag {
            text += &format!("\n  lag           {}", counts::entries(lag));
        }
        if let Some(error) = &self.last_error {
            text += &format!("\n  last error    {error} ({} in a row)", self.failures);
        }
        if let Some(time) = &self.next_try {
            text += &format!("\n  next try      {time}");
        }
        text
    }
}

/// Returns the name of a value in JSON.
fn name(word: impl Serialize) -> String {
    serde_json::to_value(word).ok().and_then(|name| name.as_str().map(Into::into)).unwrap_or_default()
}

impl From<Use> for Bucket {
    fn from(bucket: Use) -> Self {
        match bucket {
            Use::Sync => Self::Sync,
            Use::Push => Self::Push,
            Use::Bootstrap => Self::Bootstrap,
        }
    }
}

impl From<Part> for Role {
    fn from(part: Part) -> Self {
        match part {
            Part::Participant => Self::Participant,
            Part::Relay => Self::Relay,
            Part::Seed => Self::Seed,
        }
    }
}

impl From<Way> for Transport {
    fn from(way: Way) -> Self {
        match way {
            Way::Clearnet => Self::Clearnet,
            Way::Onion => Self::Onion,
            Way::Rns => Self::Rns,
            Way::Loopback => Self::Loopback,
        }
    }
}
