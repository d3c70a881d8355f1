//! `jurat log consistency`

use std::path::{Path, PathBuf};

use clap::Args;
use data_encoding::BASE64;
use jurat_api::counts;
use jurat_log::{Checkpoint, ConsistencyProof, tree_root};
use jurat_text::names;
use jurat_verify::rules::shorter_log;
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        context::Context,
        log_source::{CheckedLogArguments, proof_failure, prove_failure, read_checkpoint},
        output::Output,
    },
};

/// Check that a log still has everything under a checkpoint that you kept
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat log consistency --kept report.pdf.jurat --log mirror/log --policy council.policy\n\
    Prints both roots and the verified proof (RFC 6962, section 2.1.2)."
)]
pub(crate) struct Arguments {
    /// A receipt or signed checkpoint from an earlier day. A rewritten log is consistent with itself, so only this
    /// shows the change
    #[arg(long, value_name = "FILE")]
    kept: PathBuf,
    /// Prove up to this size [default: the checkpoint's]
    #[arg(long, value_name = "N")]
    size: Option<u64>,
    #[command(flatten)]
    log: CheckedLogArguments,
}

/// The proof, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct ShownConsistency {
    /// Size of the kept checkpoint.
    old_size: u64,
    /// Its root.
    old_root: String,
    /// Size of the larger tree, which is that of the checkpoint or a part of it.
    new_size: u64,
    /// Its root.
    new_root: String,
    /// The consistency proof (RFC 6962, section 2.1.2).
    hashes: Vec<String>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let kept = read_kept(&arguments.kept)?;
    let log = arguments.log.open(context)?;
    let file = names::shown(&arguments.kept);
    if kept.origin() != log.checkpoint.origin() {
        let (kept, shown) = (kept.origin(), log.checkpoint.origin());
        return Err(Failure::CheckFailed(format!("{file} is of another log, {kept}, and not of {shown}")));
    }
    let (old, old_root) = (kept.size(), *kept.root());
    if log.size() < old {
        return Err(shorter_log(log.size().value(), old.value()));
    }
    log.confirm(&kept).map_err(|failure| failure.about(&file))?;

    let new = log.size_within(arguments.size.unwrap_or_else(|| log.size().value()))?;
    if old > new {
        return Err(Failure::Usage(format!(
            "a proof leads from {old} entries to as many or more, not to {new}"
        )));
    }
    let new_root = tree_root(&log.reader, new).map_err(proof_failure)?;
    let proof = ConsistencyProof::generate(&log.reader, old, new).map_err(prove_failure)?;
    proof.verify(old, new, &old_root, &new_root).map_err(|error| Failure::CheckFailed(error.to_string()))?;
    let shown = ShownConsistency {
        old_size: old.value(),
        old_root: old_root.to_string(),
        new_size: new.value(),
        new_root: new_root.to_string(),
        hashes: proof.hashes().iter().map(ToString::to_string).collect(),
    };
    output.result(&shown, || {
        let mut text =
            format!("{}  root {old_root}\n{}  root {new_root}", counts::entries(old), counts::entries(new));
        for hash in proof.hashes() {
            text += &format!("\n{}", BASE64.encode(hash.as_bytes()));
        }
        text
    });
    Ok(())
}

fn read_kept(file: &Path) -> Result<Checkpoint, Failure> {
    let shown = names::shown(file);
    let kept = Checkpoint::parse(read_checkpoint(file)?.text())
        .map_err(|error| Failure::Malformed(format!("{shown} has no checkpoint: {error}")))?;
    if kept.size().value() == 0 {
        return Err(Failure::Usage(format!(
            "{shown} is the checkpoint of an empty log, which every log extends"
        )));
    }
    Ok(kept)
}
