//! The command line of Jurat: each command, over the client and the server.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod advice;
mod attest;
mod backup;
mod client;
mod collusion;
mod completions;
mod confirmation;
mod council;
mod defaults;
mod demo;
mod dm;
mod doctor;
mod draft;
mod evidence;
mod federation;
mod files;
mod find;
mod gate;
mod handler;
#[cfg(unix)]
mod handover;
mod hashcash;
mod help;
mod history;
mod init;
#[doc(hidden)]
pub mod internal;
mod key_names;
mod keygen;
mod log;
mod log_source;
mod manual;
mod mirror;
mod network;
mod node_data;
mod node_dir;
mod operation;
mod operation_arguments;
mod output;
mod owner;
mod pack;
mod page;
mod passphrase;
mod peer;
mod pending;
mod proposal;
mod public_key;
mod received;
mod registry;
mod remains;
#[cfg(test)]
mod required_flags;
mod reseal;
mod revoke;
mod run;
mod saved_files;
mod secrets;
mod setup;
mod signer;
mod signers;
mod stamping;
mod status;
mod text;
mod topic;
mod trust;
mod verify;
mod vkey;
mod withdraw;
mod witness;
mod writers;

use std::{
    io::{self, Write},
    process::ExitCode,
};

use clap::{
    CommandFactory, FromArgMatches, Parser, Subcommand,
    error::{ContextKind, ContextValue, ErrorKind},
};
use jurat_verify::{
    Failure,
    internal::{checksums, manifest, names, statement},
};

use defaults::{Defaults, Typed};
use history::anchor::Refresh;
use output::Output;

/// Keep one tamper-evident record together with others, and verify it offline for ever.
#[derive(Debug, Parser)]
#[command(name = "jurat", version, max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
    /// Print JSON for programs: one object per line, see docs/json.md
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Command {
    Use(setup::Arguments),
    Demo(demo::Arguments),
    Keygen(keygen::Arguments),
    Vkey(vkey::Arguments),
    Passphrase(reseal::Arguments),
    Init(init::Arguments),
    #[command(subcommand)]
    Council(council::Command),
    Run(run::Arguments),
    Attest(attest::Arguments),
    Verify(verify::Arguments),
    Withdraw(withdraw::Arguments),
    Find(find::Arguments),
    Pack(pack::Arguments),
    Page(page::Arguments),
    Status(status::Arguments),
    Doctor(doctor::Arguments),
    Backup(backup::Arguments),
    #[command(subcommand)]
    Log(log::Command),
    #[command(subcommand)]
    Hashcash(hashcash::Command),
    #[command(subcommand)]
    Witness(witness::Command),
    #[command(subcommand)]
    Mirror(mirror::Command),
    #[command(subcommand)]
    Peer(peer::Command),
    #[command(subcommand)]
    Evidence(evidence::Command),
    #[command(subcommand)]
    Federation(federation::Command),
    #[command(subcommand)]
    Trust(trust::Command),
    Pending(pending::Arguments),
    Revoke(revoke::Arguments),
    #[command(subcommand)]
    Proposal(proposal::Command),
    #[command(subcommand)]
    Collusion(collusion::Command),
    #[command(subcommand)]
    Registry(registry::Command),
    #[command(subcommand)]
    Operation(operation::Command),
    #[command(subcommand)]
    Topic(topic::Command),
    #[command(subcommand)]
    Dm(dm::Command),
    #[command(subcommand)]
    Gate(gate::Command),
    Completions(completions::Arguments),
    Manual(manual::Arguments),
}

const fn exit_code(failure: &Failure) -> u8 {
    match failure {
        Failure::False(_) => 1,
        Failure::Usage(_) => 2,
        _ => 3,
    }
}

