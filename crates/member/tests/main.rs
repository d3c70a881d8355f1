//! Tests of the crate's public interface, as one program.

mod formats;
mod hostile;
mod support;
