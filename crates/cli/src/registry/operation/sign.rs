//! `jurat operation sign`

use std::{path::PathBuf, time::Duration};

use clap::Args;

use super::{
    asking::{show_written, sign},
    file::OperationFile,
};
use crate::{
    Failure,
    shared::{context::Context, keys::passphrase::PassphraseArguments, output::Output},
};

const TIMEOUT: Duration = Duration::from_secs(30);

/// Add signatures to an operation in a file
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat operation sign approve.json --key ana.key\n\
    Prints what is signed. Signing twice is harmless; submit separately signed copies together.")]
pub(crate) struct Arguments {
    /// An operation file from --sign-only
    file: PathBuf,
    /// A signing key file, a public key in ssh-agent, or a node's directory for its link key; repeatable
    #[arg(short = 'k', long = "key", value_name = "FILE", required = true)]
    keys: Vec<PathBuf>,
    /// Ask this node whose signatures are still missing
    #[arg(long, value_name = "URL")]
    node: Option<String>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let client = arguments.node.as_deref().map(|node| context.client(node, TIMEOUT)).transpose()?;
    let mut file = OperationFile::read(&arguments.file)?;
    sign(&mut file, &arguments.keys, &arguments.passphrase)?;
    file.write(&arguments.file)?;
    show_written(&arguments.file, &file, client.as_ref(), output)
}
