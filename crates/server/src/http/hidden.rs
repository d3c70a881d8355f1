//! The entries that a node does not serve: those before `http.minimum_index`, withheld ones and erased ones.

use std::sync::Arc;

use axum::{
    Json,
    extract::State,
    http::{StatusCode, header},
    response::{IntoResponse, Response},
};
use jurat_api::RedactionList;
use jurat_config::Withheld;
use jurat_crypto::{Digest, NetworkId};
use jurat_http::{
    Lane, Problem, Reads,
    headers::BRIEF,
    metrics::{plain_counters, plain_gauges},
};
use jurat_log::{Entry, LeafIndex, Redaction, TileCoord, TileKind, redaction::redacted_path};
use jurat_trust::{Act, ProposalId, SignedOperation};
use prometheus_client::{collector::Collector, encoding::DescriptorEncoder};
use serde_json::Value;

use super::LogView;

/// `GET /api/v1/redactions`: all entries that are withheld or erased here.
pub(crate) async fn list(State(log): State<LogView>, reads: Reads) -> Result<Response, Problem> {
    reads.run(Lane::Page, move || read_list(&log)).await
}

fn read_list(log: &LogView) -> Result<Response, Problem> {
    let redacted = log.withheld.redacted(&log.reader).map_err(|error| Problem::internal(&error))?;
    let list = RedactionList { redacted: redacted.into_values().collect() };
    Ok(([(header::CACHE_CONTROL, BRIEF)], Json(list)).into_response())
}

/// Returns the answer to a request for a withheld or erased entry (RFC 7725).
pub(super) fn unavailable(redaction: &Redaction) -> Problem {
    let title = if redaction.decision().is_some() { "erased" } else { "withheld" };
    Problem::new(StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS, title, redaction.to_string())
}

/// Returns the answer to a request for a whole bundle that has this stand-in.
pub(super) fn unavailable_bundle(coord: TileCoord, redaction: &Redaction) -> Problem {
    let detail = format!("{redaction}; the other entries of this bundle are at {}", redacted_path(coord));
    Problem { detail, ..unavailable(redaction) }
}

/// Metrics of the entries that a node does not or can't serve.
#[derive(Debug)]
pub(crate) struct HiddenMetrics(pub(crate) LogView);

impl Collector for HiddenMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        let LogView { reader, withheld, photos, .. } = &self.0;
        // A node that can't read its list serves no entry.
        let withheld =
            withheld.current().map_or_else(|_| reader.head().size.value(), |list| list.0.len() as u64);
        let gauges = [
            ("withheld_entries", "Entries that the operator withholds", withheld),
            (
                "erased_entries",
                "Entries erased here by decision of the council",
                reader.erased_count() as u64,
            ),
            (
                "listed_photos",
                "Photos and disputed pictures in the node's lists, withheld ones included",
                photos.count() as u64,
            ),
            ("photo_list_lag", "Entries that the lists of photos don't cover yet", photos.lag()),
        ];
        plain_gauges(&mut encoder, gauges)?;
        plain_counters(
            &mut encoder,
            [("damaged_reads", "Times that a read found the stored log damaged", reader.damaged_reads())],
        )
    }
}

impl LogView {
    /// Returns true if a tile is not served. A partial bundle has the entries of the full one, so it is hidden with it.
    pub(crate) fn hides(&self, coord: TileCoord) -> bool {
        let coord = if coord.kind() == TileKind::Entries { coord.full() } else { coord };
        coord.may_be_pruned(self.minimum_index)
    }

    /// Returns the entry after which searches begin.
    pub(crate) fn last_hidden(&self) -> Option<LeafIndex> {
        LeafIndex::new(self.minimum_index.value().checked_sub(1)?).ok()
    }

    /// Fails if the entry with this leaf hash is hidden. Its receipt would contain it.
    pub(crate) fn check_served(&self, leaf: &Digest) -> Result<(), Problem> {
        let failed = |error| Problem::internal(&error);
        let Some(index) = self.reader.index_of(leaf).map_err(failed)? else { return Ok(()) };
        if self.minimum_index.contains(index) {
            return Err(self.pruned());
        }

        let entry = self.reader.entry(index).map_err(failed)?;
        self.withheld()?
            .redaction(&self.reader, index, &entry)
            .map_or(Ok(()), |redaction| Err(unavailable(&redaction)))
    }

    /// Returns the answer to a client that submits an erased entry again.
    pub(crate) fn refuse_erased(&self, leaf: &Digest) -> Option<Problem> {
        let index = self.reader.index_of(leaf).ok()??;
        let entry = self.reader.entry(index).ok()?;
        Withheld::default().redaction(&self.reader, index, &entry).as_ref().map(unavailable)
    }

    /// Returns the entries that the operator withholds at this moment.
    pub(super) fn withheld(&self) -> Result<Arc<Withheld>, Problem> {
        self.withheld.current().map_err(|error| Problem::internal(&error))
    }

    /// Returns false if a tile is known to have no withheld entry.
    pub(crate) fn may_withhold(&self, coord: TileCoord) -> bool {
        coord.kind() == TileKind::Entries
            && !self.withheld.current().is_ok_and(|withheld| !withheld.touches(coord.index()))
    }

    /// Removes the texts of withheld proposals from an answer of the registry. Their effects stay visible.
    pub(super) fn redact_proposals(&self, network: NetworkId, answer: &mut Value) -> Result<(), Problem> {
        let withheld = self.withheld()?;
        let size = self.reader.head().size;
        for (index, reason) in withheld.0.iter().filter(|(index, _)| size.contains(**index)) {
            let proposal = withheld_proposal(self, *index, network)?;
            if let Some(id) = proposal {
                redact(answer, &id.to_string(), &format!("entry {index} is withheld: {reason}"));
            }
        }
        Ok(())
    }

    /// Returns the answer to a request for something hidden.
    pub(crate) fn pruned(&self) -> Problem {
        let detail = format!("this node publishes entries from {} on", self.minimum_index);
        Problem::new(StatusCode::NOT_FOUND, "pruned", detail)
    }
}

/// Returns the proposal that an entry made. The result is kept, so that queries don't read the disk again.
fn withheld_proposal(
    log: &LogView,
    index: LeafIndex,
    network: NetworkId,
) -> Result<Option<ProposalId>, Problem> {
    let mut known = log.withheld.proposals.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    if let Some(proposal) = known.get(&index) {
        return Ok(*proposal);
    }

    let entry = log.reader.entry(index).map_err(|error| Problem::internal(&error))?;
    let signed = match Entry::decode(&entry) {
        Ok(Entry::RegistryOperation(operation)) => SignedOperation::decode(operation.as_bytes()).ok(),
        _ => None,
    };
    let proposing = signed.filter(|signed| matches!(signed.operation().act, Act::Propose(_)));
    Ok(*known.entry(index).or_insert(proposing.map(|signed| ProposalId(signed.operation().id(network)))))
}

/// Replaces the texts of a proposal wherever an answer shows it.
fn redact(answer: &mut Value, id: &str, notice: &str) {
    match answer {
        Value::Object(fields) if fields.get("id").is_some_and(|own| own == id) => {
            fields.entry("description").and_modify(|text| *text = notice.into());
            fields.entry("payload").and_modify(|text| *text = "".into());
        }
        Value::Object(fields) => fields.values_mut().for_each(|field| redact(field, id, notice)),
        Value::Array(items) => items.iter_mut().for_each(|item| redact(item, id, notice)),
        _ => {}
    }
}
