//! The flags that name a log: a URL, a directory of tiles, or a node's directory.

mod node_files;
pub(crate) mod redactions;

use std::{
    ffi::{OsStr, OsString},
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::Duration,
};

use clap::Args;
use jurat_api::counts;
use jurat_client::{Servers, is_url, without_passwords};
use jurat_log::{Checkpoint, MAX_NOTE_BYTES, MAX_RECEIPT_BYTES, Note, Receipt, UnixMillis};
use jurat_text::names;
pub(crate) use jurat_verify::source::{OpenedLog, Tiles, proof_failure, prove_failure};
use jurat_verify::{
    Anchor, Location, Source,
    rules::{is_note, is_receipt, restore_signed},
    source::{Lookup, View},
};

use self::node_files::NodeFiles;
pub(crate) use self::node_files::stored_log;
use crate::{
    Failure,
    shared::{
        context::Context,
        files,
        network::tell_once,
        node_dir::NodeDir,
        operation_arguments::now,
        output::Output,
        signers::{self, SignerArguments},
        target::Demand,
    },
};

/// Number of looks for entries that a node has not stored yet. A busy node stores its log every 10 seconds.
const LOOKS: u32 = 150;
/// Time between two looks.
const PAUSE: Duration = Duration::from_millis(100);

/// Arguments that select a log, and how much of it.
#[derive(Debug, Args)]
pub(crate) struct LogFlags {
    /// The log: the URL of a node or of any server with C2SP tiles, a directory of tiles, or
    /// a node's directory
    #[arg(long, alias = "node", value_name = "URL|DIR")]
    log: Vec<OsString>,
    /// Read the log as of this signed checkpoint or receipt [default: the latest]
    #[arg(long, value_name = "FILE")]
    checkpoint: Option<PathBuf>,
}

impl LogFlags {
    /// Selects the typed log, or else that of the default nodes. Only the alias `--node` may be repeated.
    pub(crate) fn resolve(&self, context: &Context) -> Result<LogArguments, Failure> {
        let unnamed =
            || Failure::Usage("name the log with --log URL|DIR; 'jurat use URL' remembers one".into());
        let log = match self.log.as_slice() {
            [] => context.nodes_if_any(&[]).ok_or_else(unnamed)?.into(),
            [only] => only.clone(),
            _ if context.invocation().names_copy => {
                return Err(Failure::Usage("give --log only once".into()));
            }
            nodes => nodes.join(",".as_ref()),
        };
        Ok(LogArguments::of(log, self.checkpoint.clone()))
    }
}

/// A log, and how much of it is read.
#[derive(Debug)]
pub(crate) struct LogArguments {
    /// A URL, several of them, or a directory.
    pub(crate) log: OsString,
    /// The file with the checkpoint; `None` for the latest one.
    checkpoint: Option<PathBuf>,
    context: Context,
}

/// Arguments that select a log, and the signers of its checkpoint.
#[derive(Debug, Args)]
pub(crate) struct CheckedLogArguments {
    #[command(flatten)]
    log: LogFlags,
    #[command(flatten)]
    signers: SignerArguments,
}

impl CheckedLogArguments {
    pub(crate) fn open(&self, context: &Context) -> Result<OpenedLog, Failure> {
        let demand = if context.invocation().names_copy { Demand::Policy } else { Demand::History };
        let log = self.log.resolve(context)?;
        log.open_signed(context, context.target(Some(&log.log), self.signers.read()?, demand)?)
    }
}

impl LogArguments {
    /// Selects the latest checkpoint of a log.
    pub(crate) fn latest_of(log: impl Into<OsString>) -> Self {
        Self::of(log, None)
    }

    /// Selects the checkpoint in a file, or the latest one of the log.
    pub(crate) fn of(log: impl Into<OsString>, checkpoint: Option<PathBuf>) -> Self {
        Self { log: log.into(), checkpoint, context: Context::default() }
    }

    /// Reads the log through a command's view, and fails over to the nodes that it knows.
    pub(crate) fn within(&self, context: &Context) -> Self {
        Self { context: context.clone(), ..Self::of(&self.log, self.checkpoint.clone()) }
    }

    /// Opens the log at this size, for which the node that serves it must have a checkpoint.
    pub(crate) fn open_at(&self, size: u64, anchor: Option<&Anchor>) -> Result<OpenedLog, Failure> {
        let mut log = self.open(anchor)?;
        if log.checkpoint.size().value() == size {
            return Ok(log);
        }
        let last =
            size.checked_sub(1).ok_or_else(|| Failure::Usage("a log of size 0 has no checkpoint".into()))?;
        let note = first_covering(&log, last)?;
        let checkpoint = Checkpoint::parse(note.text())
            .map_err(|error| Failure::CheckFailed(format!("the checkpoint: {error}")))?;
        if checkpoint.size().value() != size {
            return Err(Failure::Rejected(format!(
                "there is no checkpoint of size {size}; the first that covers its entries is of size {}",
                checkpoint.size()
            )));
        }
        anchor.map(|anchor| anchor.endorse(&note)).transpose()?;
        log.confirm(&checkpoint)?;
        (log.note, log.checkpoint) = (note, checkpoint);
        Ok(log)
    }

    /// Opens the log. An anchor must accept its checkpoint.
    pub(crate) fn open(&self, anchor: Option<&Anchor>) -> Result<OpenedLog, Failure> {
        let view = View::of(source_in(&self.context, &self.log)?, anchor)?;
        view.read(|node| self.open_in(Tiles::new(node.source.clone()), anchor), |_| true)
    }

