//! The statements about a content that many files share, such as a placeholder.
//!
//! Each copy has a statement of its own, so reading all of them for each file would take quadratic time. Among standing
//! statements that differ only in name, index and date, a verdict depends on four kinds: the first, the last, the earliest
//! dated, and those with the file's name. The others are only counted. Anything unusual is read for every file.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    path::Path,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
};

use jurat_api::PhotoStatement;
use jurat_crypto::Digest;
use jurat_log::{Entry, withdrawal_subject};
use jurat_os::files::reference;
use jurat_trust::KeyBytes;

use crate::rules::{
    anchor::Anchor,
    answers::{Answers, Need},
    statement::{SignedFile, SignedName, Statement, StatementKind},
};

/// Number of entries about a content from which grouping them pays.
const MIN_ENTRIES: usize = 4;
/// Size at which the cache is emptied, in bytes. Each list is charged for the most that it can take.
const MAX_BYTES: usize = 64 << 20;
/// Maximum size of a grouped name, in bytes. No common file system allows more.
const MAX_NAME_BYTES: usize = 255;
/// Maximum number of groups for one content. Each keeps a statement, and strangers can bring any number.
const MAX_GROUPS: usize = 64;
/// Maximum size of a grouped statement, in bytes.
const MAX_STATEMENT_BYTES: usize = 8192;

/// The long lists of one log at one checkpoint, which all threads share.
#[derive(Default)]
pub(crate) struct CopyCache(Mutex<Lists>);

#[derive(Default)]
struct Lists {
    by_content: HashMap<Digest, Arc<List>>,
    bytes: usize,
}

/// The complete list of the entries about one content.
struct List {
    indexes: Vec<u64>,
    copies: OnceLock<Arc<Copies>>,
}

/// The entries about one content, sorted into groups.
#[derive(Default)]
pub(super) struct Copies {
    pub(super) groups: Vec<Group>,
    /// The entries that are in no group.
    pub(super) others: Vec<u64>,
    /// True if the statements have several captions, so that an account lists the replaced ones.
    pub(super) has_corrections: bool,
}

/// The statements of one key that say the same under different names.
pub(super) struct Group {
    pub(super) first: Statement,
    /// The photo's original, if these are photo statements. All of them then name the same sizes.
    pub(super) original: Option<Digest>,
    /// The indexes, in ascending order.
    pub(super) indexes: Vec<u64>,
    content: Digest,
    /// The indexes by the hash of their name.
    by_name: HashMap<SignedName, Vec<u64>>,
    fates: OnceLock<GroupStatus>,
}

/// The log's answers about the statements of a group.
struct GroupStatus {
    /// The statements that are proven to stand, the earliest dated first.
    by_date: Vec<u64>,
    /// The first and the last of those, and all that may not stand.
    always_read: Vec<u64>,
}

impl CopyCache {
    fn lists(&self) -> MutexGuard<'_, Lists> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Remembers a complete list in ascending order. Returns true if another file has done so already.
    pub(super) fn insert(&self, content: &Digest, indexes: &[u64]) -> bool {
        let mut lists = self.lists();
        let is_known = lists.by_content.contains_key(content);
        if !is_known && indexes.len() >= MIN_ENTRIES {
            if lists.bytes > MAX_BYTES {
                *lists = Lists::default();
            }
            // The factor covers the parsed parts of a statement, and the indexes beside a name.
            lists.bytes +=
                2 * (indexes.len() * MAX_NAME_BYTES + indexes.len().min(MAX_GROUPS) * MAX_STATEMENT_BYTES);
            lists
                .by_content
                .insert(*content, Arc::new(List { indexes: indexes.into(), copies: OnceLock::new() }));
        }
        is_known
    }

    /// Returns the groups of a content that an earlier file had too.
    pub(super) fn get(&self, content: &Digest, answers: &dyn Answers) -> Option<Arc<Copies>> {
        let list = self.lists().by_content.get(content)?.clone();
        Some(list.copies.get_or_init(|| Arc::new(Copies::of(content, &list.indexes, answers))).clone())
    }
}

