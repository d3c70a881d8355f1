//! The command line of Jurat: each command, over the client and the server.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod files;
mod logs;
mod mail;
mod node;
mod program;
mod registry;
#[cfg(test)]
mod required_flags;
#[cfg(feature = "schema")]
pub mod schema;
mod shared;

use std::{
    ffi::OsString,
    io::{self, Write},
    process::ExitCode,
};

use clap::{
    Args, CommandFactory, FromArgMatches, Parser, Subcommand,
    error::{ContextKind, ContextValue},
};
use jurat_verify::Failure;

use jurat_text::{printable, printable_lines};
use shared::{
    confirmation,
    context::Context,
    defaults::{Defaults, Typed},
    keys::secrets,
    network,
    output::Output,
};

/// A Byzantine-fault-tolerant transparency log: prove who published a file, and when.
#[derive(Debug, Parser)]
#[command(name = "jurat", version, max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    global: GlobalFlags,
}

#[derive(Debug, Args)]
#[group(skip)]
struct GlobalFlags {
    /// Print JSON, one object per line; see docs/json.md
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Command {
    Use(files::r#use::Arguments),
    Demo(node::demo::Arguments),
    Keygen(files::keygen::Arguments),
    Vkey(files::vkey::Arguments),
    Passphrase(files::passphrase::Arguments),
    Init(node::init::Arguments),
    #[command(subcommand)]
    Council(node::council::Command),
    Run(node::run::Arguments),
    Attest(files::attest::Arguments),
    Verify(files::verify::Arguments),
    Withdraw(files::withdraw::Arguments),
    Find(files::find::Arguments),
    Pack(files::pack::Arguments),
    Page(files::page::Arguments),
    Status(node::status::Arguments),
    Doctor(node::doctor::Arguments),
    Backup(node::backup::Arguments),
    #[command(subcommand)]
    Log(logs::log::Command),
    #[command(subcommand)]
    Hashcash(mail::hashcash::Command),
    #[command(subcommand)]
    Witness(logs::witness::Command),
    #[command(subcommand)]
    Mirror(logs::mirror::Command),
    #[command(subcommand)]
    Peer(logs::peer::Command),
    #[command(subcommand)]
    Evidence(logs::evidence::Command),
    #[command(subcommand)]
    Federation(registry::federation::Command),
    #[command(subcommand)]
    Trust(registry::trust::Command),
    Pending(registry::pending::Arguments),
    Revoke(files::revoke::Arguments),
    #[command(subcommand)]
    Proposal(registry::proposal::Command),
    #[command(subcommand)]
    Collusion(registry::collusion::Command),
    #[command(subcommand)]
    Registry(registry::registry::Command),
    #[command(subcommand)]
    Operation(registry::operation::Command),
    #[command(subcommand)]
    Topic(mail::topic::Command),
    #[command(subcommand)]
    Dm(mail::dm::Command),
    #[command(subcommand)]
    Gate(mail::gate::Command),
    Completions(program::completions::Arguments),
    Manual(program::manual::Arguments),
}

fn exit_code(failure: &Failure) -> u8 {
    match failure {
        Failure::Usage(_) => 2,
        failure if failure.is_negative() => 1,
        _ => 3,
    }
}

/// Runs the command of this process's arguments.
pub fn main() -> ExitCode {
    // A damaged database gets a message of its own.
    let print = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if !jurat_store::is_catching_damage() {
            print(panic);
        }
    }));
    jurat_verify::rules::Advice::use_wording(shared::advice::with_flags);
    #[cfg_attr(not(unix), expect(unused_variables, reason = "files have no owners there"))]
    let (arguments, matches, context) = match read_arguments() {
        Ok(read) => read,
        Err(error) => return explain(&with_printable_words(error)),
    };
    #[cfg(unix)]
    let _handover = shared::handover::Handover::begin(&matches);
    jurat_os::runtime::survive_file_size_limit();
    jurat_os::waits::observe(files::attest::interruption::tell_wait);
    let context = &context;
    let output = Output::new(arguments.global.json);
    let run = || match &arguments.command {
        Command::Use(arguments) => files::r#use::run(context, arguments, output),
        Command::Demo(arguments) => node::demo::run(arguments, output),
        Command::Keygen(arguments) => files::keygen::run(arguments, output),
        Command::Vkey(arguments) => files::vkey::run(arguments, output),
        Command::Passphrase(arguments) => files::passphrase::run(arguments, output),
        Command::Init(arguments) => node::init::run(arguments, output),
        Command::Council(command) => node::council::run(context, command, output),
        Command::Run(arguments) => node::run::run(arguments),
        Command::Attest(arguments) => files::attest::run(context, arguments, output),
        Command::Verify(arguments) => files::verify::run(context, arguments, output),
        Command::Withdraw(arguments) => files::withdraw::run(context, arguments, output),
        Command::Find(arguments) => files::find::run(context, arguments, output),
        Command::Pack(arguments) => files::pack::run(context, arguments, output),
        Command::Page(arguments) => files::page::run(context, arguments, output),
        Command::Status(arguments) => node::status::run(context, arguments, output),
        Command::Doctor(arguments) => node::doctor::run(arguments, output),
        Command::Backup(arguments) => node::backup::run(arguments, output),
        Command::Log(command) => logs::log::run(context, command, output),
        Command::Hashcash(command) => mail::hashcash::run(command, output),
        Command::Witness(command) => logs::witness::run(context, command, output),
        Command::Mirror(command) => logs::mirror::run(command, output),
        Command::Peer(command) => logs::peer::run(command, output),
        Command::Evidence(command) => logs::evidence::run(context, command, output),
        Command::Federation(command) => registry::federation::run(context, command, output),
        Command::Trust(command) => registry::trust::run(context, command, output),
        Command::Revoke(arguments) => files::revoke::run(context, arguments, output),
        Command::Pending(arguments) => registry::pending::run(context, arguments, output),
        Command::Proposal(command) => registry::proposal::run(context, command, output),
        Command::Collusion(command) => registry::collusion::run(context, command, output),
        Command::Registry(command) => registry::registry::run(context, command, output),
        Command::Operation(command) => registry::operation::run(context, command, output),
        Command::Topic(command) => mail::topic::run(context, command, output),
        Command::Dm(command) => mail::dm::run(context, command, output),
        Command::Gate(command) => mail::gate::run(command, output),
        Command::Completions(arguments) => {
            program::completions::run(arguments, output);
            Ok(())
        }
        Command::Manual(arguments) => program::manual::run(arguments, output),
    };
    let outcome = context.check_federation().and_then(|()| context.with_checked_nodes(run));
    context.save_memories();
    let outcome = match (outcome, output.written()) {
        (Err(failure), Err(unwritten)) => {
            if failure.message() != unwritten.message() {
                output.complain(failure.message());
            }
            Err(unwritten)
        }
        (outcome, written) => outcome.and(written),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            // A command leaves the message empty if its output has said it all.
            if !failure.message().is_empty() {
                output.complain(failure.message());
            }
            ExitCode::from(exit_code(&failure))
        }
    }
}

