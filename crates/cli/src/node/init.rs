//! `jurat init`

mod copy;
pub(super) mod enrolment;
pub(crate) mod follower;
pub(super) mod keys;
mod mail;
mod public;
pub(super) mod site;
pub(super) mod steps;
pub(super) mod undo;

use std::path::PathBuf;

use clap::Args;
use jurat_bulletin::WorkRules;
use jurat_text::{Command, names};
use jurat_trust::WriterMode;
use serde::Serialize;

use self::public::{PublicArguments, PublicLog};
use crate::{
    Failure,
    logs::mirror::RuleArguments,
    node::council,
    shared::{
        keys::{
            new_passphrase,
            passphrase::{PassphraseArguments, for_new_node},
        },
        node_dir::NodeDir,
        output::Output,
        writers::{self, WriterArguments},
    },
};

/// Create a single-node (solo) log, or a follower of an existing log
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat init mylog --name paper --public https://log.paper.example \\\n    \
    --key desk.key --spare spare.key --copy /mnt/jurat/paper\n\
    creates a public log, and lists the remaining steps. A passphrase encrypts all new keys.\n\n\
    Example: jurat init mylog --name ana --origin log.example/ana --key ana.key\n\
    creates a log that only ana.key can write to. Start it with 'jurat run mylog'. Without --origin, the\n\
    log is for trying things out, and open to all writers on this machine.\n\n\
    To found a council with other organisations, use 'jurat council prepare', 'found' and 'accept'.\n\
    A solo log grows into a council with 'jurat council join'.\n\n\
    Example: jurat init reader --name lib --follow http://127.0.0.1:8100 --council http://127.0.0.1:8100\n\
    creates a follower: it mirrors the log, serves it to readers as a member does, cosigns what it\n\
    verified, and forwards submissions. Give the network's id with --network, or compare the one that\n\
    is printed.")]
#[command(mut_arg("passphrase_file", |arg| arg.help(new_passphrase::HELP)))]
pub(crate) struct Arguments {
    /// The directory to create
    dir: PathBuf,
    /// The node's name
    #[arg(long)]
    name: String,
    /// Create a single-node log (the default)
    #[arg(long, conflicts_with = "follow")]
    solo: bool,
    /// The log's origin: its public URL without the scheme
    #[arg(long, conflicts_with = "follow")]
    origin: Option<String>,
    /// Follow the log at this URL, and forward submissions to it; repeatable. Requires
    /// --policy or --council
    #[arg(long, value_name = "URL", conflicts_with_all = writers::FLAGS)]
    follow: Vec<String>,
    #[command(flatten)]
    rules: RuleArguments,
    /// Let the follower take part in messages and gates, once a federation vouches for it. Requires --council
    #[arg(long, requires_all = ["follow", "council"], conflicts_with_all = not_for_guests())]
    guest: bool,
    /// Don't copy the log to the guest; this disables gates
    #[arg(long, requires = "guest", conflicts_with_all = not_for_guests())]
    without_log: bool,
    /// Listen on this port and the next [default: free ports]
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
    #[command(flatten)]
    writers: WriterArguments,
    #[command(flatten)]
    passphrase: PassphraseArguments,
    #[command(flatten)]
    public: PublicArguments,
}

/// Returns the flags that conflict with those that a guest requires. Clap would otherwise waive the requirement.
fn not_for_guests() -> impl Iterator<Item = &'static str> {
    ["solo", "origin", "policy"].into_iter().chain(writers::FLAGS)
}

/// The new node, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct NewLog {
    /// The log's origin.
    origin: String,
    /// The policy file.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    policy: PathBuf,
    #[serde(flatten)]
    node: council::FoundedMember,
    /// Only with `--key` and without `--public`: the first writer's vkey.
    #[serde(skip_serializing_if = "Option::is_none")]
    writer: Option<String>,
    /// Only with `--key`, `--spare` or `--copy`, and without `--public`: the steps that are left to do, for people.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    left_to_do: Vec<String>,
    /// Only with `--public`.
    #[serde(skip_serializing_if = "Option::is_none")]
    public: Option<PublicLog>,
}

impl NewLog {
    fn of(council::Founded { origin, policy, mut members }: council::Founded) -> Result<Self, Failure> {
        let node = members.pop().ok_or_else(|| Failure::Internal("the new log has no node".into()))?;
        Ok(Self { origin, policy, node, writer: None, left_to_do: Vec::new(), public: None })
    }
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
    if arguments.public.is_given() {
        return public::make(arguments, output);
    }

    let passphrase = new_passphrase::or_ask(for_new_node(&arguments.passphrase)?)?;
    let passphrase = passphrase.as_deref().map(Vec::as_slice);
    let writers = arguments.writers.clone();
    let made = NewLog::of(council::found_alone(dir, name, origin.clone(), *base_port, writers, passphrase)?)?;
    mail::set_price(dir, &WorkRules::default())?;
    let terms = NodeDir::as_written(dir)?.config.read_genesis().map_err(Failure::local)?.writers();
    output.result(&made, || {
        let enrolment = (terms.mode == WriterMode::Known).then(|| format!("\n{}", steps::enrol_writer(dir)));
        format!(
            "{} keeps the log {} alone\n  HTTP     {}\n  policy   {}\n  writers  {}\nstart it with:{}{}",
            made.node.name,
            made.origin,
            made.node.http,
            names::shown(&made.policy),
            writers::describe(terms),
            Command::new("jurat run").path(dir, "DIR").line(),
            enrolment.unwrap_or_default()
        )
    });
    Ok(())
}
