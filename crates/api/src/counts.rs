//! Numbers with their nouns, for messages.

use std::fmt::Display;

/// Returns a number with the words that agree with it, such as `1 file proves` or `2 files prove`.
pub fn counted(count: impl Display, one: &str, many: &str) -> String {
    let count = count.to_string();
    format!("{count} {}", if count == "1" { one } else { many })
}

/// Returns a number of entries, such as a log's size.
pub fn entries(count: impl Display) -> String {
    counted(count, "entry", "entries")
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_one_is_singular() {
        assert_eq!([0, 1, 2, 11].map(super::entries), ["0 entries", "1 entry", "2 entries", "11 entries"]);
    }
}