/// Parses the typed arguments, and then resolves the defaults of the environment and the user.
fn read_arguments() -> Result<(Arguments, clap::ArgMatches, Context), clap::Error> {
    // Help and errors always come from the whole tree.
    let parsed = std::env::args_os().nth(1).and_then(|name| parse(only_command(name.to_str()?)?).ok());
    let (command, words, matches) = parsed.map_or_else(|| parse(command()), Ok)?;
    let typed = Typed::new(&command, &matches);
    let defaults = Defaults::read_for(&typed)?;

    network::check_passwords(&typed, &defaults)?;
    network::use_proxy(&matches)?;
    network::use_remembered_proxies(&typed, &defaults);
    confirmation::use_flag(&matches);

    let invocation = defaults.resolve(&typed, &words);
    let known = network::other_nodes(&typed, &defaults, &invocation);
    Ok((Arguments::from_arg_matches(&matches)?, matches, Context::new(defaults, invocation, known)))
}

/// Matches this process's words against a tree of commands. Returns the tree and the words as they were used.
fn parse(command: clap::Command) -> Result<(clap::Command, Vec<OsString>, clap::ArgMatches), clap::Error> {
    let mut command = without_empty_variables(command);
    let mut words: Vec<_> = std::env::args_os().collect();
    if cfg!(windows) {
        words = shared::wildcards::expand(shared::wildcards::named_command(&command, &words), words);
    }
    let matches = command.try_get_matches_from_mut(&words)?;
    Ok((command, words, matches))
}

