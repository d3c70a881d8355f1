//! in-toto Statements: signed claims about files ([statement
//! v1](https://github.com/in-toto/attestation/blob/main/spec/v1/statement.md)).
//!
//! Jurat adds one field to the predicate: `attestor`, the attestor's vkey string. An Ed25519 signature covers
//! the key but not the name that the envelope gives it; with this field the name is signed as well. The field
//! has the same meaning at the top level of the statement, where in-toto's own libraries refuse unknown
//! fields.

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString},
    vec::Vec,
};
use core::str;

use jurat_crypto::{Digest, Vkey, VkeyError};
use serde::Serialize;
use serde_json::value::RawValue;

use crate::{
    Attestation, JsonError, JsonProblem,
    json::{Object, check_nesting, member},
};

/// The payload type of in-toto Statements in DSSE. Statements with a specific predicate may instead have the
/// type `application/vnd.in-toto.<predicate>+json`.
pub const STATEMENT_PAYLOAD_TYPE: &str = "application/vnd.in-toto+json";

/// Maximum nesting of arrays and objects in a statement, including its outermost object.
pub const MAX_STATEMENT_NESTING: usize = 64;

const TYPE: &str = "https://in-toto.io/Statement/v1";
const SHA256: &str = "sha256";
const ATTESTOR: &str = "attestor";
const STATEMENT_FIELDS: [&str; 5] = ["_type", "subject", "predicateType", "predicate", ATTESTOR];
const SUBJECT_FIELDS: [&str; 2] = ["name", "digest"];

/// A claim about one or more files or other artifacts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Statement {
    subjects: Vec<Subject>,
    predicate_type: String,
    predicate: Option<String>,
    attestor: Option<Vkey>,
}

/// An artifact that a statement is about: its digests and an optional name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Subject {
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    #[serde(rename = "digest")]
    digests: BTreeMap<String, String>,
}

/// An error checking a statement that is to be logged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StatementError {
    /// The payload type is not one of in-toto Statements.
    #[error(
        "the payload type is {0:?}; the log takes {STATEMENT_PAYLOAD_TYPE:?}, or application/vnd.in-toto.PREDICATE+json"
    )]
    PayloadType(String),
    /// The payload is not UTF-8.
    #[error("the statement is not UTF-8")]
    NotUtf8,
    /// A field is missing or wrong.
    #[error(transparent)]
    Json(#[from] JsonError),
    /// The statement is of another version.
    #[error("_type is {0:?}; the log takes {TYPE:?}")]
    Type(String),
    /// The statement has no subjects.
    #[error("subject is empty; a statement is about one artifact at least")]
    NoSubject,
    /// A subject has no digest that identifies it.
    #[error("{0} is empty; a subject has one digest at least")]
    NoDigest(String),
    /// A digest is empty.
    #[error("{0} is empty")]
    EmptyDigest(String),
    /// A SHA-256 digest is not written as 64 lower-case hex digits.
    #[error("{0} is not 64 lower-case hex digits")]
    Sha256(String),
    /// A subject has no SHA-256 digest, so that neither searches nor proofs would find it. Logs may contain
    /// such statements, but nodes no longer accept new ones.
    #[error("{0} has no sha256, by which attested files are found; add it to the others")]
    NoSha256(String),
    /// The predicate type is empty or has a control character.
    #[error("predicateType is empty or has a control character; it is a URI")]
    PredicateType,
    /// The attestor is not a vkey.
    #[error("attestor is a vkey: {0}")]
    Attestor(VkeyError),
    /// The statement names a different attestor from the signer.
    #[error("attestor is {named}, and {signed} has signed")]
    OtherAttestor {
        /// Attestor named in the statement.
        named: Box<Vkey>,
        /// Key and name in the envelope.
        signed: Box<Vkey>,
    },
}

/// Checks everything about an attestation except its signature, and returns its statement.
///
/// The result depends on the attestation alone, so that all members of a council reach the same one. The
/// content of the predicate and unknown fields are left to the consumers of the statement.
pub fn validate_attestation(attestation: &Attestation) -> Result<Statement, StatementError> {
    if !is_statement_type(attestation.payload_type()) {
        return Err(StatementError::PayloadType(attestation.payload_type().into()));
    }
    Statement::parse(attestation.payload(), attestation.attestor())
}

