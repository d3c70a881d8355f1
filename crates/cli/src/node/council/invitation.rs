//! The invitation by which a solo log grows: its parts in `join`, `sign` and `submit`.

use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use jurat_api::status_json::Status;
use jurat_config::Config;
use jurat_council::{ChangeRefusal, CouncilChange, CouncilHistory, EpochStep, MembershipChange, Newcomer};
use jurat_engine::unix_millis;
use jurat_log::UnixMillis;
use jurat_pbft::{ChangeError, CouncilError};
use jurat_server::{CallOff, registration_of};
use jurat_text::{Command, names};

use super::federation_name;
use crate::{
    Failure,
    shared::{advice, change_file, client::Client, output::Output, status},
};

/// Number of newcomers in an invitation.
pub(super) const NEWCOMERS: usize = 3;
const POLL: Duration = Duration::from_millis(200);
/// Time that a newcomer gets to tell its status. It is busy with its copy, and so may be slow.
const PATIENCE: Duration = Duration::from_secs(10);
/// Time for which a newcomer must have nothing to copy. It looks for missing dates only now and then.
const QUIET: Duration = Duration::from_secs(1);

/// The reason why a solo log takes no single newcomer, with the way on.
pub(super) const THREE_AT_ONCE: &str = "a solo log takes three newcomers at once, since a council of two or three would \
    stop if one left: its operator signs their requests together, with 'jurat council sign A.change B.change C.change \
    DIR'; docs/growing.md";

/// Returns true for a single request to join a solo log.
pub(super) fn needs_companions(change: &CouncilChange, history: &CouncilHistory) -> bool {
    history.council().size() == 1
        && change.invited_at().is_none()
        && matches!(change.change(), MembershipChange::Add(_))
}

/// Checks a new request. One to join a solo log may lack its companions.
pub(super) fn check_request(change: &CouncilChange, history: &CouncilHistory) -> Result<(), ChangeRefusal> {
    match change.check_request(history) {
        Err(ChangeRefusal::Change(ChangeError::Council(CouncilError::InsufficientPeers { .. })))
            if needs_companions(change, history) =>
        {
            Ok(())
        }
        checked => checked.map(drop),
    }
}

/// Tells a solo log's newcomer how to go on.
pub(super) fn next_steps(name: &str, federation: &str, request: &Path, dir: &Path) -> String {
    format!(
        "request: {}\nsend it to the log's operator, who signs it together with those of two other organisations\n\
         start the node, and keep it running:{}\n\
         once it is a member, compare its history with both other partners': docs/growing.md, \"Afterwards\"\n\
         it can then vote; to propose as well, register a federation with a spare admin key:{}{}",
        names::shown(request),
        Command::new("jurat run").path(dir, "DIR").line(),
        Command::new("jurat keygen")
            .option("--name", format!("{name}-spare"), "NAME")
            .flag("-o spare.key > spare.pub")
            .line(),
        advice::for_directory(&registration_of(federation, name, "spare.pub", "spare.key").line(), dir)
    )
}

/// Joins the requests in these files into an invitation, without a signature.
pub(super) fn draw_up(
    paths: &[PathBuf],
    config: &Config,
    history: &CouncilHistory,
) -> Result<CouncilChange, Failure> {
    if history.council().size() > 1 {
        return Err(Failure::Usage("a council changes by one member at a time: sign one request".into()));
    }
    let newcomers: Vec<_> = paths.iter().map(|path| newcomer_in(path, history)).collect::<Result<_, _>>()?;
    let newcomers: [Newcomer; NEWCOMERS] =
        newcomers.try_into().map_err(|_| Failure::Usage(THREE_AT_ONCE.into()))?;

    // The clock may have been set back since the last invitation was called off.
    let called_off = CallOff::of(config).read().map_err(Failure::local)?;
    let time = unix_millis().max(called_off.map_or(0, |time| time.0.saturating_add(1)));
    Ok(CouncilChange::invitation(history.epoch(), UnixMillis(time), newcomers))
}

