//! The registry's answers, from a node or from a log.

pub(crate) mod log_choice;
mod source;
mod typed_proposal;
mod upkeep;

pub(crate) use log_choice::{history_for, replay_all};
pub(crate) use source::{OpenRegistry, RegistrySource, ask_node, if_known};
pub(crate) use typed_proposal::{LEAST_DIGITS, TypedProposal, short};
pub(crate) use upkeep::{rules_at, seats_without_vote, upkeep};
