//! Views that conspirators lead and begin with calls of their choice.

use std::collections::BTreeMap;

use jurat_member::Frame;
use jurat_pbft::{
    Batch, BatchDigest, CheckpointCertificate, Council, Message, NewView, Phase, ReplicaId, Sequence, Signed,
    View, ViewChange, Vote,
};

use super::{Audience, Memory, Scene, Shown, Whisper, archive::Archive};
use crate::dice::Dice;

/// Begins a view once a quorum of calls can be made, with their own calls among them.
#[derive(Clone, Debug)]
pub(crate) struct Beginning {
    /// The certificates in their own calls.
    pub(crate) prepared: Shown,
    /// Time that they wait until the end of the epoch can be proved, to show that, too, in milliseconds.
    pub(crate) wait: u64,
    pub(crate) audience: Audience,
}

impl Beginning {
    pub(super) fn act(
        &self,
        memory: &mut Memory,
        scene: &Scene<'_>,
        archive: &Archive,
        dice: &mut Dice,
    ) -> Vec<Whisper> {
        // The conspirators' nodes may be alone in the last epoch.
        let councils = scene.history.chain().councils().rev().take(2);
        councils.flat_map(|council| self.begin(memory, scene, archive, dice, council)).collect()
    }

    fn begin(
        &self,
        memory: &mut Memory,
        scene: &Scene<'_>,
        archive: &Archive,
        dice: &mut Dice,
        council: &Council,
    ) -> Vec<Whisper> {
        let epoch = council.epoch();
        let Some((view, true)) = scene.view_in(council) else { return Vec::new() };
        let primary = council.primary(view);
        let leader = scene.conspirators().find(|node| node.member == primary);
        let Some(leader) = leader.filter(|_| !memory.has_done((epoch, view))) else { return Vec::new() };
        let mut calls: Vec<Signed<ViewChange>> =
            archive.calls(epoch, view).filter(|call| scene.setting.is_honest(call.signer)).cloned().collect();
        let accomplices: Vec<ReplicaId> = scene.accomplices(council).collect();
        if calls.len() + accomplices.len() < council.quorum() {
            return Vec::new();
        }
        if memory.is_first((epoch, view, "seen")) {
            memory.next = scene.now + self.wait;
        }
        let is_end = |checkpoint: &jurat_pbft::Checkpoint| checkpoint.next.is_some();
        let end = archive.stable(scene, council, is_end);
        if end.is_none() && scene.now < memory.next {
            return Vec::new();
        }
        memory.is_first((epoch, view));
        while calls.len() + accomplices.len() > council.quorum() {
            calls.remove(dice.below(calls.len()));
        }
        let stable = end.or_else(|| archive.stable(scene, council, |_| true));
        let low = stable.as_ref().map_or(council.base(), CheckpointCertificate::sequence);
        let slots = (low, Sequence(low.0 + scene.setting.plan.consensus.window));
        for id in accomplices {
            let prepared = archive.prepared(scene, council, slots, view, self.prepared);
            calls.push(scene.sign(council, id, ViewChange { view, stable: stable.clone(), prepared }));
        }
        calls.sort_by_key(|call| call.signer);
        let proposal = |(sequence, batch)| {
            scene.sign(council, primary, Vote { phase: Phase::PrePrepare, view, sequence, batch })
        };
        let pre_prepares = proposals(council, &calls).into_iter().map(proposal).collect();
        let new_view = NewView { view, view_changes: calls, pre_prepares };
        let frame = Frame::Consensus(Message::NewView(scene.sign(council, primary, new_view)));
        let told = scene.honest(council).map(|node| node.member);
        told.filter(|member| self.audience.contains(scene, council, *member, (view, Sequence(0))))
            .map(|to| Whisper { from: leader.process, to, after: 0, frame: frame.clone() })
            .collect()
    }
}

/// Returns the proposals that a view must make if it begins with these calls (section 4.4 of the TOCS paper).
fn proposals(council: &Council, calls: &[Signed<ViewChange>]) -> BTreeMap<Sequence, BatchDigest> {
    let low = calls.iter().map(|call| call.statement.low(council)).max().unwrap_or_default();
    let mut best: BTreeMap<Sequence, (View, BatchDigest)> = BTreeMap::new();
    let prepared = calls.iter().flat_map(|call| &call.statement.prepared);
    for certificate in prepared.filter(|certificate| certificate.sequence > low) {
        let shown = (certificate.view, certificate.batch);
        let known = best.entry(certificate.sequence).or_insert(shown);
        if certificate.view > known.0 {
            *known = shown;
        }
    }
    let high = best.last_key_value().map_or(low, |(sequence, _)| *sequence);
    let null = Batch::null().digest();
    let batch = |sequence: Sequence| best.get(&sequence).map_or(null, |(_, batch)| *batch);
    (low.0 + 1..=high.0).map(Sequence).map(|sequence| (sequence, batch(sequence))).collect()
}
