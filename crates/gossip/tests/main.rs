//! Tests of the crate's public interface, as one program.

mod following;
mod memory;
mod node;
mod reconciling;
mod spreading;