/// Returns true if payloads of this type are in-toto Statements in JSON
/// ([envelope](https://github.com/in-toto/attestation/blob/main/spec/v1/envelope.md)).
fn is_statement_type(payload_type: &str) -> bool {
    let predicate = payload_type.strip_prefix("application/vnd.in-toto.");
    let predicate = predicate.and_then(|rest| rest.strip_suffix("+json"));
    payload_type == STATEMENT_PAYLOAD_TYPE || predicate.is_some_and(|predicate| !predicate.is_empty())
}

impl Statement {
    /// Writes a statement as the payload of an attestation. The attestor is named in the predicate, unless
    /// the predicate already has an `attestor`.
    ///
    /// `predicate` must be the JSON text of an object. The returned payload passes the checks of
    /// [`validate_attestation`].
    pub fn compose(
        subjects: &[Subject],
        predicate_type: &str,
        predicate: Option<&str>,
        attestor: &Vkey,
    ) -> Result<Vec<u8>, StatementError> {
        let no_object = |_| JsonError { place: "predicate".into(), problem: JsonProblem::NotA("an object") };
        let predicate = RawValue::from_string(naming(predicate.unwrap_or("{}"), attestor)?);
        let predicate = predicate.map_err(no_object)?;
        let fields = Fields { type_: TYPE, subject: subjects, predicate_type, predicate: &predicate };
        let payload = serde_json::to_vec(&fields).map_err(no_object)?;
        Self::parse(&payload, attestor)?;
        Ok(payload)
    }

    fn parse(payload: &[u8], signed: &Vkey) -> Result<Self, StatementError> {
        let text = str::from_utf8(payload).map_err(|_| StatementError::NotUtf8)?;
        check_nesting("the statement", text, MAX_STATEMENT_NESTING)?;
        let statement = Object::parse("the statement", text)?;
        statement.refuse_look_alikes(&STATEMENT_FIELDS)?;
        let type_ = statement.string("_type")?;
        if type_ != TYPE {
            return Err(StatementError::Type(type_));
        }
        let subjects: Vec<Subject> =
            statement.objects("subject")?.iter().map(Subject::parse).collect::<Result<_, _>>()?;
        if subjects.is_empty() {
            return Err(StatementError::NoSubject);
        }
        let predicate_type = statement.string("predicateType")?;
        if predicate_type.is_empty() || predicate_type.chars().any(char::is_control) {
            return Err(StatementError::PredicateType);
        }
        let predicate = statement.optional_object_text("predicate")?.map(ToString::to_string);
        let attestor = match statement.optional_string(ATTESTOR)? {
            None => predicate.as_deref().filter(|predicate| names(predicate, signed)).map(|_| signed.clone()),
            // A vkey has only one spelling, and comparing strings is far cheaper than decoding a curve point.
            Some(named) if named == signed.to_string() => Some(signed.clone()),
            Some(named) => {
                let named = Box::new(named.parse().map_err(StatementError::Attestor)?);
                return Err(StatementError::OtherAttestor { named, signed: Box::new(signed.clone()) });
            }
        };
        Ok(Self { subjects, predicate_type, predicate, attestor })
    }

    /// The artifacts that the statement is about, at least one.
    #[must_use]
    pub fn subjects(&self) -> &[Subject] {
        &self.subjects
    }

    /// Refuses a statement if one of its subjects could not be found in the log. Otherwise the log would
    /// claim that nobody attested an attested file.
    pub fn check_findable(&self) -> Result<(), StatementError> {
        match self.subjects.iter().position(|subject| !subject.digests.contains_key(SHA256)) {
            Some(place) => Err(StatementError::NoSha256(format!("subject[{place}].digest"))),
            None => Ok(()),
        }
    }

