//! `jurat status`

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use clap::Args;
use jurat_api::{
    Trouble, Urgency, counts,
    status_json::{FollowingStatus, MemberStatus, ProtocolStatus, PublishingStatus, Status},
};
use jurat_server::complete_problem;
use jurat_text::{Message, printable};

use crate::{
    Failure,
    shared::{
        advice, client::Client, context::Context, defaults::TypedNode, node_dir::NodeDir, output::Output,
        status::fetch,
    },
};

/// Show the state of a node and its council
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat status --node http://127.0.0.1:8100 --watch")]
pub(crate) struct Arguments {
    /// The node's URL or directory, instead of --node
    #[arg(value_name = "URL|DIR", conflicts_with = "node")]
    place: Option<PathBuf>,
    /// The node, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// Refresh every second, until interrupted
    #[arg(long)]
    watch: bool,
}

const TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let place = arguments.place.as_deref().map(url_of).transpose()?;
    if let Some(url) = &place {
        context.check_source(url.as_ref(), None)?;
    }
    let url = place.map_or_else(|| context.nodes(&arguments.node), Ok)?;
    let client = context.client(&url, TIMEOUT)?;
    // Other commands ask a lagging node last, but here its lag is what the user wants to see.
    let later: Vec<usize> = (1..client.servers().count()).collect();
    let client = client.among(client.servers().select(0, &later));
    crate::runtime()?.block_on(async {
        loop {
            let status = fetch(&client).await?;
            let dir = arguments.place.as_deref().filter(|place| place.is_dir());
            let with_commands = |mut problem: Trouble| {
                complete_problem(&mut problem.found, &mut problem.advice, dir);
                if dir.is_none() {
                    problem.advice = advice::for_url(&problem.advice, &client.to_string());
                }
                describe_problem(&problem)
            };
            let problems: String = problems(&status).into_iter().map(with_commands).collect();
            let writers = writers(&client, &status).await;
            let writers = writers.map_or_else(String::new, |writers| format!("\n  writers    {writers}"));
            output.result(&status, || describe(&status) + &writers + &problems);
            output.written()?;
            if !arguments.watch {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
            output.say("");
        }
    })
}

/// Returns the URL of the node in a directory. Anything else is taken for a URL.
fn url_of(place: &Path) -> Result<String, Failure> {
    if !place.is_dir() {
        return Ok(place.to_string_lossy().into_owned());
    }
    Ok(NodeDir::in_force(place)?.url())
}

/// Returns a node's list of problems.
pub(crate) fn problems(status: &Status) -> Vec<Trouble> {
    let problems = status.problems.clone();
    for problem in &problems {
        Message::adopt(&problem.advice);
    }
    problems
}

/// Describes who may write. A node that lacks entries is not asked, since the client would wait for it to catch up.
pub(crate) async fn writers(client: &Client, status: &Status) -> Option<String> {
    if status.recovery.copying.as_deref() == Some("entries") {
        return None;
    }
    crate::shared::writers::fetch(client).await.map(crate::shared::writers::describe)
}

fn describe_problem(Trouble { level, found, advice, .. }: &Trouble) -> String {
    let mark = match level {
        Urgency::Note => "note",
        Urgency::Warning => "warning",
        Urgency::Wrong => "ALARM",
    };
    format!("\n{mark}: {}; {}", printable(found), Message::parse(advice).printable())
}

