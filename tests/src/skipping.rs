//! Tests that need more than the Rust toolchain.

use std::{
    env,
    fs::File,
    io::{self, Write},
    thread,
};

/// Reports that a test can't run here, so that the summary of `cargo xtask` names it. The test fails instead if
/// `JURAT_NO_SKIPPING` is set, as the tasks that install the tools do.
#[track_caller]
pub fn skip(reason: &str) {
    assert!(env::var_os("JURAT_NO_SKIPPING").is_none(), "this test must run here, but {reason}");

    let line = format!("{}: {reason}\n", thread::current().name().unwrap_or("a test"));
    // The test harness would hide the output of `eprintln!`, since the test passes.
    write!(io::stderr(), "SKIPPED {line}").expect("standard error is open");
    if let Some(path) = env::var_os("JURAT_SKIPPED_TESTS") {
        let list = File::options().create(true).append(true).open(path);
        list.and_then(|mut list| list.write_all(line.as_bytes()))
            .expect("the list of skipped tests is written");
    }
}