    /// Returns the first subject with this SHA-256 digest.
    #[must_use]
    pub fn subject(&self, sha256: &Digest) -> Option<&Subject> {
        self.subjects.iter().find(|subject| subject.sha256().as_ref() == Some(sha256))
    }

    /// URI of the kind of claim.
    #[must_use]
    pub fn predicate_type(&self) -> &str {
        &self.predicate_type
    }

    /// The claim itself, as the JSON text of an object. Only its syntax and nesting are checked.
    #[must_use]
    pub fn predicate(&self) -> Option<&str> {
        self.predicate.as_deref()
    }

    /// The attestor named by the statement, which is also its signer. If it is `None`, the name in the
    /// envelope is an unsigned label.
    #[must_use]
    pub const fn attestor(&self) -> Option<&Vkey> {
        self.attestor.as_ref()
    }
}

impl Subject {
    /// Creates the subject for a file from its name and the SHA-256 digest of its content.
    #[must_use]
    pub fn file(name: impl Into<String>, sha256: &Digest) -> Self {
        Self { name: Some(name.into()), digests: BTreeMap::from([(SHA256.into(), sha256.to_string())]) }
    }

    /// Creates the subject for a file from only the SHA-256 digest of its content.
    #[must_use]
    pub fn unnamed(sha256: &Digest) -> Self {
        Self { name: None, ..Self::file("", sha256) }
    }

    fn parse(subject: &Object<'_>) -> Result<Self, StatementError> {
        subject.refuse_look_alikes(&SUBJECT_FIELDS)?;
        let set = subject.object("digest")?;
        let mut digests = BTreeMap::new();
        for algorithm in set.names() {
            let value = set.string(algorithm)?;
            if value.is_empty() {
                return Err(StatementError::EmptyDigest(set.place(algorithm)));
            }
            if algorithm == SHA256 && value.parse::<Digest>().is_err() {
                return Err(StatementError::Sha256(set.place(algorithm)));
            }
            digests.insert(algorithm.to_string(), value);
        }
        if digests.is_empty() {
            return Err(StatementError::NoDigest(subject.place("digest")));
        }
        Ok(Self { name: subject.optional_string("name")?, digests })
    }

    /// Name of the artifact.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        self.name.as_deref()
    }

    /// All digests by algorithm, at least one. Only the form of the SHA-256 digest is checked.
    #[must_use]
    pub const fn digests(&self) -> &BTreeMap<String, String> {
        &self.digests
    }

    /// The SHA-256 digest, which receipts are verified against.
    #[must_use]
    pub fn sha256(&self) -> Option<Digest> {
        self.digests.get(SHA256)?.parse().ok()
    }
}

/// Adds a member that names the attestor, unless the predicate already has an `attestor`.
fn naming(predicate: &str, attestor: &Vkey) -> Result<String, JsonError> {
    let predicate = predicate.trim();
    let is_free = match member("predicate", predicate, ATTESTOR) {
        Ok(named) => named.is_none(),
        Err(JsonError { problem: JsonProblem::Twice(_), .. }) => false,
        Err(error) => return Err(error),
    };
    let Some(rest) = predicate.strip_prefix('{').filter(|_| is_free) else { return Ok(predicate.into()) };
    let (named, rest) = (serde_json::Value::from(attestor.to_string()), rest.trim_start());
    let comma = if rest.starts_with('}') { "" } else { "," };
    Ok(format!("{{\"{ATTESTOR}\":{named}{comma}{rest}"))
}

/// Returns true if a predicate names this attestor. An `attestor` member of any other form is ignored.
fn names(predicate: &str, attestor: &Vkey) -> bool {
    // Most predicates by other tools don't, and a text search shows that faster than parsing.
    predicate.contains(&attestor.id().to_string())
        && member("predicate", predicate, ATTESTOR).is_ok_and(|named| {
            named.and_then(|named| serde_json::from_str(named).ok()) == Some(attestor.to_string())
        })
}

/// The fields of a statement, in the order in which they are written.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Fields<'a> {
    #[serde(rename = "_type")]
    type_: &'static str,
    subject: &'a [Subject],
    predicate_type: &'a str,
    predicate: &'a RawValue,
}
