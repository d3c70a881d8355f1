//! Checks of a log against the anchor, before anything is sent to it.

use std::fmt::Display;

use jurat_client::{Client, Request};
use jurat_council::{CouncilHistory, policy_for_epoch};
use jurat_log::{Checkpoint, EndorsementError, Note, Policy, TreeSize};
use jurat_verify::source::{Candidate, View};

use super::client_of;
use crate::{Anchor, Failure};

/// The path of the council's latest checkpoint. `/checkpoint` lags behind it at a node that waits for outside witnesses.
const CERTIFIED: &str = "/checkpoint?certified";

/// Advice for a policy that knows a log, but too few of a checkpoint's signers.
const OTHER_EPOCH_ADVICE: &str = "if the council has changed, the policy may be of another epoch: 'jurat council policy URL' \
    prints the present one, and council.json is right for all";

/// Checks that the node's log satisfies the view's anchor, since its receipts would be worth nothing otherwise. Returns
/// the size of the log.
pub(super) async fn check_log(view: &View) -> Result<u64, Failure> {
    let node = view.first();
    let client = &client_of(node)?;
    let refused = |failure: Failure| failure.map(|reason| format!("{client}: {reason}; nothing was sent"));
    let Some(anchor) = view.anchor().map_err(refused)? else {
        return match node.note.get() {
            Some(note) => Ok(size_in(note)),
            None => size_of_log(client, node).await,
        };
    };
    // A view ignores the history of another network, but a writer must stop at it.
    if let Some(offered) = view.histories().first() {
        anchor.clone().extend(offered.clone()).map_err(refused)?;
    }

    // A polled checkpoint has passed the anchor already. Under a policy with outside witnesses, the log may be ahead of it.
    let size = match node.note.get() {
        Some(note) if anchor.history().is_some() => size_in(note),
        _ => checked_size(client, node, anchor).await?,
    };
    // An old copy of the founder's node would log the entry on a fork. A member that lags behind a change catches up.
    if solo_size(anchor).is_some_and(|solo| size < solo) {
        return Err(Failure::Stale(format!(
            "{client} shows the log only from before its council took over: ask another member; nothing was sent"
        )));
    }
    Ok(size)
}

/// Returns the size of a solo log at the moment when it grew into a council, if it did.
fn solo_size(anchor: &Anchor) -> Option<u64> {
    Some(anchor.history()?.growth()?.size.value())
}

async fn checked_size(client: &Client, node: &Candidate, anchor: &Anchor) -> Result<u64, Failure> {
    // A source without a checkpoint has certified nothing yet.
    let Some(certified) = fetch_checkpoint(client, CERTIFIED).await? else { return Ok(0) };
    if let Err(refusal) = check_checkpoint(client, anchor, &certified).await {
        // The policy may demand outside witnesses, whose cosignatures only the other checkpoint has.
        let witnessed = fetch_checkpoint(client, "/checkpoint").await?.ok_or(refusal)?;
        check_checkpoint(client, anchor, &witnessed).await?;
    }
    Ok(remember(node, certified))
}

/// Lets the node's log be opened at a checkpoint without another request for it, and returns its size.
fn remember(node: &Candidate, note: Note) -> u64 {
    let size = size_in(&note);
    if size > 0 {
        node.note.get_or_init(|| note);
    }
    size
}

/// Returns the size of a log on the node's word. If the node doesn't tell, any entry may be an old one.
async fn size_of_log(client: &Client, node: &Candidate) -> Result<u64, Failure> {
    let reply = client.send(Request::get(CERTIFIED)).await?;
    match reply.status.as_u16() {
        404 => Ok(0),
        // The client has waited as long as it may, and a submission would only do so again.
        429 | 503 => Err(reply.refusal().into()),
        _ => Ok(Note::parse(&reply.body).map_or(u64::MAX, |note| remember(node, note))),
    }
}

/// Fetches the history from a node. Each step is verified; the genesis is taken on the node's word.
pub async fn fetch_history(client: &Client) -> Result<CouncilHistory, Failure> {
    let body = client.get("/api/v1/council").await?;
    CouncilHistory::from_json(&body)
        .map_err(|error| Failure::CheckFailed(format!("the node's council history is not valid: {error}")))
}

async fn fetch_checkpoint(client: &Client, path: &str) -> Result<Option<Note>, Failure> {
    let reply = client.send(Request::get(path)).await?;
    if reply.status == 404 {
        return Ok(None);
    }
    Note::parse(&reply.success()?).map(Some).map_err(|error| wrong_log(&error))
}

fn size_in(note: &Note) -> u64 {
    Checkpoint::parse(note.text()).map_or(u64::MAX, |checkpoint| checkpoint.size().value())
}

async fn check_checkpoint(client: &Client, anchor: &Anchor, note: &Note) -> Result<(), Failure> {
    let checkpoint = Checkpoint::parse(note.text()).map_err(|error| wrong_log(&error))?;
    // The checkpoint of an empty log names no epoch, and nobody cosigns it.
    let is_empty = checkpoint.size() == TreeSize::EMPTY;
    let rule =
        anchor.rule(if is_empty { None } else { Some(&checkpoint) }).map_err(|error| wrong_log(&error))?;
    let rule = rule.map_err(|reason| wrong_log(&reason))?;

    match rule.check(note) {
        Ok(_) => Ok(()),
        Err(EndorsementError::NoQuorum { .. }) if is_empty => Ok(()),
        Err(error @ (EndorsementError::NoQuorum { .. } | EndorsementError::NoLogSignature(_))) => {
            match fetch_history(client).await {
                Ok(history) if begins_next_epoch(&rule.policy, &history, note, checkpoint.size()) => Ok(()),
                _ => Err(wrong_log(&format!("{error}; {OTHER_EPOCH_ADVICE}"))),
            }
        }
        Err(error) => Err(wrong_log(&error)),
    }
}

/// Returns true if a checkpoint ends an epoch, and the policy is that of the next one. Such a policy accepts the next
/// receipt, although it may not accept this checkpoint.
fn begins_next_epoch(policy: &Policy, history: &CouncilHistory, note: &Note, size: TreeSize) -> bool {
    let ends_epoch = history.steps().last().is_some_and(|step| step.size == size);
    let is_listed = |key| policy.logs().iter().any(|log| log.vkey == key);
    let lists_new_members =
        history.members_of(history.epoch()).all(|seat| is_listed(seat.member.log.clone()));
    let former = policy_for_epoch(policy, history, history.epoch_at(size));
    ends_epoch && lists_new_members && former.is_some_and(|former| former.check(note).is_ok())
}

fn wrong_log(error: &dyn Display) -> Failure {
    Failure::CheckFailed(format!("the node's log does not satisfy the policy: {error}; nothing was sent"))
}
