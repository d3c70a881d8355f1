//! Tests of the crate's public interface, as one program.

mod authority;
mod history;
mod invitations;
mod lies;
mod refusals;
mod support;
