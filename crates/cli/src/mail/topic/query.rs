//! `jurat topic query`

use std::time::Duration;

use clap::Args;
use jurat_bulletin::TopicId;
use jurat_client::{
    bulletin_json::{BulletinJson, TopicBulletinsJson},
    url::escape,
};

use super::{TopicArguments, describe};
use crate::{
    Failure,
    shared::{client::Client, context::Context, output::Output},
};

const TIMEOUT: Duration = Duration::from_secs(10);

/// Search the current bulletins of a topic
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat topic query weather --starts-with snow --node http://127.0.0.1:8100")]
pub(crate) struct Arguments {
    #[command(flatten)]
    at: TopicArguments,
    /// Only bulletins with exactly this content
    #[arg(long, value_name = "TEXT")]
    equals: Option<String>,
    /// Only bulletins that begin with this
    #[arg(long, value_name = "TEXT")]
    starts_with: Option<String>,
    /// Only bulletins that end with this
    #[arg(long, value_name = "TEXT")]
    ends_with: Option<String>,
    /// Only the bulletin whose content has this SHA-256 digest
    #[arg(long, value_name = "HEX")]
    content_id: Option<String>,
    /// Maximum number of results
    #[arg(short = 'n', long, value_name = "N")]
    limit: Option<usize>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let client = context.client(&context.nodes(&arguments.at.node)?, TIMEOUT)?;
    let fields = [
        ("equals", &arguments.equals),
        ("starts_with", &arguments.starts_with),
        ("ends_with", &arguments.ends_with),
        ("content_id", &arguments.content_id),
    ];
    let fields =
        fields.iter().filter_map(|(name, value)| Some(format!("&{name}={}", escape(value.as_ref()?))));
    let filter: String = fields.collect();
    let most = arguments.limit.unwrap_or(usize::MAX);
    // One more than the limit shows whether there are more.
    let mut seen = 0;
    crate::runtime()?.block_on(each(
        &client,
        &arguments.at.id(),
        &filter,
        most.saturating_add(1),
        |bulletin| {
            seen += 1;
            if seen <= most {
                output.result(bulletin, || describe(bulletin));
            }
        },
    ))?;
    if seen > most {
        output.complain(&format!("the list stops at {most}; raise --limit for more"));
    }
    Ok(())
}

/// Passes the bulletins of a topic to `take`, at most `most` of them. `filter` is a part of the query.
pub(super) async fn each(
    client: &Client,
    topic: &TopicId,
    filter: &str,
    most: usize,
    mut take: impl FnMut(&BulletinJson),
) -> Result<(), Failure> {
    let (mut left, mut after) = (most, String::new());
    while left > 0 {
        let path = format!("/api/v1/topics/{}?limit={}{filter}{after}", topic.0, left.min(100));
        let answer = client.get(&path).await?;
        let page: TopicBulletinsJson = serde_json::from_slice(&answer).map_err(Failure::bad_response)?;
        page.bulletins.iter().for_each(&mut take);
        left = left.saturating_sub(page.bulletins.len().max(1));
        match page.next {
            Some(next) => after = format!("&after={next}"),
            None => break,
        }
    }
    Ok(())
}
