//! Nodes are killed, paused, cut off from their quorum and given damaged files. Nothing that was acknowledged
//! is lost, and unusable data is refused and left unchanged.

mod censor;
mod files;
mod kills;
mod quorum;
mod signals;
