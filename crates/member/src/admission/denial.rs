//! The reasons for which admission turns an entry away, each with advice.

use std::time::Duration;

use jurat_trust::{Rejection, quota::QuotaAccount};

use jurat_council::OrderRefusal;

/// The reason why an entry is not ordered. It leaves nothing in the log, and can be submitted again.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Denial {
    /// A stranger attests in a log of known writers.
    #[error(
        "this log accepts only keys in use by federations that have a seat or were admitted: ask an admin of one to \
         enrol your key ('jurat federation enrol --help')"
    )]
    UnknownKey,
    /// A stranger's operation is not accepted.
    #[error(
        "this log accepts only new operations of federations that have a seat or were admitted, signed by their own \
         keys: ask a member's admin to sign your registration too, and then the council to admit you"
    )]
    UnknownFederation,
    /// The entry counts as a stranger's only because of a fault for which any log would refuse it.
    #[error(transparent)]
    Futile(Box<OrderRefusal>),
    /// A known writer's envelope has another name.
    #[error(
        "this envelope may be in the log under another name, so it counts as a stranger's: submit it under its first \
         name, or sign a statement whose predicate has your vkey as \"attestor\""
    )]
    Renamed,
    /// A stranger's attestation has more than a digest.
    #[error(
        "this log accepts no free text from strangers: attest with --no-names or --private, without a predicate or \
         type, and under a key name of at most 64 bytes; withdraw with --reason -"
    )]
    FreeText,
    /// A stranger's entry could never be erased, and has this many bytes too many.
    #[error(
        "withdrawals and operations can't be erased, so this log accepts only short ones from strangers: shorten the \
         reason, description or payload by {0} bytes, or give a link or a digest in its place"
    )]
    TooLongToKeep(usize),
    /// The entry is larger than a whole day's allowance.
    #[error(
        "the entry is larger than its writer's daily allowance: attest with --manifest, or ask the council for more"
    )]
    AboveAllowance,
    /// The day's allowance is used up.
    #[error("{}", advice_for(*payer))]
    Spent {
        /// The holder of the allowance.
        payer: QuotaAccount,
        /// Time until it is renewed.
        wait: Duration,
    },
    /// The request lacks a stamp with this many zero bits.
    #[error(
        "strangers have used half of today's allowance, so this request needs a stamp of {0} zero bits: current \
         programs, pages and packages make it by themselves; nothing was taken"
    )]
    Unpaid(u32),
    /// An operation has a request to enrol, which the rules in force don't know.
    #[error("a request to enrol needs version 5 of the registry's rules: ask the council to adopt them")]
    EarlyRequest,
    /// The registry has no room for the operation's records.
    #[error(transparent)]
    Growth(Box<Rejection>),
    /// The place of a costly operation is taken.
    #[error(
        "this node takes few erasures, and few revocations with successors or with a grace period, at a time: submit \
         again in a moment. Revoking only the key in use, at once, never has to wait"
    )]
    PlaceTaken,
    /// The node would refuse the entry, but may lack batches that the council has.
    #[error(
        "this node may lack the council's latest decisions, so it can't judge the entry: submit again in a moment, or \
         to another member"
    )]
    Behind,
    /// The node keeps the rest of its disk for known writers.
    #[error("this node keeps the rest of its disk for known writers: submit to another member, or later")]
    DiskLow,
    /// The node has no room for any entry.
    #[error("this node's disk is almost full: submit to another member, or once its operator has made room")]
    DiskFull,
}

impl Denial {
    /// Returns the answer of a node that may lack the council's latest batches.
    #[must_use]
    pub fn while_behind(self) -> Self {
        match self {
            // These ask for another try anyway.
            Self::Unpaid(_) | Self::PlaceTaken | Self::DiskLow | Self::DiskFull => self,
            _ => Self::Behind,
        }
    }
}

const fn advice_for(payer: QuotaAccount) -> &'static str {
    match payer {
        QuotaAccount::Strangers => {
            "today's allowance for strangers is used up: submit again after midnight UTC, or ask an admin of a known \
             federation to enrol your key ('jurat federation enrol --help')"
        }
        QuotaAccount::Federation(_) => {
            "your federation's allowance for today is used up: submit again after midnight UTC, or ask the council for \
             more ('jurat proposal create --allowance')"
        }
        QuotaAccount::Guests => {
            "too many revocations arrive at once: submit again in a few seconds, or to another member"
        }
        _ => "today's allowance for such operations is used up: submit again after midnight UTC",
    }
}
