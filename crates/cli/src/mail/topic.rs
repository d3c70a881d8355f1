//! `jurat topic`

mod list;
pub(crate) mod post;
mod price;
mod query;
mod tail;

use clap::{Args, Subcommand};
use data_encoding::BASE64;
use jurat_bulletin::{Topic, TopicId};
use jurat_client::bulletin_json::BulletinJson;

use crate::{
    Failure,
    mail::common::text::shown_text,
    shared::{context::Context, defaults::TypedNode, output::Output},
};

/// Post and read public bulletins, rate-limited by proof of work
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Post(post::Arguments),
    Tail(tail::Arguments),
    List(list::Arguments),
    Query(query::Arguments),
    Price(price::Arguments),
}

/// Arguments that select a topic, and the node to ask.
#[derive(Debug, Args)]
struct TopicArguments {
    /// The topic: its description, or its id in 64 hex digits
    topic: String,
    /// The node, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
}

impl TopicArguments {
    fn id(&self) -> TopicId {
        let described = || Topic::new(self.topic.clone().into_bytes()).id();
        self.topic.parse().map_or_else(|_| described(), TopicId)
    }
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Post(arguments) => post::run(context, arguments, output),
        Command::Tail(arguments) => tail::run(context, arguments, output),
        Command::List(arguments) => list::run(context, arguments, output),
        Command::Query(arguments) => query::run(context, arguments, output),
        Command::Price(arguments) => price::run(context, arguments, output),
    }
}

/// Formats a bulletin for people. Strangers wrote it, so nothing in it reaches the terminal as a command.
fn describe(bulletin: &BulletinJson) -> String {
    let content = BASE64.decode(bulletin.content.as_bytes()).unwrap_or_default();
    let said = shown_text(&content);
    format!("{}  {}  {said}", bulletin.time, bulletin.content_id.get(..8).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_is_its_description_or_its_id() {
        let topic = |topic: &str| TopicArguments { topic: topic.into(), node: Vec::new() }.id();
        let weather = Topic::new(b"weather".to_vec()).id();
        assert_eq!(topic("weather"), weather);
        assert_eq!(topic(&weather.0.to_string()), weather);
        assert_ne!(topic(&weather.0.to_string()[1..]), weather);
    }

    #[test]
    fn what_strangers_write_does_not_reach_the_terminal_as_a_command() {
        let bulletin = |content: &[u8]| BulletinJson {
            topic: String::new(),
            content_id: "0123456789".into(),
            time: "then".into(),
            expires: String::new(),
            effort: 0,
            nonce: 0,
            solution: None,
            content: BASE64.encode(content),
        };
        assert_eq!(describe(&bulletin("für\nalle".as_bytes())), "then  01234567  für\\nalle");
        assert_eq!(
            describe(&bulletin("\u{1b}[2J\u{202e}".as_bytes())),
            "then  01234567  \\u{1b}[2J\\u{202e}"
        );
        assert_eq!(describe(&bulletin(&[0xff, 0])), "then  01234567  (2 bytes that are not text)");
    }
}
