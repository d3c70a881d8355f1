//! The check that a backup can restore its node. It reads nothing but the backup, and changes nothing.

use std::{path::Path, sync::Arc};

use jurat_backup::{BatchFile, RestoreSources, checksums, read_withheld};
use jurat_client::outgoing::Outgoing;
use jurat_config::{Config, Restored, layout::BACKUP_LOG};
use jurat_council::CouncilHistory;
use jurat_crypto::{KeyUse, VerifyingKey};
use jurat_store::{MirrorDir, StdFs, WitnessDir};

use super::{HAS_TILES, Interruption, has_line};
use crate::{
    Failure,
    shared::{
        keys::key_text::KeyText,
        log_source::LogArguments,
        node_dir::NodeDir,
        remains::{self, file_failure, kept_history},
    },
};

/// A backup whose files are sound.
pub(crate) struct Examined {
    pub(crate) name: String,
    pub(crate) key: KeyState,
    /// The public link key, if the key was opened.
    pub(crate) link: Option<VerifyingKey>,
    /// True if the backup's history doesn't list that key as a present member's.
    pub(super) lacks_seat: bool,
    /// Only for a solo log.
    pub(crate) log: Option<CopiedLog>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyState {
    Plain,
    /// Sealed, and the given passphrase opens it.
    Opened,
    /// Sealed, and no passphrase was given.
    Unopened,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct CopiedLog {
    pub(crate) size: u64,
    /// Number of entries whose batches the backup has.
    pub(crate) dated: u64,
}

impl Examined {
    /// Returns the shortcomings that don't rule a restoration out, each with the name of its check.
    pub(crate) fn doubts(&self) -> Vec<(&'static str, String)> {
        let mut doubts = Vec::new();
        if self.lacks_seat {
            let found = "its key has no seat in its history: the node is a former member, or had yet to join and needs another backup then";
            doubts.push(("key", found.into()));
        }
        if let Some(CopiedLog { size, dated }) = self.log
            && dated < size
        {
            let found = format!(
                "it has the dates and decisions of only {dated} of {size} entries: restored, the others prove later times, \
                 and no other node can join"
            );
            doubts.push(("log", found));
        }
        doubts
    }
}

/// Reads everything that a restoration would read.
pub(crate) fn examine(
    dir: &Path,
    passphrase: Option<&[u8]>,
    interruption: Option<&Interruption>,
) -> Result<Examined, Failure> {
    let config = NodeDir::as_written(dir)?.config;
    let text = KeyText::read(&config.key)?;
    let link = text.seed(passphrase)?.map(|seed| seed.signing_key(KeyUse::Link).verifying_key());
    let key = match link {
        None => KeyState::Unopened,
        Some(_) if text.is_sealed() => KeyState::Opened,
        Some(_) => KeyState::Plain,
    };
    check_settings(&config)?;
    for (name, differs) in [
        ("node.toml", checksums::has_other_settings(dir, &config)),
        ("the withheld list", checksums::has_other_withheld(&config)),
    ] {
        if differs {
            return Err(Failure::Local(format!("{name} was damaged or edited after the backup")));
        }
    }

    let mut examined = Examined { name: config.name.to_string(), key, link, lacks_seat: false, log: None };
    if config.follow.is_some() {
        return Ok(examined);
    }
    let history = kept_history(&config)?;
    if *history.genesis() != config.read_genesis().map_err(Failure::local)? {
        return Err(Failure::Local("council.json begins with another genesis than genesis.json".into()));
    }
    if let Some(link) = &link {
        let seat = history.seat_with_link(link);
        // Only a newcomer has a history that doesn't name it.
        let is_own = seat.map_or_else(|| config.council.exists(), |seat| seat.member.name == config.name);
        if !is_own {
            return Err(Failure::Local(format!(
                "node.key is not the key of {} in this council",
                config.name
            )));
        }
        examined.lacks_seat = seat.is_none_or(|seat| seat.left.is_some());
    }
    if history.council().size() == 1 {
        if !dir.join(BACKUP_LOG).exists()
            && Restored::of(&config).is_some_and(|mark| has_line(&mark, HAS_TILES))
        {
            return Err(Failure::Local(format!("the folder {BACKUP_LOG} with the log's entries is missing")));
        }
        examined.log = Some(check_log(&dir.join(BACKUP_LOG), &history, interruption)?);
    }
    Ok(examined)
}

fn check_settings(config: &Config) -> Result<(), Failure> {
    config.checkpoint_policy().map_err(Failure::local)?;
    if config.follow.is_none() {
        config.links().map_err(Failure::local)?;
    }
    Outgoing::new(&config.outgoing.of_client(), config.mirror.timeout()).map_err(Failure::local)?;
    read_withheld(config).map_err(file_failure)?;
    WitnessDir::new(Arc::new(StdFs), &config.witness).origins().map_err(Failure::local)?;

    // A member starts without a mirror whose settings are damaged, but a follower needs its own.
    let Some(followed) = config.followed().map_err(Failure::local)? else { return Ok(()) };
    let logs = MirrorDir::new(Arc::new(StdFs), &config.mirrors).logs().map_err(Failure::local)?;
    if logs.into_iter().flatten().any(|log| *log.origin() == followed) {
        return Ok(());
    }
    Err(Failure::Local(format!(
        "the policy or the sources of the followed log {followed} are missing or damaged"
    )))
}

fn check_log(
    tiles: &Path,
    history: &CouncilHistory,
    interruption: Option<&Interruption>,
) -> Result<CopiedLog, Failure> {
    if !tiles.exists() {
        return Ok(CopiedLog::default());
    }
    remains::add_checkpoint(&mut RestoreSources::default(), &tiles.join("checkpoint"), history)?;
    let log = LogArguments::latest_of(tiles).open(None)?;
    for bundle in 0..log.bundles() {
        interruption.map_or(Ok(()), Interruption::check)?;
        log.proven_bundle(bundle)?;
    }
    Ok(CopiedLog { size: log.size().value(), dated: BatchFile::beside(tiles).reach() })
}
