//! The search for dead links in the built book.
//!
//! `tidy` checks the Markdown, including the links that leave the book. But mdBook has its own way to spell the anchor
//! of a heading, so the HTML needs a check too.

use std::{collections::BTreeMap, path::Path};

use super::{Files, links::resolve};

/// Returns the links and pictures that lead to no file or anchor of the book, each with its page.
pub(super) fn find(book: &Files) -> Vec<(String, String)> {
    let is_html = |path: &str| Path::new(path).extension().is_some_and(|extension| extension == "html");
    let pages: BTreeMap<&str, _> = book
        .iter()
        .filter(|(path, _)| is_html(path))
        .map(|(path, content)| (path.as_str(), String::from_utf8_lossy(content)))
        .collect();
    let is_alive = |from: &str, link: &str| {
        let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
        let path = if file.is_empty() { from.into() } else { resolve(from, file) };
        match anchor {
            "" => book.contains_key(&path),
            _ => pages.get(path.as_str()).is_some_and(|page| page.contains(&format!(" id=\"{anchor}\""))),
        }
    };

    let mut dead = Vec::new();
    for (path, page) in &pages {
        for link in values(page, " href=\"").chain(values(page, " src=\"")) {
            let has_scheme = link.contains("://") || link.starts_with("mailto:");
            if !has_scheme && !is_alive(path, link) {
                dead.push(((*path).into(), link.into()));
            }
        }
    }
    dead
}

/// Returns the values of an attribute, given its text up to the opening quote. Examples of HTML on a page don't count.
fn values<'a>(html: &'a str, start: &'a str) -> impl Iterator<Item = &'a str> {
    let tags = html.split('<').skip(1).filter_map(|rest| rest.split('>').next());
    tags.filter_map(move |tag| tag.split_once(start)?.1.split('"').next())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::book::tests::files;

    #[test]
    fn missing_files_and_anchors_are_found() {
        let page = r##"<h1 id="own"><a href="#own"> <a href="../b.html#part"> <img src="../c.png">
            <a href="https://other.example"> <a href="#part"> <a href="../b.html#own"> <a href="b.html"> <img src="c.png">
            <code>&lt;a href="example.html"&gt;</code>"##;
        let book = files([("inner/a.html", page), ("b.html", r#"<h2 id="part">"#), ("c.png", "")]);
        let dead: Vec<String> = find(&book).into_iter().map(|(_, link)| link).collect();
        assert_eq!(dead, ["#part", "../b.html#own", "b.html", "c.png"]);
    }
}
