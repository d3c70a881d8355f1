//! `jurat council new`

use std::{
    collections::BTreeMap,
    fs,
    net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener},
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_client::key_file;
use jurat_council::{Genesis, Member, MemberName, RulesVersion};
use jurat_crypto::Seed;
use jurat_text::{Command, names};
use jurat_trust::WriterMode;
use serde::Serialize;

use super::{
    node_files::{create_solo_data, genesis_json, new_seed, node_toml, write_key},
    typed_places,
    work::WorkArguments,
};
use crate::{
    Failure,
    shared::{
        files,
        keys::passphrase::{PassphraseArguments, for_new_node},
        output::Output,
        writers::{self, WriterArguments},
    },
};

/// Create a test council, with all members' directories and keys on this machine
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat council new council --members 4\n\n\
    This machine sees every member's key. In production, found a council with\n\
    'jurat council prepare', 'found' and 'accept'.")]
pub(crate) struct Arguments {
    /// The directory to create
    dir: PathBuf,
    /// Number of members: 4 or more, or 1 for a solo log
    #[arg(long, default_value_t = 4)]
    members: usize,
    /// The members' names, separated by commas [default: node-1,node-2,..]
    #[arg(long, value_delimiter = ',', value_name = "NAMES")]
    names: Vec<String>,
    /// The log's origin: its public URL without the scheme
    #[arg(long)]
    origin: Option<String>,
    /// The first port to listen on; each member uses two [default: free ports]
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
    #[command(flatten)]
    writers: WriterArguments,
    #[command(flatten)]
    work: WorkArguments,
}

/// The new council, as `--json` prints it.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Founded {
    /// The log's origin.
    pub(crate) origin: String,
    /// The policy file.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    pub(crate) policy: PathBuf,
    /// The members, in the order of the genesis.
    pub(crate) members: Vec<FoundedMember>,
}

/// A member of the new council.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct FoundedMember {
    /// The node's name.
    pub(crate) name: String,
    /// Its directory, for `jurat run`.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    pub(crate) dir: PathBuf,
    /// The URL of its HTTP interface, as configured.
    pub(crate) http: String,
    /// The address at which it listens for links, as configured.
    pub(crate) peer: String,
    /// Its cosigning key.
    pub(crate) vkey: String,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let founded = found_council(arguments)?;
    output.result(&founded, || describe(&founded));
    Ok(())
}

fn describe(founded: &Founded) -> String {
    let mut text = format!("council of {} for the log {}\n", founded.members.len(), founded.origin);
    for member in &founded.members {
        text += &format!(
            "  {}  {}  links {}  {}\n",
            member.name,
            member.http,
            member.peer,
            names::shown(&member.dir)
        );
    }
    let run = Command::new("jurat run").placeholder("DIR");
    text + &format!("policy: {}\nstart each node with:{}", names::shown(&founded.policy), run.line())
}

/// Founds a council of this size in a new directory.
pub(crate) fn found_at(dir: &Path, members: usize, base_port: Option<u16>) -> Result<Founded, Failure> {
    let dir = dir.to_owned();
    let (names, work) = (Vec::new(), WorkArguments::default());
    found_council(&Arguments {
        dir,
        members,
        names,
        origin: None,
        base_port,
        writers: WriterArguments::default(),
        work,
    })
}

fn found_council(arguments: &Arguments) -> Result<Founded, Failure> {
    let passphrase = for_new_node(&PassphraseArguments::default())?;
    found(arguments, Layout::Council, passphrase.as_deref().map(Vec::as_slice))
}

/// Creates a node that keeps a log alone, in a new directory.
pub(crate) fn found_alone(
    dir: &Path,
    name: &str,
    origin: Option<String>,
    base_port: Option<u16>,
    writers: WriterArguments,
    passphrase: Option<&[u8]>,
) -> Result<Founded, Failure> {
    let (dir, names) = (dir.to_owned(), vec![name.to_owned()]);
    let work = WorkArguments::default();
    found(&Arguments { dir, members: 1, names, origin, base_port, writers, work }, Layout::Alone, passphrase)
}

/// The layout of the members' directories.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Layout {
    /// Each member has a directory in that of the council.
    Council,
    /// There is one node, which owns the whole directory.
    Alone,
}

