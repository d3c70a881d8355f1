//! A node's directory as the source of a log.

use std::path::{Path, PathBuf};

use jurat_config::{Config, Withheld};
use jurat_log::{
    Redaction, TileCoord, TileKind, Tombstone,
    redaction::{Cause, rewrite_bundle},
};
use jurat_verify::{Location, Source};

use super::directory;
use crate::{
    Failure,
    shared::{history::read_history, node_dir::NodeDir},
};

/// A node's directory, which shows what the node serves: the council's history, and the log without withheld entries.
pub(super) struct NodeFiles {
    dir: PathBuf,
    tiles: Location,
    /// The list of withheld entries. It is read for each bundle, since a command may follow the log for days.
    withheld: PathBuf,
}

impl NodeFiles {
    pub(super) fn open(dir: &Path) -> Result<Self, Failure> {
        let config = config_with_log(dir)?;
        let tiles = directory(&config.data.join("log"))?;
        Ok(Self { dir: dir.into(), tiles, withheld: Withheld::path(&config) })
    }

    /// Replaces a bundle's withheld entries by their placeholders.
    fn redact(&self, coord: TileCoord, bundle: &[u8]) -> Result<Vec<u8>, Failure> {
        let withheld = Withheld::read(&self.withheld).map_err(Failure::local)?;
        if withheld.0.is_empty() {
            return Ok(bundle.into());
        }
        let redacted = rewrite_bundle(coord, bundle, |index, item| {
            // An erased entry keeps its own placeholder, which names the decision.
            let reason = withheld.0.get(&index).filter(|_| Redaction::decode(item).is_none())?;
            let cause = Cause::Withheld(reason.clone());
            Some(Redaction { tombstone: Tombstone::of(index, item)?, cause }.encode())
        });
        redacted.ok_or_else(|| Failure::Local(format!("{} is damaged", coord.path())))
    }
}

impl Source for NodeFiles {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        if path == "api/v1/council" {
            return Ok(Some(read_history(&self.dir)?.to_json().into()));
        }
        let stored = self.tiles.get(path, limit)?;
        match (stored, path.replacen("redacted", "entries", 1).parse::<TileCoord>()) {
            (Some(bundle), Ok(coord)) if coord.kind() == TileKind::Entries => {
                self.redact(coord, &bundle).map(Some)
            }
            (stored, _) => Ok(stored),
        }
    }

    fn ask(&self, path: &str) -> Result<Vec<u8>, Failure> {
        self.tiles.ask(path)
    }
}

/// Returns the tiles of a node's directory, which include the withheld entries. Any other place stays as it is.
pub(crate) fn stored_log(place: &Path) -> Result<PathBuf, Failure> {
    Ok(if NodeDir::exists(place) { config_with_log(place)?.data.join("log") } else { place.into() })
}

/// Returns the settings of the node's last run if its log is still there, and otherwise those in force.
fn config_with_log(dir: &Path) -> Result<Config, Failure> {
    let recorded = NodeDir::as_last_run(dir)?.config;
    Ok(if recorded.data.join("log").exists() { recorded } else { NodeDir::in_force(dir)?.config })
}
