//! `jurat log prove`

use std::path::PathBuf;

use clap::Args;
use jurat_log::{Entry, InclusionProof, LeafIndex, Receipt};
use jurat_text::{names, printable};
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        context::Context,
        files::write_receipt,
        log_source::{CheckedLogArguments, prove_failure},
        output::Output,
    },
};

/// Build an entry's inclusion proof (its receipt) from the log's tiles
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat log prove 5 --log mirror/log --policy council.policy -o report.pdf.jurat\n\
    Check the receipt with 'jurat verify'. The node that accepted the attestation is not needed."
)]
pub(crate) struct Arguments {
    /// The entry's index, from 0
    index: u64,
    #[command(flatten)]
    log: CheckedLogArguments,
    /// Write the receipt to a file
    #[arg(short, long, alias = "output", value_name = "FILE")]
    out: Option<PathBuf>,
}

/// The proof, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct ShownInclusion {
    /// The entry's place in the log.
    index: u64,
    /// The entry's leaf hash.
    leaf_hash: String,
    /// The log size in the checkpoint.
    log_size: u64,
    /// The root in the checkpoint.
    root: String,
    /// The inclusion proof, the leaf's sibling first.
    hashes: Vec<String>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let log = arguments.log.open(context)?;
    let bytes = log.entry(arguments.index)?;
    if let Some(redaction) = log.redaction(&bytes) {
        output.complain(&printable(&format!("the receipt proves only a leaf hash, since {redaction}")));
    }
    let index = LeafIndex::new(arguments.index).map_err(|error| Failure::Usage(error.to_string()))?;
    let proof = InclusionProof::generate(&log.reader, index, log.size()).map_err(prove_failure)?;
    let (leaf, root) = (log.hash_of(&bytes), *log.checkpoint.root());
    proof.verify(index, log.size(), &leaf, &root).map_err(|error| Failure::CheckFailed(error.to_string()))?;
    let shown = ShownInclusion {
        index: index.value(),
        leaf_hash: leaf.to_string(),
        log_size: log.size().value(),
        root: root.to_string(),
        hashes: proof.hashes().iter().map(ToString::to_string).collect(),
    };
    let receipt = match Entry::decode(&bytes) {
        Ok(Entry::Attestation(attestation)) => Receipt::new(&attestation, index, proof, &log.note),
        // The result is still a C2SP tlog-proof, which 'jurat verify --leaf' checks against the leaf hash.
        _ => Receipt::without_extra(index, proof, &log.note),
    };
    let receipt = receipt.to_string();
    if let Some(out) = &arguments.out {
        write_receipt(out, &receipt, output)?;
    }
    output.document(&shown, || match &arguments.out {
        Some(out) => format!("{}: entry {} of {}", names::shown(out), shown.index, shown.log_size),
        None => receipt.trim_end().to_owned(),
    });
    Ok(())
}
