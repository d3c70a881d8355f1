//! `jurat dm metrics`

use std::path::PathBuf;

use clap::Args;
use jurat_mail_node::{OwnerAnswer, OwnerRequest};
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        output::Output,
        owner::{ask, other_answer},
    },
};

/// Show the metrics of your node's messages and gates, which /metrics omits
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat dm metrics council/node-1 > /var/lib/node_exporter/jurat.prom\n\
    writes them in Prometheus format, for the node exporter's textfile collector.")]
pub(crate) struct Arguments {
    /// Your running node's directory
    dir: PathBuf,
}

#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct MetricsJson {
    /// The metrics as text, in the format of Prometheus.
    metrics: String,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let OwnerAnswer::Metrics(metrics) = ask(&arguments.dir, &OwnerRequest::Metrics)? else {
        return Err(other_answer());
    };
    let shown = MetricsJson { metrics };
    output.result(&shown, || shown.metrics.trim_end().to_owned());
    Ok(())
}
