//! The part of a verdict that is about its manifest.

use jurat_text::names;
use jurat_verify::rules::{
    manifest::{Differences, ManifestReport},
    shortened,
};
use serde_json::value::RawValue;

use super::lines::line;

/// Maximum number of paths of one kind that people are shown; `--json` has all.
const MAX_SHOWN_PATHS: usize = 20;

/// Describes a manifest in lines of a verdict.
pub(super) fn describe(report: &ManifestReport) -> String {
    let Differences { missing, added, changed, excluded, uncovered_links } = &report.differences;
    let mut text = paths("missing", missing) + &paths("added", added) + &paths("changed", changed);

    let scope = match (report.folder, &report.name) {
        (true, _) if report.subjects == 1 => ", a folder of 1 file".to_owned(),
        (true, None) => format!(", a folder of {} files", report.subjects),
        (true, Some(_)) => {
            format!(", a folder of {} files, of which only this one was checked", report.subjects)
        }
        (false, _) => String::new(),
    };
    let private = if report.private { " (private)" } else { "" };
    text += &line("manifest", &format!("{}{private}{scope}", names::shown(&report.path)));
    text += &match report.name.as_deref().map(shortened) {
        Some(name) if report.is_renamed => {
            line("WARNING", &format!("the file was attested under another name: {name}"))
        }
        Some(name) => line("signed name", &name),
        None if report.exclude.is_empty() => String::new(),
        None => line("excludes", &shortened(&report.exclude.join(" "))),
    };
    text += &paths("not checked", excluded);
    if !uncovered_links.is_empty() {
        text += &line(
            "WARNING",
            "these links lead out of the folder; their content is NOT COVERED by the manifest",
        );
        text += &paths("link", uncovered_links);
    }

    text += &line("statement", &shortened(&report.predicate_type));
    match report.predicate.as_deref().map(RawValue::get) {
        Some("{}") => text,
        Some(predicate) => text + &line("says", &shortened(predicate)),
        None => text + &line("says", "see the manifest"),
    }
}

fn paths(label: &str, paths: &[String]) -> String {
    let named = paths.iter().take(MAX_SHOWN_PATHS).map(|path| line(label, &names::shown(path.as_ref())));
    let more = paths.len().saturating_sub(MAX_SHOWN_PATHS);
    named.chain((more > 0).then(|| line(label, &format!("and {more} more (all with --json)")))).collect()
}