/// Returns a tree with one command, if scripts run that for each file. Building all commands takes longer than checking
/// a receipt.
fn only_command(name: &str) -> Option<clap::Command> {
    let command = match name {
        "attest" => files::attest::Arguments::augment_args(clap::Command::new("attest")),
        "verify" => files::verify::Arguments::augment_args(clap::Command::new("verify")),
        "withdraw" => files::withdraw::Arguments::augment_args(clap::Command::new("withdraw")),
        "find" => files::find::Arguments::augment_args(clap::Command::new("find")),
        "pack" => files::pack::Arguments::augment_args(clap::Command::new("pack")),
        _ => return None,
    };
    Some(with_shared_flags(GlobalFlags::augment_args(clap::Command::new("jurat").subcommand(command))))
}

fn with_shared_flags(command: clap::Command) -> clap::Command {
    network::with_proxy_flag(confirmation::with_flag(command, ""), "")
}

/// Treats empty environment variables as not set: Compose files and CI set a variable without a value to the
/// empty string.
fn without_empty_variables(command: clap::Command) -> clap::Command {
    let is_empty =
        |arg: &clap::Arg| arg.get_env().and_then(std::env::var_os).is_some_and(|value| value.is_empty());
    let command = command.mut_args(|arg| if is_empty(&arg) { arg.env(None::<&'static str>) } else { arg });
    command.mut_subcommands(without_empty_variables)
}

/// Escapes the typed words that an error quotes. A wildcard may have put a stranger's file name among them.
fn with_printable_words(mut error: clap::Error) -> clap::Error {
    for kind in [ContextKind::InvalidArg, ContextKind::InvalidValue, ContextKind::InvalidSubcommand] {
        if let Some(ContextValue::String(word)) = error.get(kind).cloned()
            && word.contains('\n')
        {
            error.insert(kind, ContextValue::String(printable(&word)));
            // The tip repeats the word.
            error.remove(ContextKind::Suggested);
        }
    }
    error
}

/// Prints help, the version, or an error in the arguments; the exit code for errors is 2, by clap's own
/// convention. A key that was typed in a wrong place is not repeated.
fn explain(error: &clap::Error) -> ExitCode {
    let text = error.render().to_string();
    let shown = jurat_client::without_passwords(&secrets::without_secrets(&text));
    let shown = printable_lines(&shown);
    if error.use_stderr() {
        let _ = if *shown == *text { error.print() } else { io::stderr().write_all(shown.as_bytes()) };
        return ExitCode::from(2);
    }
    // Help that is cut off is useless.
    match error.print().and_then(|()| io::stdout().flush()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(_) => ExitCode::from(3),
    }
}

/// Creates the runtime for commands that talk to nodes.
fn runtime() -> Result<tokio::runtime::Runtime, Failure> {
    jurat_os::runtime::runtime().map_err(Failure::local)
}

/// Returns all commands, for tests that read their help.
#[must_use]
pub fn command() -> clap::Command {
    let command = with_shared_flags(Arguments::command().version(jurat_engine::version()));
    program::help::group(program::help::sort_flags(command))
}

#[cfg(test)]
mod tests {
    #[test]
    fn arguments_do_not_collide() {
        super::command().debug_assert();
    }

    #[test]
    fn a_command_has_the_same_arguments_alone_as_in_the_whole_tree() {
        let arguments = |tree: &clap::Command, name: &str| {
            let all = tree.get_arguments().chain(tree.find_subcommand(name).unwrap().get_arguments());
            all.map(|argument| argument.get_id().to_string()).collect::<std::collections::BTreeSet<_>>()
        };
        let whole = super::command();
        for name in whole.get_subcommands().map(clap::Command::get_name) {
            if let Some(alone) = super::only_command(name) {
                assert_eq!(arguments(&alone, name), arguments(&whole, name), "{name}");
            }
        }
    }

    #[test]
    fn each_shell_learns_all_commands() {
        use clap::ValueEnum;
        for shell in clap_complete::Shell::value_variants() {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut super::command(), "jurat", &mut script);
            let script = String::from_utf8(script).unwrap();
            for command in super::command().get_subcommands() {
                assert!(script.contains(command.get_name()), "{shell}: {command}");
            }
        }
    }
}
