//! `jurat council cancel`

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use clap::Args;
use jurat_engine::unix_millis;
use jurat_log::UnixMillis;
use jurat_server::CallOff;
use jurat_text::names;
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        client::Client,
        files,
        node_dir::{NodeDir, local_url},
        output::Output,
        remains::kept_history,
        status,
    },
};

/// Time within which a running node must drop the invitation.
const TIMEOUT: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(100);

/// Cancel a solo log's pending invitation
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat council cancel mylog\n\
    All invitations that were signed so far become void. The newcomers keep what they have copied.")]
pub(crate) struct Arguments {
    /// The solo log's directory
    dir: PathBuf,
}

/// The result, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Cancelled {
    /// The newcomers that the node was waiting for; null if the node doesn't answer.
    invited: Option<Vec<String>>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let config = NodeDir::in_force(&arguments.dir)?.config;
    let history = kept_history(&config)?;
    if history.council().size() > 1 {
        return Err(too_late());
    }
    if history.members_of(history.epoch()).all(|seat| seat.member.name != config.name) {
        let dir = names::shown(&arguments.dir);
        return Err(Failure::Usage(format!(
            "{dir} doesn't keep the log: only its operator can call an invitation off"
        )));
    }

    let client = Client::new(&local_url(&config), TIMEOUT)?.alone();
    let runtime = crate::runtime()?;
    let before = runtime.block_on(status::fetch(&client)).ok();

    let file = CallOff::of(&config);
    // An invitation after an earlier call may be dated just after it, even if the clock was set back.
    let earlier = file.read().ok().flatten().map_or(0, |time| time.0.saturating_add(1));
    files::write_whole(&file.0, CallOff::content(UnixMillis(unix_millis().max(earlier))).as_bytes())?;
    if before.is_some() {
        runtime.block_on(until_dropped(&client))?;
    }

    let invited =
        before.map(|node| node.recovery.invited.into_iter().map(|newcomer| newcomer.name).collect());
    let cancelled = Cancelled { invited };
    output.result(&cancelled, || match &cancelled.invited {
        None => "the node doesn't answer; it drops its invitations when it starts, unless it has made the change already".into(),
        Some(names) if names.is_empty() => "no invitation waits; those that were signed so far are void".into(),
        Some(names) => format!("the invitation of {} is called off, and the log stays solo", names.join(", ")),
    });
    Ok(())
}

async fn until_dropped(client: &Client) -> Result<(), Failure> {
    let began = Instant::now();
    loop {
        let node = status::fetch(client).await?;
        if node.members.len() > 1 {
            return Err(too_late());
        }
        if node.recovery.invited.is_empty() {
            return Ok(());
        }
        if began.elapsed() >= TIMEOUT {
            return Err(Failure::Incomplete(
                "the invitation still waits: check that the node can read the file 'called-off', and that this machine's \
                 clock has not gone back since the requests were signed"
                    .into(),
            ));
        }
        tokio::time::sleep(POLL).await;
    }
}

fn too_late() -> Failure {
    Failure::Rejected(
        "this log has a council, so no invitation waits: its members change it with 'jurat council replace'"
            .into(),
    )
}
