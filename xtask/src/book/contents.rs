//! The book's table of contents, which follows from the manual's index page.
//!
//! Each `##` heading there begins a part, and each `###` heading a group of chapters. The chapters are the pages that
//! the tables link to, under their own titles.

use std::collections::BTreeSet;

use super::{Files, INDEX, is_page, links, place_of};

/// Returns mdBook's `SUMMARY.md`. Fails if the index leaves out a page, since mdBook would silently drop it.
pub(super) fn summary(manual: &Files) -> Result<String, String> {
    let text = |path: &str| manual.get(path).map(|content| String::from_utf8_lossy(content));
    let chapter = |path: &str| {
        let page = text(path)?;
        Some(format!("[{}]({})\n", page.lines().next()?.strip_prefix("# ")?, place_of(path)?))
    };

    let mut summary = String::from("# Summary\n\n");
    summary += &chapter(INDEX).ok_or(format!("{INDEX} has no title"))?;
    let mut unlisted: BTreeSet<&str> =
        manual.keys().map(String::as_str).filter(|path| is_page(path)).collect();
    unlisted.remove(INDEX);

    let mut indent = "";
    for line in text(INDEX).unwrap_or_default().lines() {
        if let Some(part) = line.strip_prefix("## ") {
            summary += &format!("\n# {part}\n\n");
            indent = "";
        } else if let Some(group) = line.strip_prefix("### ") {
            summary += &format!("- [{group}]()\n");
            indent = "  ";
        } else if line.starts_with('|') {
            for path in links::targets(line).map(|target| links::resolve(INDEX, target)) {
                if unlisted.remove(path.as_str()) {
                    summary +=
                        &format!("{indent}- {}", chapter(&path).ok_or(format!("{path} has no title"))?);
                }
            }
        }
    }
    match unlisted.first() {
        Some(page) => Err(format!("{page} would be missing from the book: add it to a table in {INDEX}")),
        None => Ok(summary),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::book::tests::files;

    const LIST: &str = "# Manual\nSee [b](b.md).\n## One\n### Group\n| [x](a.md), [code](../crates) |\n\
                        ## Two\n| [y](../README.md) | [again](a.md) | [z](b.md) |\n";

    #[test]
    fn parts_groups_and_chapters_follow_the_index() {
        let manual =
            files([(INDEX, LIST), ("README.md", "# Top\n"), ("docs/a.md", "# A\n"), ("docs/b.md", "# B\n")]);
        assert_eq!(
            summary(&manual).unwrap(),
            "# Summary\n\n[Manual](index.md)\n\n# One\n\n- [Group]()\n  - [A](a.md)\n\
             \n# Two\n\n- [Top](overview.md)\n- [B](b.md)\n"
        );
    }

    #[test]
    fn a_page_that_the_index_leaves_out_is_refused() {
        let manual = files([(INDEX, LIST), ("docs/inner/new.md", "# New\n"), ("docs/picture.png", "")]);
        assert!(summary(&manual).unwrap_err().starts_with("docs/inner/new.md would be missing"));
    }
}