impl Copies {
    fn of(content: &Digest, indexes: &[u64], answers: &dyn Answers) -> Self {
        let mut copies = Self::default();
        let mut groups = BTreeMap::new();
        let mut captions = BTreeSet::new();
        let mut first_indexes = HashMap::new();
        let mut repeated = BTreeSet::new();
        for index in answers.reading(indexes) {
            let Ok(attestation) = answers.attestation(index) else {
                // An entry that a later attempt can read may have any caption.
                copies.has_corrections = true;
                copies.others.push(index);
                continue;
            };
            let first = *first_indexes.entry(withdrawal_subject(&attestation)).or_insert(index);
            if first != index {
                repeated.extend([first, index]);
            }

            let statement = Statement::of_entry(index, attestation);
            captions.extend(statement.caption().map(|caption| Digest::of(caption.as_bytes())));
            let sizes = PhotoStatement::parse(statement.attestation.payload()).map(|photo| photo.digests());
            let original = sizes.iter().flatten().next().copied();
            let claim = (
                KeyBytes::from(statement.attestor().key()),
                statement.predicate_type().to_owned(),
                statement.predicate().map(String::from),
                sizes,
            );
            let has_room = groups.len() < MAX_GROUPS || groups.contains_key(&claim);
            match ordinary_name(&statement, content, original.is_some()) {
                Some(name) if has_room => {
                    let group =
                        groups.entry(claim).or_insert_with(|| Group::new(statement, *content, original));
                    group.indexes.push(index);
                    group.by_name.entry(name).or_default().push(index);
                }
                _ => copies.others.push(index),
            }
        }

        // A statement that was logged twice counts once, so it can't be counted by its entries.
        for mut group in groups.into_values() {
            copies.others.extend(group.indexes.extract_if(.., |index| repeated.contains(index)));
            copies.groups.push(group);
        }
        copies.has_corrections |= captions.len() > 1;
        copies
    }
}

/// Returns the hash of the one name that a statement gives a content, unless it is a finding, or concerns more than one file or photo.
fn ordinary_name(statement: &Statement, content: &Digest, is_photo: bool) -> Option<SignedName> {
    if statement.nature == StatementKind::Finding
        || statement.attestation.payload().len() > MAX_STATEMENT_BYTES
    {
        return None;
    }
    let all = SignedFile::all_in(&statement.attestation);
    let own: Vec<_> = all.iter().filter(|subject| subject.digest == Some(*content)).collect();
    match own[..] {
        [SignedFile { name: Some(name @ (SignedName::Plain(text) | SignedName::Hashed(text))), .. }]
            if (is_photo || all.len() == 1) && text.len() <= MAX_NAME_BYTES =>
        {
            Some(name.hashed(content))
        }
        _ => None,
    }
}

impl Group {
    fn new(first: Statement, content: Digest, original: Option<Digest>) -> Self {
        Self {
            first,
            original,
            indexes: Vec::new(),
            content,
            by_name: HashMap::new(),
            fates: OnceLock::new(),
        }
    }

    /// Returns the number of statements that are not among some entries.
    pub(super) fn count_without(&self, entries: &BTreeSet<u64>) -> usize {
        self.indexes.len() - entries.iter().filter(|index| self.indexes.binary_search(index).is_ok()).count()
    }

    /// Returns the entries on which the verdict on a file depends, if its reader treats the whole group alike.
    pub(super) fn decisive(
        &self,
        file: &Path,
        at_hand: &BTreeSet<u64>,
        answers: &dyn Answers,
        anchor: &Anchor,
    ) -> Vec<u64> {
        let fates = self.fates.get_or_init(|| self.look_up(answers, anchor));
        // A receipt at hand has its own date, which may be later than the node's.
        let earliest = fates.by_date.iter().find(|index| !at_hand.contains(index));
        // A public name is filed under its last part, even if it counts whole.
        let public = reference(file).map(|(name, _)| SignedName::hash(name, &self.content));
        let names = public.into_iter().chain([SignedName::hash_of(file, &self.content)]);
        let named = names.filter_map(|name| self.by_name.get(&name)).flatten();
        fates.always_read.iter().chain(earliest).chain(named).copied().collect()
    }

    fn look_up(&self, answers: &dyn Answers, anchor: &Anchor) -> GroupStatus {
        let mut standing = BTreeMap::new();
        for some in self.indexes.chunks(Need::ENTRIES_AT_ONCE) {
            let read = |index| Some(Statement::of_entry(index, answers.attestation(index).ok()?));
            let statements: Vec<_> = answers.reading(some).filter_map(read).collect();
            answers.prefetch(statements.iter().flat_map(needs_of_fate).collect());
            for statement in statements {
                let withdrawals = answers.entries_about(&withdrawal_subject(&statement.attestation), None);
                if withdrawals.whole().is_ok_and(|all| all.is_empty())
                    && statement.attestation.verify_signature().is_ok()
                {
                    standing
                        .insert(statement.index, answers.logged_by(&statement, anchor).map(|date| date.time));
                }
            }
        }

        let mut by_date: Vec<_> = standing.keys().copied().collect();
        let doubtful = self.indexes.iter().filter(|index| !standing.contains_key(index));
        let always_read = doubtful.chain(by_date.first()).chain(by_date.last()).copied().collect();
        by_date.sort_by_key(|index| (standing[index].is_none(), standing[index]));
        GroupStatus { by_date, always_read }
    }
}

/// Returns the requests that decide whether a statement without a receipt at hand stands, and since when.
pub(super) fn needs_of_fate(statement: &Statement) -> [Need; 3] {
    [
        Need::Key(statement.attestor().key().into()),
        Need::List(withdrawal_subject(&statement.attestation)),
        Need::Receipt(Entry::Attestation(statement.attestation.clone()).leaf_hash()),
    ]
}
