//! The caller's snapshot in the index: whole, or in numbered parts of which a flush writes only the changed ones.

use std::sync::Arc;

use redb::{ReadTransaction, ReadableTable as _, TableDefinition, TableError, WriteTransaction};

/// A single row with the whole snapshot. It has its own table because it may be large.
pub(super) const WHOLE: TableDefinition<'_, (), &[u8]> = TableDefinition::new("snapshot");
/// The parts by their numbers. The table exists only while the snapshot is stored in parts.
const PARTS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("snapshot-parts");

/// A change of the snapshot.
pub(super) enum SnapshotChange {
    Whole(Arc<[u8]>),
    Parts(Vec<(u64, Vec<u8>)>),
}

impl SnapshotChange {
    pub(super) fn write(&self, transaction: &WriteTransaction) -> Result<(), redb::Error> {
        match self {
            Self::Whole(snapshot) => {
                transaction.delete_table(PARTS)?;
                transaction.open_table(WHOLE)?.insert((), &**snapshot)?;
            }
            Self::Parts(parts) => {
                transaction.open_table(WHOLE)?.remove(())?;
                let mut table = transaction.open_table(PARTS)?;
                for (number, part) in parts {
                    table.insert(number, part.as_slice())?;
                }
            }
        }
        Ok(())
    }
}

pub(super) fn read(transaction: &ReadTransaction) -> Result<Option<Arc<[u8]>>, redb::Error> {
    if let Some(whole) = transaction.open_table(WHOLE)?.get(())? {
        return Ok(Some(whole.value().into()));
    }
    let parts = match transaction.open_table(PARTS) {
        Err(TableError::TableDoesNotExist(_)) => return Ok(None),
        parts => parts?,
    };

    let mut snapshot = Vec::new();
    for row in parts.iter()? {
        snapshot.extend_from_slice(row?.1.value());
    }
    Ok(Some(snapshot.into()))
}
