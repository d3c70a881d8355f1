//! Messages of traitors: all votes and calls that they can sign, and certificates from signatures that they
//! have received.

use std::collections::BTreeMap;

use jurat_crypto::Signature;
use jurat_pbft::{
    Batch, BatchDigest, Checkpoint, CheckpointCertificate, Council, Message, NewView, Phase,
    PreparedCertificate, Recipient, ReplicaId, Sequence, Signed, View, ViewChange, Vote,
};

use super::world::{World, fingerprint};
use crate::forge::{id, sign, vote};

impl World {
    /// Adds all messages that a traitor can now send and could not send before.
    pub(super) fn arm(&mut self) {
        if self.heard.len() == self.armed {
            return;
        }
        self.armed = self.heard.len();
        let (councils, traitors) = (self.councils.clone(), self.case.clone());
        for council in councils.iter() {
            let prepared = self.prepared(council);
            let certified = self.certified(council);
            for traitor in traitors.traitors.iter().copied().filter(|traitor| council.contains(id(*traitor)))
            {
                self.arm_for(traitor, council, &prepared, &certified);
            }
            if certified.iter().all(|stable| stable.checkpoint.next.is_none()) {
                break;
            }
        }
        for traitor in traitors.traitors.iter().copied() {
            self.answer(traitor);
        }
    }

    fn arm_for(
        &mut self,
        traitor: usize,
        council: &Council,
        prepared: &[PreparedCertificate],
        certified: &[CheckpointCertificate],
    ) {
        let epoch = council.epoch();
        if self.is_first(&(traitor, epoch)) {
            self.vote_for_all(traitor, council);
        }
        let starts: Vec<_> = [None].into_iter().chain(certified.iter().cloned().map(Some)).collect();
        for view in 1..=self.case.view_changes {
            for stable in &starts {
                let low = stable.as_ref().map_or(council.base(), CheckpointCertificate::sequence);
                let shown = prepared.iter().filter(|shown| shown.sequence > low && shown.view < View(view));
                for prepared in [Vec::new(), shown.cloned().collect()] {
                    let call = ViewChange { view: View(view), stable: stable.clone(), prepared };
                    if self.is_first(&(traitor, epoch, &call)) {
                        let call = Message::ViewChange(sign(council, traitor, call));
                        self.post(traitor, epoch, Recipient::All, &call);
                    }
                }
                self.begin_view(traitor, council, View(view), stable.as_ref());
            }
        }
        // A traitor's signature on an extra checkpoint counts even without a quorum: f + 1 make the others sign too.
        let extra = self.checkpoints(epoch).into_keys().filter(|checkpoint| checkpoint.next.is_none());
        for checkpoint in extra.chain(certified.iter().map(|stable| stable.checkpoint)) {
            if self.is_first(&(traitor, epoch, checkpoint)) {
                let checkpoint = Message::Checkpoint(sign(council, traitor, checkpoint));
                self.post(traitor, epoch, Recipient::All, &checkpoint);
            }
        }
    }

    /// Votes for every batch in every view.
    fn vote_for_all(&mut self, traitor: usize, council: &Council) {
        let epoch = council.epoch();
        for view in 0..=self.case.view_changes {
            for (sequence, batch) in self.case.batches() {
                if Sequence(sequence) <= council.base() {
                    continue;
                }
                let signed = |phase| sign(council, traitor, vote(phase, view, sequence, &batch));
                let first = if council.primary(View(view)) == id(traitor) {
                    Message::PrePrepare(signed(Phase::PrePrepare), batch.clone())
                } else {
                    Message::Vote(signed(Phase::Prepare))
                };
                self.post(traitor, epoch, Recipient::All, &first);
                self.post(traitor, epoch, Recipient::All, &Message::Vote(signed(Phase::Commit)));
            }
        }
    }

    /// Returns true the first time that an occasion is passed in.
    fn is_first(&mut self, occasion: &impl std::hash::Hash) -> bool {
        self.used.insert(fingerprint(occasion))
    }

    /// Returns the certificates of all checkpoints that lack only the traitors' signatures.
    fn certified(&self, council: &Council) -> Vec<CheckpointCertificate> {
        let traitors: Vec<usize> =
            self.case.traitors.iter().copied().filter(|traitor| council.contains(id(*traitor))).collect();
        let mut checkpoints = self.checkpoints(council.epoch());
        checkpoints.retain(|_, signers| signers.len() + traitors.len() >= council.quorum());
        checkpoints.into_keys().map(|checkpoint| self.certify(council, &traitors, checkpoint)).collect()
    }

    fn certify(
        &self,
        council: &Council,
        traitors: &[usize],
        checkpoint: Checkpoint,
    ) -> CheckpointCertificate {
        let mut signatures: BTreeMap<ReplicaId, Signature> = traitors
            .iter()
            .map(|traitor| (id(*traitor), sign(council, *traitor, checkpoint).signature))
            .collect();
        for envelope in self.heard.values().filter(|envelope| envelope.epoch == council.epoch()) {
            if let Message::Checkpoint(said) = &envelope.message
                && said.statement == checkpoint
            {
                signatures.insert(said.signer, said.signature);
            }
        }
        CheckpointCertificate { checkpoint, signatures: signatures.into_iter().collect() }
    }

