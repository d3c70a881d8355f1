//! The table that finds an entry by the first 8 bytes of its leaf hash.
//!
//! The database takes as long to insert one small row as a large one, so neighbouring prefixes share a row, their *run*.
//!
//! ```text
//! key   = highest prefix that the run may have[8]
//! value = ( prefix[8] || index[8] )...      ascending, and above the key of the previous run
//! ```

use std::ops::RangeInclusive;

use redb::{ReadableTable, StorageError, Table, TableDefinition};

pub(super) const RUNS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("name-runs");
/// Maximum number of prefixes in a run, so that four runs fill a page.
const RUN: usize = 62;

/// A prefix and the index of its entry.
pub(super) type Prefixed = (u64, u64);

fn decode(run: &[u8]) -> impl Iterator<Item = Prefixed> {
    let (pairs, _) = run.as_chunks().0.as_chunks();
    pairs.iter().map(|[prefix, index]| (u64::from_be_bytes(*prefix), u64::from_be_bytes(*index)))
}

/// Returns the index under a prefix.
pub(super) fn get(
    table: &impl ReadableTable<u64, &'static [u8]>,
    prefix: u64,
) -> Result<Option<u64>, StorageError> {
    let run = table.range(prefix..)?.next().transpose()?;
    Ok(run.and_then(|(_, run)| Some(decode(run.value()).find(|row| row.0 == prefix)?.1)))
}

/// Passes the prefixes in a range to `show`.
pub(super) fn visit(
    table: &impl ReadableTable<u64, &'static [u8]>,
    range: &RangeInclusive<u64>,
    mut show: impl FnMut(u64),
) -> Result<(), StorageError> {
    for run in table.range(*range.start()..)? {
        let (highest, run) = run?;
        decode(run.value()).map(|row| row.0).filter(|prefix| range.contains(prefix)).for_each(&mut show);
        if highest.value() >= *range.end() {
            break;
        }
    }
    Ok(())
}

/// Inserts sorted rows. Returns the positions of those that were left out because their prefix was taken.
pub(super) fn insert(
    table: &mut Table<'_, u64, &[u8]>,
    rows: &[Prefixed],
) -> Result<Vec<usize>, StorageError> {
    let (mut rows, mut taken) = (rows.iter().copied().enumerate().peekable(), Vec::new());
    let (mut merged, mut value) = (Vec::<Prefixed>::new(), Vec::new());
    while let Some(&(_, (first, _))) = rows.peek() {
        let run = table.range(first..)?.next().transpose()?;
        let (highest, old) =
            run.as_ref().map_or((u64::MAX, &[][..]), |(key, run)| (key.value(), run.value()));
        let mut old = decode(old).peekable();
        // The first row is taken in any case, so that a damaged table can't make this loop endless.
        while let Some((position, row)) = rows.next_if(|(_, row)| row.0 <= highest.max(first)) {
            merged.extend(std::iter::from_fn(|| old.next_if(|known| known.0 <= row.0)));
            if merged.last().is_some_and(|last| last.0 == row.0) {
                taken.push(position);
            } else {
                merged.push(row);
            }
        }
        merged.extend(old);
        drop(run);

        let mut parts = merged.chunks(merged.len().div_ceil(merged.len().div_ceil(RUN))).peekable();
        while let Some(part @ [.., (last, _)]) = parts.next() {
            value.clear();
            value.extend(part.iter().map(|(prefix, index)| [prefix.to_be_bytes(), index.to_be_bytes()]));
            let key = if parts.peek().is_some() { *last } else { highest };
            table.insert(key, value.as_flattened().as_flattened())?;
        }
        merged.clear();
    }
    Ok(taken)
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, btree_map::Entry};

    use proptest::{collection::vec, prelude::*};
    use redb::{Database, backends::InMemoryBackend};

    use super::*;

    /// Prefixes at both ends of their range, where many coincide, and anywhere between.
    fn prefix() -> impl Strategy<Value = u64> {
        prop_oneof![0..200_u64, u64::MAX - 200..=u64::MAX, any::<u64>()]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn runs_behave_like_a_map_in_which_the_first_row_wins(
            flushes in vec(vec(prefix(), 0..300), 1..6),
            ends in (prefix(), prefix()),
        ) {
            let database = Database::builder().create_with_backend(InMemoryBackend::new()).unwrap();
            let transaction = database.begin_write().unwrap();
            let mut table = transaction.open_table(RUNS).unwrap();
            let (mut model, mut indices) = (BTreeMap::new(), 0..);
            for flush in flushes {
                let mut rows: Vec<Prefixed> = flush.into_iter().zip(&mut indices).collect();
                rows.sort_unstable();
                let mut taken = Vec::new();
                for (position, (prefix, index)) in rows.iter().enumerate() {
                    match model.entry(*prefix) {
                        Entry::Vacant(vacant) => drop(vacant.insert(*index)),
                        Entry::Occupied(_) => taken.push(position),
                    }
                }
                prop_assert_eq!(insert(&mut table, &rows).unwrap(), taken);
            }
            for prefix in model.keys().flat_map(|prefix| [*prefix, prefix ^ 1]) {
                prop_assert_eq!(get(&table, prefix).unwrap(), model.get(&prefix).copied());
            }
            for range in [0..=u64::MAX, ends.0.min(ends.1)..=ends.0.max(ends.1)] {
                let mut seen = Vec::new();
                visit(&table, &range, |prefix| seen.push(prefix)).unwrap();
                prop_assert!(seen.iter().eq(model.range(range).map(|(prefix, _)| prefix)));
            }
            prop_assert!(table.iter().unwrap().all(|run| run.unwrap().1.value().len() <= 16 * RUN));
        }
    }
}
