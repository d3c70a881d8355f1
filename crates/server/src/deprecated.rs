//! Deprecated items, which keep their behaviour for existing applications.

use jurat_crypto::Seed;
use tokio::sync::watch;

use crate::{
    Config, Listening, NodeFiles, RunError, config::later::LaterSettings, follower::run_follower_with,
    member::run_with,
};

/// Runs a node until `stop` changes. Calls `ready` once it listens.
#[deprecated = "use `run_dir`: this ignores the settings that `Config` has no fields for, such as `peer.timeout`"]
pub async fn run(
    config: Config,
    files: NodeFiles,
    stop: watch::Receiver<bool>,
    ready: impl FnOnce(Listening),
) -> Result<(), RunError> {
    Box::pin(run_with(config, LaterSettings::default(), None, files, stop, ready)).await
}

/// Runs a node that follows a log until `stop` changes. Calls `ready` once it listens.
#[deprecated = "use `run_dir`: this ignores the settings that `Config` has no fields for, such as `mail.guest`"]
pub async fn run_follower(
    config: Config,
    seed: Seed,
    stop: watch::Receiver<bool>,
    ready: impl FnOnce(Listening),
) -> Result<(), RunError> {
    run_follower_with(config, LaterSettings::default(), None, seed, stop, ready).await
}
