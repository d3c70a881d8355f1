//! The findings in a pack that were not withdrawn, whoever has signed them. A summary trusts no signer, so its verdicts
//! follow no link to another size of a photo.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;

use super::{Pack, linked::sizes_in, recording::Recording};
use crate::{
    Statement,
    rules::{answers::Answers, statement::StatementKind, withdrawal::WithdrawalStatus},
};

/// A finding, with the first packed file that it is about.
pub(super) struct Dispute<'a> {
    pub(super) file: &'a str,
    pub(super) finding: Statement,
    /// The entry that calls the finding's subject another size of the file.
    pub(super) link: Option<u64>,
}

pub(super) struct Disputes<'a> {
    /// By the content of the packed files.
    by_content: BTreeMap<Digest, Vec<Dispute<'a>>>,
    /// The disputed files, and the folders that hold them.
    paths: BTreeSet<PathBuf>,
}

impl<'a> Disputes<'a> {
    pub(super) fn of(pack: &'a Pack) -> Self {
        let mut by_content = BTreeMap::new();
        let mut paths = BTreeSet::new();
        for (name, digest) in &pack.contents.files {
            let disputes = by_content.entry(*digest).or_insert_with(|| about(&pack.recording, name, digest));
            if !disputes.is_empty() {
                paths.extend(pack.root.join(name).ancestors().map(PathBuf::from));
            }
        }
        Self { by_content, paths }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Dispute<'a>> {
        self.by_content.values().flatten()
    }

    /// Returns true if a file is disputed, or a folder has such a file.
    pub(super) fn concern(&self, path: &Path) -> bool {
        self.paths.contains(path)
    }
}

fn about<'a>(recording: &Recording, file: &'a str, digest: &Digest) -> Vec<Dispute<'a>> {
    let mut sizes = BTreeMap::from([(*digest, None)]);
    // The second pass finds the sizes that share only the original with the file.
    for _ in 0..2 {
        let known: Vec<_> = sizes.keys().copied().collect();
        for (index, attestation) in known.iter().flat_map(|size| recording.about(size)) {
            for size in sizes_in([attestation]) {
                sizes.entry(size).or_insert(Some(index));
            }
        }
    }

    let answers: &dyn Answers = recording;
    let mut disputes = BTreeMap::new();
    for (size, link) in sizes {
        for (index, attestation) in recording.about(&size) {
            let mut finding = Statement::of_entry(index, attestation.clone());
            if finding.nature == StatementKind::Finding
                && answers.withdrawal(attestation).status != WithdrawalStatus::Withdrawn
            {
                finding.date(recording.entries.get(&index).and_then(|entry| entry.logged_by.clone()));
                let dispute = disputes.entry(index).or_insert(Dispute { file, finding, link });
                dispute.link = dispute.link.min(link);
            }
        }
    }
    disputes.into_values().collect()
}
