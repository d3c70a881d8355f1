//! Rules about the text of files.

use std::collections::BTreeSet;

use super::{Finding, Repository};

/// Files copied from elsewhere, which are never edited.
const FOREIGN: &[&str] = &["tests/vectors/", "LICENSE-"];

/// The only file that may contain the unwanted words.
const THIS_FILE: &str = "xtask/src/tidy/text.rs";

/// Unwanted words in lower case, with the reasons.
const UNWANTED: &[(&str, &str)] = &[
    ("/work/", MACHINE_PATH),
    ("/home/", MACHINE_PATH),
    ("/root/", MACHINE_PATH),
    ("/users/", MACHINE_PATH),
    ("/tmp/", MACHINE_PATH),
    ("jurat-network", "the project has no public address, and anybody could register this one; use a path"),
    ("todo!", UNFINISHED),
    ("unimplemented!", UNFINISHED),
    ("fixme", UNFINISHED),
    ("#[ignore", "a test that does not run proves nothing; make it quick or take it out"),
];

const MACHINE_PATH: &str = "a path of one machine; use a relative one or a temporary directory";
const UNFINISHED: &str = "finish it or take it out";

/// The first line of every module describes its purpose.
pub(super) fn modules_say_what_they_are_for(repository: &Repository) -> Vec<Finding> {
    let modules = repository.files().filter(|(path, _)| has_extension(path, "rs"));
    modules
        .filter(|(_, text)| !text.starts_with("//! ") && !text.starts_with("#![doc = "))
        .map(|(path, _)| Finding::new(path, 1, "the first line says what the module is for: `//! ...`"))
        .collect()
}

/// No file contains paths of a machine, unfinished parts, ignored tests or issue numbers.
pub(super) fn nothing_that_does_not_belong(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    let own = repository.files().filter(|(path, _)| *path != THIS_FILE && !is_foreign(path));
    for (path, text) in own {
        for (line, number) in text.lines().zip(1..) {
            let lower = line.to_lowercase();
            for (unwanted, why) in UNWANTED {
                if has_word(&lower, unwanted) {
                    findings.push(Finding::new(path, number, format!("{unwanted}: {why}")));
                }
            }
            if has_issue_number(line) {
                findings.push(Finding::new(path, number, "an issue number; say what it is about"));
            }
        }
    }
    findings
}

/// Every relative link in a Markdown file leads to a file of the repository, and its anchor to a heading there.
pub(super) fn links_lead_somewhere(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (path, text) in repository.files().filter(|(path, _)| has_extension(path, "md")) {
        for (line, number) in text.lines().zip(1..) {
            for target in line.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
                if !leads_somewhere(repository, path, target) {
                    findings.push(Finding::new(path, number, format!("the link {target} leads nowhere")));
                }
            }
        }
    }
    findings
}

fn leads_somewhere(repository: &Repository, from: &str, target: &str) -> bool {
    if target.contains("://") || target.starts_with("mailto:") {
        return true;
    }

    let target = target.split(' ').next().unwrap_or_default();
    let Some((file, anchor)) = target.split_once('#') else { return repository.has(from, target) };
    repository.page(from, file).is_some_and(|page| anchors(page).contains(anchor))
}

/// Returns the anchors of a page: those of its headings, as GitHub spells them, and those that it sets with `<a id>`.
fn anchors(page: &str) -> BTreeSet<String> {
    let prose = page.split("\n```").step_by(2).flat_map(str::lines);
    let headings = prose.filter_map(|line| line.strip_prefix('#')?.trim_start_matches('#').strip_prefix(' '));

    let mut anchors = BTreeSet::new();
    for heading in headings {
        let mut anchor = heading.trim().to_lowercase().replace(' ', "-");
        anchor.retain(|c| c.is_alphanumeric() || "-_".contains(c));
        let repeats = (1..=anchors.len()).map(|number| format!("{anchor}-{number}"));
        let unused = [anchor.clone()].into_iter().chain(repeats).find(|name| !anchors.contains(name));
        anchors.extend(unused);
    }
    anchors
        .extend(page.split("<a id=\"").skip(1).filter_map(|rest| rest.split('"').next()).map(String::from));
    anchors
}

fn has_extension(path: &str, extension: &str) -> bool {
    path.rsplit_once('.').is_some_and(|(_, own)| own == extension)
}

