//! Tests that need more than the Rust toolchain.

/// Reports that a test can't run here. It fails instead if `JURAT_NO_SKIPPING` is set, as the tasks that install
/// the tools do.
#[track_caller]
#[expect(clippy::print_stderr, reason = "a skipped test says so")]
pub fn skip(reason: &str) {
    assert!(std::env::var_os("JURAT_NO_SKIPPING").is_none(), "this test must run here, but {reason}");
    eprintln!("SKIPPED: {reason}");
}
