//! Error responses for refused entries.

use axum::http::StatusCode;
use jurat_engine::ReceiptAnswer;
use jurat_log::{Attestation, EntryError, StatementError, validate_attestation};
use jurat_member::{EntryRefusal, OrderRefusal};

use super::problem::Problem;

/// Describes an entry that failed a check.
pub(super) fn of_entry(refusal: &EntryRefusal) -> Problem {
    let unprocessable = |title, field: String| {
        Problem::new(StatusCode::UNPROCESSABLE_ENTITY, title, refusal.to_string()).field(field)
    };
    match refusal {
        EntryRefusal::Signature => unprocessable("bad signature", "signatures[0].sig".into()),
        EntryRefusal::OperationSignature(_) => unprocessable("bad signature", "signatures".into()),
        EntryRefusal::Statement(error) => {
            let field = match error {
                StatementError::PayloadType(_) => "payloadType".to_owned(),
                StatementError::Json(error) if error.place == "the statement" => "payload".into(),
                StatementError::Json(error) => format!("payload.{}", error.place),
                StatementError::Type(_) => "payload._type".into(),
                StatementError::NoSubject => "payload.subject".into(),
                StatementError::NoDigest(place)
                | StatementError::EmptyDigest(place)
                | StatementError::NoSha256(place)
                | StatementError::Sha256(place) => {
                    format!("payload.{place}")
                }
                StatementError::PredicateType => "payload.predicateType".into(),
                StatementError::Attestor(_) | StatementError::OtherAttestor { .. } => {
                    "payload.attestor".into()
                }
                StatementError::NotUtf8 => "payload".into(),
            };
            unprocessable("not a statement", field)
        }
        EntryRefusal::Entry(EntryError::TooLong(_)) => {
            Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too long", refusal.to_string()).field("payload")
        }
        EntryRefusal::Operation(_) => unprocessable("not a registry operation", "operation".into()),
        EntryRefusal::Entry(_) | EntryRefusal::Change(_) | EntryRefusal::MadeInOrder => {
            unprocessable("not an attestation", "the envelope".into())
        }
    }
}

/// Checks whether an attestation would be refused by everyone, because its signature or its statement is
/// invalid.
pub fn bad_signature(attestation: &Attestation) -> Option<Problem> {
    if attestation.verify_signature().is_err() {
        return Some(of_entry(&EntryRefusal::Signature));
    }
    validate_attestation(attestation).err().map(|error| of_entry(&EntryRefusal::Statement(error)))
}

/// Describes an entry that would be refused if it were ordered now.
pub(super) fn of_order(refusal: &OrderRefusal) -> Problem {
    let (title, field) = match refusal {
        OrderRefusal::Operation(_) => ("refused by the registry", "operation"),
        OrderRefusal::RevokedKey { .. } => ("the key is not in use", "signatures[0].keyid"),
        OrderRefusal::Unfindable(error) => return of_entry(&EntryRefusal::Statement(error.clone())),
    };
    Problem::new(StatusCode::UNPROCESSABLE_ENTITY, title, refusal.to_string()).field(field)
}

/// Describes an entry that is in the log as refused. The log doesn't contain the reason, which follows from a
/// replay.
pub(super) fn of_logged(reason: Option<&OrderRefusal>, logged: ReceiptAnswer) -> Problem {
    let mut problem = reason.map_or_else(
        || {
            let detail = "it was refused when its turn came; 'jurat registry replay' shows the reason";
            Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "refused in order", detail)
        },
        of_order,
    );
    problem.detail += &format!(" (entry {} of the log records this permanently)", logged.index);
    problem.logged = Some(logged.into());
    problem
}
