//! A node outside a council that follows its log.

use std::{net::SocketAddr, path::PathBuf};

use jurat_client::{Line, Proxy, is_private_url, key_file, without_passwords};
use jurat_council::{CouncilHistory, MemberName};
use jurat_crypto::{KeyName, KeyUse, SecretKey, Seed};
use jurat_link::keep_private;
use jurat_server::follower_witness;
use jurat_store::MirroredLog;
use jurat_text::Command;
use serde::Serialize;
use zeroize::Zeroizing;

use super::{Arguments, mail};
use crate::{
    Failure,
    logs::mirror::{chosen_log, mirror_dir},
    node::council,
    shared::{
        files,
        keys::{new_passphrase, passphrase::for_new_node},
        output::Output,
    },
};

/// The new node, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct NewFollower {
    /// The origin of the log that it follows.
    origin: String,
    /// A copy of the policy file, or that of the council's last known epoch.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    policy: PathBuf,
    /// The node's name.
    name: String,
    /// Its directory, for `jurat run`.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    dir: PathBuf,
    /// The URL of its HTTP interface, as configured.
    http: String,
    /// The key of its cosignatures.
    vkey: String,
    /// The nodes from which the log is read and to which submissions go.
    sources: Vec<String>,
    /// Id of the network whose council it follows; null with `--policy`.
    network: Option<String>,
    /// Only with `--guest`: the [guest's](guests.md) key, in hexadecimal.
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<String>,
}

/// Creates the directory of a follower.
pub(super) fn make(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let Arguments { dir, name, follow: sources, rules, base_port, guest, .. } = arguments;
    let is_private = *guest && sources.iter().any(|source| is_private_url(source));
    if is_private {
        keep_private();
    }

    let (log, council) = chosen_log(rules, sources)?;
    if *guest && council.is_none() {
        return Err(Failure::Usage("a guest needs the council's history, not a policy".into()));
    }
    let name = MemberName::new(name.to_owned()).map_err(|error| Failure::Usage(error.to_string()))?;
    let mut bytes = Zeroizing::new([0; 32]);
    key_file::fill(&mut *bytes).map_err(Failure::local)?;
    let seed = Seed::from_bytes(*bytes);
    let witness = follower_witness(log.origin(), &name, &seed).map_err(Failure::Usage)?;
    let address = guest
        .then(|| data_encoding::HEXLOWER.encode(seed.signing_key(KeyUse::Link).verifying_key().as_bytes()));
    let http = council::ports(1, *base_port)?.first().map(|(http, _)| *http);
    let http = http.ok_or_else(|| Failure::Usage("there is no free port".into()))?;
    let passphrase = new_passphrase::or_ask(for_new_node(&arguments.passphrase)?)?;
    files::make_empty_dir(dir)?;
    let policy = dir.join("policy");
    files::write_whole(&policy, log.policy().to_string().as_bytes())?;
    let key_name = KeyName::new(name.as_str()).map_err(Failure::internal)?;
    let secret = SecretKey::Seed { name: key_name, seed };
    key_file::write(&dir.join("node.key"), &secret, passphrase.as_deref().map(Vec::as_slice))
        .map_err(Failure::from)?;
    let network = council.as_ref().map(|council| council.genesis().network().0.to_string());
    let faulty = council
        .as_ref()
        .map_or(0, |council| council.members_of(council.epoch()).count().saturating_sub(1) / 3);
    if *guest && log.sources().len() <= faulty {
        output.complain(&format!(
            "a member can withhold this node's mail: name at least {} members, with 'jurat peer add'",
            faulty + 1
        ));
    }
    let history = council.as_ref().map_or_default(CouncilHistory::to_json);
    mirror_dir(&dir.join("mirrors")).add(&log, history.as_bytes()).map_err(Failure::local)?;
    let sections = outgoing_section(is_private) + &mail_section(arguments);
    files::write_whole(&dir.join("node.toml"), node_toml(&name, &log, http, &sections).as_bytes())?;
    if *guest && let Some(council) = &council {
        mail::set_price(dir, &council.genesis().rules().work)?;
    }
    let made = NewFollower {
        origin: log.origin().to_string(),
        policy,
        name: name.to_string(),
        dir: dir.to_owned(),
        http: format!("http://{http}"),
        vkey: witness.vkey().to_string(),
        sources: log.sources().iter().map(|source| without_passwords(source)).collect(),
        network,
        address,
    };
    output.result(&made, || describe(&made));
    Ok(())
}

