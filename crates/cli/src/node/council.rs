//! `jurat council`

pub(crate) mod accept;
mod addresses;
mod agreement;
pub(crate) mod cancel;
mod change_text;
mod correction;
mod federation_name;
mod former_data;
pub(crate) mod found;
mod invitation;
pub(crate) mod join;
pub(crate) mod leave;
mod member_file;
pub(crate) mod new;
mod node_files;
pub(crate) mod policy;
pub(crate) mod prepare;
mod presence;
mod reachable;
pub(crate) mod rejoin;
mod replace;
mod setup;
pub(crate) mod show;
pub(crate) mod sign;
mod submit;
mod succession;
mod typed_places;
mod wait;
mod work;

use clap::Subcommand;

pub(crate) use addresses::Addresses;
pub(crate) use new::{Founded, FoundedMember, found_alone, found_at, ports};
pub(crate) use rejoin::rehearsal::{DryRun, rehearse};
pub(crate) use setup::steps_after_backup;

use crate::{
    Failure,
    shared::{context::Context, output::Output},
};

/// Found a council, change its members, and print its policy
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    New(new::Arguments),
    Prepare(prepare::Arguments),
    Found(found::Arguments),
    Accept(accept::Arguments),
    Join(join::Arguments),
    Leave(leave::Arguments),
    Replace(replace::Arguments),
    Rejoin(rejoin::Arguments),
    Sign(sign::Arguments),
    Submit(submit::Arguments),
    Cancel(cancel::Arguments),
    Show(show::Arguments),
    Policy(policy::Arguments),
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::New(arguments) => new::run(arguments, output),
        Command::Prepare(arguments) => prepare::run(arguments, output),
        Command::Found(arguments) => found::run(arguments, output),
        Command::Accept(arguments) => accept::run(arguments, output),
        Command::Join(arguments) => join::run(arguments, output),
        Command::Leave(arguments) => leave::run(arguments, output),
        Command::Replace(arguments) => replace::run(arguments, output),
        Command::Rejoin(arguments) => rejoin::run(arguments, output),
        Command::Sign(arguments) => sign::run(arguments, output),
        Command::Submit(arguments) => submit::run(context, arguments, output),
        Command::Cancel(arguments) => cancel::run(arguments, output),
        Command::Show(arguments) => show::run(context, arguments, output),
        Command::Policy(arguments) => policy::run(context, arguments, output),
    }
}
