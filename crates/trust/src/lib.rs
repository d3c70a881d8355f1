//! The registry of a Jurat network: a deterministic state machine over the ordered log.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! # Items by task
//!
//! | to | use |
//! |---|---|
//! | found a registry, and apply operations | [`Registry`], [`RulesVersion`], [`Event`], [`Rejection`] |
//! | sign an operation | [`Act`], [`Operation`], [`SignedOperation`], [`SequenceDomain`] |
//! | register a federation | [`Registration`], [`KeySet`], [`NewTeam`], [`Settings`] |
//! | enrol, rotate and revoke keys | [`Act::AddAttestors`], [`EnrolmentRequest`], [`Rotation`], [`RevocationTerms`], [`Operation::self_revocation`] |
//! | look a key up | [`Registry::key_report`], [`Registry::key_standing`] |
//! | trust another federation | [`Act::EstablishTrust`], [`Relationship`], [`Score`] |
//! | propose a deal, and approve it | [`Draft`], [`Act::Approve`], [`Act::Witness`], [`ProposalStatus`] |
//! | have the council vote | [`Action`], [`Admission`], [`WriterSetting`], [`PolicyChange`], [`Registry::tally`] |
//! | query the state | [`Registry::federation`], [`Registry::proposal`], [`Registry::trust`], [`view`], [`collusion`] |
//! | store the state, or prove a decision | [`Registry::snapshot`], [`Registry::restore`], [`ActionProof`] |
//! | implement a node | [`quota`], [`standing`], [`Roster`] |
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod action;
mod admission;
mod apply;
mod authority;
mod bootstrap;
pub mod collusion;
mod council;
mod decision;
mod drawing;
mod enrolment;
mod erasure;
mod event;
mod federation;
mod graph;
mod growth;
mod indexes;
mod key_changes;
mod key_report;
mod keys;
mod membership;
mod motion;
mod operation;
mod policy;
mod precaution;
mod proof;
mod proposal;
mod proposal_body;
pub mod quota;
mod reclaim;
mod registry;
mod rejection;
mod reputation;
mod resolution;
mod revocation;
mod rules;
mod score;
mod sequence;
mod snapshot;
pub mod standing;
mod table;
mod team;
mod text;
mod time;
mod trust;
mod unlisted;
pub mod view;
mod vote;
mod wire;
mod witness;
mod writers;

pub use action::{Action, ActionError, MAX_PAYLOAD_BYTES, NewMember, Recovery};
pub use admission::Admission;
pub use enrolment::EnrolmentRequest;
pub use erasure::ERASE;
pub use event::Event;
pub use federation::Status;
pub use key_report::{KeyReport, KeyRole, Voucher};
pub use keys::{KeyBytes, KeyStanding, MAX_GRACE_DAYS, Revocation};
pub use membership::Roster;
pub use motion::Motion;
pub use operation::{
    Act, CheckedOperation, Checks, DEFAULT_MIN_TEAM_COUNT, Draft, KeyGroup, KeySet, MAX_ACCUSATION_BYTES,
    MAX_AFFECTED, MAX_KEYS, MAX_OPERATION_BYTES, MAX_SIGNATURES, MAX_TEAMS, NewTeam, OPERATION, Operation,
    OperationSignature, Registration, Rotation, Settings, SignedOperation, WitnessRule,
};
pub use policy::{LEVELS, Parameter, Policy, PolicyChange, PolicyError};
pub use proof::{ActionProof, ActionProofError};
pub use proposal::{Outcome, ProposalId, ProposalStatus, Proposals};
pub use reclaim::RECLAIM_VOTES;
pub use registry::Registry;
pub use rejection::Rejection;
pub use resolution::BULLETIN_PRICE;
pub use revocation::RevocationNotice;
pub use revocation::{RevocationTerms, Revoker};
pub use rules::RulesVersion;
pub use score::{Score, ScoreError};
pub use sequence::{MAX_SEQUENCE_STEP, SequenceDomain};
pub use snapshot::Revision;
pub use snapshot::SnapshotError;
pub use text::{ActionType, Description, FederationId, MAX_NAME_BYTES, Name, TeamId, TextError};
pub use time::{MILLIS_PER_DAY, OrderedTime};
pub use trust::Relationship;
pub use unlisted::revocation_mark;
pub use wire::DecodeError;
pub use writers::{WriterMode, WriterPolicy, WriterSetting, envelope_mark, stamp_preimage};
