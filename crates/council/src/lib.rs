//! A Jurat council's genesis, changes and verified history, without I/O.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! # Items by task
//!
//! | to | use |
//! |---|---|
//! | read a history, and list its members | [`CouncilHistory::from_json`], [`CouncilHistory::members_of`], [`Seat`] |
//! | get the policy for a checkpoint or a receipt | [`CouncilHistory::policy_for`], [`policy_for_epoch`] |
//! | found a council | [`Genesis`], [`Member`], [`Founder`] |
//! | add, remove or replace a member | [`Newcomer`], [`MembershipChange`], [`CouncilChange`] |
//! | replay the registry from a log | [`Genesis::registry`], [`judge_evidence`], [`judge_attestation`] |
//! | implement a node | [`EpochStep`], [`Rejoin`], [`standing`], [`layout`] |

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
pub use jurat_pbft::{Epoch, ReplicaId, Sequence};
pub use jurat_trust::RulesVersion;
#[doc(inline)]
pub use layout::LayoutError;
pub use newcomer::{AddressError, HttpUrl, Newcomer, NewcomerError, PeerAddress};
pub use refusal::{OrderRefusal, judge_attestation, judge_subjects};
