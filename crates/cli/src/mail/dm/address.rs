//! `jurat dm address`

use std::time::Duration;

use clap::Args;
use jurat_client::message_json::MessageTermsJson;

use crate::{
    Failure,
    shared::{
        client::{self, Client},
        context::Context,
        defaults::TypedNode,
        output::Output,
    },
};

const TIMEOUT: Duration = Duration::from_secs(10);

/// Show a node's public message address and proof-of-work difficulty
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat dm address --node http://127.0.0.1:8100\n\
    Publish your node's address: senders use it to authenticate the node.")]
pub(crate) struct Arguments {
    /// The node, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let client = client::for_recipient(&context.nodes(&arguments.node)?, TIMEOUT)?;
    let terms = crate::runtime()?.block_on(ask(&client))?;
    // These are for a writer who is about to send, not for publishing.
    let terms = MessageTermsJson { max_file: None, time: None, ..terms };
    output.result(&terms, || format!("{}  {}", terms.address, terms.stamp.describe()));
    Ok(())
}

/// Asks a node for the terms of writing to it.
pub(super) async fn ask(client: &Client) -> Result<MessageTermsJson, Failure> {
    let answer = client.get("/api/v1/messages").await?;
    serde_json::from_slice(&answer).map_err(Failure::bad_response)
}
