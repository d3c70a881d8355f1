//! Readers of the layouts that earlier releases wrote.

use redb::{
    Database, ReadTransaction, ReadableDatabase as _, ReadableTable as _, TableDefinition, TableHandle as _,
    WriteTransaction,
};

/// The search tables that older indexes contain. They are rebuilt as files from the entries, and never read.
const SEARCH_TABLES: [&str; 9] = [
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
pub(crate) fn has_search_tables(index: &Database) -> Result<bool, redb::Error> {
    Ok(index.begin_read()?.list_tables()?.any(|table| SEARCH_TABLES.contains(&table.name())))
}

/// Deletes the search tables of an older index.
pub(crate) fn delete_search_tables(transaction: &WriteTransaction) -> Result<(), redb::Error> {
    let older: Vec<_> =
        transaction.list_tables()?.filter(|table| SEARCH_TABLES.contains(&table.name())).collect();
    for table in older {
        transaction.delete_table(table)?;
    }
    Ok(())
}

/// Returns the number of changes to the mail. An older `bulletins.redb` lacks the table, and counts as unchanged.
pub(crate) fn mail_changes(
    transaction: &ReadTransaction,
    table: TableDefinition<'_, u64, u64>,
) -> Result<u64, redb::Error> {
    let Ok(table) = transaction.open_table(table) else { return Ok(0) };
    Ok(table.get(0)?.map_or(0, |count| count.value()))
}
