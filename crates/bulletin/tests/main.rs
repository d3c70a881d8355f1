//! Tests of the crate's public interface, as one program.

mod other_hands;
mod prices;
mod vectors;
mod weaknesses;
