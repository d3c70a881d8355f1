//! The one loader behind every `--key`: a key file, a sealed one, a node's directory, or a key in `ssh-agent`.

use std::{fmt::Display, path::Path};

use jurat_attest::Signer;
use jurat_client::key_file;
use jurat_crypto::{NetworkId, SigningKey};
use jurat_text::names;

use crate::{
    Failure,
    shared::{
        client::Client,
        files,
        history::fetch_history,
        keys::{passphrase::PassphraseArguments, public_key::PublicKey, secrets::PASSPHRASE_VARIABLE},
        node_dir::NodeDir,
    },
};

/// Opens a key. A node's directory stands for its link key, and signs only for its own network.
pub(crate) fn open(path: &Path, passphrase: &PassphraseArguments) -> Result<Signer, Failure> {
    if !path.is_dir() {
        return open_file(path, passphrase);
    }
    let signer = open_file(&NodeDir::locate(path, |config| config.key)?, passphrase)?;
    Ok(match network_of(path) {
        Some(network) => signer.only_for(network),
        None => signer,
    })
}

/// Fails if a key is a node's directory, and the client reaches another network. This needs no passphrase.
pub(crate) fn check_node(key: &Path, client: &Client) -> Result<(), Failure> {
    if network_of(key).is_none() {
        return Ok(());
    }
    // The command itself reports a node that fails.
    let Ok(history) = crate::runtime()?.block_on(fetch_history(client)) else { return Ok(()) };
    check_network(key, history.genesis().network(), client)
}

/// Fails if a key is a node's directory, and `other`, the network of `node`, is not its own.
pub(crate) fn check_network(key: &Path, other: NetworkId, node: &dyn Display) -> Result<(), Failure> {
    let Some(own) = network_of(key).filter(|own| *own != other) else { return Ok(()) };
    Err(Failure::Rejected(format!(
        "{} is a node of network {own}, and signs nothing for network {other}, to which {node} belongs: name a node of its \
         own network; nothing was sent",
        names::shown(key)
    )))
}

/// Returns the network of a node's directory. A founder has none until the genesis is made.
fn network_of(dir: &Path) -> Option<NetworkId> {
    Some(NodeDir::at(dir)?.history()?.genesis().network())
}

/// Opens the key of someone who writes sealed messages. It also opens their answers, so the secret itself is needed.
pub(crate) fn key_for_messages(path: &Path, passphrase: &PassphraseArguments) -> Result<SigningKey, Failure> {
    let refusal = || {
        Failure::Local(format!(
            "{} is a public key, and ssh-agent can't serve here: answers are sealed to this key, and an agent signs but \
             can't decrypt; give a secret key's file, or leave out --key to use eight words",
            names::shown(path)
        ))
    };
    // Without an agent, opening the key would advise to start one. A pipe can be read only once.
    if path.is_file() && !files::holds_secret(path) && PublicKey::read(path).is_ok() {
        return Err(refusal());
    }
    open(path, passphrase)?.into_signing_key().ok_or_else(refusal)
}

fn open_file(path: &Path, passphrase: &PassphraseArguments) -> Result<Signer, Failure> {
    // A pipe can be read only once, so nobody can look whether the key in it is sealed.
    if !path.is_file() {
        return Signer::open_with(path, || passphrase.read());
    }
    Signer::open_with(path, || match passphrase.read_for(path)? {
        None if key_file::is_sealed(path) => Err(Failure::Passphrase(format!(
            "{} is sealed, and a passphrase is needed: give --passphrase-file, or set {PASSPHRASE_VARIABLE}",
            names::shown(path)
        ))),
        given => Ok(given),
    })
}
