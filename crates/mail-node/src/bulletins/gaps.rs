//! Gaps in a node's mail that the council's history shows, and their descriptions for the owner.

use jurat_client::time::rfc3339_seconds;
use jurat_council::CouncilHistory;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_mail::{BulletinExchange, Gap, GapCause, OpenGap};
use jurat_pbft::{Epoch, Now};

use super::health::LossJson;

/// Records the gap that the council's history shows for a member. `known` is the epoch that this run last looked at.
pub(super) fn detect_in_history(
    history: &CouncilHistory,
    known: Epoch,
    own: &VerifyingKey,
    exchange: &mut BulletinExchange,
    now: Now,
) {
    let Some(seat) = history.seat_with_link(own) else { return };
    // A member that finds itself rolled back rejoins without any command, and so without a mark.
    let news = history.steps().iter().filter(|step| step.change.epoch() >= known);
    if news.filter_map(|step| step.change.rejoin()).any(|rejoin| rejoin.id == seat.id) {
        exchange.note_restored(now);
    }
    if seat.joined.0 > 0 && seat.left.is_none() && history.members_of(seat.joined).count() == 1 {
        exchange.note_sole_successor(now);
    }
}

/// Describes a gap for the node's owner.
pub(super) fn to_json(id: &Digest, gap: &Gap) -> LossJson {
    const BOTH: &str = "messages and posts";
    let (items, cause) = match gap.cause {
        GapCause::Restored => (
            BOTH,
            "this node was restored, or lost its stored mail. If it was in a gate, later posts from and to it may be lost \
             until it is removed and invited again",
        ),
        GapCause::Replaced => (
            BOTH,
            "they went to the node that this one has replaced. Read them there, and have this node invited to its gates",
        ),
        GapCause::HostRestored => (BOTH, "the only member that held them was restored or replaced"),
        GapCause::MessagesExpired => ("messages", "this node was away for longer than they are kept"),
        GapCause::PostsExpired => {
            ("posts and invitations", "this node was away for longer than they are kept")
        }
        GapCause::CutOff => {
            ("posts", "this node could not follow one of its gates, or could not use an invitation")
        }
        GapCause::InvitedLate => {
            ("posts", "this node has joined a gate, and could not read it if it was a member before")
        }
    };
    let time = rfc3339_seconds(gap.from.unwrap_or(0).into());
    let until = rfc3339_seconds(gap.until.into());
    let period =
        if gap.from.is_some() { format!("from {time} to {until}") } else { format!("up to {until}") };
    LossJson {
        id: id.to_string(),
        time,
        from: None,
        reason: format!("{items} {period} may be missing: {cause}"),
        seen: gap.seen_in_inbox.is_some(),
        until: Some(until),
        seen_in_gates: gap.seen_in_gates.is_some(),
        open: false,
    }
}

/// Describes the gaps that last until this node is back in its gates.
pub(super) fn open_gaps(exchange: &BulletinExchange, now: Now) -> Vec<LossJson> {
    let to_json = |subject: &[u8], since: u32, cause: &str| {
        let time = rfc3339_seconds(since.into());
        let until = rfc3339_seconds(now.wall.0 / 1_000);
        LossJson {
            id: Digest::of_parts(&[b"open gap", subject, &since.to_be_bytes()]).to_string(),
            reason: format!("posts from {time} to {until} may be missing, and so may later ones: {cause}"),
            time,
            from: None,
            // The inbox can't clear this gap, so it has no part in it.
            seen: true,
            until: Some(until),
            seen_in_gates: false,
            open: true,
        }
    };
    let of_gate = |OpenGap { gate, name, since, is_stalled }| {
        let end = if is_stalled {
            "its copy of the log gets past a withheld entry"
        } else {
            "it forgets that gate and is invited again"
        };
        to_json(
            gate.0.as_bytes(),
            since,
            &format!("this node can't read the gate '{}' until {end}", name.as_str()),
        )
    };
    let restored = "this node was restored. If it was in a gate that `jurat gate list` doesn't show, it needs a new invitation";
    let restored = exchange.lacks_gates_since(now).map(|since| to_json(&[], since, restored));
    exchange.gates().open_gaps().map(of_gate).chain(restored).collect()
}
