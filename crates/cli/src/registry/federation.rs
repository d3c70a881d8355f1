//! `jurat federation`

pub(crate) mod enrolment;
mod expiry;
mod keys;
mod list;
mod register;
mod request_file;
pub(crate) mod show;
mod teams;
mod typed_key;

use clap::Subcommand;

pub(crate) use enrolment::show_request;
pub(crate) use request_file::{RequestFile, RequestLine};

use crate::{
    Failure,
    shared::{context::Context, output::Output},
};

/// Register a federation, and manage its settings, teams and keys
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    List(list::Arguments),
    Show(show::Arguments),
    Register(register::Arguments),
    Configure(register::ConfigureArguments),
    AddTeam(teams::AddArguments),
    EnableTeam(teams::EnableArguments),
    DisableTeam(teams::DisableArguments),
    AddKeys(keys::AddArguments),
    Enrol(enrolment::RequestArguments),
    AddAttestors(enrolment::AddArguments),
    RotateKey(Box<keys::RotateArguments>),
    RetireKey(keys::RetireArguments),
    RevokeKey(keys::RevokeArguments),
    Dissolve(register::DissolveArguments),
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::List(arguments) => list::run(context, arguments, output),
        Command::Show(arguments) => show::run(context, arguments, output),
        Command::Register(arguments) => register::run(context, arguments, output),
        Command::Configure(arguments) => register::configure(context, arguments, output),
        Command::AddTeam(arguments) => teams::add(context, arguments, output),
        Command::EnableTeam(arguments) => teams::enable(context, arguments, output),
        Command::DisableTeam(arguments) => teams::disable(context, arguments, output),
        Command::AddKeys(arguments) => keys::add(context, arguments, output),
        Command::Enrol(arguments) => enrolment::request(context, arguments, output),
        Command::AddAttestors(arguments) => enrolment::add(context, arguments, output),
        Command::RotateKey(arguments) => keys::rotate(context, arguments, output),
        Command::RetireKey(arguments) => keys::retire(context, arguments, output),
        Command::RevokeKey(arguments) => keys::revoke(context, arguments, output),
        Command::Dissolve(arguments) => register::dissolve(context, arguments, output),
    }
}
