//! The part of a statement that a log needs, read without building the whole [`Statement`](crate::Statement).

use alloc::vec::Vec;
use core::str;

use jurat_crypto::Digest;
use serde::de::IgnoredAny;

use crate::{
    Attestation, AttestationView, MAX_STATEMENT_NESTING, STATEMENT_PAYLOAD_TYPE, SearchTerm, StatementError,
    json::{check_nesting, plain_string},
    text::first_control,
    validate_attestation,
};

/// The search terms of a valid attestation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StatementOutline {
    /// The result of [`SearchTerm::of_attestation`].
    pub terms: Vec<SearchTerm>,
    /// The result of [`Statement::check_findable`](crate::Statement::check_findable).
    pub findable: Result<(), StatementError>,
}

impl StatementOutline {
    /// Checks an attestation with exactly the verdict of [`validate_attestation`]. This is several times as fast for
    /// statements in the layout of [`Statement::compose`](crate::Statement::compose).
    pub fn of(attestation: &Attestation) -> Result<Self, StatementError> {
        let attestor = SearchTerm::attestor(attestation.attestor());
        if let Some(terms) = terms_of_composed(attestation.payload_type(), attestation.payload(), attestor) {
            return Ok(Self { terms, findable: Ok(()) });
        }
        let statement = validate_attestation(attestation)?;
        Ok(Self {
            terms: SearchTerm::of_attestation(attestation, &statement),
            findable: statement.check_findable(),
        })
    }
}

impl AttestationView<'_> {
    /// Returns the terms of a valid and findable statement in the layout of
    /// [`Statement::compose`](crate::Statement::compose). For `None`, [`StatementOutline::of`] has the verdict.
    #[must_use]
    pub fn terms_if_composed(&self) -> Option<Vec<SearchTerm>> {
        terms_of_composed(self.payload_type, self.payload, SearchTerm::Attestor(*self.attestor.digest()))
    }
}

/// Reads a valid statement without spaces, escapes or further fields outside its predicate. Returns `None` for
/// everything else, so that only the general parser ever refuses a statement.
fn terms_of_composed(payload_type: &str, payload: &[u8], attestor: SearchTerm) -> Option<Vec<SearchTerm>> {
    let text = str::from_utf8(payload).ok()?;
    let mut rest = text.strip_prefix(r#"{"_type":"https://in-toto.io/Statement/v1","subject":[{"#)?;
    let mut terms = Vec::with_capacity(2);
    loop {
        if let Some(name) = rest.strip_prefix(r#""name":"#) {
            rest = plain_string(name)?.1.strip_prefix(',')?;
        }
        let (digest, after) = rest.strip_prefix(r#""digest":{"sha256":""#)?.split_at_checked(64)?;
        terms.push(SearchTerm::Subject(digest.parse::<Digest>().ok()?));
        rest = after.strip_prefix(r#""}}"#)?;
        let Some(next) = rest.strip_prefix(",{") else { break };
        rest = next;
    }
    let (predicate_type, rest) = plain_string(rest.strip_prefix(r#"],"predicateType":"#)?)?;
    let predicate = rest.strip_prefix(r#","predicate":"#)?.strip_suffix('}')?;
    let is_valid = payload_type == STATEMENT_PAYLOAD_TYPE
        && !predicate_type.is_empty()
        && first_control(predicate_type).is_none()
        && predicate.starts_with('{')
        && check_nesting("", predicate, MAX_STATEMENT_NESTING - 1).is_ok()
        && serde_json::from_str::<IgnoredAny>(predicate).is_ok();
    terms.push(attestor);
    terms.sort_unstable();
    terms.dedup();
    is_valid.then_some(terms)
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use jurat_crypto::{KeyCache, KeyName, Signature, SignatureType, SigningKey, Vkey};

    use super::*;
    use crate::{Entry, Statement, Subject};

    fn attestor() -> Vkey {
        Vkey::new(
            KeyName::new("ana").unwrap(),
            SignatureType::Ed25519,
            SigningKey::from_seed(&[1; 32]).verifying_key(),
        )
    }

    fn composed(predicate: &str) -> Vec<u8> {
        let subjects = [Subject::file("é[.pdf", &Digest::of(b"a")), Subject::unnamed(&Digest::of(b"b"))];
        Statement::compose(&subjects, "u", Some(predicate), &attestor()).unwrap()
    }

    /// Asserts that both parsers agree. Returns true if the fast one accepted the statement.
    fn agree(attestor: &Vkey, kind: &str, payload: Vec<u8>) -> bool {
        let attestation =
            Attestation::new(attestor.clone(), kind, payload, Signature::from_bytes([0; 64])).unwrap();
        let general = validate_attestation(&attestation).map(|statement| StatementOutline {
            terms: SearchTerm::of_attestation(&attestation, &statement),
            findable: statement.check_findable(),
        });
        assert_eq!(StatementOutline::of(&attestation), general, "{}", attestation.payload().escape_ascii());
        let (entry, keys) = (Entry::Attestation(attestation).encode(), &mut KeyCache::new());
        let terms = AttestationView::of_entry(&entry, keys).unwrap().terms_if_composed();
        terms
            .inspect(|terms| {
                assert_eq!(general, Ok(StatementOutline { terms: terms.clone(), findable: Ok(()) }));
            })
            .is_some()
    }

    /// Members with different verdicts on one entry would stop the council.
    #[test]
    fn both_parsers_agree_after_any_small_change() {
        let (attestor, payload) = (attestor(), composed(r#"{"a":[1e999,"\ud800",null]}"#));
        assert!(agree(&attestor, STATEMENT_PAYLOAD_TYPE, payload.clone()));
        assert!(!agree(&attestor, "text/plain", payload.clone()));
        let pieces = [
            "",
            " ",
            "\n",
            "\0",
            "\x7f",
            "\u{85}",
            "\\",
            "\"",
            "{",
            "}",
            "[",
            "]",
            ",",
            ":",
            "A",
            "0",
            "\\u0000",
            r#","attestor":"x""#,
            r#","subject":[]"#,
            r#","Predicate":{}"#,
            r#""name":"x","#,
        ];
        for at in 0..=payload.len() {
            for piece in pieces {
                for rest in [at, payload.len().min(at + 1)] {
                    agree(
                        &attestor,
                        STATEMENT_PAYLOAD_TYPE,
                        [&payload[..at], piece.as_bytes(), &payload[rest..]].concat(),
                    );
                }
            }
        }
    }

    #[test]
    fn both_parsers_have_the_same_limit_of_nesting() {
        let payload = alloc::string::String::from_utf8(composed(r#"{"a":null}"#)).unwrap();
        for depth in 60..70 {
            let nested = payload.replace("null", &format!("{}{}", "[".repeat(depth), "]".repeat(depth)));
            assert_eq!(
                agree(&attestor(), STATEMENT_PAYLOAD_TYPE, nested.into()),
                depth + 2 <= MAX_STATEMENT_NESTING
            );
        }
    }
}
