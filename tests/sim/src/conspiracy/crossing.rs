//! Certificates that end an epoch, carried into the next one.
//!
//! Conspirators withhold their Checkpoints. So only they can prove the end of the epoch, and they choose how
//! each honest member learns of it.

use jurat_member::Frame;
use jurat_pbft::{Council, Message, Sequence, View, ViewChange};

use super::{Memory, Scene, Shown, Whisper, archive::Archive};
use crate::dice::Dice;

/// Ends epochs with calls for a view that prove the end.
#[derive(Clone, Debug)]
pub(crate) struct Crossing {
    /// Share of the members that get such a call, in thousandths. The others get the Checkpoint that they lack.
    pub(crate) share: u64,
    /// Number of views by which the call is ahead.
    pub(crate) ahead: u64,
    /// The certificates that are shown for batches after the epoch's last.
    pub(crate) prepared: Shown,
}

impl Crossing {
    pub(super) fn act(
        &self,
        memory: &mut Memory,
        scene: &Scene<'_>,
        archive: &Archive,
        dice: &mut Dice,
    ) -> Vec<Whisper> {
        let mut whispers = Vec::new();
        for council in scene.history.chain().councils().rev().take(2) {
            whispers.extend(self.cross(memory, scene, archive, dice, council));
        }
        whispers
    }

    fn cross(
        &self,
        memory: &mut Memory,
        scene: &Scene<'_>,
        archive: &Archive,
        dice: &mut Dice,
        council: &Council,
    ) -> Vec<Whisper> {
        let epoch = council.epoch();
        let in_it = |node: &&super::Node<'_>| node.replica().council().epoch() == epoch;
        if memory.has_done(epoch) || !scene.honest(council).any(|node| in_it(&node)) {
            return Vec::new();
        }
        let is_end = |checkpoint: &jurat_pbft::Checkpoint| checkpoint.next.is_some();
        let Some(end) = archive.stable(scene, council, is_end) else { return Vec::new() };
        memory.is_first(epoch);
        let low = end.sequence();
        let slots = (low, Sequence(low.0 + scene.setting.plan.consensus.window));
        let mut whispers = Vec::new();
        for caller in scene.conspirators().filter(|node| council.contains(node.member)) {
            let view = scene.honest(council).filter(in_it).map(|node| node.replica().view()).max();
            let view = View(view.unwrap_or_default().0 + self.ahead);
            let prepared = archive.prepared(scene, council, slots, view, self.prepared);
            let call = ViewChange { view, stable: Some(end.clone()), prepared };
            let call = Message::ViewChange(scene.sign(council, caller.member, call));
            let checkpoint = Message::Checkpoint(scene.sign(council, caller.member, end.checkpoint));
            for node in scene.honest(council) {
                let message = if dice.happens(self.share) { &call } else { &checkpoint };
                let frame = Frame::Consensus(message.clone());
                whispers.push(Whisper { from: caller.process, to: node.member, after: 0, frame });
            }
        }
        whispers
    }
}