fn describe(made: &NewFollower) -> String {
    let network = made.network.iter().map(|network| format!("\n  network {network}")).collect::<String>();
    let node = made.sources.first().map_or("URL", String::as_str);
    let address = made.address.as_ref().map_or_else(String::new, |address| {
        format!("\n  address {address}\n{}", mail::steps_for_guest(address, &made.dir, node))
    });
    let sources: String = made.sources.iter().map(|source| format!("\n  source  {source}")).collect();
    format!(
        "{} follows the log {}{network}{sources}\n  HTTP    {}\n  vkey    {}{address}\nstart it with:{}",
        made.name,
        made.origin,
        made.http,
        made.vkey,
        Command::new("jurat run").path(&made.dir, "DIR").line()
    )
}

fn outgoing_section(is_private: bool) -> String {
    let proxy = Proxy::as_setting()
        .map(|proxy| format!("# The SOCKS5 proxy for all connections.\nproxy = \"{proxy}\"\n"));
    let mut keys = proxy.unwrap_or_default();
    if is_private {
        keys += "# Refuse all addresses but onion, Reticulum and loopback ones.\nprivate_only = true\n";
    }
    if keys.is_empty() { keys } else { format!("[outgoing]\n{keys}\n") }
}

fn mail_section(arguments: &Arguments) -> String {
    if !arguments.guest {
        return String::new();
    }
    format!(
        "[mail]\n# Take part in messages and gates, through the members at which the log is read.\nguest = true\n\
         # Without a copy of the log there are no gates.\nwithout_log = {}\n\n",
        arguments.without_log
    )
}

/// Returns the configuration of a follower, with a comment for each key.
fn node_toml(name: &MemberName, log: &MirroredLog, http: SocketAddr, sections: &str) -> String {
    let origin = log.origin();
    // Asking for a checkpoint takes a radio line some seconds.
    let interval = if log.sources().iter().any(|source| Line::to(source) == Line::Radio) { 120 } else { 2 };

    format!(
        "# Configuration of a Jurat node that follows a log. Many keys can also be set by\n\
         # a flag of 'jurat run' or by an environment variable; 'jurat run --help' lists them.\n\
         \n\
         # The node's name.\n\
         name = \"{name}\"\n\
         # The log that it follows. Where that is read and whose checkpoints are accepted is kept in\n\
         # mirrors, and changed by 'jurat mirror add'.\n\
         follow = \"{origin}\"\n\
         # Paths are relative to this file. The key file is the node's only secret.\n\
         key = \"node.key\"\n\
         data = \"data\"\n\
         mirrors = \"mirrors\"\n\
         # What this node cosigns: see 'jurat witness --help'.\n\
         witness = \"witness\"\n\
         \n\
         [http]\n\
         # Where readers, clients and monitoring reach the node. Put a reverse proxy with TLS before it\n\
         # when it faces the public.\n\
         listen = \"{http}\"\n\
         # Connections at one time.\n\
         max_connections = 1024\n\
         # Seconds that a submission which was passed on waits for its receipt.\n\
         receipt_timeout = 30\n\
         \n\
         [mirror]\n\
         # Seconds after which the sources are asked for a newer checkpoint, and that they may take.\n\
         interval = {interval}\n\
         timeout = 10\n\
         \n\
         {sections}[log]\n\
         # error, warn, info, debug or trace; and text or json lines, to standard error.\n\
         level = \"info\"\n\
         format = \"text\"\n"
    )
}
