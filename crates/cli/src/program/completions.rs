//! `jurat completions`

use clap::Args;
use clap_complete::Shell;

use crate::shared::output::Output;

/// Print a shell completion script
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat completions bash > /etc/bash_completion.d/jurat")]
pub(crate) struct Arguments {
    /// The shell
    shell: Shell,
}

pub(crate) fn run(arguments: &Arguments, output: Output) {
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut crate::command(), "jurat", &mut script);
    output.print_bytes(&script);
}
