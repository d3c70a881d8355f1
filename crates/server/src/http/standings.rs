//! The parts of a proof about a reserved subject that show a standing. They come from the log, so followers serve them too.

use data_encoding::BASE64;
use jurat_api::{
    internal::{LastEntry, SubjectAnswer},
    log_json::ProvenSubject,
};
use jurat_crypto::Digest;
use jurat_http::Problem;
use jurat_log::{
    BatchStamp, Checkpoint, LeafIndex, Note, SearchTerm, SubjectEntries, SubjectProof, TreeSize,
    internal::StandingEntry,
};
use jurat_store::{LogError, MAX_FOUND};
use jurat_trust::{OrderedTime, internal::Topic};

use super::state::LogView;
use crate::redactions::Withheld;

impl LogView {
    /// Completes the proof about a subject. Returns `None` if that would read more than `rows` rows of the map.
    pub(super) fn with_standing(
        &self,
        subject: &Digest,
        proven: ProvenSubject,
        rows: u64,
    ) -> Result<Option<SubjectAnswer>, Problem> {
        if !StandingEntry::reserves(subject) {
            return Ok(Some(SubjectAnswer { proven, last: None, registry: None }));
        }
        if proven.entries > rows {
            return Ok(None);
        }

        let size = TreeSize::new(proven.log_size).map_err(|error| Problem::internal(&error))?;
        let last =
            self.last_entry(subject, size, &*self.withheld()?).map_err(|error| Problem::internal(&error))?;
        let has_no_start = last.is_none() && is_start(subject);
        let registry = has_no_start.then(|| self.unchanged_registry(&proven)).flatten();
        Ok(Some(SubjectAnswer { proven, last, registry }))
    }

    /// Serves a record even below the minimum index: it is the present standing, however old it is.
    fn last_entry(
        &self,
        subject: &Digest,
        size: TreeSize,
        withheld: &Withheld,
    ) -> Result<Option<LastEntry>, LogError> {
        let (mut earlier, mut from) = (None, LeafIndex::default());
        let (earlier, index) = loop {
            let mut page = self.reader.find(SearchTerm::Subject(*subject), from, MAX_FOUND)?;
            page.retain(|index| size.contains(*index));
            let Some((last, others)) = page.split_last() else { return Ok(None) };
            let chain = SubjectEntries::chain(earlier, others);
            if page.len() < MAX_FOUND {
                break (chain, *last);
            }
            (earlier, from) = (Some(chain), *last);
        };

        let entry = self.reader.entry(index)?;
        // The start has no text, and every verdict needs it.
        let is_served = StandingEntry::decode(&entry).is_some()
            && (is_start(subject) || withheld.redaction(&self.reader, index, &entry).is_none());
        Ok(Some(LastEntry {
            index: index.value(),
            earlier: earlier.to_string(),
            entry: is_served.then(|| BASE64.encode(&entry)),
            hashes: self
                .reader
                .inclusion_proof(index, size)?
                .hashes()
                .iter()
                .map(ToString::to_string)
                .collect(),
        }))
    }

    /// Returns the input of a proof's registry digest, if only the time has changed since the genesis.
    fn unchanged_registry(&self, proven: &ProvenSubject) -> Option<String> {
        let proof = SubjectProof::parse(proven.proof.as_bytes()).ok()?;
        let note = Note::parse(proof.checkpoint()?.as_bytes()).ok()?;
        let stamp = BatchStamp::of(&Checkpoint::parse(note.text()).ok()?).ok()??;

        let mut registry = self.first_registry.as_deref()?.clone();
        registry.advance(OrderedTime(stamp.time.0)).ok()?;
        let input = registry.digest_input();
        (Digest::of(&input) == stamp.registry).then(|| BASE64.encode(&input))
    }
}

fn is_start(subject: &Digest) -> bool {
    *subject == StandingEntry::subject_of(&Topic::Start.encode())
}
