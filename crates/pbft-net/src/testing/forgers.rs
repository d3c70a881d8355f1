//! Attacks on receipts: liars that withhold or falsify their signatures, and that forge receipts with all keys they may have.

use std::{collections::BTreeMap, sync::Arc};

use jurat_crypto::Signature;
use jurat_pbft::{Council, ReplicaId, Sequence};

use super::{
    failure::{Finding, ensure},
    recorder::{Observation, Recorded},
    world::World,
};
use crate::{
    Cluster, Receipt,
    frame::Frame,
    receipt::{Outcome, SignedOutcome},
};

impl World {
    /// Checks that a member has signed only durable outputs.
    pub(super) fn check_signature(&self, from: usize, to: usize, frame: &Frame) -> Result<(), Finding> {
        let (Frame::Signature(counter, Some(_)), Some(signer)) = (frame, self.hosts[from].ready()) else {
            return Ok(());
        };
        let outcome = signer.driver.outcome(ReplicaId(u16::try_from(to).unwrap()), *counter).unwrap();
        let is_unsynced = signer.unconfirmed.iter().any(|observation| {
            matches!(observation, Observation::Applied(applied) if applied.context.sequence == outcome.sequence.0)
        });
        ensure(!is_unsynced || self.hosts[from].is_liar, || {
            format!("member {from} signs outputs before they are durable")
        })
    }

    /// Returns the frame that arrives in place of a sent one, if any does. No liar's signature ever helps.
    pub(super) fn intercept(&mut self, from: usize, to: usize, frame: Frame) -> Option<Frame> {
        if !matches!(frame, Frame::SignsOutputs(_) | Frame::FetchSignature(_) | Frame::Signature(..)) {
            return Some(frame);
        }
        self.customers.frames += 1;
        let is_lost = matches!(frame, Frame::SignsOutputs(_)) && self.customers.lost_announcements > 0;
        self.customers.lost_announcements -= usize::from(is_lost);
        if is_lost {
            self.network.cut(from, to, self.now);
            return None;
        }
        if !self.hosts[from].is_liar {
            return Some(frame);
        }
        match (frame, self.random.below(4)) {
            (_, 0) => None,
            (Frame::SignsOutputs(_), 1) => Some(Frame::SignsOutputs(false)),
            (Frame::Signature(counter, _), 1) => Some(Frame::Signature(counter, None)),
            (Frame::Signature(counter, _), 2) => Some(Frame::FetchSignature(counter)),
            (Frame::Signature(counter, _), _) => {
                Some(Frame::Signature(counter, Some(self.hosts[from].key.sign(b"other"))))
            }
            (frame, _) => Some(frame),
        }
    }

    /// Changes the output of the first and the latest receipt, and shows the verifier all that liars can make of that.
    pub(super) fn forge_receipts(&mut self) -> Result<(), Finding> {
        let verifier = self.customers.verifier.clone().unwrap();
        let victim =
            if self.customers.forgets_replacements { self.cluster.clone() } else { verifier.clone() };
        let receipts = &self.customers.receipts;
        for genuine in [receipts[0].clone(), receipts[receipts.len() - 1].clone()] {
            self.shorten_receipt(&genuine, &victim)?;
            let mut branch = genuine.branch.clone();
            let (place, _): Recorded = jurat_codec::decode(&branch.output).unwrap();
            // A forgery has another output, or only another time.
            let unix_millis = genuine.bundle.outcome.unix_millis + u64::from(self.random.one_in(4));
            if unix_millis == genuine.bundle.outcome.unix_millis {
                branch.output = jurat_codec::encode(&(place, "forged"));
            }
            // The founders' keys may also sign for a position after their end.
            let sequence = self.random.pick(&[genuine.bundle.outcome.sequence, Sequence(u64::MAX)]).unwrap();
            let outcome = Outcome { root: branch.root(), sequence, unix_millis, ..genuine.bundle.outcome };
            let council = verifier.known.council_at(genuine.bundle.outcome.sequence);
            let own = self.corrupt_signatures(&outcome, council, verifier.known.last());
            self.customers.forged_quorums += usize::from(own.len() >= council.quorum());

            let mut mixed = BTreeMap::from_iter(genuine.bundle.signatures.clone());
            mixed.extend(own.clone());
            let repeated = own.iter().flat_map(|signature| vec![*signature; council.quorum()]).collect();
            for signatures in [own, mixed.into_iter().collect(), repeated] {
                // Without the later links, an earlier council seems to be the last.
                let mut links = genuine.bundle.links.clone();
                links.truncate(self.random.pick(&[0, 1, usize::MAX, usize::MAX]).unwrap());
                let bundle = Arc::new(SignedOutcome { links, outcome, signatures });
                self.audit_receipt(&Receipt { bundle, branch: branch.clone() }.to_bytes(), &victim)?;
            }
        }
        Ok(())
    }

    /// Shows the verifier a genuine receipt with each smaller number of signatures.
    fn shorten_receipt(&mut self, genuine: &Receipt, verifier: &Cluster) -> Result<(), Finding> {
        let SignedOutcome { links, outcome, signatures } = &*genuine.bundle;
        for count in 0..signatures.len() {
            let signatures = signatures[..count].to_vec();
            let bundle = Arc::new(SignedOutcome { links: links.clone(), outcome: *outcome, signatures });
            self.audit_receipt(&Receipt { bundle, branch: genuine.branch.clone() }.to_bytes(), verifier)?;
        }
        Ok(())
    }

    /// Signs with the liars' keys, and with those that the current council lacks.
    fn corrupt_signatures(
        &self,
        outcome: &Outcome,
        council: &Council,
        current: &Council,
    ) -> Vec<(ReplicaId, Signature)> {
        let host = |id: ReplicaId| &self.hosts[usize::from(id.0)];
        let corrupt = council.members().filter(|id| host(*id).is_liar || !current.contains(*id));
        corrupt.map(|id| (id, outcome.sign(&host(id).key, council))).collect()
    }
}
