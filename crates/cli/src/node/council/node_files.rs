//! The files in a node's directory: key, configuration, genesis.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::Path,
    sync::Arc,
};

use hyper::Uri;
use jurat_client::key_file;
use jurat_config::Config;
use jurat_council::{Genesis, HttpUrl, Member, MemberName};
use jurat_crypto::{KeyName, SecretKey, Seed};
use jurat_store::{DataDir, StdFs};
use jurat_text::{Command, names};
use zeroize::Zeroizing;

use crate::{
    Failure,
    shared::{
        files,
        keys::key_text::KeyText,
        node_dir::{NodeDir, Settings},
        output::Output,
    },
};

/// The address at which a node serves HTTP for a reverse proxy.
const BEHIND_PROXY: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8100);

pub(super) fn new_seed() -> Result<Seed, Failure> {
    let mut bytes = Zeroizing::new([0; 32]);
    key_file::fill(&mut *bytes).map_err(Failure::local)?;
    Ok(Seed::from_bytes(*bytes))
}

/// Writes a node's seed into its directory, sealed if a passphrase is given.
pub(super) fn write_key(
    dir: &Path,
    name: &MemberName,
    seed: &Seed,
    passphrase: Option<&[u8]>,
) -> Result<(), Failure> {
    let name = KeyName::new(name.as_str()).map_err(Failure::internal)?;
    let secret = SecretKey::Seed { name, seed: seed.clone() };
    key_file::write(&dir.join("node.key"), &secret, passphrase).map_err(Failure::from)
}

/// Encrypts the key of a node that was made without a passphrase.
pub(super) fn encrypt_key(config: &Config, passphrase: &[u8]) -> Result<(), Failure> {
    let key = &config.key;
    let text = KeyText::encode(key, &KeyText::read(key)?.open(None)?, Some(passphrase))?;
    let access = files::Access { owner: files::Owner::Required, ..files::Access::default() };
    Ok(files::replace(key, text.as_bytes(), access).map_err(|error| files::unwritable(key, &error))?)
}

/// Reads a node's seed, and says how to give a missing passphrase.
pub(super) fn read_seed(config: &Config, passphrase: Option<&[u8]>) -> Result<Seed, Failure> {
    let is_missing = passphrase.is_none() && key_file::is_sealed(&config.key);
    let advice = if is_missing { ": set JURAT_PASSPHRASE, or give --passphrase-file" } else { "" };
    config.read_seed(passphrase).map_err(|error| Failure::Local(format!("{error}{advice}")))
}

/// Reads the seed of a node that was made earlier. Warns if a passphrase was given for an unsealed key, since the
/// first call would have sealed the key with it.
pub(super) fn reuse_seed(
    config: &Config,
    passphrase: Option<&[u8]>,
    output: Output,
) -> Result<Seed, Failure> {
    let seed = read_seed(config, passphrase)?;
    if passphrase.is_some() && !key_file::is_sealed(&config.key) {
        let encrypt = Command::new("jurat passphrase").path(&config.key, "KEY");
        output.complain(&format!(
            "{} stays unencrypted until you run:{}",
            names::shown(&config.key),
            encrypt.line()
        ));
    }
    Ok(seed)
}

/// Creates the data directory of a new solo log, and makes the node refuse to start without it.
pub(super) fn create_solo_data(dir: &Path, genesis: &Genesis) -> Result<(), Failure> {
    let [member] = genesis.members() else { return Ok(()) };
    require_data(dir, genesis, member)
}

/// Creates the data directory of a node that will keep a log alone, and sets `needs_data`.
pub(super) fn require_data(dir: &Path, genesis: &Genesis, member: &Member) -> Result<(), Failure> {
    let config = NodeDir::as_written(dir)?.config;
    DataDir::open_for(Arc::new(StdFs), &config.data, genesis.network(), &member.link)
        .map_err(Failure::local)?;
    if config.needs_data {
        return Ok(());
    }

    let mut settings = Settings::read(dir)?;
    settings.set("needs_data", true)?;
    settings.explain("needs_data", "A solo log that starts without its data would sign a second history.");
    settings.write(dir)
}

pub(super) fn genesis_json(genesis: &Genesis) -> Result<String, Failure> {
    serde_json::to_string_pretty(genesis).map(|json| json + "\n").map_err(Failure::internal)
}

/// Returns the address to listen on so that others reach this node at `address`: the same one, or only its port
/// if it has a name. Onion services are reached on this machine.
pub(super) fn listen(address: &str) -> Result<SocketAddr, Failure> {
    if let Ok(address) = address.parse() {
        return Ok(address);
    }
    let (host, port) = address.rsplit_once(':').unwrap_or_default();
    let port = port.parse().map_err(|_| Failure::Usage(format!("{address:?} is not HOST:PORT")))?;
    let is_onion = host.trim_end_matches('.').to_ascii_lowercase().ends_with(".onion");
    let ip = if is_onion { Ipv4Addr::LOCALHOST } else { Ipv4Addr::UNSPECIFIED };
    Ok(SocketAddr::new(IpAddr::V4(ip), port))
}

