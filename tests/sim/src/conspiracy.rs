//! Traitors that act together. They see all traffic and each other's keys, know how long honest members will
//! still wait, and choose the recipients and times of their messages.
//!
//! Each conspirator runs an ordinary node. The [`Plot`]s of the plan decide what happens to its frames, and
//! which are added: these are habits with parameters, none of them made for one fault. Faults show where
//! several habits meet.

mod archive;
mod beginning;
mod besieging;
mod busywork;
mod calling;
mod crossing;
mod feigning;
mod flood;
mod history;
mod inventing;
mod lying;
mod note;
mod plot;
mod racing;
mod scene;
mod stalling;
mod stuffing;
mod telling;
mod torsion;
mod voting;

use jurat_member::Frame;
use jurat_pbft::ReplicaId;

use super::{dice::Dice, invariants::shown, schedule::Happening, world::World};
use archive::Archive;
pub(super) use beginning::Beginning;
pub(super) use besieging::Besieging;
pub(super) use busywork::{Busywork, Work};
pub(super) use calling::{Calling, Shown};
pub(super) use crossing::Crossing;
pub(super) use feigning::Feigning;
pub(super) use flood::{Flood, Stuff};
pub(super) use history::Rewriting;
pub(super) use inventing::{Feeding, Filler, Throttling};
pub(super) use lying::Lying;
pub(super) use note::Scribbling;
pub(super) use plot::{Memory, Plot, Whisper};
pub(super) use racing::Racing;
pub(super) use scene::{Node, Scene};
pub(super) use stalling::Stalling;
pub(super) use stuffing::Bulk;
pub(super) use telling::{Audience, Moment, Telling, Topic};
pub(super) use voting::Voting;

/// Time between two actions of the conspirators, in milliseconds.
const INTERVAL: u64 = 2;

/// The shared state of all conspirators of a history.
pub(super) struct Conspiracy {
    archive: Archive,
    plots: Vec<(Plot, Memory)>,
    dice: Dice,
}

impl Conspiracy {
    pub(super) fn new(seed: u64, plots: &[Plot]) -> Option<Self> {
        let plots: Vec<_> = plots.iter().cloned().map(|plot| (plot, Memory::default())).collect();
        let conspiracy = Self { archive: Archive::default(), plots, dice: Dice::new(seed, "conspiracy", 0) };
        (!conspiracy.plots.is_empty()).then_some(conspiracy)
    }

    /// Returns the delay of a frame from a conspirator's node to a member, in milliseconds, or `None` if the
    /// frame is not sent.
    fn delay(&mut self, scene: &Scene<'_>, to: ReplicaId, frame: &Frame) -> Option<u64> {
        if !scene.setting.is_honest(to) {
            return Some(0);
        }
        let telling = self.plots.iter().find_map(|(plot, _)| match plot {
            Plot::Tell(telling) if telling.is_about(scene, frame) => Some(telling),
            _ => None,
        });
        telling.map_or(Some(0), |telling| telling.delay(scene, to, frame))
    }
}

impl World {
    /// Lets conspirators record a frame, from whomever it comes.
    pub(super) fn overhear(&mut self, from: ReplicaId, frame: &Frame) {
        if let Some(mut conspiracy) = self.conspiracy.take() {
            conspiracy.archive.add(&self.facts(), from, frame);
            self.conspiracy = Some(conspiracy);
        }
    }

    /// Sends a frame of a conspirator's node to the members and at the times that the plots choose.
    pub(super) fn conspire_about(&mut self, p: usize, to: &[ReplicaId], frame: &Frame) {
        let Some(mut conspiracy) = self.conspiracy.take() else { return };
        let scene = self.scene();
        let delay = |to: &ReplicaId| Some((*to, conspiracy.delay(&scene, *to, frame)?));
        let chosen: Vec<(ReplicaId, u64)> = to.iter().filter_map(delay).collect();
        drop(scene);
        self.conspiracy = Some(conspiracy);
        for (to, after) in chosen {
            self.whisper(Whisper { from: p, to, after, frame: frame.clone() });
        }
    }

    /// Lets conspirators look at the council and send frames of their own.
    pub(super) fn conspire(&mut self) {
        let Some(mut conspiracy) = self.conspiracy.take() else { return };
        self.after(INTERVAL, Happening::Conspire);
        let Conspiracy { archive, plots, dice } = &mut conspiracy;
        let scene = self.scene();
        let whispers: Vec<Whisper> =
            plots.iter_mut().flat_map(|(plot, memory)| plot.act(memory, &scene, archive, dice)).collect();
        let mut accounts = plots.iter_mut().filter_map(|(plot, memory)| match plot {
            Plot::Rewrite(rewriting) => rewriting.account(memory, &scene),
            _ => None,
        });
        let verdict = accounts.try_for_each(|account| shown(&self.facts(), &account));
        drop(scene);
        self.judge(verdict);
        self.conspiracy = Some(conspiracy);
        for whisper in whispers {
            self.whisper(whisper);
        }
    }

    fn whisper(&mut self, Whisper { from, to, after, frame }: Whisper) {
        self.after(after, Happening::Whisper(from, to, Box::new(frame)));
    }
}
