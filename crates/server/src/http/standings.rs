//! The parts of a proof about a reserved subject that show a standing. They come from the log, so followers serve them too.

use std::collections::VecDeque;

use data_encoding::BASE64;
use jurat_api::log_json::{LastEntry, ProvenSubject};
use jurat_config::Withheld;
use jurat_council::standing::standing_in;
use jurat_crypto::Digest;
use jurat_http::Problem;
use jurat_log::{
    BatchStamp, Checkpoint, LeafIndex, Note, SearchTerm, StandingEntry, SubjectEntries, SubjectProof,
    TreeSize,
};
use jurat_store::{LogError, MAX_FOUND};
use jurat_trust::{OrderedTime, standing::Topic};

use super::state::LogView;

impl LogView {
    /// Completes the proof about a subject. Returns `None` if that would read more than `rows` rows of the map.
    pub(super) fn with_standing(
        &self,
        subject: &Digest,
        proven: ProvenSubject,
        rows: u64,
    ) -> Result<Option<ProvenSubject>, Problem> {
        if !StandingEntry::reserves(subject) {
            return Ok(Some(proven));
        }
        if proven.entries > rows {
            return Ok(None);
        }

        let size = TreeSize::new(proven.log_size).map_err(|error| Problem::internal(&error))?;
        let records = self.last_records(subject, size, &*self.withheld()?);
        let mut records = records.map_err(|error| Problem::internal(&error))?.into_iter();
        let last = records.next();
        let has_no_start = last.is_none() && is_start(subject);
        let registry = has_no_start.then(|| self.unchanged_registry(&proven)).flatten();
        Ok(Some(ProvenSubject { last, registry, before: records.collect(), ..proven }))
    }

    /// Returns a subject's last record, and goes on backwards while the records say that a federation has ended.
    ///
    /// Serves a record even below the minimum index: it is the present standing, however old it is.
    fn last_records(
        &self,
        subject: &Digest,
        size: TreeSize,
        withheld: &Withheld,
    ) -> Result<Vec<LastEntry>, LogError> {
        let mut records = Vec::new();
        for (index, earlier) in self.last_entries(subject, size)?.into_iter().rev() {
            let entry = self.reader.entry(index)?;
            // The start has no text, and every verdict needs it.
            let is_served = StandingEntry::decode(&entry).is_some()
                && (is_start(subject) || withheld.redaction(&self.reader, index, &entry).is_none());
            let proof = self.reader.inclusion_proof(index, size)?;
            records.push(LastEntry {
                index: index.value(),
                earlier: earlier.to_string(),
                entry: is_served.then(|| BASE64.encode(&entry)),
                hashes: proof.hashes().iter().map(ToString::to_string).collect(),
            });
            if !(is_served && standing_in(&entry).is_some_and(|record| record.has_ended())) {
                break;
            }
        }
        Ok(records)
    }

    /// Returns as many of a subject's last entries as a response may have, each with the chain over those before it.
    fn last_entries(
        &self,
        subject: &Digest,
        size: TreeSize,
    ) -> Result<VecDeque<(LeafIndex, Digest)>, LogError> {
        let mut entries = VecDeque::new();
        let mut chain = SubjectEntries::chain(None, &[]);
        let mut next = Some(LeafIndex::default());
        while let Some(from) = next {
            let mut page = self.reader.find(SearchTerm::Subject(*subject), from, MAX_FOUND)?;
            page.retain(|index| size.contains(*index));
            // The last entry of a full page begins the next one.
            next = if page.len() == MAX_FOUND { page.pop() } else { None };
            for index in page {
                if entries.len() > ProvenSubject::MAX_BEFORE {
                    entries.pop_front();
                }
                entries.push_back((index, chain));
                chain = SubjectEntries::chain(Some(chain), &[index]);
            }
        }
        Ok(entries)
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
