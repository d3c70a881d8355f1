//! False reports of clocks and progress.

use jurat_member::Frame;
use jurat_pbft::{Epoch, Message, Sequence, Status, View};

use super::{Memory, Scene, Whisper};

/// Time between two reports, in milliseconds.
const INTERVAL: u64 = 200;

/// Tells each honest member that it is far behind, and that its clock is worse than it is.
#[derive(Clone, Debug)]
pub(crate) struct Lying {
    /// Error of the reported clocks, in milliseconds.
    pub(crate) by: u64,
}

impl Lying {
    pub(super) fn act(&self, memory: &mut Memory, scene: &Scene<'_>) -> Vec<Whisper> {
        if !memory.is_due(scene.now, INTERVAL) {
            return Vec::new();
        }
        let status = Status {
            epoch: Epoch(1),
            view: View(0),
            changing: false,
            executed: Sequence(1_000_000),
            stable: Sequence(0),
            council: *scene.council().digest(),
        };

        let mut whispers = Vec::new();
        for to in scene.arrived().map(|node| node.member) {
            let is_ahead = scene.setting.plan.skews[usize::from(to.0)] > 0;
            let clock = if is_ahead { scene.wall() - self.by } else { scene.wall() + self.by };
            for liar in scene.conspirators() {
                let frames = [Frame::Clock(clock), Frame::Consensus(Message::Status(status))];
                whispers.extend(frames.map(|frame| Whisper { from: liar.process, to, after: 0, frame }));
            }
        }
        whispers
    }
}
