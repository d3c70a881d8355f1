//! `jurat operation show`

use std::path::PathBuf;

use clap::Args;
use jurat_client::registry_json::{FederationShown, Query};
use jurat_trust::{FederationId, SequenceDomain};
use serde::Serialize;

use super::{
    asking::consequences,
    file::OperationFile,
    needs::{Need, needs},
    obstacle::{self, UNCHECKED},
    words,
};
use crate::{
    Failure,
    registry::federation::{RequestFile, show_request},
    shared::{context::Context, output::Output, registry::RegistrySource},
};

/// Explain an operation in a file, and show who signed it
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat operation show approve.json --node http://127.0.0.1:8100\n\
    Give --node or --log to see the federation's keys and thresholds, and whether it can still pass.")]
pub(crate) struct Arguments {
    /// An operation file from --sign-only, or an enrolment request
    file: PathBuf,
    #[command(flatten)]
    source: RegistrySource,
}

/// An operation, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct OperationJson {
    /// The operation's id: the digest of the signed message.
    operation: String,
    /// Id of the network that it is for.
    network: String,
    /// The federation that submits it.
    federation: FederationId,
    /// The domain in which its sequence is counted.
    domain: SequenceDomain,
    /// Its number in that domain.
    sequence: u64,
    /// The operation's effect, line by line.
    does: Vec<String>,
    /// The keys that signed; all signatures are valid.
    signed_by: Vec<String>,
    /// The signatures that it needs, as far as they are known.
    needs: Vec<Need>,
    /// Only if it is known that the operation can't pass: the reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    obstacle: Option<String>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    if let Some(request) = RequestFile::read(&arguments.file).map_err(Failure::Malformed)? {
        show_request(&arguments.file, &request, output);
        return Ok(());
    }

    let file = OperationFile::read(&arguments.file)?;
    let operation = file.operation();
    let registry = arguments.source.open_if_given(context)?;
    let obstacle = obstacle::of_file(&arguments.file, &file, registry.as_ref());
    // This comes first, since the next query fails in another network.
    output.complain_of(obstacle.clone());
    let federation = match &registry {
        Some(registry) if file.has_federation() => {
            Some(registry.ask::<FederationShown>(&Query::Federation(operation.federation.clone()))?.answer)
        }
        _ => None,
    };
    let shown = OperationJson {
        operation: file.id().to_string(),
        network: file.network.to_string(),
        federation: operation.federation.clone(),
        domain: operation.act.domain(),
        sequence: operation.sequence,
        does: words::explain(operation),
        signed_by: file.signers(),
        needs: needs(&file, federation.as_ref()),
        obstacle: obstacle.clone(),
    };
    output.result(&shown, || {
        let names = file.key_names();
        let signed = shown.signed_by.iter().map(|key| format!("\n  signed by {}", names.describe(key)));
        let needs = shown.needs.iter().map(|need| format!("\n  {}", need.describe(&names)));
        let unchecked = (registry.is_none() && file.has_federation()).then(|| format!("\n{UNCHECKED}"));
        file.describe() + &signed.chain(needs).chain(unchecked).collect::<String>()
    });
    if obstacle.is_none() {
        output.complain_of(consequences(&file, registry.as_ref()));
    }
    Ok(())
}