    fn open_in(&self, mut source: Tiles, anchor: Option<&Anchor>) -> Result<OpenedLog, Failure> {
        let latest = source.latest()?;
        let note = match &self.checkpoint {
            Some(file) => read_checkpoint(file)?,
            None => latest.clone(),
        };
        anchor.map(|anchor| anchor.endorse(&note)).transpose()?;
        OpenedLog::new(source, &latest, note)
    }

    /// Gives a running node some seconds to store a log of this size. It is no failure if the entries don't come.
    pub(crate) fn await_size(
        &self,
        size: u64,
        may_go_on: impl Fn() -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        for _ in 0..LOOKS {
            if self.open(None).map_or(0, |log| log.size().value()) >= size {
                break;
            }
            may_go_on()?;
            thread::sleep(PAUSE);
        }
        Ok(())
    }

    /// Opens the log. An anchor learns the council's later epochs there, and must accept its checkpoint.
    pub(crate) fn open_signed(
        &self,
        context: &Context,
        mut anchor: Option<Anchor>,
    ) -> Result<OpenedLog, Failure> {
        anchor.iter_mut().try_for_each(|anchor| signers::update(context, anchor, &self.log))?;
        let log = self.within(context).open(anchor.as_ref())?;
        if let Some(anchor) = &anchor {
            self.warn_if_superseded(&log, anchor);
        }
        Ok(log)
    }

    /// Warns if the latest checkpoint of a source is from before a change of the council, whose old keys may have leaked.
    pub(crate) fn warn_if_superseded(&self, log: &OpenedLog, anchor: &Anchor) {
        let change = anchor.size_at_last_change().filter(|change| log.checkpoint.size() < *change);
        if let (None, Some(change)) = (&self.checkpoint, change) {
            tell_once(&format!(
                "warning: the source has {}, but the council changed at {change}, so only an earlier council vouches for them; \
                 try another node or a newer copy",
                counts::entries(log.checkpoint.size().value())
            ));
        }
    }

    /// Opens the log as far as it is certified. Receipts and proofs are ahead of a node that waits for witnesses.
    pub(crate) fn open_certified(&self) -> Result<OpenedLog, Failure> {
        View::of(source_in(&self.context, &self.log)?, None)?
            .read(|node| Tiles::new(node.source.clone()).open_certified(), |_| true)
    }
}

/// Reads a checkpoint from a file of its own, or from a receipt.
pub(crate) fn read_checkpoint(path: &Path) -> Result<Note, Failure> {
    let bytes = files::read_bounded(path, MAX_RECEIPT_BYTES.max(MAX_NOTE_BYTES), "checkpoint")?;
    let bytes = restore_signed(bytes, |bytes| is_receipt(bytes) || is_note(bytes));
    let no_checkpoint = |error: &dyn std::fmt::Display| {
        Failure::Malformed(format!("{} is neither a checkpoint nor a receipt: {error}", path.display()))
    };
    match Receipt::parse(&bytes) {
        Ok(receipt) => Note::parse(receipt.checkpoint().as_bytes()),
        Err(_) => Note::parse(&bytes),
    }
    .map_err(|error| no_checkpoint(&error))
}

/// Returns the first checkpoint that covers an entry, which is the one in its receipt.
pub(crate) fn first_covering(log: &OpenedLog, index: u64) -> Result<Note, Failure> {
    let receipt = log.source.receipt(&log.hash_of(&log.entry(index)?))?.ok_or_else(|| {
        Failure::Unsupported(
            "only a node can be asked for the checkpoint of a size; of other logs give one with --checkpoint"
                .into(),
        )
    })?;
    let nonsense = |error: &dyn std::fmt::Display| {
        Failure::BadResponse(format!("the node's receipt makes no sense: {error}"))
    };
    let receipt = Receipt::parse(receipt.as_bytes()).map_err(|error| nonsense(&error))?;
    Note::parse(receipt.checkpoint().as_bytes()).map_err(|error| nonsense(&error))
}

/// Returns the source for a URL or else a directory.
pub(crate) fn source(log: &OsStr) -> Result<Arc<dyn Source>, Failure> {
    source_in(&Context::default(), log)
}

/// Like [`source`], with a command's view and the nodes that it knows.
pub(crate) fn source_in(context: &Context, log: &OsStr) -> Result<Arc<dyn Source>, Failure> {
    match log.to_str() {
        Some(nodes) if Servers::parse(nodes).is_ok() => return node_source(context, nodes),
        Some(url) if is_url(url) => return Ok(Arc::new(Location::new(url)?)),
        _ => {}
    }

    let dir = Path::new(log);
    Ok(if NodeDir::exists(dir) { Arc::new(NodeFiles::open(dir)?) } else { Arc::new(directory(dir)?) })
}

/// Opens a directory of tiles.
fn directory(dir: &Path) -> Result<Location, Failure> {
    if matches!(dir.try_exists(), Ok(false)) {
        let dir = without_passwords(&names::shown(dir));
        return Err(Failure::NotFound(format!("there is no checkpoint: the directory {dir} does not exist")));
    }
    Location::new(dir)
}

pub(crate) fn tiles(context: &Context, log: &OsStr) -> Result<Tiles, Failure> {
    source_in(context, log).map(Tiles::new)
}

/// Like [`source`], but refuses a directory.
pub(crate) fn node_source(context: &Context, url: &str) -> Result<Arc<dyn Source>, Failure> {
    Ok(Arc::new(context.location(url)?))
}

pub(crate) fn warn_if_stale(lookup: &Lookup, output: Output) {
    if let Some(warning) = lookup.staleness(UnixMillis(now().0)) {
        output.complain(&warning);
    }
}
