//! Signing an operation with the keys that the user names, or with their default keys.

use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use jurat_client::registry_json::{AsOf, FederationShown, Query};
use jurat_config::KnownAdmins;
use jurat_crypto::VerifyingKey;
use jurat_trust::{Act, KeyGroup};

use super::{file::OperationFile, needs::needs};
use crate::{
    Failure,
    shared::{
        client::Client,
        context::Context,
        files::directory_of,
        keys::{key_names::hex, passphrase::PassphraseArguments, signer},
        node_dir::NodeDir,
        output::Output,
        registry::ask_node,
    },
};

/// Signs with all of these keys.
pub(super) fn sign(
    file: &mut OperationFile,
    keys: &[PathBuf],
    passphrase: &PassphraseArguments,
) -> Result<(), Failure> {
    sign_except(file, keys, &[], passphrase)
}

/// Like [`sign`], but leaves out the bystanders among the keys.
pub(super) fn sign_except(
    file: &mut OperationFile,
    keys: &[PathBuf],
    bystanders: &[VerifyingKey],
    passphrase: &PassphraseArguments,
) -> Result<(), Failure> {
    for path in keys {
        let signer = signer::open(path, passphrase)?;
        if !bystanders.contains(&signer.verifying_key()) {
            file.sign(&signer)?;
            note_new_admins(path, &file.operation().act);
        }
    }
    Ok(())
}

/// Tells a node that signs for new admin keys that they are its operator's, and no thief's.
fn note_new_admins(signer: &Path, act: &Act) {
    let added = match act {
        Act::ChangeKeys { group: KeyGroup::Admin, add, .. } => add.iter().map(hex).collect(),
        Act::RotateKey(rotation) => vec![hex(&rotation.new)],
        _ => return,
    };
    if let Some(node) = NodeDir::at(signer).or_else(|| NodeDir::at(directory_of(signer))) {
        // If this fails, the node asks about the keys once they matter.
        let _ = KnownAdmins::of(&node.config).add(&added);
    }
}

/// Signs with those of the user's default keys that are needed: the registry refuses any other signature.
pub(super) fn sign_by_default(
    context: &Context,
    file: &mut OperationFile,
    client: Option<&Client>,
    passphrase: &PassphraseArguments,
    output: Output,
) -> Result<(), Failure> {
    if let Some(failure) = &context.settings().failure {
        return Err(failure.clone());
    }
    let keys = &context.settings().federation_keys;
    if keys.is_empty() {
        return Ok(());
    }
    let known = known_federation(file, client)?;
    for path in keys {
        let signer = signer::open(path, passphrase)?;
        let public = HEXLOWER.encode(signer.verifying_key().as_bytes());
        if needs(file, known.as_ref()).iter().any(|need| need.waits_for(&public)) {
            file.sign(&signer)?;
            note_new_admins(path, &file.operation().act);
        }
    }
    if file.signed.signatures().is_empty() {
        let why = if client.is_some() {
            "none is a present key that the operation needs"
        } else {
            "only a node knows which are needed"
        };
        output.complain(&format!("no default key has signed, because {why}: name the keys with --key"));
    }
    Ok(())
}

/// Returns the federation that the user acts for, if there is a node that knows it.
pub(super) fn known_federation(
    file: &OperationFile,
    client: Option<&Client>,
) -> Result<Option<FederationShown>, Failure> {
    let federation = &file.operation().federation;
    match client {
        Some(client) if file.has_federation() => {
            let known: AsOf<FederationShown> = ask_node(client, &Query::Federation(federation.clone()))?;
            Ok(Some(known.answer))
        }
        _ => Ok(None),
    }
}
