//! The output of `jurat attest`.

use std::{
    path::PathBuf,
    sync::{Mutex, MutexGuard, OnceLock, PoisonError},
};

use indicatif::ProgressBar;
use jurat_attest::{Digest, Event, Flaw, Saved, Warning, receipts::public_files_in};
use jurat_client::time::parse_rfc3339;
use jurat_log::{Attestation, Receipt};
use jurat_member::Limits;
use jurat_text::names;
use serde::Serialize;

use crate::{files::readers_view, shared::output::Output};

/// Maximum number of named files that get a line each on a terminal.
const MAX_LINES: u64 = 10;

/// A receipt, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Attested {
    /// The attested file, or its manifest; with `--dsse` the envelope's file, or the subject of one of several
    /// envelopes.
    #[serde(serialize_with = "names::serialize")]
    pub(crate) file: PathBuf,
    /// Path of the receipt.
    #[serde(serialize_with = "names::serialize")]
    pub(crate) receipt: PathBuf,
    /// Only if the file has changed: new path of the receipt for its earlier content.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "names::serialize_optional")]
    earlier_receipt: Option<PathBuf>,
    /// Only if there are any: the file itself, or those in its manifest, that were attested with other content before.
    #[serde(skip_serializing_if = "Vec::is_empty", serialize_with = "names::serialize_all")]
    changed: Vec<PathBuf>,
    /// The entry's place in the log, from 0.
    pub(crate) index: u64,
    /// The entry's leaf hash.
    pub(crate) leaf_hash: String,
    /// The log size in the receipt's checkpoint.
    pub(crate) log_size: u64,
    /// Time at which the council ordered the batch that the checkpoint names; null if it names none.
    pub(crate) batch_time: Option<String>,
    /// The members that cosigned the checkpoint, according to the node. Without a history or policy, only `jurat verify`
    /// checks them.
    pub(crate) cosigners: Vec<String>,
}

/// A file that keeps itself or its manifest from being signed, as `--json` prints it.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Refused {
    /// The file, or the damaged receipt or manifest.
    #[serde(serialize_with = "names::serialize")]
    file: PathBuf,
    /// The reason: `changed`, `missing`, `unreadable`, `damaged` or `withdrawn`.
    refused: Flaw,
}

impl From<Saved> for Attested {
    fn from(Saved { file, receipt, earlier_receipt, changed, logged, .. }: Saved) -> Self {
        Self {
            file,
            receipt,
            earlier_receipt,
            changed,
            index: logged.index,
            leaf_hash: logged.leaf_hash,
            log_size: logged.log_size,
            batch_time: logged.batch_time,
            cosigners: logged.cosigners,
        }
    }
}

impl Attested {
    fn describe(&self, is_private: bool) -> String {
        let mut text = format!(
            "{}  entry {} of {}  cosigned by {}  receipt {}",
            names::shown(&self.file),
            self.index,
            self.log_size,
            self.cosigners.join(", "),
            names::shown(&self.receipt)
        );
        if let Some(earlier) = &self.earlier_receipt {
            text += &format!("\n  earlier receipt  {}", names::shown(earlier));
        }
        if is_private {
            text += "\n  private  keep this manifest with its receipt; nobody can make it again";
        }
        text
    }
}

/// The results of a batch so far.
#[derive(Default)]
struct Totals {
    attested: usize,
    skipped: usize,
    hidden: usize,
    undecided: usize,
    failed: usize,
    /// The digests of the first files, if a person reads the output.
    files: Vec<Digest>,
    /// The paths of these files, and of their other sizes.
    paths: Vec<PathBuf>,
}

fn first_file_in(receipt: &str) -> Option<Digest> {
    let attestation = Attestation::from_envelope(Receipt::parse(receipt.as_bytes()).ok()?.extra()).ok()?;
    public_files_in(&attestation).first().copied()
}

/// Prints the events of a batch.
pub(super) struct Printer {
    output: Output,
    has_folders: bool,
    is_private: bool,
    totals: Mutex<Totals>,
    on_hashed: Box<dyn Fn(usize) + Sync>,
    bar: OnceLock<ProgressBar>,
    /// The time of the last receipt's batch.
    last_time: Mutex<Option<String>>,
}

impl Printer {
    pub(super) fn new(output: Output, has_folders: bool, is_private: bool) -> Self {
        Self {
            output,
            has_folders,
            is_private,
            totals: Mutex::default(),
            on_hashed: Box::new(output.hashing()),
            bar: OnceLock::new(),
            last_time: Mutex::default(),
        }
    }

