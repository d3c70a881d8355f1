//! Tests of the crate's public interface, as one program.

mod council_history;
mod formats;
mod hostile;
mod invitations;
mod support;
