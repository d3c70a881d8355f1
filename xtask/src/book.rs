//! The manual as a book: static pages with a search, which mdBook builds into `target/book/html`.
//!
//! The pages are written to be read in the repository. So mdBook gets a copy, with links that work in the book, and a
//! table of contents that follows from `docs/README.md`.

mod contents;
mod dead_links;
mod links;

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use crate::{command::CommandLine, root, steps, steps::Step, tasks::target_dir, tools};
use links::Base;

/// Contents of files by their relative paths, with `/` as the separator.
type Files = BTreeMap<String, Vec<u8>>;

/// The page that lists all others.
const INDEX: &str = "docs/README.md";

/// The pages that have another name in the book, with that name. Any other file of `docs` keeps its path there.
const RENAMED: [(&str, &str); 5] = [
    (INDEX, "index.md"),
    ("README.md", "overview.md"),
    ("CHANGELOG.md", "changelog.md"),
    ("CONTRIBUTING.md", "contributing.md"),
    ("SECURITY.md", "security.md"),
];

/// Builds the book, and checks its links. Returns true if both succeed.
pub(crate) fn run(arguments: &[String]) -> Result<bool, String> {
    let base = match arguments {
        [] => Base::of_checkout(root()),
        [flag, url] if flag == "--base" => Base::parse(url)?,
        _ => return Err("the only option is --base".into()),
    };
    let folder = target_dir().join("book");
    let sources = sources(&read_manual()?, &base)?;
    replace_folder(&folder, &sources)
        .map_err(|error| format!("can't write {}: {error}", folder.display()))?;

    let (mut steps, mdbook) = tools::mdbook();
    let build = CommandLine::new(mdbook).args(&["build".into(), folder.display().to_string()]);
    steps.push(Step::new("book", build));
    if !steps::run(&steps) {
        return Ok(false);
    }

    let html = folder.join("html");
    let dead = dead_links::find(&read_folder(&html)?);
    for (page, link) in &dead {
        eprintln!("{page}: the link {link} leads nowhere");
    }
    if dead.is_empty() {
        println!("open {}", html.join("index.html").display());
    }
    Ok(dead.is_empty())
}

/// Returns the path in the book of a file of the repository, or `None` if the book doesn't have the file.
fn place_of(path: &str) -> Option<&str> {
    let renamed = RENAMED.iter().find(|(original, _)| *original == path);
    renamed.map(|(_, name)| *name).or_else(|| path.strip_prefix("docs/"))
}

fn is_page(path: &str) -> bool {
    Path::new(path).extension().is_some_and(|extension| extension == "md")
}

/// Returns everything that mdBook needs, given the manual's files by their paths in the repository.
fn sources(manual: &Files, base: &Base) -> Result<Files, String> {
    let mut sources = Files::from([
        ("book.toml".into(), include_bytes!("book/book.toml").into()),
        ("style.css".into(), include_bytes!("book/style.css").into()),
        ("src/SUMMARY.md".into(), contents::summary(manual)?.into_bytes()),
    ]);
    for (path, content) in manual {
        let Some(place) = place_of(path) else { continue };
        let content = if is_page(path) {
            links::rewrite(path, &String::from_utf8_lossy(content), base).into_bytes()
        } else {
            content.clone()
        };
        sources.insert(format!("src/{place}"), content);
    }
    Ok(sources)
}

/// Reads the files that the book has, by their paths in the repository.
fn read_manual() -> Result<Files, String> {
    let docs = read_folder(&root().join("docs"))?;
    let mut manual: Files =
        docs.into_iter().map(|(path, content)| (format!("docs/{path}"), content)).collect();
    for (path, _) in RENAMED {
        let content = fs::read(root().join(path)).map_err(|error| format!("can't read {path}: {error}"))?;
        manual.insert(path.into(), content);
    }
    Ok(manual)
}

fn read_folder(top: &Path) -> Result<Files, String> {
    let unreadable = |error: io::Error| format!("can't read {}: {error}", top.display());
    let mut files = Files::new();
    let mut folders = vec![(PathBuf::from(top), String::new())];
    while let Some((folder, prefix)) = folders.pop() {
        for entry in fs::read_dir(folder).map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            let path = format!("{prefix}{}", entry.file_name().to_string_lossy());
            if entry.path().is_dir() {
                folders.push((entry.path(), format!("{path}/")));
            } else {
                files.insert(path, fs::read(entry.path()).map_err(unreadable)?);
            }
        }
    }
    Ok(files)
}

/// Makes a folder hold exactly these files, so that a deleted page doesn't stay in the book.
fn replace_folder(folder: &Path, files: &Files) -> io::Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    for (path, content) in files {
        let file = folder.join(path);
        fs::create_dir_all(file.parent().unwrap_or(folder))?;
        fs::write(file, content)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn files<const N: usize>(texts: [(&str, &str); N]) -> Files {
        texts.map(|(path, text)| (path.into(), text.into())).into()
    }

    #[test]
    fn every_page_of_this_checkout_is_in_one_of_three_parts() {
        let summary = contents::summary(&read_manual().unwrap()).unwrap();
        let parts: Vec<&str> = summary.lines().filter_map(|line| line.strip_prefix("# ")).collect();
        assert_eq!(parts, ["Summary", "Guide", "Reference", "Internals"]);
    }
}
