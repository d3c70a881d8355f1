//! Queries to the registry.

use std::{
    collections::BTreeSet,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use axum::{
    extract::State,
    http::{StatusCode, Uri, header},
    response::{IntoResponse, Response},
};
use data_encoding::BASE64;
use jurat_api::{MemberSummary, WaitingVote, time::rfc3339};
use jurat_client::registry_json::{AsOf, KeyQuery, Query, QueryError, Summary};
use jurat_crypto::Digest;
use jurat_http::{
    Lane, Problem, Reads,
    headers::{BRIEF, JSON},
};
use jurat_log::{Entry, LeafIndex, is_attestation};
use jurat_store::{LogError, LogReader};
use jurat_trust::{Act, Registry, Rejection, SignedOperation};
use serde_json::Value;

use super::state::Shared;
use crate::problems::{Upkeep, is_adopting};

/// `GET /api/v1/registry` and the other queries to the registry: see [`Query`] and [`KeyQuery`].
pub(crate) async fn answer(
    State(shared): State<Arc<Shared>>,
    reads: Reads,
    uri: Uri,
) -> Result<Response, Problem> {
    if shared.held_operation.is_some_and(|index| !shared.member.reader.public_size().contains(index)) {
        let detail = "the registry's last operation is not in this log's synchronous copy yet";
        return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not ready", detail).retry_after(2));
    }
    let answer = reads.run(Lane::Registry, move || ask(&shared, &uri)).await?;
    Ok(([(header::CONTENT_TYPE, JSON), (header::CACHE_CONTROL, BRIEF)], answer).into_response())
}

/// Finds the last operation beyond the log's public size. A node starts with a registry that has applied it, although
/// the loss of its disk would undo it.
pub(crate) fn last_held_operation(log: &LogReader) -> Result<Option<LeafIndex>, LogError> {
    let held = log.public_size().value()..log.head().size.value();
    for index in held.rev().filter_map(|index| LeafIndex::new(index).ok()) {
        let entry = log.entry(index)?;
        if !is_attestation(&entry) && matches!(Entry::decode(&entry), Ok(Entry::RegistryOperation(_))) {
            return Ok(Some(index));
        }
    }
    Ok(None)
}

fn ask(shared: &Shared, uri: &Uri) -> Result<String, Problem> {
    let asked = uri.path_and_query().map_or(uri.path(), |asked| asked.as_str());
    let member = &shared.member;
    let seen = match KeyQuery::parse(asked) {
        Ok(KeyQuery::Key(key)) => {
            member.registry.read_about(&key, &member.reader).map_err(|error| Problem::internal(&error))?
        }
        _ => member.registry.read(),
    };
    let answer =
        AsOf::new(seen.size.value(), &seen.root, &seen.registry, answer_of(shared, &seen.registry, asked)?);
    drop(seen);

    serde_json::to_string(&answer).map_err(|error| Problem::internal(&error))
}

/// Answers a query from the registry, and adds the parts that only the log or the council's history has.
fn answer_of(shared: &Shared, registry: &Registry, asked: &str) -> Result<Value, Problem> {
    let query = match Query::parse(asked) {
        Err(QueryError::Unknown) => {
            return KeyQuery::parse(asked)
                .and_then(|query| query.answer(registry))
                .map_err(|error| problem(&error));
        }
        query => query.map_err(|error| problem(&error))?,
    };
    if query == Query::Summary {
        return serde_json::to_value(summary(shared, registry)).map_err(|error| Problem::internal(&error));
    }
    let mut answer = query.answer(registry).map_err(|error| problem(&error))?;

    if let Query::Proposal(id) = &query
        && let Some(leaf) = registry.entry_with_payload(id)
    {
        answer["payload"] = logged_payload(shared, &leaf).map_err(|error| Problem::internal(&error))?.into();
    }
    shared.log.redact_proposals(registry.network(), &mut answer)?;
    Ok(answer)
}

fn summary(shared: &Shared, registry: &Registry) -> MemberSummary {
    let Upkeep { members_without_vote, votes_of_former_members, waiting_votes, .. } =
        upkeep(shared, registry);
    let (door, _) = shared.member.entrance.look();
    let known: BTreeSet<_> =
        door.payers().federations().map(|(id, _)| id).chain(registry.council()).collect();
    MemberSummary {
        summary: Summary::of(registry),
        members_without_vote,
        votes_of_former_members,
        waiting_votes,
        writers: door.payers().policy,
        allowances: super::writers::allowances(&shared.member),
        known_federations: known.into_iter().filter_map(|id| registry.voucher(id).ok()).collect(),
    }
}

/// Returns the parts of the summary that call for action.
pub(crate) fn upkeep(shared: &Shared, registry: &Registry) -> Upkeep {
    let (voteless, votes_of_former_members) = registry.membership_gaps();
    let history = shared.member.history.borrow().clone();
    let seats = history.seats().filter(|seat| voteless.contains(&seat.member.link.key().into()));
    Upkeep {
        rules: registry.version().number(),
        members_without_vote: seats.map(|seat| seat.member.link.to_string()).collect(),
        votes_of_former_members,
        waiting_votes: waiting_votes(shared, registry),
        is_adopting: is_adopting(registry, &(&shared.link_key.verifying_key()).into()),
    }
}

fn waiting_votes(shared: &Shared, registry: &Registry) -> Vec<WaitingVote> {
    let waiting = registry.votes_awaiting(&(&shared.link_key.verifying_key()).into());
    // On an idle log, the registry's time may lag.
    let open = waiting.into_iter().filter(|proposal| proposal.expires_at.0 >= jurat_engine::unix_millis());
    open.map(|proposal| WaitingVote {
        proposal: proposal.id.to_string(),
        proposer: proposal.proposer.into(),
        action: proposal.action.into(),
        expires_at: rfc3339(proposal.expires_at.0),
    })
    .collect()
}

/// Returns the number of waiting votes. While the registry is being updated, this is the last known one.
pub(super) fn count_waiting_votes(shared: &Shared) -> u64 {
    if let Some(seen) = shared.member.registry.glance() {
        shared.waiting_votes.store(waiting_votes(shared, &seen.registry).len() as u64, Relaxed);
    }
    shared.waiting_votes.load(Relaxed)
}

/// Reads a proposal's payload from the entry that made it, in base64.
fn logged_payload(shared: &Shared, leaf: &Digest) -> Result<String, Box<dyn std::error::Error>> {
    let log = &shared.member.reader;
    if let Some(index) = log.index_of(leaf)?
        && let Entry::RegistryOperation(operation) = Entry::decode(&log.entry(index)?)?
        && let Act::Propose(draft) = &SignedOperation::decode(operation.as_bytes())?.operation().act
    {
        return Ok(BASE64.encode(draft.payload()));
    }
    Err(format!("the log has no proposal with leaf hash {leaf}").into())
}

fn problem(error: &QueryError) -> Problem {
    let (status, title) = match error {
        QueryError::Unknown => (StatusCode::NOT_FOUND, "no such path"),
        QueryError::Field { .. } | QueryError::Stray(_) => (StatusCode::BAD_REQUEST, "not a query"),
        QueryError::Refused(Rejection::UnknownFederation(_)) => (StatusCode::NOT_FOUND, "no such federation"),
        QueryError::Refused(Rejection::UnknownProposal(_)) => (StatusCode::NOT_FOUND, "no such proposal"),
        QueryError::Refused(Rejection::NoTrust { .. }) => (StatusCode::NOT_FOUND, "no trust"),
        QueryError::Refused(_) => (StatusCode::UNPROCESSABLE_ENTITY, "no answer"),
        QueryError::TooLarge(_) => (StatusCode::UNPROCESSABLE_ENTITY, "too much"),
    };
    let problem = Problem::new(status, title, error.to_string());
    match error {
        QueryError::Field { field, .. } => problem.field(*field),
        QueryError::Stray(field) => problem.field(field.as_str()),
        _ => problem,
    }
}
