//! The payload of a deal: a whole file, which becomes public, or only the digest of a document.

use jurat_crypto::Digest;
use jurat_trust::{Act, Motion, RulesVersion};

/// The text before a document's digest in hex.
const DOCUMENT: &str = "sha256:";

/// Returns the payload that names a document.
pub(super) fn of_document(digest: &Digest) -> Vec<u8> {
    format!("{DOCUMENT}{digest}").into_bytes()
}

/// Returns the digest of the document that a payload names.
pub(super) fn document_in(payload: &[u8]) -> Option<Digest> {
    str::from_utf8(payload).ok()?.strip_prefix(DOCUMENT)?.parse().ok()
}

/// Returns the notice for an act that puts a whole file into the log.
pub(super) fn notice(act: &Act) -> Option<String> {
    match act {
        Act::Propose(draft) => {
            let payload = draft.payload();
            let is_deal = matches!(Motion::read(draft, RulesVersion::LATEST), Ok(None));
            (is_deal && !payload.is_empty() && document_in(payload).is_none()).then(|| {
                format!(
                    "the whole payload ({} bytes) becomes public for ever once this is submitted; 'proposal create \
                     --document FILE' logs only a file's digest",
                    payload.len()
                )
            })
        }
        Act::Accuse { .. } => {
            Some("the whole evidence becomes public for ever once this is submitted".into())
        }
        _ => None,
    }
}
