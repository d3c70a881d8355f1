//! Tests that did not run. Steps append them to one file, and the task's summary names them.

use std::{
    collections::BTreeSet,
    env,
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
    process,
};

use crate::tasks::target_dir;

/// The variable that names the file. `jurat_tests::skip` reads it too.
pub(crate) const VARIABLE: &str = "JURAT_SKIPPED_TESTS";

/// Returns the file to which the steps of this process append.
pub(crate) fn file() -> PathBuf {
    target_dir().join(format!("skipped-{}.txt", process::id()))
}

/// Reports a test that this step leaves out.
pub(crate) fn report(test: &str, reason: &str) -> io::Result<()> {
    let line = format!("{test}: {reason}\n");
    match file_of_task() {
        Some(path) => append(&path, &line),
        None => write!(io::stderr(), "SKIPPED {line}"),
    }
}

/// Returns the file of the task that runs this process as a step, if one does.
pub(crate) fn file_of_task() -> Option<PathBuf> {
    env::var_os(VARIABLE).map(PathBuf::from)
}

/// Appends in one write, since other steps may run at the same time.
pub(crate) fn append(path: &Path, text: &str) -> io::Result<()> {
    File::options().create(true).append(true).open(path)?.write_all(text.as_bytes())
}

/// Returns the tests that the steps have reported, each with its reason, and removes the file.
pub(crate) fn take() -> BTreeSet<String> {
    // There is no file if nothing was skipped.
    let text = fs::read_to_string(file()).unwrap_or_default();
    let _ = fs::remove_file(file());
    text.lines().map(Into::into).collect()
}
