//! The `jurat` command.

use std::process::ExitCode;

fn main() -> ExitCode {
    if let Some(commit) = option_env!("JURAT_COMMIT") {
        jurat::runtime::name_build(commit);
    }
    jurat::cli::main()
}
