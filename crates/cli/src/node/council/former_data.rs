//! Data that a founder's node made with a wrong genesis, before its operator got the right one.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_config::Config;
use jurat_council::{Genesis, Member};
use jurat_crypto::NetworkId;
use jurat_log::{Checkpoint, MAX_NOTE_BYTES, Note};
use jurat_store::{DataDir, DataDirError, StdFs};
use jurat_text::names;

use crate::{Failure, shared::files};

/// The moves that give a node the data of the network whose genesis it accepts.
///
/// The promises in a journal bind the node in one network only, since its signatures name the network. They bind it
/// there for ever, so data that was set aside returns with its genesis.
pub(super) struct DataMoves {
    data: PathBuf,
    /// The place for the present data if it belongs to another network, and its lock.
    aside: Option<(PathBuf, DataDir)>,
    /// Data of the accepted network that was set aside earlier.
    back: Option<PathBuf>,
}

impl DataMoves {
    /// Plans the moves, and changes nothing. Refuses to move a node that runs, or that has stored entries.
    pub(super) fn plan(config: &Config, genesis: &Genesis, own: &Member) -> Result<Self, Failure> {
        let open = |network| DataDir::open_for(Arc::new(StdFs), &config.data, network, &own.link);
        let back = Some(config.data_aside(genesis.network())).filter(|place| place.exists());
        let moves = Self { data: config.data.clone(), aside: None, back };
        if !config.data.join("format").exists() {
            return Ok(moves);
        }
        let former = match open(genesis.network()) {
            // The network is checked before the lock, so the running node is of this network.
            Ok(_) | Err(DataDirError::InUse { .. }) => return Ok(Self { back: None, ..moves }),
            Err(DataDirError::OtherNetwork { found, .. }) => found,
            Err(error) => return Err(Failure::local(error)),
        };
        let data = names::shown(&config.data);
        if is_damaged_copy(former, genesis.network()) {
            return Err(Failure::Malformed(format!(
                "{data}/format is damaged: correct its network to {}, and keep the data, which has the node's promises",
                genesis.network()
            )));
        }
        let lock = open(former).map_err(|error| match error {
            DataDirError::InUse { .. } => Failure::Rejected(format!(
                "the node runs, in network {former}: stop it, and accept this genesis then"
            )),
            error => Failure::local(error),
        })?;
        if has_logged(config) {
            return Err(Failure::Rejected(format!(
                "{data} has entries of network {former}, whose log this node keeps: for another council make another \
                 directory with 'jurat council prepare', and have the genesis made with its member file"
            )));
        }
        Ok(Self { aside: Some((config.data_aside(former), lock)), ..moves })
    }

    /// Makes the moves, and returns the new place of the other network's data. Call it once the new genesis is
    /// written: with the former one, the node could start with an empty journal in a network in which it has voted.
    pub(super) fn apply(self) -> Result<Option<PathBuf>, Failure> {
        if let Some((aside, _)) = &self.aside {
            rename(&self.data, aside)?;
        }
        if let Some(back) = &self.back {
            rename(back, &self.data)?;
        }
        Ok(self.aside.map(|(aside, _)| aside))
    }
}

/// Returns true if two ids differ in fewer than half of their bytes, which hashes don't do by chance.
fn is_damaged_copy(found: NetworkId, id: NetworkId) -> bool {
    let (found, id) = (found.0.as_bytes(), id.0.as_bytes());
    found.iter().zip(id).filter(|(one, other)| one != other).count() < id.len() / 2
}

fn rename(from: &Path, to: &Path) -> Result<(), Failure> {
    fs::rename(from, to).map_err(|error| {
        let (from, to) = (names::shown(from), names::shown(to));
        Failure::Local(format!(
            "can't move {from} to {to}: {error}; move it yourself, and call this again before you start the node"
        ))
    })
}

/// Returns true if the node's log has stored entries. After a crash, the latest ones are only in the journal.
pub(super) fn has_logged(config: &Config) -> bool {
    let note = files::read_up_to(&config.data.join("log").join("checkpoint"), MAX_NOTE_BYTES, "checkpoint");
    let size =
        note.ok().and_then(|bytes| Some(Checkpoint::parse(Note::parse(&bytes).ok()?.text()).ok()?.size()));
    size.is_some_and(|size| size.value() > 0)
}
