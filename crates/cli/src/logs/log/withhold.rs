//! `jurat log withhold`

mod backup;

use std::{
    fs::File,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use clap::Args;
use jurat_backup::{WITHHOLDING_CHECK, checksums::write_withheld};
use jurat_config::{Config, Withheld, layout};
use jurat_log::{
    Erasure, LeafIndex,
    redaction::{MAX_REASON_BYTES, is_reason},
};
use jurat_text::names;
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        client::Client,
        files,
        log_source::{LogArguments, redactions::warn_of_tile_readers, stored_log},
        node_dir::NodeDir,
        output::Output,
        remains::{file_failure, kept_history},
        status,
    },
};

/// Time for which the command waits until a running node has updated its published copy.
const COPY_TIMEOUT: Duration = Duration::from_secs(30);
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(100);

/// Stop serving one entry from your node and its published copy, with a public reason
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat log withhold council/node-1 1207 --reason 'Court order 12 O 345/26'\n\
    The node hides the entry at once. The command waits up to 30 s until it has left the published\n\
    copy too, and otherwise exits with 3. The entry stays on the disk, and other members still serve it;\n\
    'jurat proposal create --erase' asks the council to erase it."
)]
pub(crate) struct Arguments {
    /// The node's directory
    dir: PathBuf,
    /// The entry's index, from 0
    index: LeafIndex,
    /// The reason, which readers get instead of the entry
    #[arg(long, value_name = "TEXT", value_parser = reason, required_unless_present = "undo")]
    reason: Option<String>,
    /// Serve the entry again
    #[arg(long, conflicts_with = "reason")]
    undo: bool,
}

/// The result, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct WithholdingJson<'a> {
    /// The entry's place in the log.
    index: u64,
    /// True, or false with `--undo`.
    withheld: bool,
    /// The public reason; null with `--undo`.
    reason: Option<&'a str>,
}

fn reason(text: &str) -> Result<String, String> {
    is_reason(text)
        .then(|| text.into())
        .ok_or_else(|| format!("a reason is one line of 1 to {MAX_REASON_BYTES} bytes"))
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let Arguments { dir, index, reason, undo } = arguments;
    let node = NodeDir::confirmed(dir)?;
    let config = node.config.clone();
    // A restored node must withhold an entry before it has copied it, or it would serve it for a moment.
    if !undo && !config.data.join("log").exists() {
        output.complain(&format!("warning: the node has no log yet, so entry {index} can't be checked"));
    } else if !undo {
        check_entry(dir, index.value())?;
    }

    change_list(&config, *index, reason.as_deref(), output)?;
    if !undo {
        warn_of_tile_readers(*index, output);
    }

    let is_solo =
        config.follow.is_none() && kept_history(&config).is_ok_and(|history| history.council().size() == 1);
    if is_solo && !undo {
        output.complain(&format!(
            "warning: followers and guests that lack entry {index} stop copying the log, and those guests can't use their gates. \
             They continue if you erase the entry: docs/withholding.md, \"Erasing\""
        ));
        backup::keep_restorable(&node, *index, output);
    }

    if node.is_running() || node.status().is_some() {
        if !undo {
            await_copy(&node, *index)?;
        }
    } else if config.publish.is_some() {
        output.complain("the node is stopped, so its published copy changes at its next start");
    }
    output.result(
        &WithholdingJson { index: index.value(), withheld: !undo, reason: reason.as_deref() },
        || match reason {
            Some(reason) => format!("entry {index} is withheld: {reason}"),
            None => format!("entry {index} is not withheld any more"),
        },
    );
    Ok(())
}

/// Withholds an entry, or releases it if there is no reason. The node's publisher needs the same lock, so nothing that may
/// block happens under it.
fn change_list(
    config: &Config,
    index: LeafIndex,
    reason: Option<&str>,
    output: Output,
) -> Result<(), Failure> {
    let path = Withheld::path(config);
    // Two commands at once must not lose one of their changes.
    let lock = File::create(layout::WITHHELD_LOCK.path(config)).and_then(|file| {
        if file.try_lock().is_err() {
            output.complain("waiting for another 'jurat log withhold'");
            file.lock()?;
        }
        Ok(file)
    });
    let _lock = lock.map_err(|error| {
        Failure::io(&path, &error, format!("can't lock {}: {error}", names::shown(&path)))
    })?;
    let mut withheld = Withheld::read(&path).map_err(Failure::local)?;
    if let Some(reason) = reason {
        withheld.0.insert(index, reason.into());
    } else if withheld.0.remove(&index).is_none() {
        return Err(Failure::Rejected(format!("entry {index} is not withheld")));
    } else {
        // Without this record, a solo node would take the shorter list for that of an old snapshot.
        let record = layout::RELEASED.path(config);
        let released = std::fs::read_to_string(&record).unwrap_or_default();
        files::write_whole(&record, format!("{released}{index}\n").as_bytes())?;
    }
    write_withheld(&withheld, config).map_err(file_failure)
}

/// Waits until a running node reports that its published copy, if it has one, lacks all withheld entries.
fn await_copy(node: &NodeDir, index: LeafIndex) -> Result<(), Failure> {
    let client = Client::new(&node.url(), STATUS_TIMEOUT)?.alone();
    let began = Instant::now();
    crate::runtime()?.block_on(async {
        loop {
            let obstacle = match status::fetch(&client).await {
                Ok(node) if node.problems.iter().any(|problem| problem.check == WITHHOLDING_CHECK) => {
                    let error = node.publishing.and_then(|copy| copy.last_error);
                    error.unwrap_or_else(|| "the node has not finished".into())
                }
                Err(failure) if node.config.publish.is_some() => failure.message().to_owned(),
                _ => return Ok(()),
            };
            if began.elapsed() >= COPY_TIMEOUT {
                return Err(Failure::Incomplete(format!(
                    "the node withholds entry {index}, but its published copy may still have it: {obstacle}. The node \
                     keeps trying, and 'jurat status' warns until the entry is gone there"
                )));
            }
            tokio::time::sleep(POLL).await;
        }
    })
}

/// Fails unless the node's log has the entry, and it may be withheld.
fn check_entry(dir: &Path, index: u64) -> Result<(), Failure> {
    let tiles = LogArguments::latest_of(stored_log(dir)?);
    tiles.await_size(index.saturating_add(1), || Ok(()))?;

    let log = tiles.open(None)?;
    let entry = log.entry(index)?;
    if let Some(erased) = log.redaction(&entry) {
        return Err(Failure::Rejected(format!("{erased} already")));
    }
    if Erasure::decode(&entry).is_some() {
        return Err(Failure::Rejected(format!(
            "entry {index} is a decision to erase, which has no text and stays public"
        )));
    }
    Ok(())
}
