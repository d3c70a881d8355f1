//! Further seeds of the generated histories. They run with the integration suites, which keeps a first test run short.

use crate::{agreement, membership};

#[test]
fn losses() {
    agreement::play_losses(8..40);
}

#[test]
fn crashes() {
    agreement::play_crashes(115..160);
}

#[test]
fn partitions() {
    agreement::play_partitions(210..240);
}

#[test]
fn liars() {
    agreement::play_liars(312..360);
}

/// `PBFT_SEEDS=2000 cargo test -p jurat-pbft --test replicas further_seeds::changes` plays more.
#[test]
fn changes() {
    membership::play_changes(20..option_env!("PBFT_SEEDS").map_or(40, |seeds| seeds.parse().unwrap()));
}
