//! Primaries that feign slow links.

use jurat_member::Frame;
use jurat_pbft::{Message, Phase, ReplicaId, Vote};

use super::{Memory, Scene, Throttling, Whisper, archive::Archive};
use crate::dice::Dice;

/// The delay grows by one millisecond in this many, so that no member stands still.
const GROWTH: u64 = 4;

/// As primary, keeps up with the clients in full batches, but sends them late.
#[derive(Clone, Debug)]
pub(crate) struct Feigning {
    pub(crate) throttling: Throttling,
    /// The final delay, in milliseconds.
    pub(crate) delay: u64,
    /// The only member that gets the batches late, or `None` if all do.
    pub(crate) victim: Option<ReplicaId>,
}

impl Feigning {
    pub(super) fn act(
        &self,
        memory: &mut Memory,
        scene: &Scene<'_>,
        archive: &mut Archive,
        dice: &mut Dice,
    ) -> Vec<Whisper> {
        let mut whispers = self.throttling.act(memory, scene, archive, dice);
        let commits: Vec<_> = whispers.iter().filter_map(|whisper| commit_for(scene, whisper)).collect();
        whispers.extend(commits);

        for whisper in &mut whispers {
            if self.victim.is_none_or(|victim| victim == whisper.to) {
                whisper.after = self.delay.min(scene.now / GROWTH);
            }
        }
        whispers
    }
}

/// Returns the primary's Commit for its proposal. The others need it to decide without the victim.
fn commit_for(scene: &Scene<'_>, whisper: &Whisper) -> Option<Whisper> {
    let Frame::Consensus(Message::PrePrepare(proposal, _)) = &whisper.frame else { return None };
    let vote = Vote { phase: Phase::Commit, ..proposal.statement };
    let commit = scene.sign(scene.council(), proposal.signer, vote);
    Some(Whisper { frame: Frame::Consensus(Message::Vote(commit)), ..*whisper })
}
