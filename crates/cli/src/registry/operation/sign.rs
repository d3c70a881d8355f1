//! `jurat operation sign`

use std::{path::PathBuf, time::Duration};

use clap::Args;
use jurat_client::registry_json::{Query, Summary};

use super::{
    asking::{advise_on_other_files, show_written},
    file::OperationFile,
    obstacle::{beyond_renewal, last_sequence},
    signatures::sign,
};
use crate::{
    Failure,
    shared::{
        context::Context, defaults::TypedNode, files, keys::passphrase::PassphraseArguments, output::Output,
        registry::OpenRegistry,
    },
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
    #[arg(short = 'k', long = "key", value_name = "FILE", required_unless_present = "renew")]
    keys: Vec<PathBuf>,
    /// Ask this node whose signatures are still missing, and whether the operation can still pass
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// If the operation's sequence number is used up, give it the next one; everybody must then sign again
    #[arg(long, requires = "node")]
    renew: bool,
    /// With --renew, take this number instead
    #[arg(long, value_name = "N", requires = "renew")]
    sequence: Option<u64>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let client =
        context.nodes_if_any(&arguments.node).map(|node| context.client(&node, TIMEOUT)).transpose()?;
    let mut file = OperationFile::read(&arguments.file)?;
    let former = file.operation().sequence;
    if let Some(client) = client.as_ref().filter(|_| arguments.renew) {
        file = renew(file, arguments, &OpenRegistry::Node(client.clone()))?;
    }
    sign(&mut file, &arguments.keys, &arguments.passphrase)?;

    let is_renewed = file.operation().sequence != former;
    if is_renewed {
        files::set_aside(&arguments.file, output)?;
        output.complain("the signatures were for the former sequence, so everybody must sign again");
    }
    file.write(&arguments.file)?;
    show_written(&arguments.file, &file, client.as_ref(), output)?;
    if is_renewed {
        advise_on_other_files(&file, output);
    }
    Ok(())
}

/// Gives an operation a sequence that can pass. A file that has one already keeps its signatures.
fn renew(
    file: OperationFile,
    arguments: &Arguments,
    registry: &OpenRegistry,
) -> Result<OperationFile, Failure> {
    if !file.has_federation() {
        return Err(Failure::Usage("this operation has no sequence number that could be used up".into()));
    }
    if registry.ask::<Summary>(&Query::Summary)?.answer.network != file.network.to_string() {
        return Err(Failure::Rejected(format!(
            "the operation is for network {}, which is not this node's",
            file.network
        )));
    }
    if let Some(why) = beyond_renewal(&arguments.file, &file, registry) {
        return Err(Failure::Rejected(why));
    }

    let next = last_sequence(registry, file.operation())?.saturating_add(1);
    let present = file.operation().sequence;
    match arguments.sequence.unwrap_or(next.max(present)) {
        sequence if sequence < next => {
            Err(Failure::Usage(format!("sequence {sequence} is used up; the next is {next}")))
        }
        sequence if sequence == present => Ok(file),
        sequence => file.renewed(sequence),
    }
}
