//! `jurat operation submit`

use std::{path::PathBuf, time::Duration};

use clap::Args;
use jurat_trust::Act;
use jurat_verify::files::sidecar::receipt_path;

use super::{
    asking::{Origin, submit},
    file::OperationFile,
    signatures::sign,
};
use crate::{
    Failure,
    shared::{context::Context, defaults::TypedNode, keys::passphrase::PassphraseArguments, output::Output},
};

/// Time limit for a submission. It is longer than a node waits, so that the node reports why there is no
/// receipt.
const TIMEOUT: Duration = Duration::from_mins(1);

/// Submit a fully signed operation, and save its receipt
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat operation submit approve.json --node http://127.0.0.1:8100\n\
    writes the receipt to approve.json.jurat.")]
pub(crate) struct Arguments {
    /// The signed operation; name all copies if they were signed separately
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// The node to submit to, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// Where to keep the receipt [default: the first FILE, with .jurat]
    #[arg(long, value_name = "FILE")]
    receipt: Option<PathBuf>,
    /// Verify the receipt against this history or policy
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Sign with this key first, if the operation does nothing but enrol attestors; repeatable
    #[arg(long = "sign", value_name = "FILE")]
    signers: Vec<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let nodes = context.nodes(&arguments.node)?;
    // A mistyped URL is reported before a passphrase is asked for.
    context.client(&nodes, TIMEOUT)?;
    let [first, copies @ ..] = arguments.files.as_slice() else {
        return Err(Failure::Usage("no operation given".into()));
    };
    let mut file = OperationFile::read(first)?;
    for path in copies {
        let copy = OperationFile::read(path)?;
        let merged = file.signed.merge(&copy.signed).map_err(|error| Failure::Usage(error.to_string()))?;
        if !merged || copy.network != file.network {
            let (path, first) = (path.display(), first.display());
            return Err(Failure::Usage(format!(
                "{path} and {first} are different operations: submit one at a time"
            )));
        }
    }
    // The signer has not seen the operation, so it must be one that grants no authority.
    if !arguments.signers.is_empty() && !matches!(file.operation().act, Act::AddAttestors { .. }) {
        return Err(Failure::Usage(format!(
            "--sign only enrols attestors, and here {}: use 'jurat operation sign'",
            file.does()
        )));
    }
    sign(&mut file, &arguments.signers, &arguments.passphrase)?;

    let receipt = arguments.receipt.clone().unwrap_or_else(|| receipt_path(first));
    submit(context, &file, Origin::File(first), &nodes, Some(&receipt), arguments.policy.as_deref(), output)
}
