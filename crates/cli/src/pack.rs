//! `jurat pack`

mod collector;
mod selection;

use std::{
    io,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_server::internal::PageSettings;
use jurat_verify::{
    Anchor, Verdict, Verifier,
    internal::{
        PackScope, Report,
        pack::{
            Pack,
            bag::BagWriter,
            contents::{Contents, PAGE, SUMMARY, is_named_zip},
        },
    },
};
use serde::Serialize;
use tempfile::TempPath;

use self::{collector::Collector, selection::Selection};
use crate::{
    Failure,
    advice::with_flags,
    files,
    history::{TypedNetwork, read_pinned_history},
    log_source::warn_if_stale,
    manifest::paths,
    names,
    output::Output,
    sidecar::MANIFEST_SUFFIX,
    signers,
    verify::{describe_scope, printing},
};

/// The folder below which a summary shows the files.
const ROOT: &str = "files";

const INSTRUCTIONS: &str = "\
This summary is not signed. To check the evidence, get the council's history from a source that
you trust, not from this archive, and run: jurat verify --pack ARCHIVE.zip --council council.json
A valid statement shows that a key signed a file's digest by a certain time. It does not show that
the file is true, who holds the key, or whether the key was revoked.";

/// Put files and all that the log says about them into one ZIP, for a court or an archive
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat pack report.pdf --node http://127.0.0.1:8100 -o evidence.zip\n\
    writes a BagIt bag with the file, its attestations and withdrawals, proof that there are no others, the\n\
    council's history, the page and a summary to print. 'jurat verify --pack evidence.zip' checks it offline.\n\n\
    The files' manifests are packed too, even private ones. A file that has changed, or that nobody attested, is refused.\n\
    The node learns the digest of every file, so pack private ones with a node that you trust.")]
pub(super) struct Arguments {
    /// The files or folders
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// The node to ask, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: String,
    /// The ZIP to write, which must not exist
    #[arg(short, long, alias = "output", value_name = "FILE", default_value = "evidence.zip")]
    out: PathBuf,
    /// The directory with the receipts and manifests, as 'jurat attest -o' wrote it
    #[arg(long, value_name = "DIR")]
    receipts: Option<PathBuf>,
    /// Check the node's answers against this policy [default: the node's own history]
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Or against this history of the council
    #[arg(short = 'c', long, value_name = "COUNCIL.json", conflicts_with = "policy")]
    council: Option<PathBuf>,
    /// Refuse any network but this one: its id, or its words in quotes
    #[arg(long, value_name = "ID", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
}

/// The pack that was written, as `--json` prints it.
#[derive(Serialize)]
struct Written<'a> {
    /// The pack.
    #[serde(serialize_with = "names::serialize")]
    file: &'a Path,
    #[serde(flatten)]
    scope: PackScope,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let Arguments { node, out, .. } = arguments;
    let taken = || {
        Failure::Unreachable(format!("{} is there already: choose another place with -o", names::shown(out)))
    };
    if out.exists() {
        return Err(taken());
    }
    if !is_named_zip(out) {
        return Err(Failure::Usage("the name of a pack must end with .zip".into()));
    }

    let history = read_pinned_history(node, arguments.network)?;
    let anchor = signers::read(arguments.policy.as_deref(), arguments.council.as_deref(), arguments.network)?;
    let mut anchor = anchor.unwrap_or_else(|| history.clone().into());
    if anchor.history().is_some_and(|known| known.genesis().network() != history.genesis().network()) {
        return Err(Failure::False("the node belongs to another network than --council".into()));
    }
    signers::update(&mut anchor, node.as_ref())?;

    let verifier = Verifier::new(anchor.clone());
    let selection = Selection::of(&arguments.files, arguments.receipts.as_deref(), &verifier, output)?;
    let contents =
        Contents { history: history.to_json().into(), ..collect(&selection, node, &anchor, output)? };
    let pack = Pack::new(contents, verifier)
        .map_err(|failure| failure.about(&"the node's evidence does not hold"))?;
    let verdicts = pack.verdicts(ROOT.as_ref());
    let doubts = accept(&verdicts, &selection)?;

    let page = PageSettings::of_history(&history).verify_page();
    let draft =
        write(out, &pack.contents, &selection, [(PAGE, &page), (SUMMARY, &summary(&pack, &verdicts))]);
    if !files::put_new(draft.map_err(|error| files::unwritable(out, &error))?, out)? {
        return Err(taken());
    }
    let written = Written { file: out, scope: pack.scope().clone() };
    output.result(&written, || {
        format!("wrote {}\n{}", names::shown(out), describe_scope(pack.scope()).trim_end())
    });

    output.complain_of(doubts.iter().map(|report| format!("readers will be told of {}", reason(report))));
    if !pack.scope().is_complete() {
        return Err(Failure::Unreachable(
            "the node withholds entries, so readers can't check this pack: use another node".into(),
        ));
    }
    if doubts.iter().any(|report| report.withdrawal.is_none()) {
        return Err(Failure::Unreachable("readers can't check every file in this pack".into()));
    }
    Ok(())
}

