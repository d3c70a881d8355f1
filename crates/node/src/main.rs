//! The `jurat` command.

use std::process::ExitCode;

fn main() -> ExitCode {
    if let Some(commit) = option_env!("JURAT_COMMIT") {
        jurat_engine::name_build(commit);
    }
    jurat_cli::main()
}
