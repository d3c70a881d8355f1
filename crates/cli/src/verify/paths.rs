//! `jurat verify` of files, folders and packs.

use std::path::{Path, PathBuf};

use jurat_verify::internal::{Evidence, Report, Request, Targets, pack::contents::Contents};

use super::{Arguments, named_signers, pack, printing::Printer};
use crate::{Failure, names, output::Output};

/// The limit of checking a folder file by file.
const INCOMPLETE: &str = "receipts of single files can't show that a folder is complete: a file deleted with its \
    receipt goes unnoticed. 'jurat attest --manifest' attests a folder as one thing";

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let pins = arguments.pins()?;
    let (packs, paths) = find_packs(arguments, output);
    let mut targets = Targets::of(&Request {
        paths: &paths,
        checksums: arguments.checksums.as_deref(),
        exclude: &arguments.exclude,
        store: arguments.receipts.as_deref(),
        receipt: arguments.receipt.as_deref(),
        manifest: arguments.manifest.as_deref(),
    })?;
    output.complain_of(targets.left_out.describe());

    let mut printer = Printer::new(arguments, output);
    let anchor = match named_signers::read(arguments) {
        Ok(anchor) => anchor,
        Err(failure @ Failure::Usage(_)) => return Err(failure),
        // A policy that can't be read makes every file unverifiable.
        Err(failure) => {
            for file in packs.iter().chain(targets.list.iter().map(|target| &target.file)) {
                printer.report(Report::unchecked(file, "policy", failure.message().into()), None);
            }
            return printer.finish();
        }
    };
    printer.ask_log(&anchor)?;

    let verifier = arguments.verifier(anchor, &pins);
    for path in &packs {
        pack::judge(path, &verifier, &mut printer);
    }
    targets.judge(&verifier, arguments.receipt.as_deref(), &output.hashing(), |verdict| {
        printer.verdict(&verifier, verdict);
    });

    state_limits(arguments, &targets, output);
    printer.finish()
}

/// Returns the packs to open, and the paths to check as they are. A pack that was attested itself is both.
fn find_packs(arguments: &Arguments, output: Output) -> (Vec<PathBuf>, Vec<PathBuf>) {
    let mut evidence = Evidence::new(arguments.receipts.as_deref());
    let is_selected = arguments.manifest.is_some() || arguments.receipt.is_some();
    let (mut packs, mut paths) = (Vec::new(), Vec::new());
    for path in &arguments.files {
        let mut is_bare = || !is_selected && evidence.named(path, Path::new("")).is_empty();
        let is_pack = Contents::is_pack(path).unwrap_or_else(&mut is_bare);
        // Anyone can make a pack of true files, so it must not pass in place of a download that has no receipt.
        if is_pack && !arguments.pack {
            output.complain(&format!(
                "{} looks like a pack: give --pack to check the files inside",
                names::shown(path)
            ));
        }
        let is_opened = is_pack && arguments.pack;
        packs.extend(is_opened.then(|| path.clone()));
        paths.extend((!is_opened || !is_bare()).then(|| path.clone()));
    }

    if arguments.pack && packs.is_empty() {
        output.complain(
            "--pack has no effect: none of these is a pack, which is a .zip or its unpacked folder",
        );
    }
    (packs, paths)
}

/// Says what was not checked, and which flags had no effect.
fn state_limits(arguments: &Arguments, targets: &Targets, output: Output) {
    for (pattern, _) in targets.omissions.unused() {
        output.complain(&format!("--exclude {pattern} has no effect: it matches no single file here, and manifests and packs are checked whole"));
    }
    if arguments.recursive && !arguments.files.iter().any(|path| path.is_dir()) {
        output.complain("-r has no effect: none of these is a directory");
    }
    if targets.may_lack_files {
        output.complain(INCOMPLETE);
        if arguments.receipts.is_some() && arguments.files.len() > 1 {
            output.complain("with --receipts, a deleted file is noticed only if its folder is named alone");
        }
    }
    if arguments.checksums.is_some() {
        output.complain("only the listed digests were checked; 'sha256sum -c' compares them with the files");
    }
}
