//! Tests of the crate's public interface, as one program.

mod following;
mod limits;
mod memory;
mod node;
mod reconciling;
mod spreading;
