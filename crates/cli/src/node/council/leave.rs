//! `jurat council leave`

use std::{ffi::OsString, path::PathBuf};

use clap::Args;
use jurat_api::counts;
use jurat_council::{ChangeRefusal, CouncilChange, CouncilHistory, MembershipChange, Seat};
use jurat_pbft::{ChangeError, ReplicaId};
use jurat_server::RETRACTION;
use jurat_text::names;
use serde::Serialize;

use super::change_text;
use crate::{
    Failure,
    shared::change_file,
    shared::{history::read_history, output::Output},
};

/// Write a request for a member to leave the council
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat council leave --member node-2 --council http://127.0.0.1:8100 -o node-2.change\n\
    A quorum of members must sign the request ('jurat council sign') before you submit it."
)]
pub(crate) struct Arguments {
    /// The member that leaves
    #[arg(long, value_name = "NAME")]
    member: String,
    /// The council: council.json, a node's URL or a node's directory
    #[arg(short = 'c', long, value_name = "SOURCE")]
    council: OsString,
    /// Where to write the request
    #[arg(short, long, alias = "output", value_name = "FILE")]
    out: PathBuf,
}

/// The request, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct LeaveRequest {
    /// The request, for `jurat council sign`.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    change: PathBuf,
    /// The epoch that the change ends.
    epoch: u64,
    /// The member's name.
    leaves: String,
    /// Its replica id.
    id: u16,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let history = read_history(&arguments.council)?;
    let (epoch, id) = (history.epoch(), member(&arguments.member, &history)?);
    let change = CouncilChange::new(epoch, MembershipChange::Remove(id));
    change.check_request(&history).map_err(|refusal| {
        Failure::Rejected(match refusal {
            ChangeRefusal::Change(ChangeError::Council(error)) => {
                format!("{error}. Put another node in its place with 'jurat council replace'")
            }
            refusal => refusal.to_string(),
        })
    })?;
    change_file::write_request(&arguments.out, &history, &change, output)?;
    change_text::warn_of_lost_seat(&change, &history, output);
    let requested = LeaveRequest {
        change: arguments.out.clone(),
        epoch: epoch.0,
        leaves: arguments.member.clone(),
        id: id.0,
    };
    output.result(&requested, || {
        format!(
            "{}\nrequest: {}\n{} to sign it, each with:{}\n\
             for the operator of {}: once you have left, your node keeps serving what it has, but gets no later entries, so {RETRACTION}",
            change_text::describe(&change, &history),
            names::shown(&arguments.out),
            counts::counted(history.council().quorum(), "member has", "members have"),
            super::sign::command(&arguments.out).line(),
            arguments.member
        )
    });
    Ok(())
}

/// Returns the id of a current member.
pub(super) fn member(name: &str, history: &CouncilHistory) -> Result<ReplicaId, Failure> {
    let (epoch, members) = (history.epoch(), || history.members_of(history.epoch()));
    let seat = history.seats().filter(|seat| seat.member.name.as_str() == name).last();
    let left = match seat {
        Some(Seat { id, left: None, .. }) => return Ok(*id),
        Some(Seat { left: Some(left), .. }) => format!("{name} has left already, when epoch {left} began"),
        None => format!("{name} is not a member in epoch {epoch}"),
    };
    let names: Vec<&str> = members().map(|seat| seat.member.name.as_str()).collect();
    Err(Failure::Usage(format!("{left}; the members are {}", names.join(", "))))
}
