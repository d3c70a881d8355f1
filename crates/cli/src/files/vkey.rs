//! `jurat vkey`

use std::ffi::OsString;

use clap::Args;
use jurat_crypto::{KeyName, SignatureType, Vkey};
use serde::Serialize;

use crate::{
    Failure,
    shared::{keys::public_key::PublicKey, output::Output},
};

/// Convert a public key to a vkey, Jurat's public key format
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat vkey ~/.ssh/id_ed25519.pub --name lab.example/ana\n\
    Accepts Ed25519 keys in PEM, OpenSSH, minisign, hex, base64 or raw bytes, and Jurat's own key files.\n\
    Prints only the public key.")]
pub(crate) struct Arguments {
    /// The public key, or a file with it
    #[arg(value_name = "KEY|FILE")]
    key: OsString,
    /// The owner's name, such as lab.example/ana: no spaces, no '+' [default: the name beside the key]
    #[arg(long)]
    name: Option<String>,
    /// Print a witness's cosigning key (type 0x04)
    #[arg(long)]
    cosigner: bool,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct VkeyJson {
    /// Name of the key's owner.
    name: String,
    /// The public key under this name.
    vkey: String,
}

pub(crate) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let given = arguments.name.as_deref().map(KeyName::new).transpose();
    let given = given.map_err(|error| Failure::Usage(error.to_string()))?;
    let PublicKey { key, name, is_cosigner } = PublicKey::read(&arguments.key)?;
    let Some(name) = given.or(name) else {
        return Err(Failure::Usage("name the key's owner with --name: a vkey begins with a name".into()));
    };
    let kind =
        if arguments.cosigner || is_cosigner { SignatureType::CosignatureV1 } else { SignatureType::Ed25519 };
    let vkey = Vkey::new(name.clone(), kind, key).to_string();
    let shown = VkeyJson { name: name.to_string(), vkey };
    output.document(&shown, || shown.vkey.clone());
    Ok(())
}
