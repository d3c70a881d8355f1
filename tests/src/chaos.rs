//! Disasters for councils of real processes: `cargo xtask chaos`.
//!
//! A run lives in namespaces of its own ([`enter`]), gives each node its own network, keeps clients busy, and
//! lets one disaster follow the other in an order that depends on a seed.

mod disasters;
mod disk;
mod figures;
mod network;
mod run;
mod sandbox;

pub use network::Network;
pub use run::Options;
pub use sandbox::{GUARD, INSIDE, enter, guard, inside, way_in};
