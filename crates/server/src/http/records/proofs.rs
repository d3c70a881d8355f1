//! `GET /records/proofs`: the proofs for a page of records in one response, all under one certified checkpoint.

use axum::{
    extract::{Query, State, rejection::QueryRejection},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use data_encoding::BASE64;
use jurat_api::log_json::ProvenSubject;
use jurat_crypto::Digest;
use jurat_http::{Lane, Problem, Reads};
use jurat_log::{LeafIndex, SearchTerm, TreeSize};
use jurat_store::{LogError, LogReader};
use serde::{Deserialize, Serialize};

use super::{brief, for_simple_peers, list, selection::PublicEntries, wrong_query};
use crate::{
    http::LogView,
    subjects::{NoProof, Prover},
};

/// Maximum number of entries in a request. This many of the largest fit into a page.
const MAX_ENTRIES: usize = 20;
/// Maximum number of subjects in a request.
const MAX_SUBJECTS: usize = 64;
/// Maximum number of indexes that are listed for a subject.
const MAX_INDEXES: usize = 32;
/// Maximum number of batches without a checkpoint that are passed in the search for an earlier one.
const MAX_UNCERTIFIED: usize = 16;
/// Maximum work for one subject, in rows of the subject map. Costlier proofs have a route with lanes of its own.
const MAX_ROWS: u64 = 1 << 13;

/// `?size=&entries=&subjects=`: a certified size, and lists with commas.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Wanted {
    size: u64,
    entries: Option<String>,
    subjects: Option<String>,
}

/// Proofs under one checkpoint.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct RecordProofs {
    /// The requested entries that the checkpoint covers and that this node publishes.
    entries: Vec<EntryProof>,
    /// The requested subjects, up to the first whose proof is costly. Ask `/api/v1/subjects` for the rest.
    subjects: Vec<ListedSubject>,
}

/// An entry, with the proofs of its place and its date.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct EntryProof {
    /// Index of the entry.
    index: u64,
    /// The entry or its placeholder, in base64.
    record: String,
    /// The hashes of its inclusion proof at the requested size, as 64 hex digits.
    hashes: Vec<String>,
    /// The first certified checkpoint that covers the entry, as a signed note.
    first_checkpoint: String,
    /// The hashes of its inclusion proof under that checkpoint, as 64 hex digits.
    first_hashes: Vec<String>,
    /// The hashes of the consistency proof from that checkpoint to the requested size, as 64 hex digits.
    consistency: Vec<String>,
    /// The checkpoint before that one, which shows that no earlier one dates the entry; null if this node lacks it, or
    /// if the entry is the last that the first checkpoint covers.
    previous_checkpoint: Option<String>,
}

/// A subject's proof, with the entries that it commits to.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct ListedSubject {
    /// The response of `/api/v1/subjects` at the requested size.
    proven: ProvenSubject,
    /// Indexes of the subject's first entries; at most 32.
    indexes: Vec<u64>,
}

pub(crate) async fn get(
    State(log): State<LogView>,
    reads: Reads,
    wanted: Result<Query<Wanted>, QueryRejection>,
) -> Response {
    let answer = match wanted {
        Ok(Query(wanted)) => reads.run(Lane::Page, move || prove(&log, &wanted).map(brief)).await,
        Err(error) => Err(wrong_query(&error)),
    };
    answer.map_err(for_simple_peers).into_response()
}

fn prove(log: &LogView, wanted: &Wanted) -> Result<RecordProofs, Problem> {
    let indexes: Vec<LeafIndex> = list("entries", wanted.entries.as_deref(), MAX_ENTRIES)?;
    let digests: Vec<Digest> = list("subjects", wanted.subjects.as_deref(), MAX_SUBJECTS)?;
    let failed = |error: LogError| Problem::internal(&error);
    let size = certified_size(log, wanted.size).map_err(failed)?.ok_or_else(|| {
        let detail = format!("there is no certified checkpoint of size {} here", wanted.size);
        Problem::new(StatusCode::NOT_FOUND, "no such proof", detail).field("size")
    })?;

    let withheld = log.withheld()?;
    let mut public = PublicEntries::new(log, &withheld);
    let mut entries = Vec::new();
    for index in indexes {
        if size.contains(index) && !log.minimum_index.contains(index) {
            entries.extend(prove_entry(log, &mut public, index, size).map_err(failed)?);
        }
    }

    let mut subjects = Vec::new();
    for digest in &digests {
        let Some(subject) = prove_subject(log, digest, size)? else { break };
        subjects.push(subject);
    }
    Ok(RecordProofs { entries, subjects })
}

fn certified_size(log: &LogView, size: u64) -> Result<Option<TreeSize>, LogError> {
    let Some(last) = size.checked_sub(1).and_then(|last| LeafIndex::new(last).ok()) else { return Ok(None) };
    let covering = log.reader.checkpoint_covering(last)?;
    Ok(covering.map(|(found, _)| found).filter(|found| found.value() == size))
}

fn prove_entry(
    log: &LogView,
    public: &mut PublicEntries<'_>,
    index: LeafIndex,
    size: TreeSize,
) -> Result<Option<EntryProof>, LogError> {
    let reader = &log.reader;
    let Some((first, note)) = reader.checkpoint_covering(index)? else { return Ok(None) };
    let previous = if first == index.size_through() { None } else { checkpoint_before(reader, index)? };
    let in_hex = |hashes: &[Digest]| hashes.iter().map(ToString::to_string).collect();
    Ok(Some(EntryProof {
        index: index.value(),
        record: BASE64.encode(&public.read(index)?),
        hashes: in_hex(reader.inclusion_proof(index, size)?.hashes()),
        first_checkpoint: note.to_string(),
        first_hashes: in_hex(reader.inclusion_proof(index, first)?.hashes()),
        consistency: in_hex(reader.consistency_proof(first, size)?.hashes()),
        previous_checkpoint: previous,
    }))
}

/// Returns the last certified checkpoint that doesn't cover an entry, if it is one of the batches shortly before.
fn checkpoint_before(reader: &LogReader, index: LeafIndex) -> Result<Option<String>, LogError> {
    let mut later = index;
    for _ in 0..MAX_UNCERTIFIED {
        let start = reader.batch_of(later)?.first.value();
        let Some(last) = start.checked_sub(1).and_then(|last| LeafIndex::new(last).ok()) else { break };
        if let Some((size, note)) = reader.checkpoint_covering(last)?
            && !size.contains(index)
        {
            return Ok(Some(note.to_string()));
        }
        later = last;
    }
    Ok(None)
}

fn prove_subject(log: &LogView, digest: &Digest, size: TreeSize) -> Result<Option<ListedSubject>, Problem> {
    let proven = match Prover::at(&log.reader, Some(size)).and_then(|it| it.prove(digest, MAX_ROWS, &|| true))
    {
        Ok(Some(proven)) => proven,
        Ok(None) | Err(NoProof::NotCommitted(_)) => return Ok(None),
        Err(error) => return Err(Problem::internal(&error)),
    };
    let Some(proven) = log.with_standing(digest, proven, MAX_ROWS)? else { return Ok(None) };

    let found = log.reader.find(SearchTerm::Subject(*digest), LeafIndex::default(), MAX_INDEXES);
    let mut found = found.map_err(|error| Problem::internal(&error))?;
    found.retain(|index| size.contains(*index));
    Ok(Some(ListedSubject { proven, indexes: found.into_iter().map(LeafIndex::value).collect() }))
}
