//! `jurat proposal`

mod adoption;
pub(crate) mod check;
mod create;
mod decide;
mod list;
mod show;

use clap::Subcommand;

pub(crate) use check::Checked;

use crate::{
    Failure,
    shared::{context::Context, output::Output},
};

/// Create proposals and vote on them
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    List(list::Arguments),
    Show(show::Arguments),
    Check(check::Arguments),
    Create(Box<create::Arguments>),
    Approve(decide::ApproveArguments),
    Reject(decide::RejectArguments),
    Withdraw(decide::WithdrawArguments),
    Witness(decide::WitnessArguments),
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::List(arguments) => list::run(context, arguments, output),
        Command::Show(arguments) => show::run(context, arguments, output),
        Command::Check(arguments) => check::run(context, arguments, output),
        Command::Create(arguments) => create::run(context, arguments, output),
        Command::Approve(arguments) => decide::approve(context, arguments, output),
        Command::Reject(arguments) => decide::reject(context, arguments, output),
        Command::Withdraw(arguments) => decide::withdraw(context, arguments, output),
        Command::Witness(arguments) => decide::witness(context, arguments, output),
    }
}
