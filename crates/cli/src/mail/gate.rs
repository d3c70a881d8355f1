//! `jurat gate`

mod change;
mod create;
mod erase;
mod forget;
mod invite;
mod list;
mod members;
mod post;
pub(crate) mod read;
pub(crate) mod readers;
mod remove;
mod rotate;

use std::{collections::BTreeSet, path::Path};

use clap::Subcommand;
use jurat_mail_node::{
    GateAnswer, GateJson, GateRequest, OwnerAnswer, OwnerRequest, ReaderAnswer, ReaderRequest,
};

use crate::{
    Failure,
    mail::common::text::shown_text,
    shared::{
        output::Output,
        owner::{ask, ask_reader, other_answer, with_warnings},
    },
};

/// Talk in end-to-end encrypted groups of council members and guests
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Create(create::Arguments),
    Invite(invite::Arguments),
    Remove(remove::Arguments),
    Rotate(rotate::Arguments),
    Post(post::Arguments),
    Read(read::Arguments),
    Erase(erase::Arguments),
    List(list::Arguments),
    Members(members::Arguments),
    Forget(forget::Arguments),
}

pub(crate) fn run(command: &Command, output: Output) -> Result<(), Failure> {
    let (dir, result) = match command {
        Command::Create(arguments) => (&arguments.dir, create::run(arguments, output)),
        Command::Invite(arguments) => (&arguments.change.dir, invite::run(arguments, output)),
        Command::Remove(arguments) => (&arguments.change.dir, remove::run(arguments, output)),
        Command::Rotate(arguments) => (&arguments.change.dir, rotate::run(arguments, output)),
        Command::Post(arguments) => (&arguments.dir, post::run(arguments, output)),
        Command::Read(arguments) => (&arguments.dir, read::run(arguments, output)),
        Command::Erase(arguments) => (&arguments.dir, erase::run(arguments, output)),
        Command::List(arguments) => (&arguments.dir, list::run(arguments, output)),
        Command::Members(arguments) => (&arguments.dir, members::run(arguments, output)),
        Command::Forget(arguments) => (&arguments.dir, forget::run(arguments, output)),
    };
    if !matches!(result, Err(Failure::Unreachable { .. })) {
        let gate = match command {
            Command::Post(arguments) => Some(arguments.gate.as_str()),
            Command::Members(arguments) => Some(arguments.gate.as_str()),
            Command::Read(arguments) => arguments.gate.as_deref(),
            _ => None,
        };
        readers::warn(dir, gate, &mut BTreeSet::new(), output);
    }
    with_warnings(dir, result, output)
}

fn ask_gates(dir: &Path, request: GateRequest) -> Result<GateAnswer, Failure> {
    match ask(dir, &OwnerRequest::Gate { request })? {
        OwnerAnswer::Gate(answer) => Ok(answer),
        _ => Err(other_answer()),
    }
}

/// Returns all gates, or the given one.
fn gates(dir: &Path, gate: Option<&str>) -> Result<Vec<GateJson>, Failure> {
    match ask_gates(dir, GateRequest::List { gate: gate.map(Into::into) })? {
        GateAnswer::Gates(gates) => Ok(gates),
        _ => Err(other_answer()),
    }
}

/// Returns the whole id of the gate with this name, or whose id begins like this.
fn id_of(dir: &Path, gate: &str) -> Result<String, Failure> {
    gates(dir, Some(gate))?.pop().map(|gate| gate.id).ok_or_else(other_answer)
}

/// Returns the numbers of the posts that were listed and stay unread.
fn aside(dir: &Path, gate: &str) -> Result<Vec<u64>, Failure> {
    match ask_reader(dir, &ReaderRequest::Aside(gate.into()))? {
        ReaderAnswer::Aside(numbers) => Ok(numbers),
        _ => Err(other_answer()),
    }
}

/// Sets whether a post stays unread when later ones are marked as read.
fn set_aside(dir: &Path, gate: &str, number: u64, is_aside: bool) -> Result<(), Failure> {
    ask_reader(dir, &ReaderRequest::SetAside(gate.into(), number, is_aside)).map(drop).map_err(Into::into)
}

/// Formats a gate in one line.
fn shown(gate: &GateJson) -> String {
    let name = shown_text(gate.name.as_bytes());
    let mut line = format!("{}  {name}", gate.id.get(..8).unwrap_or_default());
    if let Some(epoch) = gate.epoch {
        line += &format!("  epoch {epoch}  {}", gate.members.join(", "));
    } else {
        line += &format!("  {}", gate.state);
    }
    if let Some(reason) = &gate.reason {
        line += &format!(": {reason}");
    }
    if gate.change_waits {
        line += "  (a change by this node waits for the council)";
    }
    if gate.awaits_change {
        line += "  (waits for a change that the council has ordered)";
    }
    if gate.unread > 0 {
        line += &format!("  {} unread", gate.unread);
    }
    line
}
