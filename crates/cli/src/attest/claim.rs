//! The claim that an attestor makes about files: a predicate and its type.

use std::path::Path;

use jurat_crypto::Digest;
use serde::de::IgnoredAny;

use super::Arguments;
use crate::{Failure, files, manifest, names, output::Output, secrets};

pub(super) struct Claim {
    pub(super) predicate_type: String,
    /// The text of a JSON object.
    pub(super) predicate: Option<String>,
    pub(super) with_names: bool,
}

impl Claim {
    /// Reads and checks the claim, so that a mistake doesn't wait until all files are hashed.
    pub(super) fn of(arguments: &Arguments, output: Output) -> Result<Self, Failure> {
        let predicate_type = arguments.predicate_type.clone();
        secrets::refuse_in("--type", &predicate_type)?;
        if !has_scheme(&predicate_type) {
            output.complain(&format!(
                "--type {predicate_type:?} is not a URI, and other in-toto tools may refuse it; take one such as https://example.org/review/v1"
            ));
        }
        let caption = arguments.caption.as_deref().map(predicate_of_caption);
        let predicate = arguments.predicate.as_deref().map(read_predicate).or(caption).transpose()?;
        Ok(Self { predicate_type, predicate, with_names: !arguments.no_names })
    }

    /// Returns the name under which a file is attested. A bare digest has none.
    pub(super) fn name_of(&self, file: &Path, digest: &Digest) -> Option<String> {
        let is_digest = crate::checksums::typed(file).as_ref() == Some(digest);
        let name = file.file_name().unwrap_or(file.as_os_str());
        (self.with_names && !is_digest).then(|| name.to_string_lossy().into_owned())
    }
}

fn predicate_of_caption(caption: &str) -> Result<String, Failure> {
    secrets::refuse_in("--caption", caption)?;
    Ok(serde_json::json!({ "caption": caption }).to_string())
}

/// Reads `--predicate`: JSON, or the name of a file with or without `@`.
fn read_predicate(typed: &str) -> Result<String, Failure> {
    let typed = typed.trim_start_matches('\u{feff}').trim();
    let is_path = !typed.starts_with('{') && Path::new(typed).exists();
    let Some(path) = typed.strip_prefix('@').or(is_path.then_some(typed)).map(Path::new) else {
        return check(typed, "the predicate").map(|()| typed.into());
    };

    let text = files::read_unicode(path, manifest::MAX_BYTES, "predicate")?;
    check(&text, &format!("the predicate in {}", names::shown(path)))?;
    Ok(on_one_line(&text))
}

fn check(json: &str, what: &str) -> Result<(), Failure> {
    secrets::refuse_in(what, json)?;
    match serde_json::from_str::<IgnoredAny>(json) {
        Ok(_) if json.trim_start().starts_with('{') => Ok(()),
        Ok(_) => {
            Err(Failure::Usage(format!("{what} is not an object: put it in one, as in {{\"results\": ...}}")))
        }
        Err(error) => Err(Failure::Usage(format!(
            "{what} is not an object in JSON: {error}; write {{\"caption\": \"...\"}}"
        ))),
    }
}

/// Removes line ends and indentation from valid JSON, whose strings have no line ends. So a file gives the same
/// statement on every system, and its numbers keep their digits.
pub(super) fn on_one_line(json: &str) -> String {
    json.split(['\n', '\r']).map(str::trim_ascii).collect()
}

/// Returns true if a text begins like a URI (RFC 3986, section 3.1).
fn has_scheme(text: &str) -> bool {
    text.split_once(':').is_some_and(|(scheme, _)| {
        scheme.starts_with(|c: char| c.is_ascii_alphabetic())
            && scheme.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c))
    })
}
