//! `jurat pack`

mod collector;

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_server::internal::PageSettings;
use serde::Serialize;
use tempfile::TempPath;

use self::collector::Collector;
use crate::{
    Failure,
    files::{self, affixed},
    history::{TypedNetwork, read_pinned_history},
    left_out::LeftOut,
    manifest::{
        self, Manifest,
        exclusions::Exclusions,
        folder::{self, Folder},
        paths,
    },
    names,
    output::Output,
    pack_file::{Contents, PAGE, SUMMARY, bag::BagWriter, is_named_zip},
    sidecar::{Kind, MANIFEST_SUFFIX, Sidecar, Sidecars, further_manifest, with_own_name},
    signers::Trust,
    verify,
};

/// Maximum number of files in a pack. Each needs proofs of its own.
const MAX_FILES: usize = 10_000;

/// Put files and all that the log says about them into one ZIP, for a court or an archive
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat pack report.pdf --node http://127.0.0.1:8100 -o evidence.zip\n\
    writes a BagIt bag with the file, its attestations and withdrawals, proof that there are no others, the\n\
    council's history, the page and a summary to print. 'jurat verify --pack evidence.zip' checks it offline.\n\n\
    Manifests beside the files are packed too, even private ones. Files inside other manifests can't be discovered.\n\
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
    scope: verify::PackScope,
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
    let sources = select(&arguments.files, output)?;

    let history = read_pinned_history(node, arguments.network)?;
    let trust = Trust::read(arguments.policy.as_deref(), arguments.council.as_deref(), arguments.network)?;
    let mut trust = trust.unwrap_or_else(|| Trust::Council(Box::new(history.clone())));
    if trust.network().is_some_and(|network| network != history.genesis().network().to_string()) {
        return Err(Failure::False("the node belongs to another network than --council".into()));
    }
    trust.update(node.as_ref())?;

    let contents = Contents { history: history.to_json().into(), ..collect(&sources, node, &trust, output)? };
    let (scope, summary) = verify::summarise_pack(&contents, trust)?;
    let page = PageSettings::of_history(&history).verify_page();
    let draft = write(out, &contents, &sources, [(PAGE, &page), (SUMMARY, &summary)]);
    if !files::put_new(draft.map_err(|error| files::unwritable(out, &error))?, out)? {
        return Err(taken());
    }

    if !scope.is_complete() {
        output.complain("the node withholds entries, so readers can't check this pack: use another node");
    }
    let written = Written { file: out, scope };
    output
        .result(&written, || format!("wrote {}\n{}", names::shown(out), written.scope.describe().trim_end()));
    Ok(())
}

/// Returns the files to pack by their names in the pack.
fn select(named: &[PathBuf], output: Output) -> Result<BTreeMap<String, PathBuf>, Failure> {
    let own_name = |path: &Path| paths::normal(&files::name_of(path).unwrap_or_default());
    let mut sidecars = Sidecars::default();
    let mut left_out = LeftOut::default();
    let mut sources = Vec::new();
    for path in named.iter().map(|path| with_own_name(path)) {
        let mut manifests = sidecars.beside(&path, Kind::Manifest);
        // The manifest of `memo.20250131` may be private, and must not leave with `memo`.
        manifests.retain(|manifest| is_about(manifest, &path));
        if path.is_dir() {
            let entries = entries(&path, manifests.last(), &mut left_out)?;
            sources.extend(
                entries.into_iter().map(|entry| (format!("{}/{}", own_name(&path), entry.name), entry.path)),
            );
        } else if is_receipt(&path) {
            left_out.receipts += 1;
        } else {
            sources.push((own_name(&path), path));
        }
        sources.extend(manifests.into_iter().map(|path| (own_name(&path), path)));
    }

    for (_, key) in sources.extract_if(.., |(_, path)| files::holds_secret(path)) {
        left_out.add(&key, "a secret key");
    }
    left_out.report(output);
    sources.sort();
    sources.dedup();
    if !(1..=MAX_FILES).contains(&sources.len()) {
        return Err(Failure::Usage(format!("a pack has 1 to {MAX_FILES} files, not {}", sources.len())));
    }
    paths::check_all(sources.iter().map(|(name, _)| name.as_str())).map_err(Failure::Usage)?;
    Ok(sources.into_iter().collect())
}

/// Returns false if the digits in a manifest's name are not its id, but part of a neighbour's name.
fn is_about(manifest: &Path, file: &Path) -> bool {
    manifest == affixed("", file, MANIFEST_SUFFIX)
        || files::digest(manifest).is_ok_and(|digest| manifest == further_manifest(file, &digest))
}

/// Returns the files of a folder: those that its manifest covers, or else those that `jurat attest -r` takes.
fn entries(
    dir: &Path,
    manifest: Option<&PathBuf>,
    left_out: &mut LeftOut,
) -> Result<Vec<folder::Entry>, Failure> {
    let bytes = manifest.map(|path| manifest::read(path)).transpose()?.unwrap_or_default();
    let signed = Manifest::parse(manifest::trimmed(&bytes)).ok().and_then(|manifest| manifest.exclusions);
    let mut folder = Folder::list(dir, &signed.map_or_else(|| Exclusions::with_litter(&[".*".into()]), Ok)?)?;

    for name in &folder.excluded {
        left_out.add(&dir.join(name), "excluded");
    }
    for entry in folder.entries.extract_if(.., |entry| entry.kind != folder::Kind::File) {
        left_out.add(&entry.path, "a link, a device or a name that is not UTF-8");
    }
    left_out.receipts +=
        folder.entries.extract_if(.., |entry| manifest.is_none() && is_receipt(&entry.path)).count();
    Ok(folder.entries)
}

fn is_receipt(path: &Path) -> bool {
    Sidecar::of(path).is_some_and(|sidecar| sidecar.kind == Kind::Receipt)
}

fn collect(
    sources: &BTreeMap<String, PathBuf>,
    node: &str,
    trust: &Trust,
    output: Output,
) -> Result<Contents, Failure> {
    let mut collector = Collector::new(node, trust)?;
    if let Some(warning) = collector.lookup.staleness() {
        output.complain(&warning);
    }

    if sources.keys().any(|name| name.ends_with(MANIFEST_SUFFIX)) {
        output.complain(
            "manifests are packed whole, even private ones, and the node learns each file's digest",
        );
    }

    let bar = output.progress(sources.len() as u64, "collecting");
    bar.wrap_iter(sources.iter()).try_for_each(|(name, path)| collector.add(name, path))?;
    bar.finish_and_clear();
    Ok(collector.contents)
}

/// Writes the pack to a temporary file and reads it back, which detects a file that changed after it was hashed.
fn write(
    out: &Path,
    contents: &Contents,
    sources: &BTreeMap<String, PathBuf>,
    texts: [(&str, &str); 2],
) -> io::Result<TempPath> {
    let draft = files::unsynced(out, &[])?;
    let mut bag =
        BagWriter::new(draft.as_file(), &paths::spell(out.file_stem().unwrap_or_default().as_ref()))?;
    contents.write(&mut bag, sources)?;
    for (name, text) in texts {
        bag.add_bytes(name, text.as_bytes())?;
    }
    bag.finish()?;

    draft.as_file().sync_all()?;
    Contents::read(draft.path())?;
    Ok(draft.into_temp_path())
}
