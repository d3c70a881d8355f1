//! Tests of the crate's public interface, as one program.

mod properties;
mod vectors;
