//! The list of all that was meant to be signed in a name.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_log::{Attestation, Tombstone, WITHDRAWAL_TYPE, validate_attestation, withdrawal_subject};

use crate::{
    Failure,
    rules::statement::{SignedFile, StatementKind},
};

/// The name of a line for content that has none, as `sha256sum` prints it for standard input.
const NO_NAME: &str = "-";
/// With an index, the name of a line that accepts a withdrawn file's return. A repeated line would come about by accident.
const RETURN_PREFIX: &str = "entry ";

/// The lines of a list, and what a pass over the log has seen of them.
#[derive(Debug, Clone, Default)]
pub(super) struct Expected {
    files: BTreeMap<Digest, ExpectedFile>,
    /// The files' digests by their keys in the subject map, which is all that an erased entry shows.
    by_key: BTreeMap<Digest, Digest>,
}

#[derive(Debug, Clone, Default)]
struct ExpectedFile {
    names: Vec<PathBuf>,
    /// The indexes of the statements that were meant to follow a withdrawal.
    accepted: BTreeSet<u64>,
    /// True once a statement has bound one of the names. Until then, they may be mere labels.
    are_signed: bool,
    /// The first index and the kind of each statement about the file, by the subject of its withdrawals. Anyone can log a
    /// statement again.
    statements: BTreeMap<Digest, (u64, StatementKind)>,
    /// The indexes of the erased statements. Each may have been withdrawn.
    erased: Vec<u64>,
}

impl Expected {
    pub(super) fn new(lines: impl IntoIterator<Item = (PathBuf, Digest)>) -> Self {
        let mut expected = Self::default();
        for (name, digest) in lines {
            expected.by_key.insert(Tombstone::key_of(&digest), digest);
            let file = expected.files.entry(digest).or_default();
            match name.to_str().and_then(|name| name.strip_prefix(RETURN_PREFIX)?.parse().ok()) {
                Some(index) => _ = file.accepted.insert(index),
                None => file.names.push(name),
            }
        }
        expected
    }

    /// Reads the next statement, and returns true if the list accounts for it.
    pub(super) fn read(&mut self, index: u64, attestation: &Attestation) -> bool {
        let Ok(statement) = validate_attestation(attestation) else { return false };
        let kind = StatementKind::of(statement.predicate_type(), statement.predicate());
        // A withdrawal vouches for nothing. But a finding counts for readers, whatever its type.
        if statement.predicate_type() == WITHDRAWAL_TYPE && kind != StatementKind::Finding {
            return true;
        }

        let mut has_all = true;
        let subjects = SignedFile::all_in(attestation);
        let id = withdrawal_subject(attestation);
        for digest in statement.subjects().iter().map(jurat_log::Subject::sha256) {
            let listed = digest.and_then(|digest| Some((digest, self.files.get_mut(&digest)?)));
            has_all &= listed.is_some_and(|(digest, listed)| {
                listed.statements.entry(id).or_insert((index, kind));
                listed.read(&digest, &subjects)
            });
        }
        has_all
    }

    /// Reads the next erased entry.
    pub(super) fn read_erased(&mut self, index: u64, tombstone: &Tombstone) {
        for digest in tombstone.keys().iter().filter_map(|key| self.by_key.get(key)) {
            self.files.entry(*digest).or_default().erased.push(index);
        }
    }

    /// Returns the statements that follow a withdrawal or an erased entry about their file, unless the list names their
    /// index, or that of a plain statement in between. A thief could otherwise vouch for a yanked release.
    ///
    /// `withdrawn_at` gets a statement's index and the subject of its withdrawals.
    pub(super) fn revivals(
        &self,
        mut withdrawn_at: impl FnMut(u64, &Digest) -> Result<Option<u64>, Failure>,
    ) -> Result<BTreeSet<u64>, Failure> {
        let mut revivals = BTreeSet::new();
        for file in self.files.values() {
            let statements: BTreeMap<_, _> =
                file.statements.iter().map(|(id, (index, kind))| (*index, (id, kind))).collect();
            let after = |index: u64| statements.range(index + 1..).next().map(|(index, _)| *index);
            let mut returns: BTreeSet<_> = file.erased.iter().copied().filter_map(after).collect();
            let mut is_yanked = false;
            for (index, (id, kind)) in &statements {
                is_yanked |= returns.contains(index);
                if file.accepted.contains(index) {
                    // A warning about a yanked file doesn't bring it back.
                    is_yanked &= **kind != StatementKind::Plain;
                } else if is_yanked {
                    revivals.insert(*index);
                }
                if after(*index).is_some() {
                    returns.extend(withdrawn_at(*index, id)?.and_then(after));
                }
            }
        }
        Ok(revivals)
    }
}

impl ExpectedFile {
    /// Returns false if the file gets a further name. A thief could so pass off an old release as a new one.
    fn read(&mut self, digest: &Digest, subjects: &[SignedFile]) -> bool {
        let (listed, others): (Vec<_>, Vec<_>) = subjects
            .iter()
            .filter(|subject| subject.digest == Some(*digest))
            .partition(|subject| self.names.iter().any(|name| binds(subject, name, digest)));
        self.are_signed |= !listed.is_empty();
        others.is_empty() || !self.are_signed
    }
}

/// A line doesn't say whether it means a file or an image.
fn binds(subject: &SignedFile, name: &Path, digest: &Digest) -> bool {
    if subject.name.is_none() {
        return name == Path::new(NO_NAME);
    }
    subject.has_name_of(name) || subject.has_name_of(format!("{}@sha256:{digest}", name.display()).as_ref())
}
