//! `jurat log entry`

use clap::Args;
use jurat_log::Entry;
use serde::Serialize;
use serde_json::value::RawValue;

use super::tail::{self, EntryJson};
use crate::{
    Failure,
    shared::{context::Context, log_source::CheckedLogArguments, output::Output},
};

/// Show one entry, checked against the log's checkpoint
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat log entry 5 --log http://127.0.0.1:8100 --policy council.policy\n\
    The checkpoint's signatures are verified if you have pinned the log, or give --council or --policy.\n\
    Without --log, the command reads the node from 'jurat use'.")]
pub(crate) struct Arguments {
    /// The entry's index, from 0
    index: u64,
    #[command(flatten)]
    log: CheckedLogArguments,
}

/// The entry, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct ShownEntry {
    #[serde(flatten)]
    shown: EntryJson,
    /// The log size in the checkpoint against which the entry was checked.
    log_size: u64,
    /// The attestation as a DSSE envelope; null for other entries, and for one that was refused.
    envelope: Option<Box<RawValue>>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let log = arguments.log.open(context)?;
    let bytes = log.entry(arguments.index)?;
    let shown = tail::shown_in(&log.checkpoint, arguments.index, &bytes).map_err(|error| {
        Failure::Malformed(format!("entry {} is not one of a Jurat log: {error}", arguments.index))
    })?;
    let decoded = Entry::decode(&bytes);
    let attestation = match &decoded {
        Ok(Entry::Attestation(attestation)) => Some(attestation),
        _ => None,
    };
    let entry = ShownEntry {
        shown,
        log_size: log.size().value(),
        envelope: attestation.and_then(|a| RawValue::from_string(a.to_envelope()).ok()),
    };
    output.result(&entry, || {
        let Some(attestation) = attestation else { return tail::describe(&entry.shown) };
        let statement = serde_json::from_slice::<serde_json::Value>(attestation.payload());
        let statement = statement.and_then(|statement| serde_json::to_string_pretty(&statement));
        format!(
            "entry {} of {}, leaf hash {}\nattestor {}\n{}",
            entry.shown.index,
            entry.log_size,
            entry.shown.leaf_hash,
            attestation.attestor(),
            statement.unwrap_or_default()
        )
    });
    Ok(())
}
