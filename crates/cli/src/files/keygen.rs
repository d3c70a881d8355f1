//! `jurat keygen`

use std::path::PathBuf;

use clap::Args;
use jurat_client::key_file;
use jurat_crypto::{KeyName, SecretKey, SignatureType, SigningKey, Vkey};
use jurat_text::names;
use serde::Serialize;
use zeroize::Zeroizing;

use crate::{
    Failure,
    shared::{
        keys::{
            new_passphrase,
            passphrase::{PassphraseArguments, ask_for_new},
        },
        output::Output,
    },
};

/// Generate a signing key and print its public key (vkey)
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat keygen --name lab.example/ana -o ana.key\n\
    On a terminal, the command asks for a passphrase. An empty one leaves the key unencrypted.")]
#[command(mut_arg("passphrase_file", |arg| arg.help(new_passphrase::HELP)))]
pub(crate) struct Arguments {
    /// The attestor's name, such as lab.example/ana: no spaces, no '+'; public once the key attests
    #[arg(long)]
    name: String,
    /// Where to write the key [default: the last part of NAME, with .key]
    #[arg(short, long = "out", alias = "output", value_name = "FILE")]
    output: Option<PathBuf>,
    /// Always prompt for the passphrase, and refuse an empty one
    #[arg(long, conflicts_with = "passphrase_file")]
    ask_passphrase: bool,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct NewKey {
    /// Name of the attestor.
    name: String,
    /// The public key.
    vkey: String,
    /// The file with the secret key.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    key: PathBuf,
}

pub(crate) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let name = KeyName::new(arguments.name.as_str()).map_err(|error| Failure::Usage(error.to_string()))?;
    let path = arguments.output.clone().unwrap_or_else(|| {
        let last = name.as_str().rsplit('/').find(|part| !part.is_empty()).unwrap_or("attestor");
        format!("{last}.key").into()
    });
    let passphrase = if arguments.ask_passphrase {
        Some(ask_for_new()?)
    } else {
        new_passphrase::or_ask(arguments.passphrase.read()?)?
    };
    let (secret, vkey) = generate(name.clone())?;
    key_file::write(&path, &secret, passphrase.as_ref().map(|p| p.as_slice())).map_err(Failure::from)?;
    let made = NewKey { name: name.to_string(), vkey: vkey.to_string(), key: path };
    output.document(&made, || made.vkey.clone());
    if !output.is_json() {
        // Standard output has only the public key, since it is often redirected to a file.
        let fingerprint = jurat_log::fingerprint(vkey.key());
        output.complain(&format!(
            "wrote the secret key {}, fingerprint {fingerprint}",
            names::shown(&made.key)
        ));
    }
    Ok(())
}

/// Generates a key with its vkey.
pub(crate) fn generate(name: KeyName) -> Result<(SecretKey, Vkey), Failure> {
    let mut seed = Zeroizing::new([0; 32]);
    key_file::fill(&mut *seed).map_err(Failure::local)?;
    let key = SigningKey::from_seed(&seed);
    let kind = SignatureType::Ed25519;
    let vkey = Vkey::new(name.clone(), kind, key.verifying_key());
    Ok((SecretKey::Key { name, kind, key }, vkey))
}
