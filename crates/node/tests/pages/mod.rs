//! Generates the reference of the commands from their definitions, and the list of crates from their manifests. A test
//! fails if its page is stale, unless `JURAT_WRITE_DOCS` is set: then it rewrites the page.

#![expect(clippy::unwrap_used, reason = "tests fail by panicking")]

mod commands;
mod crates;
mod node_files;

use std::{
    fs,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};

#[test]
fn the_reference_has_every_command_and_flag() {
    keep_current("docs/commands.md", |_| commands::page());
}

#[test]
fn the_list_of_crates_is_that_of_the_manifests() {
    keep_current("docs/architecture.md", crates::renew);
}

#[test]
fn the_reference_has_every_file_of_a_node() {
    keep_current("docs/configuration.md", node_files::renew);
}

pub(crate) fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

/// Fails if `renew` would change a file of the repository, or rewrites the file.
pub(crate) fn keep_current(path: &str, renew: impl FnOnce(&str) -> String) {
    // Two tests may write to one page.
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);

    let file = in_repository(path);
    let old = fs::read_to_string(&file).unwrap().replace("\r\n", "\n");
    let new = renew(&old);
    if new != old {
        assert!(
            std::env::var_os("JURAT_WRITE_DOCS").is_some(),
            "{path} is stale: run `JURAT_WRITE_DOCS=1 cargo test --test node -- json:: pages::`"
        );
        fs::write(file, new).unwrap();
    }
}