fn is_foreign(path: &str) -> bool {
    FOREIGN.iter().any(|prefix| path.starts_with(prefix) || path.rsplit('/').next() == Some(prefix))
}

/// Returns true if the line contains the word, and not only as a part of a longer word.
fn has_word(line: &str, word: &str) -> bool {
    line.match_indices(word).any(|(at, _)| {
        let ends = |c: Option<char>| c.is_none_or(|c| !c.is_ascii_alphanumeric());
        let (first, last) = (word.chars().next(), word.chars().last());
        let before = first.is_some_and(|c| !c.is_alphanumeric()) || ends(line[..at].chars().last());
        let after =
            last.is_some_and(|c| !c.is_alphanumeric()) || ends(line[at + word.len()..].chars().next());
        before && after
    })
}

/// Returns true if the line contains `#` and a number, at the beginning or after a space or bracket.
fn has_issue_number(line: &str) -> bool {
    line.match_indices('#').any(|(at, _)| {
        let begins = line[..at].chars().last().is_none_or(|c| c.is_whitespace() || "([".contains(c));
        let number = line[at + 1..].chars().take_while(|c| !c.is_whitespace() && !")].,;:".contains(*c));
        let number: String = number.collect();
        begins && !number.is_empty() && number.chars().all(|c| c.is_ascii_digit())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(findings: &[Finding]) -> Vec<(&str, usize)> {
        findings.iter().map(|finding| (finding.path.as_str(), finding.line)).collect()
    }

    #[test]
    fn a_module_without_a_first_line_is_found() {
        let repository = Repository::of([
            ("a.rs", "//! Says it.\n"),
            ("b.rs", "#![doc = include_str!(\"../README.md\")]\n"),
            ("c.rs", "// Not for the docs.\n"),
            ("d.rs", "\n//! Too late.\n"),
            ("e.rs", ""),
            ("f.txt", "anything"),
        ]);
        assert_eq!(
            lines(&modules_say_what_they_are_for(&repository)),
            [("c.rs", 1), ("d.rs", 1), ("e.rs", 1)]
        );
    }

    #[test]
    fn every_unwanted_word_is_found() {
        for (word, _) in UNWANTED {
            let text = format!("fine\nsee {word} here\n");
            let repository =
                Repository::of([("x.md", text.as_str()), ("tests/vectors/y.json", text.as_str())]);
            let found = nothing_that_does_not_belong(&repository);
            assert!(found.iter().all(|finding| (finding.path.as_str(), finding.line) == ("x.md", 2)));
            assert!(!found.is_empty(), "{word}");
        }
    }

    #[test]
    fn issue_numbers_are_found_and_anchors_and_colours_are_not() {
        let found = |text: &str| !nothing_that_does_not_belong(&Repository::of([("x.md", text)])).is_empty();
        for text in ["see #12", "(#7)", "#4: fix"] {
            assert!(found(text), "{text}");
        }
        for text in
            ["# 12 ways", "## 3", "color: #12ab34;", "page.html#12", "the user agent of a client", "allmend"]
        {
            assert!(!found(text), "{text}");
        }
    }

    #[test]
    fn an_anchor_needs_its_heading() {
        let page = "# Don't `run_it`\n```sh\n# comment\n```\n## Twice\n### Twice\n<a id=\"set\"></a>\n";
        let repository = Repository::of([("a.md", "# Own\n"), ("docs/README.md", page)]);
        for alive in ["#own", "docs#dont-run_it", "docs/README.md#twice", "docs#twice-1", "docs#set"] {
            assert!(leads_somewhere(&repository, "a.md", alive), "{alive}");
        }
        for dead in ["#twice", "docs#comment", "docs#twice-2", "gone.md#own"] {
            assert!(!leads_somewhere(&repository, "a.md", dead), "{dead}");
        }
    }

    #[test]
    fn a_dead_link_is_found() {
        let text =
            "[a](b.md) [b](b.md#part)\n[c](missing.md) [d](https://example.org/x) [e](#here)\n# Here\n";
        let repository =
            Repository::of([("docs/a.md", text), ("docs/b.md", "[up](../docs) [gone](../x/)\n# Part\n")]);
        assert_eq!(lines(&links_lead_somewhere(&repository)), [("docs/a.md", 2), ("docs/b.md", 1)]);
    }
}
