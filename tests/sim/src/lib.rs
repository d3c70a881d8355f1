//! Whole councils in virtual time: one thread, one seed, one history.
//!
//! The nodes are the shipped ones, from the core down to the journal and the log on a simulated disk; links,
//! clocks, clients and traitors are simulated. First there is trouble, then calm. Nothing may go wrong during
//! the trouble, and everything must be done in time once it is over. `cargo xtask sim` runs it.

// The file is shared with the suites, whose library would bring the whole command line.
#[path = "../../src/attestor.rs"]
mod attestor;
mod bytes;
mod checker;
mod clients;
mod conspiracy;
mod dice;
mod effects;
mod erasures;
pub mod gaps;
mod growth;
mod invariants;
mod letters;
mod links;
pub mod load;
mod losses;
mod mail;
mod old_keys;
mod operations;
mod operators;
mod plan;
mod plant;
mod process;
mod receipts;
mod scenario;
mod schedule;
mod seen;
mod shrink;
mod ticked;
mod trace;
mod treason;
mod trouble;
mod verified;
mod world;
mod writers;

pub use attestor::{Attestor, leaf_hash};
pub use invariants::Violation;
pub use plan::Plan;
pub use plant::Plant;
pub use scenario::Scenario;
pub use seen::Seen;
pub use shrink::shrink;
pub use world::Outcome;

/// Plays a plan. With `trace`, the outcome has a readable account of the history.
#[must_use]
pub fn play(plan: Plan, trace: bool) -> Outcome {
    match plan.scenario {
        Scenario::Letters => letters::play(plan, trace),
        Scenario::Growth => growth::play(plan, trace),
        Scenario::OldKeys => old_keys::play(plan, trace),
        _ => world::World::play(plan, trace),
    }
}
