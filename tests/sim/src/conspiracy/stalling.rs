//! Primaries that make the network look slow, so that a doubled timeout stays doubled.

use jurat_member::Frame;

use super::{Audience, Filler, Memory, Scene, Throttling, Whisper, archive::Archive};
use crate::dice::Dice;

/// As primary, proposes each batch long before it sends one of the entries.
#[derive(Clone, Debug)]
pub(crate) struct Stalling {
    /// Delay of that entry, in milliseconds.
    pub(crate) delay: u64,
    /// Time at which the proposals end, in milliseconds from the start.
    pub(crate) until: u64,
}

impl Stalling {
    pub(super) fn act(
        &self,
        memory: &mut Memory,
        scene: &Scene<'_>,
        archive: &mut Archive,
        dice: &mut Dice,
    ) -> Vec<Whisper> {
        if scene.now >= self.until {
            return Vec::new();
        }

        let throttling =
            Throttling { beat: 2 * self.delay, served: 1, filler: Filler::Sparse, audience: Audience::All };
        let mut whispers = throttling.act(memory, scene, archive, dice);
        for whisper in whispers.iter_mut().filter(|whisper| matches!(whisper.frame, Frame::Entries(_))) {
            whisper.after = self.delay;
        }
        whispers
    }
}
