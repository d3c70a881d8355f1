//! `jurat log import`

use std::{ffi::OsString, time::Duration};

use clap::Args;
use jurat_log::{Attestation, Entry};
use serde::Serialize;
use serde_json::Value;

use crate::{
    Failure,
    client::Client,
    log_source::{LogArguments, redactions::warn_of_withheld},
    output::Output,
    signers::SignerArguments,
};

/// Time limit for a submission. It is longer than a node waits, so that the node reports why there is no
/// receipt.
const TIMEOUT: Duration = Duration::from_mins(1);

/// Submit the attestations of one log to another
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat log import --log log-2026 --policy old.policy --node http://127.0.0.1:8100\n\
    Attestations keep their attestors' signatures; their index and time are those of the new log. What is\n\
    there already stays where it is, so a run that was cut short is just run again."
)]
#[command(group = crate::signers::required())]
pub(crate) struct Arguments {
    #[command(flatten)]
    source: SourceArguments,
    /// The node that takes the attestations
    #[arg(long, value_name = "URL")]
    node: String,
}

#[derive(Debug, Args)]
struct SourceArguments {
    /// Where the old log is: a URL, a directory of tiles, or a node's directory
    #[arg(long, value_name = "URL|DIR")]
    log: OsString,
    #[command(flatten)]
    signers: SignerArguments,
}

/// The result, as `--json` prints it.
#[derive(Debug, Default, Serialize)]
struct Imported {
    /// The number of attestations in the old log.
    attestations: u64,
    /// The number of its other entries, which have no meaning in another log.
    skipped: u64,
    /// The number of attestations that the node refused; if there are any, the exit code is 1.
    refused: u64,
    /// Size of the new log, according to the last receipt.
    log_size: u64,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let log = LogArguments::latest_of(&arguments.source.log).open_signed(&arguments.source.signers)?;
    let client = Client::new(&arguments.node, TIMEOUT)?;
    let runtime = crate::runtime()?;
    let bar = output.progress(log.bundles(), "importing");
    let mut imported = Imported::default();
    for index in 0..log.bundles() {
        let entries = log.bundle(index)?;
        warn_of_withheld(&log, &entries, output);
        let mut attestations = Vec::new();
        for entry in &entries {
            match Entry::decode(entry) {
                Ok(Entry::Attestation(attestation)) => attestations.push(attestation),
                Ok(_) | Err(_) => imported.skipped += 1,
            }
        }
        runtime.block_on(submit(&client, &attestations, &mut imported, output))?;
        bar.inc(1);
    }
    bar.finish_and_clear();
    output.result(&imported, || {
        format!(
            "{} attestations are in the log of {} entries at {}; {} refused, {} entries skipped",
            imported.attestations - imported.refused,
            imported.log_size,
            client,
            imported.refused,
            imported.skipped
        )
    });
    match imported.refused {
        0 => Ok(()),
        refused => Err(Failure::False(format!("{refused} attestations were refused"))),
    }
}

async fn submit(
    client: &Client,
    attestations: &[Attestation],
    imported: &mut Imported,
    output: Output,
) -> Result<(), Failure> {
    if attestations.is_empty() {
        return Ok(());
    }
    let body: String = attestations.iter().map(|attestation| attestation.to_envelope() + "\n").collect();
    let path = "/api/v1/attestations?wait=receipt";
    let answer = client.post(path, "application/x-ndjson", body.into_bytes()).await?.success()?;
    let nonsense = |error: &dyn std::fmt::Display| {
        Failure::Unreachable(format!("the node's answer makes no sense: {error}"))
    };
    let mut answered = 0;
    for line in
        str::from_utf8(&answer).map_err(|error| nonsense(&error))?.lines().filter(|line| !line.is_empty())
    {
        let line: Value = serde_json::from_str(line).map_err(|error| nonsense(&error))?;
        answered += 1;
        match line.get("log_size").and_then(Value::as_u64) {
            Some(size) => imported.log_size = imported.log_size.max(size),
            // An attestation that is waiting for a quorum or an allowance was not refused: the whole run can be repeated.
            None if line
                .pointer("/error/status")
                .and_then(Value::as_u64)
                .is_some_and(|status| status >= 500 || status == 429) =>
            {
                let detail = line.pointer("/error/detail").and_then(Value::as_str).unwrap_or_default();
                return Err(Failure::Unreachable(format!("{detail}; run this again later")));
            }
            None => {
                imported.refused += 1;
                let detail = line.pointer("/error/detail").and_then(Value::as_str).unwrap_or_default();
                output.complain(&format!("refused: {detail}"));
            }
        }
    }
    if answered != attestations.len() {
        return Err(nonsense(&format!("{answered} answers to {} attestations", attestations.len())));
    }
    imported.attestations += attestations.len() as u64;
    Ok(())
}
