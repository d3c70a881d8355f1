//! Older indexes, which contain their search tables. Those are [rebuilt](crate::log_store::rebuild), and never read.

use redb::{Database, ReadableDatabase as _, TableHandle as _};

use super::{Index, make_tables};
use crate::log_store::LogError;

/// The search tables of all older layouts.
const OLDER: [&str; 9] = [
    "backlog",
    "leaf-prefixes",
    "leaves",
    "name-prefixes",
    "name-runs",
    "subject-pages",
    "subject-regions",
    "term-lists",
    "terms",
];

/// Returns true if an index has one of the older layouts.
pub(in crate::log_store) fn is_older(database: &Database) -> Result<bool, redb::Error> {
    Ok(database.begin_read()?.list_tables()?.any(|table| OLDER.contains(&table.name())))
}

impl Index {
    /// Ends a conversion, once the new tables are verified. Until then, the older program can still use the index.
    pub(in crate::log_store) fn remove_older_tables(&mut self) -> Result<(), LogError> {
        if !self.done(is_older(&self.database))? {
            return Ok(());
        }
        self.write(|transaction| {
            let older: Vec<_> =
                transaction.list_tables()?.filter(|table| OLDER.contains(&table.name())).collect();
            for table in older {
                transaction.delete_table(table)?;
            }
            make_tables(transaction)
        })?;

        // Most of the file is unused at this point.
        let compacted = self.database.compact(redb::CompactionMode::Balanced);
        self.done(compacted.map(drop).map_err(redb::Error::from))
    }
}
