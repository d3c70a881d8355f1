//! Compatibility with earlier releases: data that opens, commands, routes, fields and items that stay.

#![expect(clippy::unwrap_used, reason = "a suite fails by panicking")]
#![expect(deprecated, reason = "whatever a release offered has to keep working")]

mod archive;
mod changed_council;
mod council;
mod examples;
mod founded_council;
mod grown_log;
mod items;
mod key_value_store;
mod ledger;
mod limited_council;
mod mail;
mod offer;
mod pbft_restart;
mod public_log;
mod recorded_council;
mod synchronous_log;
