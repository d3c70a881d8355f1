//! Submission of attestations, and requests for their receipts.

use std::sync::Arc;

use axum::{
    extract::{Path, Request, State},
    response::Response,
};
use jurat_http::{
    BoxFuture, Lane, Problem, Reads, certified_by, of_dropped, receipt_response, submit_attestations,
};

use super::{intake::Intake, state::Shared};

/// `POST /api/v1/attestations`: a DSSE envelope as JSON, or several as NDJSON, one per line.
pub(crate) fn submit(State(Intake(destination)): State<Intake>, request: Request) -> BoxFuture<Response> {
    submit_attestations(destination, request)
}

/// `GET /api/v1/receipts/<leaf hash>`: the receipt of an entry.
pub(crate) async fn receipt(
    State(shared): State<Arc<Shared>>,
    Path(leaf_hash): Path<String>,
    reads: Reads,
) -> Result<Response, Problem> {
    reads.run(Lane::Lookup, move || Ok(read_receipt(&shared, &leaf_hash))).await
}

fn read_receipt(shared: &Shared, leaf_hash: &str) -> Response {
    let member = &shared.member;
    receipt_response(leaf_hash, |leaf| {
        shared.log.check_served(leaf)?;
        let certified = certified_by(&member.receipts, leaf, || member.why_refused(leaf))?;
        Ok(certified.or_else(|| member.entrance.denial_of(leaf).map(|denial| Err(of_dropped(&denial)))))
    })
}
