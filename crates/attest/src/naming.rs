//! The forms in which a statement has a file's name, and the comparison of statements across those forms.

use std::path::Path;

use jurat_log::{Attestation, Statement, validate_attestation};
pub(crate) use jurat_verify::rules::{SignedFile, SignedName};
use serde_json::Value;

use crate::{Claim, Digest, Failure, Signer, standing::Plain};

/// Returns subjects as a JSON array.
pub(crate) fn list<'a>(subjects: impl IntoIterator<Item = &'a SignedFile>) -> String {
    format!("[{}]", subjects.into_iter().map(|it| it.json.as_str()).collect::<Vec<_>>().join(","))
}

/// Returns true if a strict reader accepts a subject for a file.
pub(crate) fn covers(subject: &SignedFile, file: &Path, digest: Option<Digest>) -> bool {
    subject.digest == digest && (subject.name.is_none() || subject.has_name_of(file))
}

/// Returns true if a known subject makes a new one needless. A name or the lack of one does so for a hash, since the
/// writer has chosen that form before, and has not asked for another.
pub(crate) fn stands_for(known: &SignedFile, wanted: &SignedFile) -> bool {
    let has_name = match (&wanted.name, &wanted.digest) {
        (Some(hash @ SignedName::Hashed(_)), Some(digest)) => {
            known.name.as_ref().is_none_or(|name| name.hashed(digest) == *hash)
        }
        (name, _) => known.name == *name,
    };
    known.json == wanted.json || (has_name && essence(known).is_some_and(|it| Some(it) == essence(wanted)))
}

/// Returns a subject without its name and revision.
fn essence(subject: &SignedFile) -> Option<Value> {
    let mut fields: serde_json::Map<_, _> = serde_json::from_str(&subject.json).ok()?;
    fields.remove("name");
    if let Some(Value::Object(mut annotations)) = fields.remove("annotations") {
        annotations.retain(|name, _| name != "nameHash" && name != "revision");
        fields.extend((!annotations.is_empty()).then(|| ("annotations".into(), annotations.into())));
    }
    Some(fields.into())
}

/// Returns the statement that says the same as a new one, so that sending it logs nothing. `known` has the oldest first.
pub(crate) fn said_before<'a>(
    known: impl Iterator<Item = &'a Attestation>,
    wanted: &Attestation,
) -> Option<&'a Attestation> {
    let same: Vec<_> = known
        .filter(|known| {
            *known == wanted
                || (known.attestor() == wanted.attestor()
                    && says_the_same(known, wanted)
                    && known.verify_signature().is_ok())
        })
        .collect();
    let names = |it: &Attestation| SignedFile::all_in(it).into_iter().map(|subject| subject.name);
    match same[..] {
        [only] => Some(only),
        _ => same.into_iter().max_by_key(|known| names(known).eq(names(wanted))),
    }
}

fn says_the_same(known: &Attestation, wanted: &Attestation) -> bool {
    let [old, new] = [known, wanted].map(SignedFile::all_in);
    if known.payload_type() != wanted.payload_type()
        || old.len() != new.len()
        || !old.iter().zip(&new).all(|(old, new)| stands_for(old, new))
    {
        return false;
    }
    let payload = String::from_utf8_lossy(wanted.payload()).replacen(&list(&new), &list(&old), 1);
    known.payload() == payload.as_bytes() || in_current_layout(known).as_deref() == Some(payload.as_bytes())
}

/// Rewrites a statement of the early releases, which named the attestor outside the predicate.
fn in_current_layout(known: &Attestation) -> Option<Vec<u8>> {
    let statement = validate_attestation(known).ok()?;
    let attestor = statement.attestor()?;
    if statement.predicate().is_some_and(|predicate| predicate.contains(&attestor.to_string())) {
        return None;
    }
    Statement::compose(statement.subjects(), statement.predicate_type(), statement.predicate(), attestor).ok()
}

/// Returns true if a statement hides a name in a hash.
pub(crate) fn has_hash(statement: &Attestation) -> bool {
    SignedFile::all_in(statement).iter().any(|it| matches!(it.name, Some(SignedName::Hashed(_))))
}

/// Signs a statement again for a log that takes no free text, if the hash of a name is its only such text.
pub(crate) fn without_hash(signer: &Signer, statement: &Attestation) -> Option<Result<Attestation, Failure>> {
    let digest = *Plain::of(statement).filter(|plain| plain.caption.is_none())?.digests.first()?;
    let subjects = SignedFile::all_in(statement);
    let hash = subjects.first()?.name.clone().filter(|name| name.plain().is_none())?;
    (subjects == [SignedFile::new(&digest, Some(hash))])
        .then(|| Claim::plain().sign_subjects(signer, &[SignedFile::new(&digest, None)]))
}

/// Makes a statement a new one. A log takes the same bytes only once, and they stay withdrawn.
pub(crate) fn revised(statement: &Attestation, revision: u64) -> Vec<SignedFile> {
    let mut subjects = SignedFile::all_in(statement);
    if let Some(first) = subjects.first_mut()
        && let Ok(Value::Object(mut fields)) = serde_json::from_str(&first.json)
        && let Value::Object(annotations) = fields.entry("annotations").or_insert(serde_json::json!({}))
    {
        annotations.insert("revision".into(), revision.into());
        first.json = Value::from(fields).to_string();
    }
    subjects
}
