//! Entries that race a change of admission, so that honest members judge them differently.

use jurat_codec::EntryBytes;
use jurat_log::Entry;
use jurat_member::Frame;
use jurat_pbft::Message;

use super::{Memory, Scene, Whisper};
use crate::{
    Attestor,
    dice::Dice,
    writers::{BEGIN, STRANGER, colleague},
};

/// Gives some members entries of a stranger, or of a key that is being enrolled or revoked. All conspirators
/// complain, so one honest complaint would change the view.
#[derive(Clone, Debug)]
pub(crate) struct Racing {
    /// Time between two entries, in milliseconds.
    pub(crate) every: u64,
}

impl Racing {
    pub(super) fn act(&self, memory: &mut Memory, scene: &Scene<'_>, dice: &mut Dice) -> Vec<Whisper> {
        let Some((view, _)) = scene.view() else { return Vec::new() };
        if !(BEGIN..scene.setting.plan.calm_from).contains(&scene.now)
            || !memory.is_due(scene.now, self.every)
        {
            return Vec::new();
        }

        let attestor = if dice.happens(300) { Attestor::named(STRANGER) } else { colleague(scene.now) };
        let entry = EntryBytes(Entry::Attestation(attestor.attest(&scene.now.to_string())).encode().into());
        let frames = [
            Frame::Entries(vec![entry]),
            Frame::Consensus(Message::Complaint(scene.council().epoch(), view)),
        ];

        let mut whispers = Vec::new();
        for told in scene.arrived().filter(|_| dice.happens(400)) {
            for from in scene.conspirators() {
                whispers.extend(frames.clone().map(|frame| Whisper {
                    from: from.process,
                    to: told.member,
                    after: 0,
                    frame,
                }));
            }
        }
        whispers
    }
}
