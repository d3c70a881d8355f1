//! The habits that make up a conspiracy.

use std::{
    collections::BTreeSet,
    hash::{DefaultHasher, Hash, Hasher as _},
};

use jurat_member::Frame;
use jurat_pbft::ReplicaId;

use super::{
    Beginning, Besieging, Bulk, Busywork, Calling, Crossing, Feeding, Feigning, Flood, Lying, Racing,
    Rewriting, Scene, Scribbling, Stalling, Telling, Throttling, Voting, archive::Archive, torsion,
};
use crate::dice::Dice;

/// A habit of all conspirators, with its parameters.
#[derive(Clone, Debug)]
pub(crate) enum Plot {
    /// Chooses the recipients and times of their nodes' messages.
    Tell(Telling),
    /// Calls for views.
    Call(Calling),
    /// Shows certificates that end an epoch where they should not be shown.
    Cross(Crossing),
    /// Begins the views that they lead.
    Begin(Beginning),
    /// Votes for any proposal of others.
    Vote(Voting),
    /// Makes proposals that keep a primary in its place.
    Keep(Busywork),
    /// Sends many similar messages.
    Flood(Flood),
    /// Adds lines to checkpoints.
    Scribble(Scribbling),
    /// Tells another history of how they joined.
    Rewrite(Rewriting),
    /// Proposes invented entries in place of the waiting ones.
    Throttle(Throttling),
    /// Proposes full batches late.
    Feign(Feigning),
    /// Hands in invented entries, and complains.
    Feed(Feeding),
    /// Floods another backup in each view, and complains.
    Besiege,
    /// Reports false clocks and progress.
    Lie(Lying),
    /// Hands in entries whose admission is changing, and complains.
    Race(Racing),
    /// Proposes batches before their entries.
    Stall(Stalling),
    /// Sends one bulky frame.
    Stuff(Bulk),
    /// Cosigns with signatures that hold only with the cofactor.
    AddTorsion,
}

/// A frame that a conspirator sends on its own initiative.
pub(crate) struct Whisper {
    /// The process that sends it.
    pub(super) from: usize,
    pub(super) to: ReplicaId,
    /// Delay in milliseconds.
    pub(super) after: u64,
    pub(super) frame: Frame,
}

/// The memory of earlier actions.
#[derive(Default)]
pub(crate) struct Memory {
    done: BTreeSet<u64>,
    /// Time of the next action.
    pub(super) next: u64,
    /// Number of actions.
    pub(super) count: u64,
}

/// Returns a number that identifies a value.
pub(super) fn fingerprint(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

impl Memory {
    /// Returns true if this occasion comes for the first time, and remembers it.
    pub(super) fn is_first(&mut self, occasion: impl Hash) -> bool {
        self.done.insert(fingerprint(occasion))
    }

    /// Returns true if this occasion came before.
    pub(super) fn has_done(&self, occasion: impl Hash) -> bool {
        self.done.contains(&fingerprint(occasion))
    }

    /// Returns true if `every` milliseconds have passed since it last returned true.
    pub(super) fn is_due(&mut self, now: u64, every: u64) -> bool {
        let due = now >= self.next;
        if due {
            self.next = now + every;
        }
        due
    }
}

impl Plot {
    pub(super) fn act(
        &self,
        memory: &mut Memory,
        scene: &Scene<'_>,
        archive: &mut Archive,
        dice: &mut Dice,
    ) -> Vec<Whisper> {
        match self {
            Self::Tell(_) | Self::Rewrite(_) => Vec::new(),
            Self::Call(calling) => calling.act(memory, scene, archive),
            Self::Cross(crossing) => crossing.act(memory, scene, archive, dice),
            Self::Begin(beginning) => beginning.act(memory, scene, archive, dice),
            Self::Vote(voting) => voting.act(memory, scene, archive),
            Self::Keep(busywork) => busywork.act(memory, scene, archive, dice),
            Self::Flood(flood) => flood.act(memory, scene, archive),
            Self::Scribble(scribbling) => scribbling.act(memory, scene),
            Self::Throttle(throttling) => throttling.act(memory, scene, archive, dice),
            Self::Feign(feigning) => feigning.act(memory, scene, archive, dice),
            Self::Feed(feeding) => feeding.act(memory, scene, dice),
            Self::Besiege => Besieging::act(memory, scene, dice),
            Self::Race(racing) => racing.act(memory, scene, dice),
            Self::Stall(stalling) => stalling.act(memory, scene, archive, dice),
            Self::Stuff(bulk) => bulk.act(memory, scene),
            Self::AddTorsion => torsion::act(memory, scene),
            Self::Lie(lying) => lying.act(memory, scene),
        }
    }
}
