//! Backups that make every honest primary late with their own lanes.

use jurat_member::Frame;
use jurat_pbft::{Message, View};

use super::{
    Audience, Filler, Memory, Scene, Whisper,
    inventing::{BEGIN, tell},
};
use crate::dice::Dice;

/// Time in which an honest primary orders two batches, in milliseconds.
const BEAT: u64 = 150;

/// Keeps an honest primary busy, floods its successor with other entries, and complains.
#[derive(Clone, Debug)]
pub(crate) struct Besieging;

impl Besieging {
    pub(super) fn act(memory: &mut Memory, scene: &Scene<'_>, dice: &mut Dice) -> Vec<Whisper> {
        let plan = &scene.setting.plan;
        let council = scene.council();
        let Some((view, _)) = scene.view() else { return Vec::new() };
        let is_on =
            (BEGIN..plan.calm_from).contains(&scene.now) && scene.setting.is_honest(council.primary(view));
        if !is_on || !memory.is_due(scene.now, BEAT) {
            return Vec::new();
        }

        let primaries = (view.0..view.0 + plan.members as u64).map(|view| council.primary(View(view)));
        let flooded = primaries.filter(|member| scene.setting.is_honest(*member)).take(2);
        let mut whispers = Vec::new();
        for flooder in scene.conspirators() {
            for to in flooded.clone() {
                let flood = (0..2 * plan.consensus.max_batch_requests).map(|_| Filler::Small.invent(dice));
                whispers.push(Whisper {
                    from: flooder.process,
                    to,
                    after: 0,
                    frame: Frame::Entries(flood.collect()),
                });
            }

            let frames = [Frame::Consensus(Message::Complaint(council.epoch(), view))];
            whispers.extend(tell(scene, flooder, Audience::All, &frames));
        }
        whispers
    }
}
