//! `jurat trust`

mod graph;
mod saying;
mod show;
mod status;
mod witnesses;

use clap::Subcommand;

use crate::{
    Failure,
    shared::{context::Context, output::Output},
};

/// Manage a federation's trust in others
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Establish(saying::EstablishArguments),
    Record(saying::RecordArguments),
    Set(saying::SetArguments),
    Show(show::Arguments),
    Status(status::Arguments),
    Witnesses(witnesses::Arguments),
    Graph(graph::Arguments),
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Establish(arguments) => saying::establish(context, arguments, output),
        Command::Record(arguments) => saying::record(context, arguments, output),
        Command::Set(arguments) => saying::set(context, arguments, output),
        Command::Show(arguments) => show::run(context, arguments, output),
        Command::Status(arguments) => status::run(context, arguments, output),
        Command::Witnesses(arguments) => witnesses::run(context, arguments, output),
        Command::Graph(arguments) => graph::run(context, arguments, output),
    }
}

/// Parses a score in basis points, 0 to 10 000.
fn score(text: &str) -> Result<jurat_trust::Score, String> {
    let basis_points: u16 = text.parse().map_err(|error| format!("a score is 0 to 10000: {error}"))?;
    jurat_trust::Score::new(basis_points).map_err(|error| error.to_string())
}
