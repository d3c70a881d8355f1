//! The remembered checkpoints of each pinned log, in the user's state folder.
//!
//! A command works without these files: one that can't be read or written costs only its memory.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
    time::SystemTime,
};

use jurat_crypto::Digest;
use jurat_log::MAX_NOTE_BYTES;
use jurat_verify::{Anchor, Memory, rules::Signers};

use crate::{
    Failure,
    shared::{
        defaults::{
            Pin,
            places::{self, Readers},
        },
        files,
        target::Demand,
    },
};

/// The file for an anchor that is a history alone.
const COUNCIL_FILE: &str = "council.json";
/// The file with the last accepted loss, which outranks the earlier checkpoints in all others.
const LOSS_FILE: &str = "loss.json";
/// Maximum size of a file, in bytes. JSON's escapes lengthen a checkpoint.
const MAX_BYTES: usize = 2 * MAX_NOTE_BYTES * Memory::MAX_CHECKPOINTS;

/// The memories that a command has read, by their files.
#[derive(Debug, Default)]
pub(crate) struct Memories(Mutex<BTreeMap<PathBuf, LoadedManifest>>);

#[derive(Debug)]
struct LoadedManifest {
    memory: Memory,
    /// The memory as it was read.
    before: String,
}

impl Memories {
    /// Gives an anchor the memory of its pin.
    pub(crate) fn attach(&self, anchor: Anchor, pin: &Pin) -> Anchor {
        let Some(folder) = folder_of(pin) else { return anchor };
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let loaded = all.entry(folder.join(name_for(&anchor))).or_insert_with_key(|file| {
            let memory = read(file);
            memory.merge(&read(&folder.join(LOSS_FILE)));
            LoadedManifest { before: memory.to_string(), memory }
        });
        anchor.with_memory(&loaded.memory)
    }

    /// Stores what the command has learnt, where that is possible.
    pub(crate) fn save(&self) {
        for (file, LoadedManifest { memory, before }) in
            &*self.0.lock().unwrap_or_else(PoisonError::into_inner)
        {
            if memory.to_string() == *before {
                continue;
            }
            let _ = update(file, |stored| {
                // Another command may have seen more meanwhile.
                if stored.to_string() != *before {
                    memory.merge(&stored);
                }
                memory.clone()
            });
        }
    }
}

/// Accepts that a pinned log has lost entries, under whichever policy it is read.
pub(crate) fn accept_loss(pin: &Pin) -> Result<(), Failure> {
    if pin.anchor(Demand::Required)?.is_none() {
        return Err(Failure::Usage("--accept-loss applies to a pinned log: name a node's URL too".into()));
    }
    let folder = folder_of(pin).ok_or_else(|| {
        Failure::Usage("there is no home directory: name a folder with XDG_STATE_HOME".into())
    })?;

    update(&folder.join(LOSS_FILE), |loss| {
        for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
            loss.merge(&read(&entry.path()));
        }
        loss.accept_loss(SystemTime::now());
        loss
    })
    .map_err(|failure| {
        failure.remarking(&"name a writable folder with XDG_STATE_HOME, for later commands too")
    })
}

pub(super) fn folder_of(pin: &Pin) -> Option<PathBuf> {
    let name = match pin.history().ok()? {
        Some(history) => history.genesis().network().to_string(),
        None => policy_id(&pin.anchor(Demand::Policy).ok()??)?,
    };
    Some(places::state_directory()?.join("checkpoints").join(name))
}

/// Each policy has its own file, since the checkpoint of its witnesses may lag behind the council's.
fn name_for(anchor: &Anchor) -> String {
    policy_id(anchor).map_or_else(|| COUNCIL_FILE.into(), |id| format!("policy-{id:.16}.json"))
}

fn policy_id(anchor: &Anchor) -> Option<String> {
    let policy = match anchor.signers() {
        Signers::Policy(policy) => policy,
        Signers::Council(_) => anchor.witness_policy()?,
    };
    Some(Digest::of(&policy.to_bytes()).to_string())
}

/// A file that is missing or damaged remembers nothing.
fn read(file: &Path) -> Memory {
    let json = file.is_file().then(|| files::read_bounded(file, MAX_BYTES, "memory of a log").ok()).flatten();
    json.and_then(|json| str::from_utf8(&json).ok()?.parse().ok()).unwrap_or_default()
}

fn update(file: &Path, change: impl FnOnce(Memory) -> Memory) -> Result<(), Failure> {
    places::create_directory(files::directory_of(file)).map_err(|error| files::unwritable(file, &error))?;
    let _lock = files::lock_directory_of(file)?;
    places::replace(file, format!("{}\n", change(read(file))).as_bytes(), Readers::Usual)
}