    pub(super) fn print(&self, event: Event) {
        self.count(&event);
        match event {
            Event::Warning(warning) => self.above_bar(|| self.output.complain(&warning.to_string())),
            Event::Failed(failure) => self.above_bar(|| self.output.complain(failure.message())),
            Event::Refused { file, flaw, .. } if self.output.is_json() => {
                self.output.result(&Refused { file, refused: flaw }, String::new);
            }
            Event::Hashed(files) => (self.on_hashed)(files),
            Event::Sending(count) => {
                self.bar.get_or_init(|| self.output.progress(count as u64, "attesting"));
            }
            Event::Saved(receipts) => self.print_receipts(receipts),
            _ => {}
        }
    }

    fn totals(&self) -> MutexGuard<'_, Totals> {
        self.totals.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn count(&self, event: &Event) {
        let mut totals = self.totals();
        match event {
            Event::Warning(
                Warning::Skipped { .. } | Warning::ListsWithdrawn { .. } | Warning::SamePicture { .. },
            ) => totals.skipped += 1,
            Event::Warning(
                Warning::Hidden { .. } | Warning::Pruned { .. } | Warning::MayBeWithdrawn { .. },
            ) => totals.hidden += 1,
            Event::Warning(Warning::Undecided { .. }) => totals.undecided += 1,
            Event::Failed(_) => totals.failed += 1,
            Event::Saved(receipts) => {
                totals.attested += receipts.len();
                if totals.files.len() <= readers_view::MAX_FILES && readers_view::is_wanted(self.output) {
                    totals
                        .files
                        .extend(receipts.iter().filter_map(|saved| first_file_in(&saved.logged.receipt)));
                    let sizes =
                        receipts.iter().flat_map(|saved| std::iter::once(saved).chain(&saved.other_sizes));
                    totals.paths.extend(sizes.map(|saved| saved.file.clone()));
                }
            }
            _ => {}
        }
    }

    /// Returns true if only exceptions and a total are printed.
    fn is_brief(&self) -> bool {
        let files = self.bar.get().and_then(ProgressBar::length).unwrap_or(0);
        let most = if self.has_folders { 1 } else { MAX_LINES };
        files > most && readers_view::is_wanted(self.output)
    }

    /// Replaces the progress bar with the total. Returns the first files' digests and paths, if a person reads the output.
    pub(super) fn sum_up(&self) -> (Vec<Digest>, Vec<PathBuf>) {
        if let Some(bar) = self.bar.get() {
            bar.finish_and_clear();
        }
        let Totals { attested, skipped, hidden, undecided, failed, files, paths } =
            std::mem::take(&mut *self.totals());
        if self.is_brief() {
            let mut parts =
                vec![format!("{attested} {} attested", if attested == 1 { "file" } else { "files" })];
            for (count, what) in [
                (skipped, "skipped as withdrawn"),
                (hidden, "skipped for an erased, withheld or pruned entry"),
                (undecided, "skipped for a stolen key's statement"),
                (failed, "failed"),
            ] {
                if count > 0 {
                    parts.push(format!("{count} {what}"));
                }
            }
            self.output.say(&parts.join(", "));
        }
        (files, paths)
    }

    fn print_receipts(&self, receipts: Vec<Saved>) {
        if let Some(last) = receipts.last() {
            self.last_time.lock().unwrap_or_else(PoisonError::into_inner).clone_from(&last.logged.batch_time);
        }
        if let Some(bar) = self.bar.get() {
            bar.inc(receipts.len() as u64);
        }
        let is_brief = self.is_brief();
        self.above_bar(|| {
            for mut saved in receipts {
                let sizes = std::mem::take(&mut saved.other_sizes);
                for attested in std::iter::once(saved).chain(sizes).map(Attested::from) {
                    if !is_brief || attested.earlier_receipt.is_some() {
                        self.output.result(&attested, || attested.describe(self.is_private));
                    }
                }
            }
        });
    }

    fn above_bar(&self, print: impl FnOnce()) {
        match self.bar.get() {
            Some(bar) => bar.suspend(print),
            None => print(),
        }
    }

    /// Warns of a log whose time is ahead.
    pub(super) fn finish(self) {
        let last_time = self.last_time.into_inner().unwrap_or_else(PoisonError::into_inner);
        let logged = last_time.as_deref().and_then(parse_rfc3339).unwrap_or(0);
        let ahead = logged.saturating_sub(jurat_engine::unix_millis());
        if ahead > Limits::default().max_behind_log() {
            self.output.complain(&format!(
                "the log's time is {} s ahead of this machine's clock. If this clock is right, the council's clocks \
                 were ahead, and the log's time never goes back; receipts are valid all the same",
                ahead / 1000
            ));
        }
    }
}
