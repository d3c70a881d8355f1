//! The small libraries in `preload/`, which replace functions of the C library in real processes on Linux.

use std::{path::PathBuf, process::Command};

use crate::process::finish;

/// Compiles a library next to the running test, and returns its path for `LD_PRELOAD`.
#[must_use]
pub fn preload(name: &str) -> PathBuf {
    let test = std::env::current_exe().expect("a test knows where it is");
    let library = test.with_file_name(format!("lib{name}.so"));
    let built = test.with_file_name(format!("lib{name}-{}.so", std::process::id()));
    let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    rustc.args(["--edition=2024", "--crate-type=cdylib", "-Cpanic=abort", "-Copt-level=2", "-o"]);
    rustc.arg(&built).arg(format!("{}/preload/{name}.rs", env!("CARGO_MANIFEST_DIR")));
    assert_eq!(finish(rustc).code, Some(0), "rustc can't build the library {name}");
    // Other suites may be loading the library, so it is replaced in one step.
    std::fs::rename(built, &library).expect("a library");
    library
}
