//! `jurat verify` of files, folders and packs.

use std::path::PathBuf;

use indicatif::ProgressBar;
use jurat_text::names;
use jurat_verify::{PinnedLog, Selection, Survey};

use super::{Arguments, Trust, lines::line, pack, printing::Printer};
use crate::{Failure, shared::output::Output};

/// The limit of checking a folder file by file.
const INCOMPLETE: &str = "files deleted with their receipts (only a manifest can tell)";

pub(super) fn run(trust: &Trust<'_>, output: Output) -> Result<(), Failure> {
    let arguments = trust.arguments;
    let keys = arguments.keys()?;
    let mut selection = Selection::default();
    selection.checksums.clone_from(&arguments.checksums);
    selection.exclude.clone_from(&arguments.exclude);
    selection.receipts.clone_from(&arguments.receipts);
    selection.receipt.clone_from(&arguments.receipt);
    selection.manifest.clone_from(&arguments.manifest);
    selection.skips_nothing = arguments.strict;
    let (packs, paths) = find_packs(arguments, &selection, output);
    selection.paths = paths;
    let mut survey = Survey::of(&selection)?;
    output.complain_of(survey.left_out());

    // A history or a policy that can't be used makes every file unverifiable.
    let give_up = |survey: &Survey, failure: &Failure| {
        let mut printer = Printer::new(trust, output);
        for file in packs.iter().map(PathBuf::as_path).chain(survey.paths()) {
            printer.unverifiable(file, failure);
        }
        printer.finish()
    };
    let logs = match trust.logs(&keys, None, output) {
        Ok(logs) => logs,
        Err(failure @ Failure::Usage(_)) => return Err(failure),
        Err(failure) => return give_up(&survey, &failure),
    };
    let unopened = || match logs.as_slice() {
        [only] => only.open().err().filter(Failure::is_inconclusive),
        _ => None,
    };
    if !(packs.is_empty() && survey.is_single_file())
        && let Some(failure) = unopened()
    {
        return give_up(&survey, &failure);
    }

    let mut printer = Printer::new(trust, output);
    for path in &packs {
        let own = if logs.len() > 1 { PinnedLog::of_pack(&logs, path) } else { None };
        let (verifier, log) = own.unwrap_or(&logs[0]).open()?;
        pack::judge(path, verifier, log, &mut printer);
    }
    let files = survey.paths().count() as u64;
    let waits_for_node = files > 1 && logs.iter().any(PinnedLog::is_asked);
    let bar = if waits_for_node { output.progress(files, "asking") } else { ProgressBar::hidden() };
    let verified = survey.verify(&logs, &output.hashing(), |verdict| {
        bar.inc(1);
        bar.suspend(|| printer.print(verdict));
    });
    bar.finish_and_clear();
    if let Err(failure) = verified {
        return unopened().map_or(Err(failure), |failure| give_up(&survey, &failure));
    }

    printer.sum_up();
    state_limits(arguments, &survey, output);
    printer.finish()
}

/// Returns the packs to open, and the paths to check as they are. A pack that was attested itself is both.
fn find_packs(arguments: &Arguments, selection: &Selection, output: Output) -> (Vec<PathBuf>, Vec<PathBuf>) {
    let (mut packs, mut paths) = (Vec::new(), Vec::new());
    for path in &arguments.files {
        let is_pack = selection.is_pack(path);
        // Anyone can make a pack of true files, so it must not pass in place of a download that has no receipt.
        if is_pack && !arguments.pack {
            output.complain(&format!(
                "{} looks like a pack: give --pack to check the files inside",
                names::shown(path)
            ));
        }
        let is_opened = is_pack && arguments.pack;
        packs.extend(is_opened.then(|| path.clone()));
        paths.extend((!is_opened || selection.has_evidence(path)).then(|| path.clone()));
    }

    if arguments.pack && packs.is_empty() {
        output.complain(
            "--pack has no effect: none of these is a pack, which is a .zip or its unpacked folder",
        );
    }
    (packs, paths)
}

/// Says what was not checked, and which flags had no effect.
fn state_limits(arguments: &Arguments, survey: &Survey, output: Output) {
    for pattern in survey.unused_exclusions() {
        output.complain(&format!("--exclude {pattern} has no effect: it matches no single file here, and manifests and packs are checked whole"));
    }
    if arguments.recursive && !arguments.files.iter().any(|path| path.is_dir()) {
        output.complain("-r has no effect: none of these is a directory");
    }
    if survey.may_lack_files() {
        output.say(line("not checked", INCOMPLETE).trim_end());
        if arguments.receipts.is_some() && arguments.files.len() > 1 {
            output.complain("with --receipts, a deleted file is noticed only if its folder is named alone");
        }
    }
}
