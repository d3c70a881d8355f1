//! The requests that ask a node many questions at once.

use std::collections::BTreeSet;

use jurat_api::{
    PhotoSigners,
    evidence::{EvidenceQuery, entry_path, proof_path, receipt_path},
};
use jurat_council::standing::standing_subject;
use jurat_crypto::Digest;
use jurat_trust::standing::Topic;

use super::Cache;
use crate::{Anchor, rules::answers::Need};

impl Need {
    /// Returns the subject whose proof this need begins with.
    pub(super) fn subject(self) -> Option<Digest> {
        match self {
            Self::Proof(subject) | Self::List(subject) | Self::Dated(subject) => Some(subject),
            Self::Key(key) => Some(standing_subject(&Topic::Key(key))),
            Self::Start => Some(standing_subject(&Topic::Start)),
            Self::Entry(_) | Self::Held(_) | Self::Tree(_) | Self::Receipt(_) | Self::Photos(_) => None,
        }
    }

    /// Returns true if the node has sent what this need begins with, for its log at a size.
    pub(super) fn has_come(self, cache: &Cache, size: u64) -> bool {
        match self {
            Self::Entry(index) | Self::Held(index) => cache.has(&entry_path(index, size)),
            Self::Receipt(leaf) => cache.has(&receipt_path(&leaf)),
            Self::Photos(_) => cache.has(PhotoSigners::PATH),
            _ => self.subject().is_some_and(|subject| cache.has(&proof_path(&subject, size))),
        }
    }
}

/// Divides some needs among requests. Neighbours stay together, since the answer to one often includes the next.
pub(super) fn queries(needs: &[Need], size: Option<u64>) -> Vec<EvidenceQuery> {
    let empty = EvidenceQuery { size, undated: true, ..EvidenceQuery::default() };
    let mut all: Vec<EvidenceQuery> = Vec::new();
    let mut query = empty.clone();
    let mut seen = BTreeSet::new();
    for need in needs {
        let digests = query.subjects.len() + query.receipts.len();
        // A file must share a request with its receipt's entry, or the node would send that receipt.
        let room = if matches!(need, Need::Dated(_)) { 2 } else { 1 };
        if (digests + room > EvidenceQuery::MAX_DIGESTS && !matches!(need, Need::Held(_) | Need::Tree(_)))
            || query.entries.len().max(query.held.len()) == EvidenceQuery::MAX_INDEXES
        {
            all.push(std::mem::replace(&mut query, empty.clone()));
        }

        query.undated &= !matches!(need, Need::Dated(_));
        match *need {
            Need::Entry(index) => query.entries.push(index),
            Need::Held(index) => query.held.push(index),
            Need::Receipt(leaf) => query.receipts.push(leaf),
            // The lists can fill a response, so only one request asks for them.
            Need::Photos(key) if all.iter().all(|it| it.photos.is_none()) => query.photos = Some(key),
            _ => query.subjects.extend(need.subject().filter(|subject| seen.insert(*subject))),
        }
    }
    all.push(query);
    all.retain(|it| !(it.subjects.is_empty() && it.receipts.is_empty() && it.entries.is_empty()));

    // The checkpoints of the receipts that the node sends are checked with tiles.
    for query in all.iter_mut().filter(|it| !it.receipts.is_empty() || (!it.undated && it.held.is_empty())) {
        query.trees.extend(size);
    }
    all
}

/// Returns the request that opens a log at a size, or else at its latest checkpoint, with as many needs as fit.
pub(crate) fn opening(needs: &[Need], anchor: Option<&Anchor>, size: Option<u64>) -> EvidenceQuery {
    let needs = [&[Need::Start], needs].concat();
    let mut query = queries(&needs, size).into_iter().next().unwrap_or_default();

    if size.is_none() {
        // The node sends this proof unasked.
        query.subjects.retain(|subject| Some(*subject) != Need::Start.subject());
    }

    let of_receipts =
        needs.iter().filter_map(|need| if let Need::Tree(size) = need { Some(*size) } else { None });
    let remembered = anchor.map_or_default(Anchor::remembered_sizes);
    let trees = size.into_iter().chain(remembered).chain(of_receipts);
    let mut seen = BTreeSet::new();
    query.trees = trees.filter(|size| seen.insert(*size)).take(EvidenceQuery::MAX_TREES).collect();
    query.witnessed = size.is_none() && anchor.is_some_and(|anchor| anchor.witness_policy().is_some());
    let history = anchor.and_then(Anchor::history).filter(|_| size.is_none());
    query.council = history.map(|history| Digest::of(history.to_json().as_bytes()));
    query
}

/// Returns the path of the checkpoint with which the answer to an opening begins.
pub(crate) const fn checkpoint_path(opening: &EvidenceQuery) -> &'static str {
    if opening.witnessed { jurat_api::evidence::WITNESSED_PATH } else { jurat_api::evidence::CERTIFIED_PATH }
}