fn newcomer_in(path: &Path, history: &CouncilHistory) -> Result<Newcomer, Failure> {
    let request = change_file::read(path, history)?;
    let MembershipChange::Add(newcomer) = request.change() else {
        return Err(Failure::Usage(format!(
            "{} is not a request of 'jurat council join'",
            names::shown(path)
        )));
    };
    check_request(&request, history)
        .map_err(|refusal| Failure::Rejected(format!("{}: {refusal}", names::shown(path))))?;
    Ok(newcomer.clone())
}

/// Says what outside witnesses have to do, if a change lets a solo log grow.
pub(super) fn warn_of_witnesses(change: &CouncilChange, history: &CouncilHistory, output: Output) {
    if change.invited_at().is_none() {
        return;
    }
    let members = change.newcomers().filter_map(|newcomer| newcomer.member(history.genesis().origin()).ok());
    output.complain("warning: outside witnesses of this log need the new log keys beside the present one:");
    for member in members {
        output.complain(&format!("  {}", member.log));
    }
}

/// Waits until all newcomers vote and have the dates, and the council has certified an entry. Prints the work that
/// remains.
pub(super) async fn conclude(client: &Client, history: &CouncilHistory, limit: Duration, output: Output) {
    let Some(step) = history.growth() else { return };
    let began = Instant::now();
    loop {
        let has_taken_over = status::fetch(client).await.is_ok_and(|node| {
            node.certified_size > step.size.value()
                && node.members.iter().all(|member| member.connected)
                && node.recovery.without_vote.is_empty()
        });
        if has_taken_over {
            output.say("the council has taken over, and goes on if any one member fails");
            break;
        }
        if began.elapsed() >= limit {
            output.complain(&format!(
                "warning: not all newcomers vote yet: keep the founder running, and watch:{}",
                Command::new("jurat status").operand(client, "URL").line()
            ));
            break;
        }
        tokio::time::sleep(POLL).await;
    }

    let lacking = await_dates(step, limit.saturating_sub(began.elapsed())).await;
    if lacking.is_empty() {
        output.say("all newcomers have the dates of the solo log");
    }
    for Newcomer { name, .. } in lacking {
        output.complain(&format!(
            "warning: {name} may lack the dates of the last entries: keep the founder running while 'jurat status' \
             there says that it is copying"
        ));
    }
}

/// Tells the newcomers of an invitation how to get a federation.
pub(super) fn advise_federations(client: &Client, change: &CouncilChange, output: Output) {
    output.say(
        "note: each newcomer can vote. Unless it has joined with --spare, it registers a federation with a spare admin key \
         to propose as well:",
    );
    for Newcomer { name, .. } in change.newcomers() {
        let federation = federation_name::free(Some(client), name.as_str());
        output.say(&format!("    {}", registration_of(&federation, name.as_str(), "spare.pub", "spare.key")));
    }
}

/// Waits until the newcomers have the dates of the solo log, since only the founder may have those of its last entries.
/// Returns the newcomers that don't answer, or still copy at the time limit.
async fn await_dates(step: &EpochStep, limit: Duration) -> Vec<&Newcomer> {
    let began = Instant::now();
    let (mut busy_at, mut silent) = (began, Vec::new());
    loop {
        let mut busy = Vec::new();
        for newcomer in step.change.newcomers() {
            if silent.contains(&newcomer) {
                continue;
            }
            match status_of(newcomer).await {
                None => silent.push(newcomer),
                Some(node) if node.certified_size > step.size.value() && node.recovery.copying.is_none() => {}
                Some(_) => busy.push(newcomer),
            }
        }

        if !busy.is_empty() {
            busy_at = Instant::now();
        }
        if busy_at.elapsed() >= QUIET || (!busy.is_empty() && began.elapsed() >= limit) {
            return [silent, busy].concat();
        }
        tokio::time::sleep(POLL).await;
    }
}

async fn status_of(newcomer: &Newcomer) -> Option<Status> {
    status::fetch(&Client::new(&newcomer.http.to_string(), PATIENCE).ok()?).await.ok()
}
