//! Evidence that a log has signed a subject map that does not follow from its entries. The file is only the signed
//! checkpoint, so the entries come from any copy of the log.

use std::{
    collections::BTreeSet,
    ffi::OsStr,
    path::{Path, PathBuf},
};

use jurat_api::counts;
use jurat_log::{
    Checkpoint, LeafIndex, Note, SearchTerm, SubjectProofError, SubjectRoot, TILE_WIDTH,
    subject::{SubjectBatch, SubjectTrie},
};
use jurat_text::names;
use serde::Serialize;

use super::{Description, proves};
use crate::{
    Failure,
    shared::{
        context::Context,
        log_source::{LogArguments, OpenedLog},
        output::Output,
    },
};

/// The content of the evidence, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct FalseMap {
    /// The evidence file.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    file: PathBuf,
    /// True if the evidence was verified.
    verified: bool,
    /// The log's origin.
    origin: String,
    /// The log size in the checkpoint.
    log_size: u64,
    /// The map's root in the checkpoint; null if its line is malformed.
    signed_subjects: Option<String>,
    /// The root that follows from the entries.
    #[serde(skip_serializing_if = "Option::is_none")]
    true_subjects: Option<String>,
    /// The log's vkeys that signed the checkpoint.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    signers: Vec<String>,
}

impl FalseMap {
    /// Describes a checkpoint without checking it.
    pub(super) fn claimed(file: &Path, note: &Note) -> Result<Self, Failure> {
        let checkpoint = Checkpoint::parse(note.text()).map_err(|error| proves(file, "nothing", &error))?;
        let signed_subjects = match SubjectRoot::of(&checkpoint) {
            Err(error @ SubjectProofError::NoRoot) => return Err(proves(file, "nothing", &error)),
            root => root.ok().map(|root| root.digest().to_string()),
        };
        Ok(Self {
            file: file.into(),
            verified: false,
            origin: checkpoint.origin().to_string(),
            log_size: checkpoint.size().value(),
            signed_subjects,
            true_subjects: None,
            signers: Vec::new(),
        })
    }

    /// Compares the signed map with that of the entries. The caller has verified the `signers`.
    pub(super) fn compare(
        self,
        context: &Context,
        log: &OsStr,
        signers: Vec<String>,
        output: Output,
    ) -> Result<Self, Failure> {
        let log = LogArguments::of(log, Some(self.file.clone())).within(context).open(None)?;
        let true_subjects = Some(subject_root(&log, output)?.digest().to_string());
        if true_subjects == self.signed_subjects {
            return Err(proves(&self.file, "nothing", &"its subject map follows from the log's entries"));
        }
        Ok(Self { verified: true, true_subjects, signers, ..self })
    }
}

impl Description for FalseMap {
    fn describe(&self) -> String {
        let Self { origin, log_size, .. } = self;
        let file = names::shown(&self.file);
        let signed = self.signed_subjects.as_deref().unwrap_or("a malformed line");
        match &self.true_subjects {
            None => format!(
                "{file}: a checkpoint of {origin} for {}; nothing was verified\n  subject map  {signed}",
                counts::entries(log_size)
            ),
            Some(root) => format!(
                "{file}: {origin} has signed a false subject map for {}\n  signed map  {signed}\n  \
                 true map    {root}\n  signed by\n    {}",
                counts::entries(log_size),
                self.signers.join("\n    ")
            ),
        }
    }
}

/// Computes the subject map in memory, from entries that are checked against the checkpoint.
fn subject_root(log: &OpenedLog, output: Output) -> Result<SubjectRoot, Failure> {
    let (mut map, mut rows) = (SubjectTrie::new(0), BTreeSet::new());
    let progress = output.progress(log.bundles(), "reading the log");
    for bundle in 0..log.bundles() {
        let indexes = (bundle * TILE_WIDTH as u64..).map_while(|index| LeafIndex::new(index).ok());
        let (mut subjects, mut keys) = (Vec::new(), Vec::new());
        for (index, entry) in indexes.zip(log.proven_bundle(bundle)?) {
            if let Some(redaction) = log.redaction(&entry) {
                keys.extend(redaction.tombstone.keys().iter().map(|key| (*key, index)));
            }
            subjects.extend(SearchTerm::of_entry(&entry).into_iter().filter_map(|term| match term {
                SearchTerm::Subject(subject) => Some((subject, index)),
                SearchTerm::Attestor(_) => None,
            }));
        }
        keys.extend(SubjectBatch::of_subjects(&subjects).keys());
        let batch = SubjectBatch::of_keys(keys);
        map.add(&rows, &batch).map_err(Failure::internal)?;
        rows.extend(batch.keys());
        progress.inc(1);
    }
    progress.finish_and_clear();
    Ok(map.root())
}
