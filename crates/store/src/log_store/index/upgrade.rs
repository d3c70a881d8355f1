//! Upgrade of older indexes. The first layout lists all subjects and stores the nodes of every subject map. The
//! second has no backlog, and it and the third have a row for each prefix of a name.

use std::{path::Path, sync::Arc};

use jurat_crypto::Digest;
use jurat_log::{LeafIndex, PagedSubjects, SearchTerm, SubjectPages, SubjectRegion, TreeSize};
use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition, TableHandle as _};

use super::{
    SUBJECT_MAPS, SUBJECT_REGIONS, failed, make_tables, prefixes,
    terms::{self, ATTESTOR, SUBJECT},
    write,
};
use crate::log_store::{LogError, memory::Lists};

/// A search term (33 bytes) and the big-endian index of an entry that has it (8).
const TERMS: TableDefinition<'_, &[u8; 41], ()> = TableDefinition::new("terms");
/// Nodes of the subject map, by number.
const SUBJECT_PAGES: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("subject-pages");
/// Index of each prefix of a name, in the second layout and in the third.
const PREFIXES: [TableDefinition<'_, u64, u64>; 2] =
    [TableDefinition::new("leaf-prefixes"), TableDefinition::new("name-prefixes")];
/// Number of subjects or prefixes that are converted at once.
const AT_ONCE: usize = 100_000;

/// Converts an index to the current layout, atomically.
pub(super) fn upgrade(database: &mut Database, path: &Path) -> Result<(), LogError> {
    let upgraded = (|| {
        if has_table(database, TERMS.name())? {
            write(database, |transaction| {
                move_terms(transaction)?;
                transaction.delete_table(TERMS)?;
                transaction.delete_table(SUBJECT_PAGES)?;
                Ok(())
            })?;
            // Most of the file is now unused.
            database.compact()?;
        }
        for old in PREFIXES {
            if has_table(database, old.name())? {
                write(database, |transaction| move_prefixes(transaction, old))?;
            }
        }
        Ok::<_, redb::Error>(())
    })();
    upgraded.map_err(|error| failed(path, error))
}

/// Returns true if an index has one of the older layouts.
pub(in crate::log_store) fn is_older(database: &Database) -> Result<bool, redb::Error> {
    let old = [TERMS.name(), PREFIXES[0].name(), PREFIXES[1].name()];
    Ok(database.begin_read()?.list_tables()?.any(|table| old.contains(&table.name())))
}

fn move_prefixes(
    transaction: &redb::WriteTransaction,
    old: TableDefinition<'_, u64, u64>,
) -> Result<(), redb::Error> {
    make_tables(transaction)?;
    let (old, mut runs) = (transaction.open_table(old)?, transaction.open_table(prefixes::RUNS)?);
    let mut rows =
        old.iter()?.map(|row| row.map(|(prefix, index)| (prefix.value(), index.value()))).peekable();
    while rows.peek().is_some() {
        let some: Vec<_> = rows.by_ref().take(AT_ONCE).collect::<Result<_, _>>()?;
        prefixes::insert(&mut runs, &some)?;
    }
    drop(rows);
    transaction.delete_table(old)?;
    Ok(())
}

fn has_table(database: &Database, name: &str) -> Result<bool, redb::Error> {
    Ok(database.begin_read()?.list_tables()?.any(|table| table.name() == name))
}

fn move_terms(transaction: &redb::WriteTransaction) -> Result<(), redb::Error> {
    make_tables(transaction)?;
    let old = transaction.open_table(TERMS)?;
    let mut map = PagedSubjects::EMPTY;
    let (mut batch, mut attestors) = (Vec::new(), Vec::new());
    for row in old.iter()? {
        let row = row?.0;
        let Some((kind, digest, index)) = read_key(row.value()) else {
            return Err(redb::Error::Corrupted("a search term is not one".into()));
        };
        match kind {
            SUBJECT => batch.push((digest, index)),
            _ => attestors.push((digest, index)),
        }
        if batch.len() >= AT_ONCE {
            map = add_subjects(transaction, map, &std::mem::take(&mut batch))?;
        }
        if attestors.len() >= AT_ONCE {
            add_to_lists(transaction, SearchTerm::Attestor, std::mem::take(&mut attestors))?;
        }
    }
    map = add_subjects(transaction, map, &batch)?;
    add_to_lists(transaction, SearchTerm::Attestor, attestors)?;
    // The root does not depend on the storage format, and must be the one to which the log commits.
    let mut maps = transaction.open_table(SUBJECT_MAPS)?;
    let last = maps.last()?.map(|(size, row)| (size.value(), *row.value().0));
    match last {
        Some((size, root)) if root == *map.root().digest().as_bytes() => {
            maps.insert(size, (&root, map.check()))?;
            Ok(())
        }
        None if map == PagedSubjects::EMPTY => Ok(()),
        _ => Err(redb::Error::Corrupted("the subjects don't make the map that the log commits to".into())),
    }
}

fn add_subjects(
    transaction: &redb::WriteTransaction,
    map: PagedSubjects,
    batch: &[(Digest, LeafIndex)],
) -> Result<PagedSubjects, redb::Error> {
    let changes = map.extend(&mut Moved(transaction), batch)?;
    let mut table = transaction.open_table(SUBJECT_REGIONS)?;
    for (region, page) in &changes.pages {
        table.insert(&*region.to_bytes(), &**page)?;
    }
    add_to_lists(transaction, SearchTerm::Subject, changes.repeats)?;
    Ok(changes.map)
}

fn add_to_lists(
    transaction: &redb::WriteTransaction,
    kind: fn(Digest) -> SearchTerm,
    entries: Vec<(Digest, LeafIndex)>,
) -> Result<(), redb::Error> {
    let mut lists = Lists::new();
    for (digest, index) in entries {
        lists.entry(kind(digest)).or_default().push(index);
    }
    terms::insert(transaction, &lists)
}

fn read_key(key: &[u8; 41]) -> Option<(u8, Digest, LeafIndex)> {
    let (kind, rest) = key.split_first()?;
    let (digest, index) = rest.split_first_chunk()?;
    let index = LeafIndex::new(u64::from_be_bytes(*index.first_chunk()?)).ok()?;
    [SUBJECT, ATTESTOR].contains(kind).then_some((*kind, Digest::from_bytes(*digest), index))
}

/// The pages written so far.
struct Moved<'a>(&'a redb::WriteTransaction);

impl SubjectPages for Moved<'_> {
    type Error = redb::Error;

    fn page(&mut self, region: SubjectRegion) -> Result<Option<Arc<[u8]>>, redb::Error> {
        let table = self.0.open_table(SUBJECT_REGIONS)?;
        let page = table.get(&*region.to_bytes())?;
        Ok(page.map(|page| Arc::from(page.value())))
    }

    fn repeats(&mut self, _: &Digest, _: TreeSize) -> Result<Vec<LeafIndex>, redb::Error> {
        // Only proofs need the repeated entries.
        Ok(Vec::new())
    }

    fn damaged(&self) -> redb::Error {
        redb::Error::Corrupted("a page of the subject map is not the one that was written".into())
    }
}