/// Refuses a pack in which a reader would find a file not valid. Returns the reports of withdrawals and of erased
/// entries, since a pack is also the way to prove those.
fn accept(verdicts: &[Verdict], selection: &Selection) -> Result<Vec<Report>, Failure> {
    let mut failed = Vec::new();
    for verdict in verdicts {
        let reports = verdict.reports();
        // The log may know a later version under the file's name, whose receipt is not at hand.
        let is_named =
            |report: &Report| !report.renamed && (report.subject_name.is_some() || report.manifest.is_some());
        match verdict.path().strip_prefix(ROOT).ok().and_then(|name| selection.changed.get(name)) {
            Some(changed) if !reports.iter().any(is_named) => failed.push(changed.clone()),
            _ => failed.extend(reports.into_iter().filter(|report| !report.valid)),
        }
    }

    let mut invalid = failed.iter().filter(|report| report.checked && report.withdrawal.is_none());
    match invalid.next() {
        Some(first) => Err(refused(first, invalid.count())),
        None => Ok(failed),
    }
}

fn refused(first: &Report, others: usize) -> Failure {
    let others = if others > 0 { format!(" (and {others} more)") } else { String::new() };
    Failure::False(format!(
        "no pack was written, since it would not verify: {}{others}; attest it, leave it out, or give --receipts if it was attested with -o",
        reason(first)
    ))
}

fn reason(report: &Report) -> String {
    format!("{}: {}", names::shown(&report.file), with_flags(report.reason.as_deref().unwrap_or_default()))
}

fn summary(pack: &Pack, verdicts: &[Verdict]) -> String {
    let scope = describe_scope(pack.scope());
    let mut summary =
        format!("EVIDENCE FROM A JURAT LOG\n\n{scope}\n{INSTRUCTIONS}\n\nFILES, BY SHA-256\n\n");
    for (name, digest) in &pack.contents.files {
        summary += &format!("{digest}  {}\n", names::shown(name.as_ref()));
    }
    summary += "\nSTATEMENTS\n";
    summary.extend(verdicts.iter().flat_map(printing::describe).map(|text| format!("\n{text}\n")));
    summary
}

fn collect(selection: &Selection, node: &str, anchor: &Anchor, output: Output) -> Result<Contents, Failure> {
    let mut collector = Collector::new(node, anchor, &selection.receipts)?;
    warn_if_stale(&collector.lookup, output);
    if selection.sources.keys().any(|name| name.ends_with(MANIFEST_SUFFIX)) {
        output.complain(
            "manifests are packed whole, even private ones, and the node learns each file's digest",
        );
    }

    let bar = output.progress(selection.sources.len() as u64, "collecting");
    bar.wrap_iter(selection.sources.iter()).try_for_each(|(name, source)| collector.add(name, source))?;
    bar.finish_and_clear();

    let packed = &collector.contents.files;
    let unsent = selection.sources.iter().filter(|(name, _)| !packed.contains_key(*name));
    output.complain_of(
        unsent.map(|(_, source)| format!("left out: {} (not in this log)", names::shown(&source.path))),
    );
    if packed.is_empty() {
        return Err(Failure::Usage("there is no file to pack".into()));
    }
    Ok(collector.contents)
}

/// Writes the pack to a temporary file and reads it back, which detects a file that changed after it was hashed.
fn write(
    out: &Path,
    contents: &Contents,
    selection: &Selection,
    texts: [(&str, &str); 2],
) -> io::Result<TempPath> {
    let draft = files::unsynced(out, &[])?;
    let mut bag =
        BagWriter::new(draft.as_file(), &paths::spell(out.file_stem().unwrap_or_default().as_ref()))?;
    contents.write(&mut bag, |name| &selection.sources[name].path)?;
    for (name, text) in texts {
        bag.add_bytes(name, text.as_bytes())?;
    }
    bag.finish()?;

    draft.as_file().sync_all()?;
    Contents::read(draft.path())?;
    Ok(draft.into_temp_path())
}
