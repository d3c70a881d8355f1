//! The library's advice, in terms of commands and flags.

use std::path::Path;

use jurat_verify::internal::Advice;

use crate::names;

const WORDINGS: &[(Advice, &str)] = &[
    (
        Advice::NewerHistory,
        "'jurat council show URL --keep council.json' gets a newer one from a node's /api/v1/council",
    ),
    (
        Advice::UseHistory,
        "verify with --council COUNCIL.json, from a node's /api/v1/council, instead of --policy",
    ),
    (Advice::AddHistory, "add --council COUNCIL.json, from a node's /api/v1/council, beside --policy"),
    (
        Advice::AskWitnesses,
        "'jurat witness ask' gets them for a receipt, and a node with http.checkpoint_policy for its checkpoint",
    ),
    (Advice::KeepBoth, "keep both with 'jurat council show SOURCE --keep council.json'"),
    (Advice::Replay, "'jurat verify --registry' reads the whole log"),
    (Advice::IsProof, "this is a proof from 'jurat find --prove', not a receipt: give it with --proof"),
    (Advice::ReadFiles, "use --log instead of --node"),
    (Advice::OtherSource, "try another node, or --log"),
    (Advice::AskLog, "add --online"),
];

/// Rewords the advice in a message of the library.
pub(crate) fn with_flags(message: &str) -> String {
    WORDINGS.iter().fold(message.into(), |text, (advice, wording)| text.replace(&advice.to_string(), wording))
}

/// Puts a node's directory into the commands in its advice.
pub(crate) fn for_directory(advice: &str, dir: &Path) -> String {
    advice.replace(" DIR", &format!(" {}", path(dir)))
}

/// Puts a node's URL into those commands in its advice that don't need its directory.
pub(crate) fn for_url(advice: &str, url: &str) -> String {
    advice.replace(" --node DIR", &format!(" --node {}", quoted(url)))
}

/// Writes a path as one word for a shell.
pub(crate) fn path(path: &Path) -> String {
    quoted(&names::shown(path))
}

/// Writes a text as one word for a shell.
pub(crate) fn quoted(word: &str) -> String {
    let is_plain = !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || ":._-/".contains(c));
    if is_plain { word.into() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}