/// Runs the command of this process's arguments.
#[must_use]
pub fn main() -> ExitCode {
    // A damaged database gets a message of its own.
    let print = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if !jurat_store::is_catching_damage() {
            print(panic);
        }
    }));
    #[cfg_attr(not(unix), expect(unused_variables, reason = "files have no owners there"))]
    let (arguments, matches, refresh) = match read_arguments() {
        Ok(read) => read,
        Err(error) => return explain(&error),
    };
    #[cfg(unix)]
    let _handover = handover::Handover::begin(&matches);
    let output = Output::new(arguments.json);
    let outcome =
        refresh.map_or(Ok(()), |refresh| refresh.run(output)).and_then(|()| match &arguments.command {
            Command::Use(arguments) => setup::run(arguments, output),
            Command::Demo(arguments) => demo::run(arguments, output),
            Command::Keygen(arguments) => keygen::run(arguments, output),
            Command::Vkey(arguments) => vkey::run(arguments, output),
            Command::Passphrase(arguments) => reseal::run(arguments, output),
            Command::Init(arguments) => init::run(arguments, output),
            Command::Council(command) => council::run(command, output),
            Command::Run(arguments) => run::run(arguments),
            Command::Attest(arguments) => attest::run(arguments, output),
            Command::Verify(arguments) => verify::run(arguments, output),
            Command::Withdraw(arguments) => withdraw::run(arguments, output),
            Command::Find(arguments) => find::run(arguments, output),
            Command::Pack(arguments) => pack::run(arguments, output),
            Command::Page(arguments) => page::run(arguments, output),
            Command::Status(arguments) => status::run(arguments, output),
            Command::Doctor(arguments) => doctor::run(arguments, output),
            Command::Backup(arguments) => backup::run(arguments, output),
            Command::Log(command) => log::run(command, output),
            Command::Hashcash(command) => hashcash::run(command, output),
            Command::Witness(command) => witness::run(command, output),
            Command::Mirror(command) => mirror::run(command, output),
            Command::Peer(command) => peer::run(command, output),
            Command::Evidence(command) => evidence::run(command, output),
            Command::Federation(command) => federation::run(command, output),
            Command::Trust(command) => trust::run(command, output),
            Command::Revoke(arguments) => revoke::run(arguments, output),
            Command::Pending(arguments) => pending::run(arguments, output),
            Command::Proposal(command) => proposal::run(command, output),
            Command::Collusion(command) => collusion::run(command, output),
            Command::Registry(command) => registry::run(command, output),
            Command::Operation(command) => operation::run(command, output),
            Command::Topic(command) => topic::run(command, output),
            Command::Dm(command) => dm::run(command, output),
            Command::Gate(command) => gate::run(command, output),
            Command::Completions(arguments) => {
                completions::run(arguments, output);
                Ok(())
            }
            Command::Manual(arguments) => manual::run(arguments, output),
        });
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

/// Reads the typed arguments, and adds the defaults of the environment and the user.
fn read_arguments() -> Result<(Arguments, clap::ArgMatches, Option<Refresh>), clap::Error> {
    let command = without_empty_variables(command());
    let mut typed = Typed::new(&command, std::env::args_os().collect());
    let defaults = Defaults::read_for(&typed)?;

    network::use_typed_proxy(&typed)?;
    let refresh = defaults.complete(&mut typed);
    let added = typed.added;
    let words = network::join_nodes(typed.command, typed.words);
    let is_first_use = matches!(&*typed.path, "attest" | "verify") && defaults.council.is_none();
    let matches = command.try_get_matches_from(words).map_err(|mut error| {
        if is_first_use && error.kind() == ErrorKind::MissingRequiredArgument {
            let tip = "'jurat use URL' remembers a council and its node, and 'jurat use --key FILE' your key";
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
        }
        error
    })?;
    network::use_proxy(&matches)?;
    network::use_known_nodes(&matches, &defaults);
    confirmation::use_flag(&matches);

    let mut arguments = Arguments::from_arg_matches(&matches)?;
    match &mut arguments.command {
        Command::Verify(verify) => verify.use_settings(defaults, &added),
        Command::Find(find) => find.use_settings(defaults, &added),
        _ => {}
    }
    Ok((arguments, matches, refresh))
}

/// Treats empty environment variables as not set: Compose files and CI set a variable without a value to the
/// empty string.
fn without_empty_variables(command: clap::Command) -> clap::Command {
    let is_empty =
        |arg: &clap::Arg| arg.get_env().and_then(std::env::var_os).is_some_and(|value| value.is_empty());
    let command = command.mut_args(|arg| if is_empty(&arg) { arg.env(None::<&'static str>) } else { arg });
    command.mut_subcommands(without_empty_variables)
}

/// Prints help, the version, or an error in the arguments; the exit code for errors is 2, by clap's own
/// convention. A key that was typed in a wrong place is not repeated.
fn explain(error: &clap::Error) -> ExitCode {
    let text = error.render().to_string();
    let shown = jurat_client::internal::without_passwords(&secrets::without_secrets(&text));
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
    tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(Failure::unreachable)
}

/// Returns all commands, for tests that read their help.
#[must_use]
pub fn command() -> clap::Command {
    let command = Arguments::command().version(jurat_server::version());
    help::group(network::with_proxy_flag(confirmation::with_flag(command, ""), ""))
}

#[cfg(test)]
mod tests {
    #[test]
    fn arguments_do_not_collide() {
        super::command().debug_assert();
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
