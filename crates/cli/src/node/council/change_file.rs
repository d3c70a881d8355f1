//! A file with a change of the council, which goes from operator to operator and collects their signatures. The
//! change in base64 is authoritative, and the fields beside it must match it.

use std::path::Path;

use data_encoding::BASE64;
use jurat_api::counts;
use jurat_council::{CouncilChange, CouncilHistory, MembershipChange, Newcomer};
use jurat_pbft::ReplicaId;
use jurat_trust::FederationId;
use serde::{Deserialize, Serialize};

use super::invitation;
use crate::{
    Failure,
    shared::{files, output::Output},
};

const MAX_BYTES: usize = 64 << 10;

/// The format of the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    network: String,
    /// The epoch that the change ends.
    epoch: u64,
    /// The name of the member that joins.
    #[serde(skip_serializing_if = "Option::is_none")]
    joins: Option<String>,
    /// The id of the member that leaves.
    #[serde(skip_serializing_if = "Option::is_none")]
    leaves: Option<u16>,
    /// The ids of the members that have signed.
    signed_by: Vec<u16>,
    change: String,
    /// The signed change by which a solo log invites the node of this request, together with two others.
    #[serde(skip_serializing_if = "Option::is_none")]
    invitation: Option<String>,
}

/// The content of a file.
struct Content {
    network: String,
    request: CouncilChange,
    invitation: Option<CouncilChange>,
}

impl Document {
    fn new(network: String, change: &CouncilChange, invitation: Option<&CouncilChange>) -> Self {
        Self {
            network,
            epoch: change.epoch().0,
            joins: change.change().joins().map(|newcomer| newcomer.name.to_string()),
            leaves: change.change().leaves().map(|id| id.0),
            signed_by: change.signers().map(|id| id.0).collect(),
            change: BASE64.encode(&change.encode()),
            invitation: invitation.map(|invitation| BASE64.encode(&invitation.encode())),
        }
    }
}

/// Reads a change and checks that it is for the network of this history.
pub(super) fn read(path: &Path, history: &CouncilHistory) -> Result<CouncilChange, Failure> {
    read_for(path, history).map(|content| content.request)
}

/// Like [`read`], but prefers the invitation that has taken up the request.
pub(super) fn read_signed(path: &Path, history: &CouncilHistory) -> Result<CouncilChange, Failure> {
    read_for(path, history).map(|content| content.invitation.unwrap_or(content.request))
}

fn read_for(path: &Path, history: &CouncilHistory) -> Result<Content, Failure> {
    let content = read_any(path)?;
    let (network, own) = (&content.network, history.genesis().network().to_string());
    if *network != own {
        let path = path.display();
        return Err(Failure::Rejected(format!(
            "{path} is for network {network}, but this council's is {own}"
        )));
    }
    Ok(content)
}

/// Reads a request for a change, for any network.
pub(crate) fn read_request(path: &Path) -> Result<CouncilChange, Failure> {
    read_any(path).map(|content| content.request)
}

/// Reads a change and the network that it is for.
fn read_any(path: &Path) -> Result<Content, Failure> {
    let json = files::read_text(path, MAX_BYTES, "council change")?;
    let refused = |reason: &dyn std::fmt::Display| {
        Failure::Malformed(format!(
            "{} is not a council change: {reason}; make a new request",
            path.display()
        ))
    };
    let document: Document = serde_json::from_slice(&json).map_err(|error| refused(&error))?;
    let decode = |text: &String| {
        let bytes = BASE64.decode(text.as_bytes()).map_err(|error| refused(&error))?;
        CouncilChange::decode(&bytes).map_err(|error| refused(&error))
    };
    let request = decode(&document.change)?;
    let invitation = document.invitation.as_ref().map(decode).transpose()?;
    let has_request = |invitation: &CouncilChange| {
        invitation.newcomers().any(|newcomer| Some(newcomer) == request.change().joins())
    };
    // The readable fields have room for one newcomer.
    if document != Document::new(document.network.clone(), &request, invitation.as_ref())
        || request.invited_at().is_some()
        || !invitation.as_ref().is_none_or(has_request)
    {
        return Err(refused(&"its readable fields differ from what is signed"));
    }
    Ok(Content { network: document.network, request, invitation })
}

pub(super) fn write(path: &Path, history: &CouncilHistory, change: &CouncilChange) -> Result<(), Failure> {
    write_document(path, &Document::new(history.genesis().network().to_string(), change, None))
}

/// Writes a newcomer's request, with the invitation that has taken it up.
pub(super) fn write_invited(
    path: &Path,
    history: &CouncilHistory,
    newcomer: &Newcomer,
    invitation: &CouncilChange,
) -> Result<(), Failure> {
    let request = CouncilChange::new(invitation.epoch(), MembershipChange::Add(newcomer.clone()));
    write_document(path, &Document::new(history.genesis().network().to_string(), &request, Some(invitation)))
}

fn write_document(path: &Path, document: &Document) -> Result<(), Failure> {
    let json = serde_json::to_string_pretty(document).map_err(Failure::internal)? + "\n";
    Ok(files::write_whole(path, json.as_bytes())?)
}

/// Writes a new request. If the file has the same request, the signatures in it are kept; another request is
/// set aside.
pub(super) fn write_request(
    path: &Path,
    history: &CouncilHistory,
    change: &CouncilChange,
    output: Output,
) -> Result<(), Failure> {
    let mut change = change.clone();
    let is_change = |there: &[u8]| serde_json::from_slice::<Document>(there).is_ok();
    files::check_place(path, "a council change", is_change)?;
    if let Ok(known) = read_any(path)
        && !change.merge(&known.request)
    {
        files::set_aside(path, output)?;
    }
    write(path, history, &change)
}

/// Describes the change in words.
pub(super) fn describe(change: &CouncilChange, history: &CouncilHistory) -> String {
    let (genesis, council, epoch) = (history.genesis(), history.council(), change.epoch());
    let log = format!("the council of {}, network {}", genesis.origin(), genesis.network());
    let name = |id: ReplicaId| {
        history.seat(id).map_or_else(|| format!("replica {id}"), |seat| seat.member.name.to_string())
    };
    let (joins, leaves) = (change.change().joins(), change.change().leaves().map(name));
    let invited = invitation::invited(change);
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