/// Returns the address to serve HTTP on so that the URL leads here. With `https` or without a port, there is a
/// reverse proxy.
pub(super) fn http_listen(url: &HttpUrl) -> Result<SocketAddr, Failure> {
    // Unlike `Url`, this keeps the port 80.
    let plain = url
        .as_str()
        .parse::<Uri>()
        .ok()
        .filter(|url| url.scheme_str() == Some("http") && url.port().is_some());
    plain.as_ref().and_then(Uri::authority).map_or(Ok(BEHIND_PROXY), |authority| listen(authority.as_str()))
}

/// Returns the configuration of a node, with a comment for each key.
pub(super) fn node_toml(
    name: &MemberName,
    http: SocketAddr,
    peer: SocketAddr,
    others: &BTreeMap<&str, String>,
) -> String {
    let addresses: String =
        others.iter().map(|(name, address)| format!("\"{name}\" = \"{address}\"\n")).collect();
    format!(
        "# Configuration of a Jurat node. Many keys can also be set by a flag of\n\
         # 'jurat run' or by an environment variable; 'jurat run --help' lists them.\n\
         \n\
         # The node's name among the members in genesis.json.\n\
         name = \"{name}\"\n\
         # Paths are relative to this file. The key file is the node's only secret.\n\
         genesis = \"genesis.json\"\n\
         key = \"node.key\"\n\
         data = \"data\"\n\
         # What this node cosigns for other logs: see 'jurat witness --help'.\n\
         witness = \"witness\"\n\
         \n\
         [http]\n\
         # Where clients, readers and monitoring reach the node. Put a reverse proxy with TLS\n\
         # before it when it faces the public.\n\
         listen = \"{http}\"\n\
         # Connections at one time.\n\
         max_connections = 1024\n\
         # Seconds that a submission waits for its receipt, and while there is no quorum.\n\
         receipt_timeout = 30\n\
         no_quorum_timeout = 5\n\
         \n\
         [peer]\n\
         # Where the other members reach this one. Links are encrypted and mutually authenticated.\n\
         listen = \"{peer}\"\n\
         \n\
         # Where this node reaches the other members: host:port.\n\
         [peer.addresses]\n\
         {addresses}\
         \n\
         [log]\n\
         # error, warn, info, debug or trace; and text or json lines, to standard error.\n\
         level = \"info\"\n\
         format = \"text\"\n"
    )
}

/// Changes the configuration of a prepared node so that it listens at its new addresses.
pub(super) fn move_listeners(dir: &Path, http: SocketAddr, peer: SocketAddr) -> Result<(), Failure> {
    let mut settings = Settings::read(dir)?;
    settings.set("http.listen", http.to_string())?;
    settings.set("peer.listen", peer.to_string())?;
    settings.write(dir)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_listens_where_its_addresses_lead() {
        for (address, at) in [
            ("10.0.0.5:8101", "10.0.0.5:8101"),
            ("press.example:8101", "0.0.0.0:8101"),
            ("pressofthefreeworld.onion:8101", "127.0.0.1:8101"),
        ] {
            assert_eq!(listen(address).unwrap(), at.parse().unwrap());
        }
        for (url, at) in [
            ("http://10.0.0.5:8200", "10.0.0.5:8200"),
            ("http://press.example:8200/log", "0.0.0.0:8200"),
            ("http://press.example", "127.0.0.1:8100"),
            ("https://press.example:8443", "127.0.0.1:8100"),
        ] {
            assert_eq!(http_listen(&HttpUrl::new(url).unwrap()).unwrap(), at.parse().unwrap(), "{url}");
        }
    }

    #[test]
    fn a_configuration_gets_addresses_and_keeps_the_rest() {
        let others = |port: u16| BTreeMap::from([("lab", format!("lab.example:{port}"))]);
        let name = MemberName::new("press").unwrap();
        let fresh = node_toml(&name, BEHIND_PROXY, BEHIND_PROXY, &BTreeMap::new());
        let edited = fresh.replace("\"info\"", "\"debug\"");
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("node.toml"), edited).unwrap();
        let mut settings = Settings::read(dir.path()).unwrap();
        for port in [1, 2] {
            settings.set_addresses(&others(port)).unwrap();
            let whole = node_toml(&name, BEHIND_PROXY, BEHIND_PROXY, &others(port));
            assert_eq!(settings.to_string(), whole.replace("\"info\"", "\"debug\""));
        }
    }
}
