//! The rule that published figures are those of the records.

use super::{Finding, Repository};
use crate::figures::{PAGES, TEMPLATES, Tables};

/// Each table of figures is as `cargo xtask figures` would write it.
pub(super) fn tables_match_the_records(repository: &Repository) -> Vec<Finding> {
    let read =
        |path: &str| repository.text(path).map(String::from).ok_or_else(|| format!("{path} is missing"));
    let tables = match Tables::read(read) {
        Ok(tables) => tables,
        Err(error) => return vec![Finding::new(TEMPLATES, 0, error)],
    };
    let check = |path: &str| {
        let page = repository.text(path).unwrap_or_default();
        match tables.put_into(page) {
            Ok(written) if written == page => None,
            Ok(written) => {
                let equal = page.lines().zip(written.lines()).take_while(|(is, due)| is == due).count();
                let advice = format!(
                    "the table differs from its record; edit {TEMPLATES}, and run `cargo xtask figures`"
                );
                Some(Finding::new(path, equal + 1, advice))
            }
            Err(error) => Some(Finding::new(path, 0, error)),
        }
    };
    PAGES.into_iter().filter_map(check).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_that_was_edited_by_hand_is_found() {
        let lines = |figure: &str| {
            let repository = Repository::of([
                ("tests/bench/records/speed.tsv", "attest\trate\t13389\t/s\t\t\n"),
                ("tests/bench/records/long-log.tsv", ""),
                ("tests/bench/records/interfaces.tsv", ""),
                (TEMPLATES, "\n## rate\n{attest: rate}/s\n"),
                ("README.md", &format!("<!-- figures: rate -->\n{figure}\n")),
            ]);
            tables_match_the_records(&repository).iter().map(|finding| finding.line).collect::<Vec<_>>()
        };
        assert_eq!(lines("13 400/s"), [0; 0]);
        assert_eq!(lines("7 450/s"), [2]);
    }
}