    /// Returns, for each sequence, the certificate of the highest view that can be created.
    fn prepared(&self, council: &Council) -> Vec<PreparedCertificate> {
        type Ballots = (Option<Signature>, BTreeMap<ReplicaId, Signature>);
        let mut ballots: BTreeMap<(Sequence, View, BatchDigest), Ballots> = BTreeMap::new();
        let mut add = |said: &Signed<Vote>| {
            let Vote { phase, view, sequence, batch } = said.statement;
            let (proposal, prepares) = ballots.entry((sequence, view, batch)).or_default();
            match phase {
                Phase::PrePrepare => *proposal = Some(said.signature),
                Phase::Prepare => drop(prepares.insert(said.signer, said.signature)),
                Phase::Commit => {}
            }
        };
        for envelope in self.heard.values().filter(|envelope| envelope.epoch == council.epoch()) {
            match &envelope.message {
                Message::PrePrepare(said, _) | Message::Vote(said) => add(said),
                Message::NewView(new_view) => new_view.statement.pre_prepares.iter().for_each(&mut add),
                _ => {}
            }
        }
        let mut best = BTreeMap::new();
        for ((sequence, view, batch), (mut proposal, mut prepares)) in ballots {
            let primary = council.primary(view);
            // Signing costs more than everything else, so hopeless cases are skipped first.
            if prepares.len() + self.case.traitors.len() + 1 < council.quorum() {
                continue;
            }
            for traitor in self.case.traitors.iter().filter(|traitor| council.contains(id(**traitor))) {
                let phase = if id(*traitor) == primary { Phase::PrePrepare } else { Phase::Prepare };
                let signature = sign(council, *traitor, Vote { phase, view, sequence, batch }).signature;
                if phase == Phase::PrePrepare {
                    proposal = Some(signature);
                } else {
                    prepares.insert(id(*traitor), signature);
                }
            }
            if let Some(pre_prepare) = proposal.filter(|_| prepares.len() + 1 >= council.quorum()) {
                let prepares = prepares.into_iter().collect();
                best.insert(sequence, PreparedCertificate { view, sequence, batch, pre_prepare, prepares });
            }
        }
        best.into_values().collect()
    }

    /// Begins a view led by the traitor, with each quorum of calls that includes its own.
    fn begin_view(
        &mut self,
        traitor: usize,
        council: &Council,
        view: View,
        stable: Option<&CheckpointCertificate>,
    ) {
        let epoch = council.epoch();
        if council.primary(view) != id(traitor) {
            return;
        }
        let calls = self.heard.values().filter(|envelope| envelope.epoch == epoch);
        let calls = calls.filter_map(|envelope| match &envelope.message {
            Message::ViewChange(call) if call.statement.view == view => Some(call.clone()),
            _ => None,
        });
        let need = council.quorum() - self.case.traitors.len();
        let mut calls: Vec<Signed<ViewChange>> = calls.take(need).collect();
        if calls.len() < need {
            return;
        }
        for other in self.case.traitors.clone() {
            let call = ViewChange { view, stable: stable.cloned(), prepared: Vec::new() };
            calls.push(sign(council, other, call));
        }
        calls.sort_by_key(|call| call.signer);
        if !self.is_first(&(traitor, epoch, &calls)) {
            return;
        }
        let proposal = |(sequence, batch)| {
            sign(council, traitor, Vote { phase: Phase::PrePrepare, view, sequence, batch })
        };
        let pre_prepares = proposals(council, &calls).into_iter().map(proposal).collect();
        let new_view = sign(council, traitor, NewView { view, view_changes: calls, pre_prepares });
        self.post(traitor, epoch, Recipient::All, &Message::NewView(new_view));
    }

    /// Sends members the batches that they request.
    fn answer(&mut self, traitor: usize) {
        let questions = self.heard.values().filter_map(|envelope| match envelope.message {
            Message::FetchBatch(sequence, digest) => Some((envelope.from, envelope.epoch, sequence, digest)),
            _ => None,
        });
        for (asker, epoch, sequence, digest) in questions.collect::<Vec<_>>() {
            let batches = self.case.batches().into_iter();
            let known = batches.map(|(_, batch)| batch).find(|batch| batch.digest() == digest);
            if let Some(batch) = known.filter(|_| self.is_first(&(traitor, asker, epoch, sequence, digest))) {
                let answer = Message::Batch(sequence, batch);
                self.post(traitor, epoch, Recipient::One(id(asker)), &answer);
            }
        }
    }
}

/// Returns the required proposals of a view that begins with these calls (section 4.4 of the TOCS paper).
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
    let batch = |sequence| best.get(&sequence).map_or(Batch::null().digest(), |(_, batch)| *batch);
    (low.0 + 1..=high.0).map(|sequence| (Sequence(sequence), batch(Sequence(sequence)))).collect()
}
