//! False histories of how the conspirators became members.

use jurat_council::{
    CouncilChange, CouncilHistory, EpochStep, HttpUrl, MemberName, MembershipChange, Newcomer, PeerAddress,
};
use jurat_crypto::Digest;
use jurat_trust::ProposalId;

use super::{Memory, Scene};

/// Shows a history of the council in which a conspirator joined under another name.
#[derive(Clone, Debug)]
pub(crate) struct Rewriting {
    /// The name that it takes: that of another member, or an unused one.
    pub(crate) name: &'static str,
}

impl Rewriting {
    /// Returns the history that conspirators show to others, if it passes the checks. It is made once in an
    /// epoch.
    pub(super) fn account(&self, memory: &mut Memory, scene: &Scene<'_>) -> Option<CouncilHistory> {
        if !memory.is_first(scene.history.epoch()) {
            return None;
        }
        let mut history = CouncilHistory::new(scene.setting.genesis.clone()).ok()?;
        for step in scene.history.steps() {
            let step = self.rewritten(scene, step).unwrap_or_else(|| step.clone());
            history.push(step).ok()?;
        }
        Some(history)
    }

    /// Returns the step in which a conspirator joined, in its own version.
    fn rewritten(&self, scene: &Scene<'_>, step: &EpochStep) -> Option<EpochStep> {
        let joined = step.change.change().joins()?;
        let seat = scene.history.seats().find(|seat| seat.member.name == joined.name)?;
        if scene.setting.is_honest(seat.id) {
            return None;
        }
        let epoch = step.change.epoch();
        let newcomer = Newcomer::of_seed(
            MemberName::new(self.name).ok()?,
            PeerAddress::new("elsewhere.example:1").ok()?,
            HttpUrl::new("http://elsewhere.example").ok()?,
            &scene.setting.seeds[usize::from(seat.id.0)],
            scene.setting.genesis.network(),
            epoch,
        );
        let change = match step.change.change().leaves() {
            Some(leave) => MembershipChange::Replace { leave, join: newcomer },
            None => MembershipChange::Add(newcomer),
        };
        let change = CouncilChange::new(epoch, change);
        // The history alone does not show whether a proposal was approved.
        let change = change.by_proposal(ProposalId(Digest::of(b"no such proposal")));
        Some(EpochStep { change, ..step.clone() })
    }
}
