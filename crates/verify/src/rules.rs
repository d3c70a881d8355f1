//! The rules of a verdict, and its parts, for a program that prints its own reports or signs statements.
//!
//! The rules get a log's answers through one trait, and import nothing from the other modules. An application that only
//! verifies needs the types at the crate's root, and none of these.

pub(crate) mod account;
pub(crate) mod advice;
pub(crate) mod anchor;
pub(crate) mod answers;
pub(crate) mod assessment;
pub(crate) mod criteria;
pub(crate) mod dated_by;
pub(crate) mod growth;
pub(crate) mod keys;
pub mod manifest;
pub(crate) mod outcome;
pub(crate) mod pack_scope;
pub(crate) mod report;
pub(crate) mod saved;
pub(crate) mod statement;
pub(crate) mod theft;
pub(crate) mod verdict;
pub(crate) mod withdrawal;

pub use self::{
    account::json::AccountJson,
    advice::Advice,
    anchor::{
        FailedCheck, Recency, Rule, Signers, checkpoint, first_conflict, memory::shorter_log, parse_history,
    },
    answers::{Need, withheld_warning},
    assessment::{Assessment, VerifiedReceipt},
    dated_by::dated_by,
    keys::{
        attestor_key::{AttestorKey, describe_federation},
        replayed::{ReplayRefusal, Replayed},
    },
    report::{Conclusion, Decisive, Report, cosigner_name, no_later_than},
    saved::{is_note, is_proof, is_receipt, restore_signed},
    statement::{
        EntryPosition, NameCheck, SignedFile, SignedName, StatementKind, claim, is_renamed, other_name,
        shortened,
    },
    theft::{Provenance, Undecided, WAYS_OUT},
    withdrawal::{Withdrawal, WithdrawalStatus},
};
