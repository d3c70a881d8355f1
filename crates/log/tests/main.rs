//! Tests of the crate's public interface, as one program.

mod lies;
mod properties;
mod vectors;
