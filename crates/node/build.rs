//! Names the commit that the program is built from, so that two builds of one version can be told apart.
//!
//! The commit comes from `JURAT_COMMIT`, a registry's package, or git. An archive without git has only its
//! version. Development builds don't ask git, because each commit would cause a rebuild.

use std::{env, fs, path::Path, process::Command};

/// Digits of a commit that are shown.
const DIGITS: usize = 12;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=JURAT_COMMIT");
    let is_release = env::var("PROFILE").is_ok_and(|profile| profile == "release");
    let given = env::var("JURAT_COMMIT").ok().filter(|commit| !commit.is_empty());
    let commit = given.or_else(of_package).or_else(|| if is_release { of_git() } else { None });
    if let Some(commit) = commit.filter(|commit| commit.bytes().all(|byte| byte.is_ascii_alphanumeric())) {
        println!("cargo::rustc-env=JURAT_COMMIT={}", commit.get(..DIGITS).unwrap_or(&commit));
    }
}

/// Returns the commit that `cargo package` recorded.
fn of_package() -> Option<String> {
    let info = fs::read_to_string(".cargo_vcs_info.json").ok()?;
    Some(info.split_once("\"sha1\": \"")?.1.split_once('"')?.0.to_owned())
}

/// Returns the commit of this repository. An enclosing repository that the sources were unpacked into is ignored.
fn of_git() -> Option<String> {
    let git = |arguments: &[&str]| {
        let output =
            Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
        Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
    };
    git(&["rev-parse", "--show-cdup"]).filter(|to_root| to_root == "../../")?;
    // This file changes with each commit and each checkout.
    let moves = git(&["rev-parse", "--git-path", "logs/HEAD"]).filter(|path| Path::new(path).exists())?;
    println!("cargo::rerun-if-changed={moves}");
    git(&["rev-parse", "HEAD"])
}
