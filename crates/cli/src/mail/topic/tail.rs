//! `jurat topic tail`

use std::{collections::BTreeSet, time::Duration};

use clap::Args;
use jurat_api::counts;
use jurat_client::bulletin_json::BulletinJson;
use serde_json::Value;

use super::{TopicArguments, describe, query};
use crate::{
    Failure,
    shared::{context::Context, output::Output},
};

const TIMEOUT: Duration = Duration::from_secs(10);

/// Show the bulletins of a topic, and follow new ones
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat topic tail weather --node http://127.0.0.1:8100\n\
    Runs until interrupted, or until it has shown --count bulletins.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    at: TopicArguments,
    /// Show only new bulletins
    #[arg(long)]
    new: bool,
    /// Stop after this many bulletins
    #[arg(short = 'n', long, value_name = "N")]
    count: Option<usize>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let client = context.client(&context.nodes(&arguments.at.node)?, TIMEOUT)?;
    let topic = arguments.at.id();
    let most = arguments.count.unwrap_or(usize::MAX);
    crate::runtime()?.block_on(async {
        // Open the stream before reading the existing bulletins, so that none is missed in between.
        let mut lines = client.lines(&format!("/api/v1/events?topic={}", topic.0)).await?;
        let mut before = BTreeSet::new();
        if !arguments.new {
            query::each(&client, &topic, "", most, |bulletin| {
                before.insert(bulletin.content_id.clone());
                output.result(bulletin, || describe(bulletin));
            })
            .await?;
        }
        let mut shown = before.len();
        while shown < most {
            output.written()?;
            let Some(line) = lines.next().await? else {
                return Err(Failure::unreachable(format!("{client} ended the stream; is it still running?")));
            };
            let Some(data) = line.strip_prefix("data: ") else { continue };
            let value: Value = serde_json::from_str(data).map_err(Failure::bad_response)?;
            if let Some(missed) = value.get("missed") {
                output.complain(&format!(
                    "{} missed: this command read too slowly",
                    counts::counted(missed, "bulletin was", "bulletins were")
                ));
                continue;
            }
            let bulletin: BulletinJson = serde_json::from_value(value).map_err(Failure::bad_response)?;
            if !before.remove(&bulletin.content_id) {
                output.result(&bulletin, || describe(&bulletin));
                shown += 1;
            }
        }
        Ok(())
    })
}
