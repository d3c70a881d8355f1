//! A Jurat council's genesis, changes and verified history, without I/O.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod accusation;
mod change;
mod epoch_policy;
mod founder;
mod genesis;
mod history;
pub mod layout;
mod newcomer;
mod refusal;
pub mod standing;

pub use accusation::judge_evidence;
pub use change::rejoin::{MAX_REJOINS, Rejoin, voting_key};
pub use change::{ChangeRefusal, CouncilChange, MembershipChange};
pub use epoch_policy::policy_for_epoch;
pub use founder::{Founder, FounderError};
pub use genesis::{Genesis, GenesisError, Member, MemberName, MemberNameError, WorkError, WorkJson};
pub use history::{
    CouncilHistory, EpochOfError, EpochStep, HistoryError, MAX_HISTORY_BYTES, Seat, StepError, state_digest,
};
pub use jurat_trust::RulesVersion;
pub use layout::LayoutError;
pub use newcomer::{AddressError, HttpUrl, Newcomer, NewcomerError, PeerAddress};
pub use refusal::{OrderRefusal, judge_attestation, judge_subjects};
