//! The file in which a published copy lists its withheld and erased entries.
//!
//! Nodes obey it, and a flipped bit in an index would make them withhold another entry. So it has a checksum.

use std::collections::BTreeMap;

use jurat_api::{RedactedEntry, RedactionList};
use jurat_crypto::Digest;
use jurat_log::redaction::is_reason;
use serde::{Deserialize, de::Error as _};
use serde_json::{Error, json, value::RawValue};

/// The file's path.
pub(crate) const LIST: &str = "api/v1/redactions";

pub(super) type Rows = BTreeMap<u64, RedactedEntry>;

#[derive(Deserialize)]
struct List<'a> {
    #[serde(borrow)]
    redacted: &'a RawValue,
    /// The checksum of the rows' text. A node's own route has none, nor has the copy of a release up to 9474618.
    sha256: Option<String>,
}

/// Parses a list of redactions. Fails if it is damaged.
pub(crate) fn read_redactions(json: &[u8]) -> Result<Vec<RedactedEntry>, Error> {
    let List { redacted, sha256 } = serde_json::from_slice(json)?;
    if sha256.is_some_and(|sha256| sha256 != checksum_of(redacted.get())) {
        return Err(Error::custom("its checksum is wrong"));
    }
    serde_json::from_str(redacted.get())
}

fn checksum_of(rows: &str) -> String {
    Digest::of(rows.as_bytes()).to_string()
}

/// Returns true if a file is an undamaged list.
pub(super) fn is_list(json: &[u8]) -> bool {
    read_redactions(json).is_ok()
}

/// Parses the list at a place. A damaged one counts as empty.
pub(super) fn rows_in(json: &[u8]) -> Rows {
    by_index(read_redactions(json).unwrap_or_default())
}

/// Like [`rows_in`], but ignores the checksum, so any row may be wrong.
pub(super) fn legible_rows_in(json: &[u8]) -> Rows {
    by_index(serde_json::from_slice::<RedactionList>(json).unwrap_or_default().redacted)
}

fn by_index(rows: Vec<RedactedEntry>) -> Rows {
    rows.into_iter().filter(|row| is_reason(&row.reason)).map(|row| (row.index, row)).collect()
}

/// Returns true if a file has these rows. A copy needs no list until it has some.
pub(super) fn has_rows(json: &[u8], rows: &Rows) -> bool {
    (json.is_empty() || is_list(json)) && rows_in(json) == *rows
}

/// Like [`has_rows`], but also false for a list that must be written again to get a checksum.
pub(super) fn is_current(json: &[u8], rows: &Rows) -> bool {
    let lacks_checksum = serde_json::from_slice(json).is_ok_and(|list: List<'_>| list.sha256.is_none());
    has_rows(json, rows) && !lacks_checksum
}

/// Returns the content of a list.
pub(super) fn list_of(rows: &Rows) -> Vec<u8> {
    let rows = json!(rows.values().collect::<Vec<_>>()).to_string();
    format!(r#"{{"redacted":{rows},"sha256":"{}"}}"#, checksum_of(&rows)).into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNCHECKED: &[u8] = br#"{"redacted":[{"index":269,"decision":null,"reason":"order","by":"solo"}]}"#;

    #[test]
    fn no_flipped_bit_changes_a_row() {
        let rows = rows_in(UNCHECKED);
        let list = list_of(&rows);
        assert!(is_current(&list, &rows));
        for bit in 0..list.len() * 8 {
            let mut damaged = list.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(!is_list(&damaged) || rows_in(&damaged) == rows, "bit {bit}");
            assert!(!is_current(&damaged, &rows) && !is_current(&damaged, &Rows::new()), "bit {bit}");
        }
    }

    #[test]
    fn releases_and_this_version_read_each_others_lists() {
        let rows = rows_in(UNCHECKED);
        assert_eq!(rows[&269].reason, "order");
        assert!(has_rows(UNCHECKED, &rows) && !is_current(UNCHECKED, &rows));

        let list: RedactionList = serde_json::from_slice(&list_of(&rows)).unwrap();
        assert_eq!(list.redacted, [rows[&269].clone()]);
    }
}
