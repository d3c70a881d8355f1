//! The links of a page, rewritten from the repository's layout to the book's.

use std::{fmt::Write as _, path::Path};

use super::place_of;

/// The URL of the repository's top folder, with a final slash. Links to files outside the book begin with it.
pub(super) struct Base(String);

impl Base {
    /// Checks a URL from the command line. A relative one would lead to different places from different pages.
    pub(super) fn parse(url: &str) -> Result<Self, String> {
        if !url.contains("://") || url.contains([' ', '(', ')']) {
            return Err(format!("{url:?} is not an absolute URL without spaces or parentheses"));
        }
        Ok(Self(format!("{}/", url.trim_end_matches('/'))))
    }

    /// Returns the `file:` URL of a checkout.
    pub(super) fn of_checkout(root: &Path) -> Self {
        let mut url = String::from("file:///");
        for byte in root.to_string_lossy().replace('\\', "/").trim_matches('/').bytes() {
            if byte.is_ascii_alphanumeric() || b"/:-_.".contains(&byte) {
                url.push(byte.into());
            } else {
                let _ = write!(url, "%{byte:02X}");
            }
        }
        Self(url + "/")
    }
}

/// Returns the targets of the links in a line of Markdown.
pub(super) fn targets(line: &str) -> impl Iterator<Item = &str> {
    line.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0))
}

/// Follows a relative path from the file that mentions it.
pub(super) fn resolve(from: &str, path: &str) -> String {
    let mut resolved: Vec<&str> = from.split('/').collect();
    resolved.pop();
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." => drop(resolved.pop()),
            name => resolved.push(name),
        }
    }
    resolved.join("/")
}

/// Returns the text of the page at `path` in the repository, with links that work from its place in the book.
pub(super) fn rewrite(path: &str, text: &str, base: &Base) -> String {
    let mut page = String::new();
    let mut is_code = false;
    for line in text.split_inclusive('\n') {
        is_code ^= line.trim_start().starts_with("```");
        let mut rest = line;
        while !is_code
            && let Some((before, link)) = rest.split_once("](")
            && let Some((target, after)) = link.split_once(')')
        {
            let _ = write!(page, "{before}]({})", in_book(path, target, base));
            rest = after;
        }
        page += rest;
    }
    page
}

fn in_book(from: &str, target: &str, base: &Base) -> String {
    if target.contains("://") || target.starts_with("mailto:") || target.starts_with('#') {
        return target.into();
    }
    let (file, anchor) = target.split_at(target.find('#').unwrap_or(target.len()));
    let path = resolve(from, file);
    let depth = place_of(from).unwrap_or_default().matches('/').count();
    match place_of(&path) {
        Some(place) => format!("{}{place}{anchor}", "../".repeat(depth)),
        None => format!("{}{path}{anchor}", base.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_stay_in_the_book_or_take_the_base() {
        let base = Base::parse("https://git.example/tree/v1/").unwrap();
        for (from, target, expected) in [
            ("docs/a.md", "b.md#part", "b.md#part"),
            ("docs/a.md", "#part", "#part"),
            ("docs/a.md", "https://other.example/b.md", "https://other.example/b.md"),
            ("docs/a.md", "../README.md#try-it", "overview.md#try-it"),
            (
                "docs/a.md",
                "../crates/log/README.md#limits",
                "https://git.example/tree/v1/crates/log/README.md#limits",
            ),
            ("docs/inner/a.md", "../picture.svg", "../picture.svg"),
            ("docs/inner/a.md", "../../tests", "https://git.example/tree/v1/tests"),
            ("README.md", "docs/README.md", "index.md"),
            ("README.md", "LICENSE-MIT", "https://git.example/tree/v1/LICENSE-MIT"),
        ] {
            let line = |target: &str| format!("[one]({target}) (and) [two]({target}).\n");
            assert_eq!(rewrite(from, &line(target), &base), line(expected));
        }
    }

    #[test]
    fn code_is_left_alone() {
        let base = Base::of_checkout("/my checkout".as_ref());
        let page = rewrite("docs/a.md", "```rust\ncalls[0](x)\n```\n[b](../b)\n", &base);
        assert_eq!(page, "```rust\ncalls[0](x)\n```\n[b](file:///my%20checkout/b)\n");
    }

    #[test]
    fn a_relative_base_is_refused() {
        assert!(Base::parse("../source").is_err());
    }
}
