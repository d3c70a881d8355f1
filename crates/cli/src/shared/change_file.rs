//! A file with a change of the council, which goes from operator to operator and collects their signatures. The
//! change in base64 is authoritative, and the fields beside it must match it.

use std::path::Path;

use data_encoding::BASE64;
use jurat_council::{CouncilChange, CouncilHistory, MembershipChange, Newcomer};
use serde::{Deserialize, Serialize};

use crate::{
    Failure,
    shared::{files, output::Output},
};

const MAX_BYTES: usize = 64 << 10;

/// The format of the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ChangeDocument {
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

impl ChangeDocument {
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
pub(crate) fn read(path: &Path, history: &CouncilHistory) -> Result<CouncilChange, Failure> {
    read_for(path, history).map(|content| content.request)
}

/// Like [`read`], but prefers the invitation that has taken up the request.
pub(crate) fn read_signed(path: &Path, history: &CouncilHistory) -> Result<CouncilChange, Failure> {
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
    let document: ChangeDocument = serde_json::from_slice(&json).map_err(|error| refused(&error))?;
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
    if document != ChangeDocument::new(document.network.clone(), &request, invitation.as_ref())
        || request.invited_at().is_some()
        || !invitation.as_ref().is_none_or(has_request)
    {
        return Err(refused(&"its readable fields differ from what is signed"));
    }
    Ok(Content { network: document.network, request, invitation })
}

pub(crate) fn write(path: &Path, history: &CouncilHistory, change: &CouncilChange) -> Result<(), Failure> {
    write_document(path, &ChangeDocument::new(history.genesis().network().to_string(), change, None))
}

/// Writes a newcomer's request, with the invitation that has taken it up.
pub(crate) fn write_invited(
    path: &Path,
    history: &CouncilHistory,
    newcomer: &Newcomer,
    invitation: &CouncilChange,
) -> Result<(), Failure> {
    let request = CouncilChange::new(invitation.epoch(), MembershipChange::Add(newcomer.clone()));
    write_document(
        path,
        &ChangeDocument::new(history.genesis().network().to_string(), &request, Some(invitation)),
    )
}

fn write_document(path: &Path, document: &ChangeDocument) -> Result<(), Failure> {
    let json = serde_json::to_string_pretty(document).map_err(Failure::internal)? + "\n";
    Ok(files::write_whole(path, json.as_bytes())?)
}

/// Writes a new request. If the file has the same request, the signatures in it are kept; another request is
/// set aside.
pub(crate) fn write_request(
    path: &Path,
    history: &CouncilHistory,
    change: &CouncilChange,
    output: Output,
) -> Result<(), Failure> {
    let mut change = change.clone();
    let is_change = |there: &[u8]| serde_json::from_slice::<ChangeDocument>(there).is_ok();
    files::check_place(path, "a council change", is_change)?;
    if let Ok(known) = read_any(path)
        && !change.merge(&known.request)
    {
        files::set_aside(path, output)?;
    }
    write(path, history, &change)
}

/// Returns the names of an invitation's newcomers, or none for any other change.
pub(crate) fn invited(change: &CouncilChange) -> Vec<String> {
    if change.invited_at().is_none() {
        return Vec::new();
    }
    change.newcomers().map(|newcomer| newcomer.name.to_string()).collect()
}
