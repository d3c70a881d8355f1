//! A change of the council in words, for the operators who sign it.

use jurat_api::counts;
use jurat_council::{CouncilChange, CouncilHistory, Newcomer};
use jurat_pbft::ReplicaId;
use jurat_trust::FederationId;

use super::invitation;
use crate::shared::{change_file, output::Output};

/// Describes the change in words.
pub(super) fn describe(change: &CouncilChange, history: &CouncilHistory) -> String {
    let (genesis, council, epoch) = (history.genesis(), history.council(), change.epoch());
    let log = format!("the council of {}, network {}", genesis.origin(), genesis.network());
    let name = |id: ReplicaId| {
        history.seat(id).map_or_else(|| format!("replica {id}"), |seat| seat.member.name.to_string())
    };
    let (joins, leaves) = (change.change().joins(), change.change().leaves().map(name));
    let invited = change_file::invited(change);
    let what = match (joins, &leaves) {
        _ if !invited.is_empty() => format!("{} join {log}", invited.join(", ")),
        (Some(newcomer), Some(leaves)) if newcomer.name.as_str() == leaves => {
            format!("{leaves} gets NEW KEYS in {log}")
        }
        (Some(newcomer), Some(leaves)) => format!("{} takes the place of {leaves} in {log}", newcomer.name),
        (Some(newcomer), None) => format!("{} joins {log}", newcomer.name),
        (None, leaves) => format!("{} leaves {log}", leaves.as_deref().unwrap_or("nobody")),
    };
    let who = change.newcomers().map(|newcomer| {
        let (peer, http, keys) = (&newcomer.peer, &newcomer.http, keys(newcomer, history));
        format!("  linked at  {peer}\n  serves     {http}\n{keys}")
    });
    let who = who.collect::<Vec<_>>().join("\n");
    let members = if invitation::needs_companions(change, history) {
        invitation::NEWCOMERS + 1
    } else {
        (council.size() + change.newcomers().count()).saturating_sub(usize::from(leaves.is_some()))
    };
    format!(
        "{what}, when epoch {epoch} ends\n{who}  the council then has {}",
        counts::counted(members, "member", "members")
    )
}

/// Warns that a seat makes a federation known to readers only while it lasts.
pub(super) fn warn_of_lost_seat(change: &CouncilChange, history: &CouncilHistory, output: Output) {
    let leaving = change.change().leaves().and_then(|id| history.seat(id));
    let Some(seat) = leaving.filter(|_| change.kept_name(history).is_none()) else { return };
    let federation = format!("the federation of {}", seat.member.name);
    // A history shows only the federations of founders.
    let first = history.genesis().registry().ok();
    let holder = first.as_ref().and_then(|registry| registry.seat_holder(&seat.member.link.key().into()));
    let id = holder.map_or("FEDERATION", FederationId::as_str);
    output.complain(&crate::shared::seats::lost_seat_warning(&federation, id));
}

fn keys(newcomer: &Newcomer, history: &CouncilHistory) -> String {
    let Ok(member) = newcomer.member(history.genesis().origin()) else { return String::new() };
    [("link", &member.link), ("vote", &member.vote), ("log", &member.log), ("cosign", &member.cosign)]
        .map(|(key_use, vkey)| format!("  {key_use:<9}  {vkey}\n"))
        .concat()
}

/// Returns the names of the members that have signed, and of those that have not.
pub(super) fn support(change: &CouncilChange, history: &CouncilHistory) -> (Vec<String>, Vec<String>) {
    let (signed, missing) = change.support(history);
    let names = |ids: Vec<_>| {
        ids.into_iter().filter_map(|id| history.seat(id)).map(|seat| seat.member.name.to_string()).collect()
    };
    (names(signed), names(missing))
}
