//! `jurat topic price`

use std::time::Duration;

use clap::Args;
use jurat_bulletin::TopicId;
use jurat_client::bulletin_json::PriceJson;
use jurat_trust::FederationId;

use super::TopicArguments;
use crate::{
    Failure,
    shared::{client::Client, context::Context, operation_arguments::federation_id, output::Output},
};

const TIMEOUT: Duration = Duration::from_secs(10);

/// Show the current proof-of-work difficulty of a bulletin
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat topic price weather --node http://127.0.0.1:8100\n\
    The difficulty rises as the topic or the node fills up, and is lower for federations that the node's\n\
    federation trusts.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    at: TopicArguments,
    /// The federation that would post
    #[arg(long = "as", value_name = "FEDERATION", value_parser = federation_id)]
    sender: Option<FederationId>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let client = context.client(&context.nodes(&arguments.at.node)?, TIMEOUT)?;
    let price = crate::runtime()?.block_on(ask(&client, &arguments.at.id(), arguments.sender.as_ref()))?;
    output.result(&price, || price.stamp.describe());
    Ok(())
}

/// Asks a node for the price of a bulletin.
pub(super) async fn ask(
    client: &Client,
    topic: &TopicId,
    sender: Option<&FederationId>,
) -> Result<PriceJson, Failure> {
    let query = sender.map_or_default(|sender| format!("?sender={sender}"));
    let answer = client.get(&format!("/api/v1/topics/{}/price{query}", topic.0)).await?;
    serde_json::from_slice(&answer).map_err(Failure::bad_response)
}
