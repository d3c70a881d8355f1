//! `jurat topic list`

use std::time::Duration;

use clap::Args;
use jurat_client::bulletin_json::TopicsJson;

use crate::{
    Failure,
    shared::{context::Context, defaults::TypedNode, output::Output},
};

const TIMEOUT: Duration = Duration::from_secs(10);

/// List the topics that have bulletins
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat topic list --node http://127.0.0.1:8100\n\
    Topics are listed by id, since bulletins don't contain their topic's description.")]
pub(crate) struct Arguments {
    /// The node, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let client = context.client(&context.nodes(&arguments.node)?, TIMEOUT)?;
    crate::runtime()?.block_on(async {
        let mut after = String::new();
        loop {
            let answer = client.get(&format!("/api/v1/topics{after}")).await?;
            let page: TopicsJson = serde_json::from_slice(&answer).map_err(Failure::bad_response)?;
            for topic in &page.topics {
                output.result(topic, || format!("{}  {}", topic.topic, topic.bulletins));
            }
            match page.next {
                Some(next) => after = format!("?after={next}"),
                None => return Ok(()),
            }
        }
    })
}
