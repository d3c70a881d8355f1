//! `GET /api/v1/evidence`: all that a reader would otherwise fetch for a verdict, under one checkpoint.

mod collector;

use std::sync::Arc;

use axum::{
    extract::{FromRef, Query, State, rejection::QueryRejection},
    http::header,
    response::{IntoResponse, Response},
};
use jurat_api::evidence::EvidenceQuery;
use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_engine::Receipts;
use jurat_http::{
    Lane, Problem, Reads,
    headers::{BRIEF, OCTETS},
};
use jurat_trust::KeyBytes;
use serde::Deserialize;

use self::collector::{Collector, Turn};
use super::{
    LogView, Shared,
    records::{list, wrong_query},
};

/// A member or a follower. They keep these two things in different places.
pub(crate) trait HasEvidence: Send + Sync + 'static {
    /// The council's history, unless the node follows its log by a policy.
    fn history(&self) -> Option<Arc<CouncilHistory>>;

    fn receipts(&self) -> &Receipts;
}

impl HasEvidence for Shared {
    fn history(&self) -> Option<Arc<CouncilHistory>> {
        Some(self.member.history.borrow().clone())
    }

    fn receipts(&self) -> &Receipts {
        &self.member.receipts
    }
}

/// The fields of [`EvidenceQuery`], with commas between the values of a list.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Fields {
    subjects: Option<String>,
    receipts: Option<String>,
    entries: Option<String>,
    held: Option<String>,
    trees: Option<String>,
    council: Option<String>,
    photos: Option<String>,
    size: Option<u64>,
    witnessed: Option<String>,
    undated: Option<String>,
}

impl Fields {
    fn parse(&self) -> Result<EvidenceQuery, Problem> {
        let subjects: Vec<Digest> = list("subjects", self.subjects.as_deref(), EvidenceQuery::MAX_DIGESTS)?;
        Ok(EvidenceQuery {
            receipts: list(
                "receipts",
                self.receipts.as_deref(),
                EvidenceQuery::MAX_DIGESTS - subjects.len(),
            )?,
            subjects,
            entries: list("entries", self.entries.as_deref(), EvidenceQuery::MAX_INDEXES)?,
            held: list("held", self.held.as_deref(), EvidenceQuery::MAX_INDEXES)?,
            trees: list("trees", self.trees.as_deref(), EvidenceQuery::MAX_TREES)?,
            council: list("council", self.council.as_deref(), 1)?.pop(),
            photos: list("photos", self.photos.as_deref(), 1)?
                .pop()
                .map(|key: Digest| KeyBytes(*key.as_bytes())),
            size: self.size,
            witnessed: self.witnessed.is_some(),
            undated: self.undated.is_some(),
        })
    }
}

pub(crate) async fn get<N: HasEvidence>(
    State(node): State<Arc<N>>,
    reads: Reads,
    fields: Result<Query<Fields>, QueryRejection>,
) -> Result<Response, Problem>
where
    LogView: FromRef<Arc<N>>,
{
    let query = fields.map_err(|error| wrong_query(&error))?.parse()?;
    let log = LogView::from_ref(&node);
    if query.witnessed {
        log.witnessed.await_first(&log.reader).await;
    }

    // One verdict is done in the first turn, and so never waits behind the parts of somebody's folder.
    let first = reads.seat(Lane::Lookup)?;
    let begin = move |is_wanted: &dyn Fn() -> bool| {
        let mut collector = Collector::new(node, log, &query)?;
        collector.work(Turn::Short, is_wanted)?;
        Ok(collector)
    };
    let mut collector = first.run(begin).await?;
    drop(first);

    let mut response = collector.response().to_vec();
    if !collector.is_done() {
        let finish = move |is_wanted: &dyn Fn() -> bool| {
            Ok(collector.work(Turn::Long, is_wanted).map(|()| collector.into_response()))
        };
        // A reader who gets no second turn fetches the rest singly.
        if let Ok(second) = reads.seat(Lane::Page)
            && let Ok(whole) = second.run(finish).await
        {
            response = whole?;
        }
    }
    Ok(([(header::CONTENT_TYPE, OCTETS), (header::CACHE_CONTROL, BRIEF)], response).into_response())
}
