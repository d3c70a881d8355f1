//! A model of a small council for `stateright`. Honest members are the shipped replicas; traitors send
//! everything that they can sign or have received.

pub(crate) mod rosters;
mod search;
mod traitor;
mod world;

pub(crate) use search::{DECIDED_IN, TWO_SEQUENCES, counterexample, explore, walk};
pub(crate) use world::{Case, World};
