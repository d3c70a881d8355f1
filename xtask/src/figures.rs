//! The published figures: records of measurements, and the tables that are written from them.
//!
//! A record has the figures of one revision on one machine. `tests/bench/tables.md` has each table with
//! placeholders, and a page shows it below a line `<!-- figures: NAME -->`, up to the next empty line.

mod record;

use std::{collections::BTreeMap, fs};

use crate::root;
use record::Record;

pub(crate) const TEMPLATES: &str = "tests/bench/tables.md";
/// The pages that show figures.
pub(crate) const PAGES: [&str; 3] = ["README.md", "docs/benchmarks.md", "docs/planning.md"];
/// The folder into which each benchmark writes its figures.
pub(crate) const MEASURED: &str = "tests/bench/target/figures";
const SPEED: &str = "tests/bench/records/speed.tsv";
const LONG_LOG: &str = "tests/bench/records/long-log.tsv";
const INTERFACES: &str = "tests/bench/records/interfaces.tsv";

/// The tables by their names, filled in from the records.
pub(crate) struct Tables(BTreeMap<String, String>);

impl Tables {
    /// Fills in the templates. `read` returns a file of the checkout.
    pub(crate) fn read(read: impl Fn(&str) -> Result<String, String>) -> Result<Self, String> {
        let record = |path| Record::parse(&read(path)?);
        let records = [record(SPEED)?, record(LONG_LOG)?, record(INTERFACES)?];
        let mut tables = BTreeMap::new();
        for section in read(TEMPLATES)?.split("\n## ").skip(1) {
            let (name, template) = section.split_once('\n').unwrap_or((section, ""));
            tables.insert(name.to_owned(), fill(template.trim(), &records)?);
        }
        Ok(Self(tables))
    }

    /// Returns a page with each of its tables as the records have it.
    pub(crate) fn put_into(&self, page: &str) -> Result<String, String> {
        let mut written = String::new();
        let mut is_in_table = false;
        for line in page.lines() {
            is_in_table &= !line.is_empty();
            if !is_in_table {
                written.push_str(&format!("{line}\n"));
            }
            if let Some(name) = line.strip_prefix("<!-- figures: ").and_then(|rest| rest.strip_suffix(" -->"))
            {
                let table = self.0.get(name).ok_or_else(|| format!("{TEMPLATES} has no table {name:?}"))?;
                written.push_str(&format!("{table}\n"));
                is_in_table = true;
            }
        }
        Ok(written)
    }
}

/// Replaces each `{BENCHMARK: FIGURE}` with the figure.
fn fill(template: &str, records: &[Record]) -> Result<String, String> {
    let mut pieces = template.split('{');
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let (placeholder, rest) = piece.split_once('}').ok_or_else(|| format!("{{{piece} lacks its end"))?;
        let (benchmark, wanted) = placeholder.split_once(": ").unwrap_or((placeholder, ""));
        let record = records.iter().find(|record| record.has(benchmark));
        let record = record.ok_or_else(|| format!("no record has the benchmark {benchmark:?}"))?;
        text.push_str(&record.show(benchmark, wanted)?);
        text.push_str(rest);
    }
    Ok(text)
}

/// Writes the tables into the pages. With `--measured`, the figures that were just measured become a record first.
pub(crate) fn run(arguments: &[String]) -> Result<bool, String> {
    let mut files = BTreeMap::new();
    match arguments {
        [] => {}
        [word] if word == "--measured" => {
            let text = measured()?;
            let path = match Record::parse(&text)? {
                record if record.has("scale") => LONG_LOG,
                record if record.has("interfaces") => INTERFACES,
                _ => SPEED,
            };
            files.insert(path, text);
            if path == SPEED {
                files.insert("docs/log-growth.svg", read(&format!("{MEASURED}/log-growth.svg"))?);
            }
        }
        _ => return Err("there is only --measured".into()),
    }

    // Nothing is written until every table is complete, so a benchmark that failed leaves the committed record.
    let tables = Tables::read(|path| files.get(path).cloned().map_or_else(|| read(path), Ok))?;
    for page in PAGES {
        files.insert(page, tables.put_into(&read(page)?)?);
    }
    for (path, text) in files {
        fs::write(root().join(path), text).map_err(|error| format!("can't write {path}: {error}"))?;
    }
    Ok(true)
}

/// Joins the files that the benchmarks wrote.
fn measured() -> Result<String, String> {
    let entries =
        root().join(MEASURED).read_dir().map_err(|error| format!("can't list {MEASURED}: {error}"))?;
    let mut names: Vec<_> = entries.flatten().map(|entry| entry.file_name().display().to_string()).collect();
    names.sort_unstable();
    let runs = names.iter().filter(|name| name.rsplit('.').next() == Some("tsv"));
    record::join(&runs.map(|name| read(&format!("{MEASURED}/{name}"))).collect::<Result<Vec<_>, _>>()?)
}

fn read(path: &str) -> Result<String, String> {
    fs::read_to_string(root().join(path)).map_err(|error| format!("can't read {path}: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tables(template: &str) -> Result<Tables, String> {
        Tables::read(|path| {
            Ok(match path {
                SPEED => "revision\tabc\nmachine\tone\nattest\tsingle: rate\t13388.9\t/s\t1.114\tthe limit\n"
                    .into(),
                LONG_LOG => "revision\tdef\nmachine\ttwo\nscale\tstart\t7.66\ts\t\t\n".into(),
                INTERFACES => String::new(),
                _ => format!("# Tables\n\n## rates\n\n{template}\n"),
            })
        })
    }

    #[test]
    fn a_table_is_replaced_up_to_the_empty_line() {
        let tables =
            tables("| {attest: single: rate}/s | {attest: single: rate; ratio} |\n{scale: revision}")
                .unwrap();
        let page = tables.put_into("a\n<!-- figures: rates -->\n| 7 450/s |\n| old |\n\nb\n").unwrap();
        assert_eq!(page, "a\n<!-- figures: rates -->\n| 13 400/s | 1.11 |\ndef\n\nb\n");
        assert_eq!(tables.put_into(&page).unwrap(), page);
        assert!(tables.put_into("<!-- figures: times -->\n").is_err());
    }

    #[test]
    fn a_figure_that_was_not_measured_is_an_error() {
        for template in ["{attest: batch}", "{log: rate}", "{scale: start; ratio}", "{scale: start"] {
            assert!(tables(template).is_err(), "{template}");
        }
    }
}
