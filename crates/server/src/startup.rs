//! Starting a node from its directory.

use std::{
    error::Error,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_backup::check_latest_data;
use jurat_config::{Config, ConfigError, LastRun, NodeFiles, is_unused};
use jurat_crypto::Seed;
use jurat_store::{DataDir, StdFs};
use tokio::sync::watch;
use tracing::warn;

use crate::{Listening, RunError, follower::run_follower, member::run_member};

/// Runs the member, follower or guest in a directory, as `jurat run` does, until `stop` changes. Calls `ready` once
/// the node listens. `passphrase` decrypts the node's key, if that is encrypted.
///
/// All of `node.toml` applies except `[log]`: the node logs through your application's `tracing` subscriber. The
/// `JURAT_` variables that stand for flags are not read. `outgoing.private_only` applies to the whole process.
pub async fn run_dir(
    dir: impl AsRef<Path>,
    passphrase: Option<&[u8]>,
    stop: watch::Receiver<bool>,
    ready: impl FnOnce(Listening),
) -> Result<(), RunError> {
    let dir = dir.as_ref();
    let config = Config::read(dir)?;
    let startup = Startup::new(dir, &config, config.clone())?;
    let role = startup.unlock(passphrase)?;
    startup.run(role, stop, ready).await
}

/// The start of a node, in steps, so that `jurat run` can ask for a passphrase or stop after the checks.
#[derive(Debug)]
pub struct Startup {
    dir: PathBuf,
    config: Config,
    record: LastRun,
}

/// The kind of a node, with its decrypted key.
pub enum Role {
    /// A member of a council, or a solo log.
    Member(Box<NodeFiles>),
    /// A follower or a guest.
    Follower(Seed),
}

impl Startup {
    /// Checks that the node may start on its data. `written` is `node.toml`, and `config` has the overrides too.
    pub fn new(dir: &Path, written: &Config, config: Config) -> Result<Self, RunError> {
        let record = LastRun::new(dir, written, &config)
            .map_err(|error| ConfigError::Read { path: dir.into(), error })?;
        config.check_data(dir)?;
        Ok(Self { dir: dir.into(), config, record })
    }

    /// Reads the node's key, and a member's genesis and history. Refuses a solo log's outdated data, and logs the
    /// settings that are probably mistakes.
    pub fn unlock(&self, passphrase: Option<&[u8]>) -> Result<Role, RunError> {
        let role = match self.config.follow {
            Some(_) => Role::Follower(self.config.read_seed(passphrase)?),
            None => {
                let files = self.config.read_files(passphrase)?;
                if files
                    .council
                    .as_ref()
                    .map_or(files.genesis.members().len(), |known| known.council().size())
                    == 1
                {
                    self.config.check_synchronous(&self.dir)?;
                }
                check_latest_data(&self.dir, &self.config, &files)?;
                Role::Member(Box::new(files))
            }
        };
        self.config.warn_of_mistakes();
        Ok(role)
    }

    /// Runs the node until `stop` changes. Calls `ready` once it listens.
    pub async fn run(
        self,
        role: Role,
        stop: watch::Receiver<bool>,
        ready: impl FnOnce(Listening),
    ) -> Result<(), RunError> {
        let Self { dir, config, record } = self;
        match role {
            Role::Follower(seed) => Box::pin(run_follower(config, Some(record), seed, stop, ready)).await,
            Role::Member(files) => {
                // The node's directory may be read-only, which is no reason to stop.
                if config.needs_data
                    && let Err(error) = move_new_data(&dir, &config, &files)
                {
                    warn!(%error, "a start without this log's data would not be noticed");
                }
                Box::pin(run_member(config, Some(record), *files, stop, ready)).await
            }
        }
    }
}

/// Moves a new solo log's empty data to the place that its first start names. Left in `dir`, it would make every start
/// without the volume look like the first.
fn move_new_data(dir: &Path, config: &Config, files: &NodeFiles) -> Result<(), Box<dyn Error>> {
    let created = dir.join("data");
    let mark = created.join("format");
    if mark.exists() && is_unused(&created) {
        DataDir::open_for(Arc::new(StdFs), &config.data, files.genesis.network(), &files.member.link)?;
        if created.canonicalize()? != config.data.canonicalize()? {
            fs::remove_file(&mark).map_err(|error| format!("can't remove {}: {error}", mark.display()))?;
        }
    }
    Ok(())
}
