//! Error responses for refused entries.

use axum::http::StatusCode;
use jurat_api::log_json::ReceiptAnswer;
use jurat_council::OrderRefusal;
use jurat_log::{Attestation, EntryError, StatementError, validate_attestation};
use jurat_member::{Denial, EntryRefusal};

use super::problem::Problem;

/// Time after which a node that lacked room on its disk is worth asking again, in seconds.
const DISK_RETRY: u32 = 300;

/// Describes an entry that admission turned away.
#[must_use]
pub fn of_denial(denial: &Denial) -> Problem {
    let problem = |status, title| Problem::new(status, title, denial.to_string());
    match denial {
        Denial::UnknownKey | Denial::UnknownFederation | Denial::Renamed => {
            problem(StatusCode::FORBIDDEN, "not a known writer")
        }
        Denial::FreeText => problem(StatusCode::FORBIDDEN, "no free text"),
        Denial::EarlyRequest => problem(StatusCode::FORBIDDEN, "needs later rules"),
        Denial::TooLongToKeep(_) => problem(StatusCode::FORBIDDEN, "too long to keep"),
        Denial::AboveAllowance => problem(StatusCode::FORBIDDEN, "above the allowance"),
        Denial::Spent { wait, .. } => problem(StatusCode::TOO_MANY_REQUESTS, "allowance used up")
            .retry_after(u32::try_from(wait.as_secs() + 1).unwrap_or(u32::MAX)),
        Denial::Unpaid(price) => problem(StatusCode::PAYMENT_REQUIRED, "stamp needed").price(*price),
        Denial::Futile(refusal) => of_order(refusal),
        Denial::Growth(rejection) => of_order(&(**rejection).clone().into()),
        Denial::PlaceTaken => problem(StatusCode::SERVICE_UNAVAILABLE, "overloaded").retry_after(1),
        Denial::Behind => problem(StatusCode::SERVICE_UNAVAILABLE, "not ready").retry_after(1),
        Denial::DiskLow => {
            problem(StatusCode::SERVICE_UNAVAILABLE, "no room for strangers").retry_after(DISK_RETRY)
        }
        Denial::DiskFull => problem(StatusCode::SERVICE_UNAVAILABLE, "disk full").retry_after(DISK_RETRY),
    }
}

/// Describes an entry that admission dropped while it waited to be ordered.
#[must_use]
pub fn of_dropped(denial: &Denial) -> Problem {
    let mut problem = of_denial(denial);
    problem.detail.insert_str(0, "the entry was dropped before it was ordered; ");
    problem
}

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
