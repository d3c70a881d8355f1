//! The data of every release opens whole.

mod archive;
mod changed_council;
mod configurations;
mod council;
mod founded_council;
mod grown_log;
mod key_value_store;
mod ledger;
mod libraries;
mod limited_council;
mod mail;
mod public_log;
mod recorded_council;
mod replaced_member;
mod synchronous_log;