fn found(arguments: &Arguments, layout: Layout, passphrase: Option<&[u8]>) -> Result<Founded, Failure> {
    let usage = |error: &dyn std::fmt::Display| Failure::Usage(error.to_string());
    let count = if arguments.names.is_empty() { arguments.members } else { arguments.names.len() };
    let names = match arguments.names.as_slice() {
        [] => (1..=count).map(|i| format!("node-{i}")).collect(),
        names => names.to_vec(),
    };
    let names: Vec<MemberName> =
        names.into_iter().map(MemberName::new).collect::<Result<_, _>>().map_err(|error| usage(&error))?;
    let origin = match &arguments.origin {
        Some(origin) => origin.clone(),
        None => format!("localhost/council-{}", random_hex()?),
    };
    let origin = typed_places::origin(&origin)?;
    let mut seeds = Vec::new();
    let mut members = Vec::new();
    for name in &names {
        let seed = new_seed()?;
        members.push(Member::of_seed(name.clone(), &origin, &seed).map_err(|error| usage(&error))?);
        seeds.push(seed);
    }
    // Refuse an invalid council before anything is written.
    let work = arguments.work.rules()?;
    // The nodes listen on loopback.
    let mode = if writers::is_local(&origin, []) { WriterMode::Open } else { WriterMode::Known };
    let genesis = Genesis::founded_with(RulesVersion::LATEST, origin, members)
        .map_err(|error| usage(&error))?
        .with_work_rules(work)
        .with_writers(arguments.writers.policy(mode)?);
    let ports = ports(count, arguments.base_port)?;
    write_council(&arguments.dir, layout, &genesis, &seeds, &ports, passphrase)
}

fn random_hex() -> Result<String, Failure> {
    let mut bytes = [0; 4];
    key_file::fill(&mut bytes).map_err(Failure::local)?;
    Ok(u32::from_be_bytes(bytes)).map(|number| format!("{number:08x}"))
}

/// Returns two addresses for each member: one for HTTP, and one for links.
pub(crate) fn ports(members: usize, base: Option<u16>) -> Result<Vec<(SocketAddr, SocketAddr)>, Failure> {
    let local = |port| SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), port);
    if let Some(base) = base {
        let port = |i: usize| u16::try_from(i).ok().and_then(|i| base.checked_add(i));
        let ports = (0..members).map(|i| Some((local(port(2 * i)?), local(port(2 * i + 1)?))));
        let ports: Option<Vec<_>> = ports.collect();
        return ports.ok_or_else(|| Failure::Usage(format!("no {} ports above {base}", 2 * members)));
    }
    let addresses = free_addresses(2 * members).map_err(Failure::local)?;
    Ok(addresses.as_chunks::<2>().0.iter().map(|pair| (pair[0], pair[1])).collect())
}

/// Returns unused addresses of this machine. Their ports are below those that systems give to outgoing
/// connections (32 768 and up, at the least), one of which could take a node's port while that is down. They
/// are above 10 080, the highest port that browsers refuse.
fn free_addresses(number: usize) -> std::io::Result<Vec<SocketAddr>> {
    // All of them are held at once, so that none is returned twice.
    let mut listeners = Vec::new();
    while listeners.len() < number {
        match TcpListener::bind((Ipv4Addr::LOCALHOST, rand::random_range(10_100..20_000))) {
            Ok(listener) => listeners.push(listener),
            Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => {}
            Err(error) => return Err(error),
        }
    }
    listeners.iter().map(TcpListener::local_addr).collect()
}

fn write_council(
    dir: &Path,
    layout: Layout,
    genesis: &Genesis,
    seeds: &[Seed],
    ports: &[(SocketAddr, SocketAddr)],
    passphrase: Option<&[u8]>,
) -> Result<Founded, Failure> {
    let failed = |path: &Path| {
        let path = names::shown(path);
        move |error: std::io::Error| Failure::Local(format!("can't make {path}: {error}"))
    };
    files::make_empty_dir(dir)?;
    let urls: Vec<String> = ports.iter().map(|(http, _)| format!("http://{http}")).collect();
    let policy = genesis.policy(&urls).map_err(|error| Failure::Rejected(error.to_string()))?;
    let policy_path = dir.join("policy");
    files::write_whole(&policy_path, policy.to_string().as_bytes())?;
    let genesis_json = genesis_json(genesis)?;
    files::write_whole(&dir.join("genesis.json"), genesis_json.as_bytes())?;
    let mut members = Vec::new();
    for ((member, seed), (http, peer)) in genesis.members().iter().zip(seeds).zip(ports) {
        let mut member_dir = dir.to_owned();
        if layout == Layout::Council {
            member_dir.push(member.name.as_str());
            fs::create_dir(&member_dir).map_err(failed(&member_dir))?;
            files::write_whole(&member_dir.join("genesis.json"), genesis_json.as_bytes())?;
            files::write_whole(&member_dir.join("policy"), policy.to_string().as_bytes())?;
        }
        write_key(&member_dir, &member.name, seed, passphrase)?;
        let others: BTreeMap<&str, String> = genesis
            .members()
            .iter()
            .zip(ports)
            .filter(|(other, _)| other.name != member.name)
            .map(|(other, (_, peer))| (other.name.as_str(), peer.to_string()))
            .collect();
        let config = node_toml(&member.name, *http, *peer, &others);
        files::write_whole(&member_dir.join("node.toml"), config.as_bytes())?;
        create_solo_data(&member_dir, genesis)?;
        members.push(FoundedMember {
            name: member.name.to_string(),
            dir: member_dir,
            http: format!("http://{http}"),
            peer: peer.to_string(),
            vkey: member.cosign.to_string(),
        });
    }
    Ok(Founded { origin: genesis.origin().to_string(), policy: policy_path, members })
}
