//! `jurat log export`

use std::{
    fs,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_api::counts;
use jurat_log::{RightEdge, TileCoord, TileKind, push_entry, redaction::redacted_path};
use jurat_text::names;
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        context::Context,
        files,
        log_source::{LogFlags, OpenedLog, redactions::warn_of_withheld},
        output::Output,
        signers::SignerArguments,
    },
};

/// Export a verified copy of a log as static tiles
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat log export log-2026 --log http://127.0.0.1:8100 --policy council.policy\n\
    With --checkpoint FILE, exports the log as of that signed checkpoint or receipt."
)]
pub(crate) struct Arguments {
    /// The directory to create
    out: PathBuf,
    #[command(flatten)]
    log: LogFlags,
    #[command(flatten)]
    signers: SignerArguments,
}

/// The copy, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Exported {
    /// The new directory.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    dir: PathBuf,
    /// The log's origin.
    origin: String,
    /// The log size in the checkpoint.
    log_size: u64,
    /// The root in the checkpoint.
    root: String,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let out = &arguments.out;
    let source = arguments.log.resolve(context)?;
    let anchor = context.required_target(&source.log, arguments.signers.read()?)?;
    let log = source.open_signed(context, Some(anchor))?;
    fs::create_dir(out)
        .map_err(|error| Failure::io(out, &error, format!("can't make {}: {error}", names::shown(out))))?;
    let exported = copy(&log, out, output, &|| Ok(())).inspect_err(|_| {
        // Remove the incomplete copy that this command made. The original error is reported even if that fails.
        let _ = fs::remove_dir_all(out);
    })?;
    output.result(&exported, || {
        format!(
            "{}: {} of {}, root {}",
            names::shown(out),
            counts::entries(exported.log_size),
            exported.origin,
            exported.root
        )
    });
    Ok(())
}

/// Writes a log into a directory of tiles, and checks every entry. An error of `go_on` ends the work early.
pub(crate) fn copy(
    log: &OpenedLog,
    out: &Path,
    output: Output,
    go_on: &dyn Fn() -> Result<(), Failure>,
) -> Result<Exported, Failure> {
    let bar = output.progress(log.bundles(), "copying");
    let mut edge = RightEdge::new();
    for index in 0..log.bundles() {
        go_on()?;
        let entries = log.bundle(index)?;
        warn_of_withheld(log, &entries, output);
        let mut bundle = Vec::new();
        for entry in &entries {
            push_entry(&mut bundle, entry).map_err(|error| Failure::CheckFailed(error.to_string()))?;
        }
        if let Some(coord) = TileCoord::in_tree(TileKind::Entries, index, log.size()) {
            let is_whole = entries.iter().all(|entry| log.redaction(entry).is_none());
            write(out, &if is_whole { coord.path() } else { redacted_path(coord) }, &bundle)?;
        }
        for tile in edge.extend(entries.iter().map(|entry| log.hash_of(entry))) {
            write(out, &tile.coord().path(), &tile.to_bytes())?;
        }
        bar.inc(1);
    }
    for tile in edge.partial_tiles() {
        write(out, &tile.coord().path(), &tile.to_bytes())?;
    }
    bar.finish_and_clear();
    if edge.root() != *log.checkpoint.root() {
        // This can't happen, since each entry was checked against the checkpoint's tree.
        return Err(Failure::CheckFailed("the entries don't make the checkpoint's root".into()));
    }
    // The checkpoint comes last: a directory without it is not a log.
    write(out, "checkpoint", log.note.to_string().as_bytes())?;
    Ok(Exported {
        dir: out.into(),
        origin: log.checkpoint.origin().to_string(),
        log_size: log.size().value(),
        root: edge.root().to_string(),
    })
}

fn write(dir: &Path, path: &str, bytes: &[u8]) -> Result<(), Failure> {
    let path = dir.join(path);
    let unwritable = |error: std::io::Error| {
        Failure::io(&path, &error, format!("can't write {}: {error}", names::shown(&path)))
    };
    fs::create_dir_all(path.parent().unwrap_or(dir)).map_err(unwritable)?;
    Ok(files::write_whole(&path, bytes)?)
}
