//! The results of a [`Registry`](crate::Registry)'s queries, which serialise to the JSON of a node's HTTP interface.

pub use crate::{
    bootstrap::{BootstrapStatus, Caps, NextLevel},
    council::CouncilSeat,
    federation::FederationView,
    graph::{GraphFederation, GraphTrust, TrustGraph},
    key_changes::RetiredKey,
    proposal::{ApprovalView, ProposalView, RejectionView, WitnessView},
    registry::Size,
    team::TeamView,
    trust::TrustView,
    vote::{Stance, Tally, Voter},
    witness::{EligibleWitness, Requirements},
};
