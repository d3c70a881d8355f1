//! `jurat init`

mod follower;

use std::path::PathBuf;

use clap::Args;
use serde::Serialize;

use crate::{
    Failure,
    logs::mirror::RuleArguments,
    names,
    node::council,
    shared::{
        output::Output,
        writers::{self, WriterArguments},
    },
};

/// Make a node that keeps a log alone, or one that follows the log of a council
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat init mylog --name ana --origin log.example/ana\n\
    Then 'jurat run mylog'. A log that several keep together begins with 'jurat council new', and a node\n\
    joins one with 'jurat council join'. A log kept alone can be mirrored and witnessed like any other.\n\n\
    Example: jurat init reader --name lib --follow http://127.0.0.1:8100 --council http://127.0.0.1:8100\n\
    makes a follower: it mirrors the log, serves it to readers as a member does, cosigns what it verified,\n\
    and passes submissions on. Give the network's id with --network, or compare the one that is printed.")]
pub(crate) struct Arguments {
    /// The directory to make
    dir: PathBuf,
    /// The node's name
    #[arg(long)]
    name: String,
    /// The log is kept by this node alone, which is how a new one begins
    #[arg(long, conflicts_with = "follow")]
    solo: bool,
    /// The log's origin: the address under which it will be served, without scheme
    #[arg(long, conflicts_with = "follow")]
    origin: Option<String>,
    /// Follow the log that is read at this URL, and pass submissions on to it; several if repeated. Takes
    /// --policy or --council
    #[arg(long, value_name = "URL", conflicts_with_all = writers::FLAGS)]
    follow: Vec<String>,
    #[command(flatten)]
    rules: RuleArguments,
    /// Let the follower take part in messages and gates, once a federation vouches for it
    #[arg(long, requires_all = ["follow", "council"], conflicts_with_all = not_for_guests())]
    guest: bool,
    /// The guest doesn't copy the log, and so has no gates
    #[arg(long, requires = "guest", conflicts_with_all = not_for_guests())]
    without_log: bool,
    /// Listen on this port and the next [default: free ones]
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
    #[command(flatten)]
    writers: WriterArguments,
}

/// Returns the flags that conflict with those that a guest requires. Clap would otherwise waive the requirement.
fn not_for_guests() -> impl Iterator<Item = &'static str> {
    ["solo", "origin", "policy"].into_iter().chain(writers::FLAGS)
}

/// The new node, as `--json` prints it.
#[derive(Debug, Serialize)]
struct Made {
    /// The log's origin.
    origin: String,
    /// The policy file.
    #[serde(serialize_with = "crate::names::serialize")]
    policy: PathBuf,
    #[serde(flatten)]
    node: council::FoundedMember,
}

pub(crate) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let Arguments { dir, name, origin, base_port, follow, rules, .. } = arguments;
    if !follow.is_empty() {
        return follower::make(arguments, output);
    }
    if rules.is_given() {
        return Err(Failure::Usage(
            "--policy and --council are for a node that follows: name the log's URL with --follow".into(),
        ));
    }
    let founded = council::found_alone(dir, name, origin.clone(), *base_port, arguments.writers.clone())?;
    let council::Founded { origin, policy, members } = founded;
    let Some(node) = members.into_iter().next() else { return Ok(()) };
    let made = Made { origin, policy, node };
    output.result(&made, || {
        format!(
            "{} keeps the log {} alone\n  HTTP    {}\n  policy  {}\nstart it with: jurat run {}",
            made.node.name,
            made.origin,
            made.node.http,
            names::shown(&made.policy),
            names::shown(&made.node.dir)
        )
    });
    Ok(())
}
