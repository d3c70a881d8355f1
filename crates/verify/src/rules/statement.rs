//! The parts of a statement that readers are shown: its predicate and the signed name of a file.

mod logged;
mod signed_file;

use std::{cell::RefCell, collections::BTreeMap, path::Path};

use jurat_crypto::{Digest, Vkey};
use jurat_log::Subject;
use jurat_os::files::reference;
use jurat_text::printable;
use serde_json::{
    Deserializer, Value,
    value::{RawValue, to_raw_value},
};
use unicode_normalization::UnicodeNormalization as _;

pub(crate) use self::logged::{system_time, unix_millis};
pub use self::{
    logged::Statement,
    signed_file::{NameCheck, SignedFile, SignedName},
};

/// The predicate type of a statement that only vouches for a file.
pub const PLAIN_TYPE: &str = "urn:jurat:attestation:v1";
/// Maximum number of characters of a claim that people are shown; `--json` has all of it.
const SHOWN_CHARACTERS: usize = 400;

/// The meaning of a statement, as far as a verifier can know it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum StatementKind {
    /// It vouches for the file, with at most a caption.
    Plain,
    /// It says something against the file.
    Finding,
    /// It may say anything, even that the file is false.
    Other,
}

impl StatementKind {
    /// Classifies a predicate.
    pub fn of(predicate_type: &str, predicate: Option<&str>) -> Self {
        let members = serde_json::from_str::<BTreeMap<String, &RawValue>>(predicate.unwrap_or("{}"));
        let is_key = |value: &RawValue| serde_json::from_str(value.get()).is_ok_and(is_vkey);
        let is_plain =
            |(name, value): (&String, &&RawValue)| name == "caption" || (name == "attestor" && is_key(value));
        match members {
            Ok(members) if members.contains_key("finding") => Self::Finding,
            Ok(members) if predicate_type == PLAIN_TYPE && members.iter().all(is_plain) => Self::Plain,
            _ => Self::Other,
        }
    }
}

fn is_vkey(text: String) -> bool {
    thread_local! {
        /// Parsing a key takes a square root, and neighbouring statements mostly have the same one.
        static LAST: RefCell<Option<String>> = const { RefCell::new(None) };
    }
    LAST.with_borrow_mut(|last| {
        let is_valid = last.as_ref() == Some(&text) || text.parse::<Vkey>().is_ok();
        *last = is_valid.then_some(text);
        is_valid
    })
}

/// Returns a predicate for `--json`. One that common parsers refuse, as for the number 1e999, becomes a string.
pub(crate) fn predicate_json(predicate: &str) -> Option<Box<RawValue>> {
    match serde_json::from_str::<Value>(predicate) {
        Ok(_) => RawValue::from_string(compact(predicate)).ok(),
        Err(_) => to_raw_value(predicate).ok(),
    }
}

/// Returns a predicate for people, unless it only names the attestor or has an empty caption.
pub fn claim(predicate: &str, attestor: &Vkey) -> Option<String> {
    let claim = without_attestor(predicate, attestor);
    (claim != "{}" && claim != r#"{"caption":""}"#).then(|| shortened(&claim))
}

/// Returns a lone finding or caption as labelled words. Any other [`claim`] stays JSON, so that no member is hidden.
pub(crate) fn claim_in_words(predicate: &str, attestor: &Vkey) -> Option<String> {
    let json = claim(predicate, attestor)?;
    let whole = without_attestor(predicate, attestor);
    let words = [(r#"{"finding":"#, "FINDING"), (r#"{"caption":"#, "caption")].into_iter().find_map(
        |(start, label)| {
            let text: String = serde_json::from_str(whole.strip_prefix(start)?.strip_suffix('}')?).ok()?;
            Some(format!("{label} \"{}\"", shortened(&text)))
        },
    );
    Some(words.unwrap_or(json))
}

fn without_attestor(predicate: &str, attestor: &Vkey) -> String {
    let predicate = compact(predicate);
    let naming = format!("{{\"attestor\":{}", Value::from(attestor.to_string()));
    match predicate.strip_prefix(&naming) {
        Some(rest) => format!("{{{}", rest.trim_start_matches(',')),
        None => predicate,
    }
}

/// Returns the start of someone's text on one line, with a note if there is more.
pub fn shortened(text: &str) -> String {
    let start: String = text.chars().take(SHOWN_CHARACTERS).collect();
    let rest = if start.len() < text.len() { " ... (all of it with --json)" } else { "" };
    printable(&start) + rest
}

/// Removes white space and needless escapes from JSON. Parsing it would round numbers and hide repeated members.
pub(crate) fn compact(mut json: &str) -> String {
    let mut compact = String::with_capacity(json.len());
    while let Some(quote) = json.find('"') {
        let (between, rest) = json.split_at(quote);
        compact.extend(between.split_ascii_whitespace());

        let mut strings = Deserializer::from_str(rest).into_iter::<Value>();
        let Some(Ok(string)) = strings.next() else { return compact + rest };
        compact += &string.to_string();
        json = rest.get(strings.byte_offset()..).unwrap_or_default();
    }
    compact.extend(json.split_ascii_whitespace());
    compact
}

/// Returns the name under which a file was attested. Among copies with the same content, its own name wins.
pub(crate) fn signed_name<'a>(
    statement: &'a jurat_log::Statement,
    sha256: &Digest,
    file: &Path,
) -> Option<&'a str> {
    let copies = statement.subjects().iter().filter(|subject| subject.sha256() == Some(*sha256));
    let own = copies.filter_map(Subject::name).find(|name| !is_renamed(name, file));
    own.or_else(|| statement.subject(sha256)?.name())
}

/// Returns true if a file's name differs from the signed one. Unicode normal forms don't count, nor do a file's folders.
/// The name in `NAME@sha256:HEX` counts whole, since it has an image's registry and repository.
pub fn is_renamed(signed: &str, file: &Path) -> bool {
    if let Some((name, _)) = reference(file) {
        return name.nfc().ne(signed.nfc());
    }
    file.file_name().is_some_and(|name| comparable_name(&name.to_string_lossy()) != comparable_name(signed))
}

/// Returns the end of the words "another name", which has that name unless the statement hides it.
pub fn other_name(signed: Option<&str>) -> String {
    signed.filter(|name| !name.is_empty()).map_or_default(|name| format!(": {name}"))
}

/// Returns the part of a name that [`is_renamed`] compares.
pub(crate) fn comparable_name(name: &str) -> String {
    name.rsplit('/').next().unwrap_or(name).nfc().collect()
}

/// The place of an entry.
#[derive(Debug, Clone)]
pub struct EntryPosition {
    pub(crate) origin: String,
    pub(crate) index: u64,
}

impl EntryPosition {
    /// Returns true if this is a later entry of the same log.
    pub fn follows(&self, other: &Self) -> bool {
        self.origin == other.origin && self.index > other.index
    }
}
