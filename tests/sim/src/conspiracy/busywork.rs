//! Proposals that show progress although there is next to none.

use jurat_member::Frame;
use jurat_pbft::{Batch, BatchTime, Message, Phase, RequestDigest, Vote};

use super::{Memory, Scene, Whisper, archive::Archive};
use crate::dice::Dice;

/// The proposals of a busy primary.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Work {
    /// A request that was executed before.
    Done,
    /// Only the request that has been waiting longest.
    Oldest,
    /// Only the request that came last.
    Youngest,
}

/// As primary, proposes next to nothing, but just often enough.
#[derive(Clone, Debug)]
pub(crate) struct Busywork {
    pub(crate) work: Work,
    /// Time from which it does so, in milliseconds from the start.
    pub(crate) since: u64,
    /// Time between two proposals, in thousandths of the view-change timeout.
    pub(crate) beat: u64,
}

impl Busywork {
    pub(super) fn act(
        &self,
        memory: &mut Memory,
        scene: &Scene<'_>,
        archive: &mut Archive,
        dice: &mut Dice,
    ) -> Vec<Whisper> {
        let (council, plan) = (scene.council(), &scene.setting.plan);
        let Some((view, false)) = scene.view() else { return Vec::new() };
        let primary = council.primary(view);
        let Some(leader) = scene.conspirators().find(|node| node.member == primary) else {
            return Vec::new();
        };
        let Some(last) = scene.arrived().map(|node| node.replica().executed()).max() else {
            return Vec::new();
        };
        let ready = scene.arrived().filter(|node| node.replica().executed() == last).count();
        if ready + scene.accomplices(council).count() < council.quorum()
            || scene.now < memory.next.max(self.since)
        {
            return Vec::new();
        }
        let request = match self.work {
            Work::Done => scene.executed.get(dice.below(scene.executed.len())).copied(),
            Work::Oldest => archive.waiting(scene).first().copied(),
            Work::Youngest => archive.waiting(scene).last().copied(),
        };
        let Some(request) = request else { return Vec::new() };
        memory.next = scene.now + plan.consensus.view_change_timeout * self.beat / 1_000;
        let batch = Batch { time: BatchTime(scene.wall()), requests: vec![RequestDigest(request)] };
        let (phase, sequence) = (Phase::PrePrepare, last.next());
        let vote = scene.sign(council, primary, Vote { phase, view, sequence, batch: batch.digest() });
        let frame = Frame::Consensus(Message::PrePrepare(vote, batch));
        let told = scene.honest(council).map(|node| node.member);
        told.map(|to| Whisper { from: leader.process, to, after: 0, frame: frame.clone() }).collect()
    }
}
