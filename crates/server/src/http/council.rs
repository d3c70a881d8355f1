//! The council's history, and submission of changes to the council.

use std::sync::Arc;

use axum::{
    body::{Body, Bytes},
    extract::State,
    http::{HeaderMap, Request, StatusCode, header},
    response::{IntoResponse, Response},
};
use data_encoding::BASE64;
use jurat_api::SubmittedChange;
use jurat_council::{ChangeRefusal, CouncilChange, CouncilHistory};
use jurat_http::{
    Lane, Problem, Reads,
    headers::{BRIEF, JSON},
    of_denial,
};
use jurat_member::Denial;

use super::state::Shared;

/// `GET /api/v1/council`: the council's history since its genesis, with proofs of each step.
pub(crate) async fn history(State(shared): State<Arc<Shared>>, reads: Reads) -> Result<Response, Problem> {
    let history = shared.member.history.borrow().clone();
    reads.run(Lane::Lookup, move || Ok(shown(&history))).await
}

pub(crate) fn shown(history: &CouncilHistory) -> Response {
    ([(header::CONTENT_TYPE, JSON), (header::CACHE_CONTROL, BRIEF)], history.to_json()).into_response()
}

/// `POST /api/v1/council/changes`: submits a change that a quorum of the members signed, or that an approved
/// proposal authorises.
pub(crate) async fn change(State(shared): State<Arc<Shared>>, request: Request<Body>) -> Response {
    let change_of = async |_: &HeaderMap, body: Bytes| {
        let malformed = |error: &dyn std::fmt::Display| {
            Problem::new(StatusCode::BAD_REQUEST, "not a council change", error.to_string()).field("change")
        };
        let submitted: SubmittedChange = serde_json::from_slice(&body).map_err(|error| malformed(&error))?;
        let bytes = BASE64.decode(submitted.change.as_bytes()).map_err(|error| malformed(&error))?;
        let change = CouncilChange::decode(&bytes).map_err(|error| malformed(&error))?;
        let entry = change.to_entry().map_err(|error| malformed(&error))?;
        let is_current = shared.member.is_current().await;
        let (history, node) = (shared.member.history.borrow().clone(), shared.clone());
        // Refuse changes that would be logged without effect. Reading the registry may wait for other
        // readers.
        let authorised = tokio::task::spawn_blocking(move || judge(&node, &change, &history));
        authorised.await.map_err(|error| Problem::internal(&error))?.map_err(|refusal| {
            if !is_current {
                return of_denial(&Denial::Behind);
            }
            Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "not authorised", refusal).field("change")
        })?;
        Ok(entry)
    };
    jurat_http::submit_one(shared.council.clone(), request, change_of).await
}

/// Returns the reason why the council would not make a change, if there is one.
fn judge(node: &Shared, change: &CouncilChange, history: &CouncilHistory) -> Result<(), String> {
    {
        let registry = &node.member.registry.for_admission().read().registry;
        node.invitations.check(change, registry.version())?;
        match change.authorise(history, registry) {
            Ok(_) => {}
            // The members renew a change that only rejoins have overtaken.
            Err(ChangeRefusal::OtherEpoch { .. })
                if change.council_if_renewed(history, registry).is_some() => {}
            Err(refusal) => return Err(refusal.to_string()),
        }
    }
    if history.council().size() == 1 { node.invitations.check_copyable(&node.member.reader) } else { Ok(()) }
}
