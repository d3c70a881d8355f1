//! `jurat council show`

use std::{ffi::OsString, path::PathBuf};

use clap::Args;
use jurat_api::counts;
use jurat_council::CouncilHistory;
use jurat_trust::ProposalId;
use serde::Serialize;

use crate::{
    Failure,
    shared::change_file,
    shared::{
        context::Context,
        history::{
            TypedNetwork, anchor, read_pinned_history,
            spoken_id::{in_lines, spoken},
        },
        output::Output,
    },
};

/// Show a council's members and epochs, verified from its genesis
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat council show http://127.0.0.1:8100\n\
    The network id is the hash of the genesis: compare it with the one that you know.\n\n\
    Example: jurat council show https://log.example --keep council.json\n\
    brings your history up to date. You needn't trust the source: each council signs its successor.")]
pub(crate) struct Arguments {
    /// council.json, or the URL or directory of a node or a published copy [default: your pinned history]
    source: Option<OsString>,
    /// Require this network id, as hex or quoted words
    #[arg(long, value_name = "ID", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    /// Update the history in this file, and report any conflict
    #[arg(long, value_name = "COUNCIL.json")]
    keep: Option<PathBuf>,
}

/// A council, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct CouncilJson {
    /// The log's origin.
    origin: String,
    /// The network's id, which stands for its genesis.
    network: String,
    /// The network's id as words, for reading aloud.
    words: Vec<&'static str>,
    /// The last epoch.
    epoch: u64,
    /// The number of its members that decide.
    quorum: usize,
    /// Its members, in the order of their ids.
    members: Vec<ShownMember>,
    /// All epochs, the oldest first.
    epochs: Vec<ShownEpoch>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct ShownMember {
    /// The replica id, which is never reused.
    id: u16,
    /// The member's name.
    name: String,
    /// The epoch in which its membership began.
    joined: u64,
    /// Its cosigning key.
    vkey: String,
    /// The URL at which it serves the log, from its request to join; null for founders.
    http: Option<String>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct ShownEpoch {
    /// The number of the epoch, from 0.
    epoch: u64,
    /// The smallest log size that its members sign.
    from_size: u64,
    /// The member that joined at its beginning, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    joined: Option<String>,
    /// The three members with which a solo log [grew](growing.md) at its beginning, if it did.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    invited: Vec<String>,
    /// The member that left before it, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    left: Option<String>,
    /// The member with whose [rejoin](recovery.md) it began, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    rejoined: Option<String>,
    /// True; only if the epoch began with a rejoin that followed a disaster.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    disaster: bool,
    /// The approved proposal that authorised the change, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    proposal: Option<ProposalId>,
    /// Names of its members.
    members: Vec<String>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let source = match &arguments.source {
        Some(source) => source.as_ref(),
        None => context.default_history()?,
    };
    let mut history = read_pinned_history(source, arguments.network)?;
    if let Some(file) = &arguments.keep {
        history = anchor::keep(file, history, output)?;
    }
    print(&history, output);
    Ok(())
}

pub(super) fn print(history: &CouncilHistory, output: Output) {
    let shown = shown(history);
    output.result(&shown, || describe(&shown));
}

fn shown(history: &CouncilHistory) -> CouncilJson {
    let members = history.members_of(history.epoch()).map(|seat| ShownMember {
        id: seat.id.0,
        name: seat.member.name.to_string(),
        joined: seat.joined.0,
        vkey: seat.member.cosign.to_string(),
        http: seat.http.as_ref().map(ToString::to_string),
    });
    let names = |epoch| history.members_of(epoch).map(|seat| seat.member.name.to_string()).collect();
    let members_of = |epoch| ShownEpoch {
        epoch: 0,
        from_size: 0,
        joined: None,
        invited: Vec::new(),
        left: None,
        rejoined: None,
        disaster: false,
        proposal: None,
        members: names(epoch),
    };
    let first = members_of(jurat_pbft::Epoch(0));
    let later = (1..).map(jurat_pbft::Epoch).zip(history.steps()).map(|(epoch, step)| {
        let change = step.change.change();
        let joined = change.joins().map(|newcomer| newcomer.name.to_string());
        let left = change.leaves().and_then(|id| history.seat(id)).map(|seat| seat.member.name.to_string());
        let (from_size, proposal) = (step.size.value() + 1, step.change.proposal());
        if let Some(rejoin) = step.change.rejoin() {
            return ShownEpoch {
                epoch: epoch.0,
                from_size,
                rejoined: joined,
                disaster: rejoin.is_disaster,
                ..members_of(epoch)
            };
        }
        let invited = change_file::invited(&step.change);
        let joined = joined.filter(|_| invited.is_empty());
        ShownEpoch { epoch: epoch.0, from_size, joined, invited, left, proposal, ..members_of(epoch) }
    });
    CouncilJson {
        origin: history.genesis().origin().to_string(),
        network: history.genesis().network().to_string(),
        words: spoken(history.genesis().network()),
        epoch: history.epoch().0,
        quorum: history.council().quorum(),
        members: members.collect(),
        epochs: std::iter::once(first).chain(later).collect(),
    }
}

fn describe(shown: &CouncilJson) -> String {
    let mut text = format!(
        "council of {}\n  network  {}, in words:{}\n  epoch    {}: {}, {}\n",
        shown.origin,
        shown.network,
        in_lines(&shown.words),
        shown.epoch,
        counts::counted(shown.members.len(), "member", "members"),
        counts::counted(shown.quorum, "decides", "decide")
    );
    for member in &shown.members {
        let http = member.http.as_deref().unwrap_or_default();
        text += format!("    {:>3}  {:<16} {http}", member.id, member.name).trim_end();
        text.push('\n');
    }
    for epoch in &shown.epochs {
        let what = match (&epoch.joined, &epoch.left) {
            _ if !epoch.invited.is_empty() => format!("{} joined the solo log", epoch.invited.join(", ")),
            (Some(name), Some(left)) if name == left => format!("{name} got new keys"),
            (Some(name), Some(left)) => format!("{name} took the place of {left}"),
            (Some(name), _) => format!("{name} joined"),
            (_, Some(name)) => format!("{name} left"),
            _ => match &epoch.rejoined {
                Some(name) if epoch.disaster => format!("{name} rejoined after a disaster"),
                Some(name) => format!("{name} rejoined"),
                None => "founded".into(),
            },
        };
        let by = epoch.proposal.map_or_else(String::new, |id| format!(", by proposal {id}"));
        text += &format!("  epoch {:<4} from size {:<8} {what}{by}\n", epoch.epoch, epoch.from_size);
    }
    text.trim_end().to_owned()
}
