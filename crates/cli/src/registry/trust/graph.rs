//! `jurat trust graph`

use std::path::PathBuf;

use clap::Args;

use crate::{
    Failure,
    shared::{context::Context, files, output::Output, registry::RegistrySource},
};

/// Draw the graph of trust, with flagged pairs marked
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat trust graph --format svg -o trust.svg --log http://127.0.0.1:8100 \\\n    \
    --policy council.policy"
)]
pub(crate) struct Arguments {
    /// svg, dot for Graphviz, or json [default: svg]
    #[arg(long)]
    format: Option<Format>,
    /// The output file [default: standard output]
    #[arg(short, long, alias = "output", value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    registry: RegistrySource,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    Svg,
    Dot,
    Json,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let graph = arguments.registry.open(context)?.graph()?;
    if output.is_json() && arguments.format.is_some_and(|format| format != Format::Json) {
        output.complain("--json replaces --format: the graph is written as JSON");
    }
    let format = if output.is_json() { Format::Json } else { arguments.format.unwrap_or(Format::Svg) };
    let text = match format {
        Format::Svg => graph.answer.to_svg(),
        Format::Dot => graph.answer.to_dot(),
        Format::Json => serde_json::to_string(&graph).map_err(Failure::internal)? + "\n",
    };
    match &arguments.out {
        Some(path) => files::write_result(path, text.as_bytes(), "such a drawing", is_graph),
        None => {
            output.print_bytes(text.as_bytes());
            Ok(())
        }
    }
}

/// Returns true if this command wrote a file, in any of its formats.
fn is_graph(content: &[u8]) -> bool {
    ["<svg", "digraph", "{\"log_size\""].iter().any(|start| content.starts_with(start.as_bytes()))
}
