//! `jurat find --similar`: the signed and the disputed pictures that a copy resembles. The copy and its hash stay on this machine.

pub(crate) mod json;
mod pixels;
mod words;

use std::{ffi::OsString, path::Path, time::SystemTime};

use jurat_client::{Servers, without_passwords};
use jurat_photo::Format;
use jurat_text::names;
use jurat_verify::{Anchor, PhotoSearch, Similar, photos::format_of};

use super::Arguments;
use crate::{
    Failure,
    files::verify,
    shared::{context::Context, log_source, output::Output},
};

const ADMITTED: &str =
    "you trust no signer, so the seated and admitted federations are searched; --attestor names a key";

/// The answers of all sources.
#[derive(Default)]
struct Coverage {
    /// Number of photos in the longest lists of each log.
    photos: usize,
    /// True if a log was searched only at sources without lists of findings.
    lacks_findings: bool,
    has_answer: bool,
    failures: Vec<Failure>,
}

/// Returns the advice for a file that nobody is known to have signed, if it is a picture that can be searched.
pub(crate) fn advice(file: &Path) -> Option<String> {
    let search = jurat_text::Command::new("jurat find --similar").path(file, "FILE");
    let advice = format!(
        "if {} is a copy of a signed photo, a search may find that:{}",
        names::shown(file),
        search.line()
    );
    format_of(file).is_some_and(Format::is_supported).then_some(advice)
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let copy = Path::new(&arguments.what);
    let mut search = PhotoSearch::of_file(copy)?;
    for place in &arguments.files_from {
        search = search.files_from(place).map_err(|failure| failure.about(&"--files-from"))?;
    }
    let mut coverage = search_all(context, arguments, &mut search)?;
    let similar = search.finish();

    let has_bad_news = !similar.findings.is_empty() || !similar.possible.is_empty();
    let fatal =
        if coverage.has_answer || !similar.photos.is_empty() { None } else { coverage.failures.pop() };
    output.complain_of(coverage.failures.iter().map(ToString::to_string));
    if coverage.lacks_findings {
        output.complain("disputed pictures were not searched, since the source keeps no lists of findings; ask a newer node");
    }
    if !similar.photos.is_empty() || has_bad_news {
        if !output.is_json() {
            output.say(&words::describe(&similar, copy, arguments.limit));
        } else if !similar.photos.is_empty() || arguments.bad_news {
            json::print(&similar, arguments.limit, output);
        } else {
            // A program takes each line for a signed photo, unless it has asked for another kind.
            output.complain(
                "the copy may show a withdrawn or disputed picture; add --bad-news to get it as JSON",
            );
        }
    }
    tell_of_gaps(&similar, arguments, output);

    let searched = coverage.photos;
    match fatal {
        Some(failure) => Err(failure.into_inconclusive()),
        None if !similar.photos.is_empty() => Ok(()),
        None if has_bad_news => Err(Failure::CheckFailed(format!(
            "no signed photo is known to match (photos searched: {searched}), which proves nothing"
        ))),
        None => Err(Failure::CheckFailed(format!(
            "no resemblance found (photos searched: {searched}), which proves nothing: a tight crop or a heavy edit escapes \
             the search, and a source can leave photos out; if the photo is only a part of the copy, as in a feed or a \
             collage, crop the copy to it and search again"
        ))),
    }
}

/// Says what was left out or not compared, and how to get it.
fn tell_of_gaps(similar: &Similar, arguments: &Arguments, output: Output) {
    let Similar { photos, findings, possible, distant, origins, left_out, unproven, .. } = similar;
    if *left_out > 0 {
        output.complain(&format!(
            "{left_out} more look-alikes were not checked; --attestor narrows the search"
        ));
    }
    if *unproven > 0 {
        output.complain(&format!(
            "candidates that were left out, because they are not certified yet or their signers are not proven: {unproven}"
        ));
    }
    if photos.len() > arguments.limit {
        let (order, exception) =
            if output.is_json() { ("oldest", "") } else { ("best", ", except for bad news") };
        let limit = arguments.limit;
        output.complain(&format!("the list stops at the {order} {limit}{exception}; raise --limit for more"));
    }
    if *distant > 0 {
        output.complain(&format!(
            "more distant candidates, which are shown only after a comparison: {distant}"
        ));
    }

    let lacks_files =
        *distant > 0 || photos.iter().chain(findings).chain(possible).any(|it| it.compared.is_err());
    if !origins.is_empty() {
        let flags: String = origins.iter().map(|origin| format!(" --files-from {origin}")).collect();
        output.complain(&format!("to compare, add{flags}; that server then learns which photo you look at"));
    } else if lacks_files {
        output.complain("to compare, add --files-from DIR, with a directory that has the signed files");
    }
}

/// Searches each source of each log. A source can hide a photo, but can't forge one.
fn search_all(
    context: &Context,
    arguments: &Arguments,
    search: &mut PhotoSearch,
) -> Result<Coverage, Failure> {
    arguments.nodes(context)?;
    let offered = || -> Result<Anchor, Failure> {
        let Some(log) = &arguments.log else {
            return Ok(context.history(context.nodes(&arguments.node)?)?.into());
        };
        let history =
            log_source::source_in(context, log)?.get("api/v1/council", jurat_council::MAX_HISTORY_BYTES)?;
        Anchor::parse(
            history
                .ok_or_else(|| Failure::Usage("the log has no history: give --council or --policy".into()))?,
        )
    };

    let mut coverage = Coverage::default();
    // A search for photos relies on the logs and signers of `jurat verify`.
    let reader = verify::Arguments::default()
        .with_log(arguments.policy.clone(), arguments.council.clone())
        .with_signers(arguments.attestor.clone(), arguments.federation.clone());
    let logs = verify::Trust::new(context, &reader, arguments.demand())
        .searched_logs(arguments.log.is_some(), offered)?;
    for (verifier, remembered) in logs {
        if !verifier.trusts_anybody() {
            crate::shared::network::tell_once(ADMITTED);
        }
        let places: Vec<OsString> =
            match (&arguments.log, remembered.or_else(|| context.nodes_if_any(&arguments.node))) {
                (Some(log), _) => vec![log.clone()],
                (None, nodes) => Servers::parse(&nodes.unwrap_or_default())
                    .map_err(Failure::Usage)?
                    .named()
                    .iter()
                    .map(Into::into)
                    .collect(),
            };

        let mut answers = Vec::new();
        for place in places {
            let scanned = log_source::source_in(context, &place).and_then(|source| match arguments.log {
                Some(_) => search.replay(&verifier, source, SystemTime::now()),
                None => search.ask(&verifier, source, SystemTime::now()),
            });
            match scanned {
                Ok(scanned) => answers.push(scanned),
                Err(failure) => {
                    let place = without_passwords(&place.to_string_lossy());
                    coverage.failures.push(failure.map(|reason| format!("can't search {place}: {reason}")));
                }
            }
        }
        if let Some(longest) = answers.iter().map(|scanned| scanned.photos).max() {
            coverage.photos += longest;
            coverage.lacks_findings |= answers.iter().all(|scanned| scanned.findings.is_none());
            coverage.has_answer = true;
        }
    }
    Ok(coverage)
}
