//! Early calls for views, with certificates that are old or that nobody else has.

use jurat_member::Frame;
use jurat_pbft::{CheckpointCertificate, Message, Sequence, View, ViewChange};

use super::{Memory, Scene, Whisper, archive::Archive};

/// The choice among several certificates of a batch for one slot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Shown {
    Nothing,
    /// The certificate of the highest view, as the rules require.
    Latest,
    /// The certificate of the lowest view.
    Oldest,
}

/// Calls for the next view as soon as there is something to show, or when somebody else calls.
#[derive(Clone, Debug)]
pub(crate) struct Calling {
    pub(crate) prepared: Shown,
    /// True if the last stable checkpoint is shown, false if none is.
    pub(crate) stable: bool,
}

impl Calling {
    pub(super) fn act(&self, memory: &mut Memory, scene: &Scene<'_>, archive: &Archive) -> Vec<Whisper> {
        let (council, window) = (scene.council(), scene.setting.plan.consensus.window);
        let Some((view, changing)) = scene.view() else { return Vec::new() };
        let view = if changing { view } else { View(view.0 + 1) };
        let executed = scene.arrived().map(|node| node.replica().executed()).max().unwrap_or_default();
        let callers: Vec<_> = scene.conspirators().filter(|node| council.contains(node.member)).collect();
        let mut whispers = Vec::new();
        for caller in callers {
            let occasion = (council.epoch(), view, caller.member);
            if memory.has_done(occasion) {
                continue;
            }
            let is_settled = |checkpoint: &jurat_pbft::Checkpoint| checkpoint.next.is_none();
            let stable = self.stable.then(|| archive.stable(scene, council, is_settled)).flatten();
            let low = stable.as_ref().map_or(council.base(), CheckpointCertificate::sequence);
            let slots = (low, Sequence(low.0 + window));
            let prepared = archive.prepared(scene, council, slots, view, self.prepared);
            // Call as soon as there is something to show that others have not executed. Without that there is
            // no hurry.
            let has_news = prepared.last().is_some_and(|last| last.sequence > executed);
            let has_nothing_to_wait_for = changing && self.prepared == Shown::Nothing;
            if !has_news && !has_nothing_to_wait_for {
                continue;
            }
            memory.is_first(occasion);
            let change = ViewChange { view, stable, prepared };
            let change = Message::ViewChange(scene.sign(council, caller.member, change));
            whispers.extend(scene.honest(council).map(|node| Whisper {
                from: caller.process,
                to: node.member,
                after: 0,
                frame: Frame::Consensus(change.clone()),
            }));
        }
        whispers
    }
}
