//! Tests of the crate's public interface, as one program.

mod embedded;
mod hardening;
mod hashcash;
mod json;
mod pages;
