//! The one loader behind every `--key`: a key file, a sealed one, a node's directory, or a key in `ssh-agent`.

use std::path::Path;

use jurat_attest::Signer;
use jurat_client::key_file;
use jurat_crypto::{NetworkId, SigningKey};
use jurat_server::Config;

use crate::{
    Failure, client::Client, history::fetch_history, names, node_dir::NodeDir,
    passphrase::PassphraseArguments, secrets::PASSPHRASE_VARIABLE,
};

/// Opens a key. A node's directory stands for its link key, and signs only for its own network.
pub(crate) fn open(path: &Path, passphrase: &PassphraseArguments) -> Result<Signer, Failure> {
    if !path.is_dir() {
        return open_file(path, passphrase);
    }
    let signer = open_file(&Config::read(path).map_err(Failure::unreachable)?.key, passphrase)?;
    Ok(match network_of(path) {
        Some(network) => signer.only_for(network),
        None => signer,
    })
}

/// Fails if a key is a node's directory, and the client reaches another network. This needs no passphrase.
pub(crate) fn check_node(key: &Path, client: &Client) -> Result<(), Failure> {
    let Some(own) = network_of(key) else { return Ok(()) };
    // The command itself reports a node that fails.
    let Ok(history) = crate::runtime()?.block_on(fetch_history(client)) else { return Ok(()) };
    let other = history.genesis().network();
    if other == own {
        return Ok(());
    }
    Err(Failure::False(format!(
        "{} is a node of network {own}, and signs nothing for network {other}, to which {client} belongs: name a node of its \
         own network; nothing was sent",
        names::shown(key)
    )))
}

/// Returns the network of a node's directory. A founder has none until the genesis is made.
fn network_of(dir: &Path) -> Option<NetworkId> {
    Some(NodeDir::at(dir)?.history()?.genesis().network())
}

/// Opens a key for a command that needs the secret itself, such as to open sealed answers.
pub(crate) fn signing_key(path: &Path, passphrase: &PassphraseArguments) -> Result<SigningKey, Failure> {
    open(path, passphrase)?.into_signing_key().ok_or_else(|| {
        let path = names::shown(path);
        Failure::Unreachable(format!(
            "{path} is a public key, and ssh-agent can't open sealed messages: give the secret key's file"
        ))
    })
}

fn open_file(path: &Path, passphrase: &PassphraseArguments) -> Result<Signer, Failure> {
    // A pipe can be read only once, so nobody can look whether the key in it is sealed.
    if !path.is_file() {
        return Signer::open_with(path, || passphrase.read());
    }
    Signer::open_with(path, || match passphrase.read_for(path)? {
        None if key_file::is_sealed(path) => Err(Failure::Unreachable(format!(
            "{} is sealed, and a passphrase is needed: give --passphrase-file, or set {PASSPHRASE_VARIABLE}",
            names::shown(path)
        ))),
        given => Ok(given),
    })
}
