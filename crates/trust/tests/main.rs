//! Tests of the crate's public interface, as one program.

mod model;
mod rules;
mod world;
