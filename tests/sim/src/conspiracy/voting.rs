//! Votes for any proposal of others, so that it is decided although some honest members know better.

use jurat_member::Frame;
use jurat_pbft::{Message, Phase, View, Vote};

use super::{Memory, Scene, Whisper, archive::Archive};

/// Votes for every proposal of a view, and sends the batches that members request.
#[derive(Clone, Debug)]
pub(crate) struct Voting {
    /// The first view in which they do so.
    pub(crate) from: View,
}

impl Voting {
    pub(super) fn act(&self, memory: &mut Memory, scene: &Scene<'_>, archive: &mut Archive) -> Vec<Whisper> {
        let (council, mut whispers) = (scene.council(), Vec::new());
        let Some((view, _)) = scene.view().filter(|(view, _)| *view >= self.from) else { return whispers };
        let voters: Vec<_> = scene.conspirators().filter(|node| council.contains(node.member)).collect();
        for (to, sequence, batch) in archive.answers() {
            let frame = Frame::Consensus(Message::Batch(sequence, batch));
            whispers.extend(voters.first().map(|voter| Whisper { from: voter.process, to, after: 0, frame }));
        }
        for (sequence, batch) in archive.proposals(council.epoch(), view) {
            if !memory.is_first((council.epoch(), view, sequence, batch)) {
                continue;
            }
            for voter in &voters {
                for phase in [Phase::Prepare, Phase::Commit] {
                    if phase == Phase::Prepare && council.primary(view) == voter.member {
                        continue;
                    }
                    let vote = scene.sign(council, voter.member, Vote { phase, view, sequence, batch });
                    let frame = Frame::Consensus(Message::Vote(vote));
                    let told = scene.honest(council).map(|node| node.member);
                    whispers.extend(told.map(|to| Whisper {
                        from: voter.process,
                        to,
                        after: 0,
                        frame: frame.clone(),
                    }));
                }
            }
        }
        whispers
    }
}