fn describe(status: &Status) -> String {
    let recovery = &status.recovery;
    if let Some(following) = &status.following {
        return describe_follower(status, following);
    }
    let mut text = format!(
        "{} ({}) of {}, version {}{}\n  log        {}, {} certified, {} waiting\n  root       {}\n  \
         consensus  epoch {}, view {}{}, sequence {} (watermarks {} and {}), primary {}\n",
        status.name,
        status.role,
        status.origin,
        describe_version(status),
        status.network.as_ref().map_or_else(String::new, |network| format!("\n  network    {network}")),
        counts::entries(status.log_size),
        status.certified_size,
        status.waiting_entries,
        status.root,
        status.epoch,
        status.view,
        if status.changing_view { " (not begun)" } else { "" },
        status.sequence,
        status.stable_sequence,
        status.high_watermark,
        if status.primary.is_empty() { "unknown" } else { &status.primary }
    );
    if let Some(reason) = &status.last_view_change {
        text += &format!("  view changes {} since the start, the last for {reason}\n", status.view_changes);
    }
    let connected = status.members.iter().filter(|member| member.connected).count();
    let voting = match recovery.without_vote.len() {
        0 => String::new(),
        voteless => format!(", {} with a vote", connected.saturating_sub(voteless)),
    };
    let verdict = match status.role.as_str() {
        "newcomer" => "this node does not vote yet",
        "former member" => {
            "this node does not vote any more, nor learn which of its waiting entries were logged"
        }
        _ if status.has_quorum => "quorum",
        _ => "NO QUORUM",
    };
    text += &format!(
        "  council    {connected} of {} connected{voting}, {} needed: {verdict}",
        status.members.len(),
        status.quorum
    );
    for member in &status.members {
        let vote = if recovery.without_vote.contains(&member.name) {
            "; NO VOTE"
        } else if recovery.not_cosigning.contains(&member.name) {
            "; NOT COSIGNING"
        } else {
            ""
        };
        let epoch =
            if recovery.in_older_epoch.contains(&member.name) { "; HAS NOT REPORTED THIS EPOCH" } else { "" };
        text += &format!("\n    {:<16} {}{vote}{epoch}", member.name, describe_member(member));
    }
    if !recovery.invited.is_empty() {
        text += "\n  invited, and join once all have caught up";
        for newcomer in &recovery.invited {
            text += &format!("\n    {:<16} {}", newcomer.name, describe_member(newcomer));
        }
    } else if let Some(learner) = &status.learner {
        text += &format!(
            "\n  joins once it has caught up\n    {:<16} {}",
            learner.name,
            describe_member(learner)
        );
    }
    text += &status.publishing.as_ref().map_or_else(String::new, describe_publishing);
    if !status.waiting_for.is_empty() {
        text += &format!("\n  waiting for {}", status.waiting_for.join(", "));
    }
    text
}

/// Describes the version of the program, and that of the protocol, which decides which nodes can talk to each
/// other.
fn describe_version(status: &Status) -> String {
    let protocol = match &status.protocol {
        Some(ProtocolStatus { oldest, newest }) if oldest < newest => {
            format!(" (protocol {oldest} to {newest})")
        }
        Some(ProtocolStatus { newest, .. }) => format!(" (protocol {newest})"),
        None => String::new(),
    };
    format!("{}{protocol}", status.version)
}

fn describe_member(member: &MemberStatus) -> String {
    let lag = match member.lag {
        None => "never heard".into(),
        Some(0) => "up to date".into(),
        Some(lag) => format!("{lag} batches behind"),
    };
    let link = if member.connected { "connected" } else { "not connected" };
    let heard = match member.silence {
        None if member.lag.is_some() => ", not heard since the start".into(),
        Some(silence) if silence >= 1000 => format!(", heard {} s ago", silence / 1000),
        _ => String::new(),
    };
    let program = match (&member.incompatible, &member.version, member.protocol) {
        (Some(_), ..) if member.other_network.is_some() => {
            "; CAN'T TALK: it belongs to another network".into()
        }
        (Some(reason), ..) => format!("; CAN'T TALK: {reason}"),
        (None, Some(version), Some(protocol)) => format!(", version {version} (protocol {protocol})"),
        _ => String::new(),
    };
    format!("{link}, {lag}{heard}{program}")
}

fn describe_publishing(publishing: &PublishingStatus) -> String {
    let size = publishing.log_size.map_or("nothing yet".into(), counts::entries);
    format!("\n  published  {size} at {}", publishing.to)
}

fn describe_follower(status: &Status, following: &FollowingStatus) -> String {
    let lag = match following.lag {
        None => "no source has answered yet".into(),
        Some(0) => "up to date".into(),
        Some(lag) => format!("{} behind", counts::entries(lag)),
    };
    let verified = following.last_success.as_deref().unwrap_or("never since the start");
    let mut text = format!(
        "{} (follower) of {}, version {}\n  log        {}, {} certified, {lag}\n  root       {}\n  verified   {verified}",
        status.name,
        status.origin,
        status.version,
        counts::entries(status.log_size),
        status.certified_size,
        status.root
    );
    for source in &following.sources {
        let found = match (&source.last_error, source.log_size) {
            (Some(error), _) => error.clone(),
            (None, Some(size)) => counts::entries(size),
            (None, None) => "not asked yet".into(),
        };
        text += &format!("\n  source     {}: {found}", source.source);
    }
    text + &status.publishing.as_ref().map_or_else(String::new, describe_publishing)
}
