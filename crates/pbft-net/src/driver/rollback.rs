//! Keeps the outputs that have receipts while the members leave a bad release with [`Recovery::Download`].
//!
//! Corrected code may give other outputs for the updates that follow a snapshot. So a member that signs receipts accepts
//! only a snapshot that includes every update in its journal. The honest signers of a receipt have its update there, and
//! every quorum includes one of them, so no quorum applies that update again.
//!
//! The runbook has the operators order batches until there is such a snapshot. If they have not, or if only this member
//! needs a download, an idle cluster would never reach one. The waiting member therefore sends the others empty bundles,
//! as does any member of a cluster that has certified no snapshot yet. Every release orders those, which matters because
//! the bad one is already deployed.

use std::ops::RangeInclusive;

use jurat_pbft::{Record, Sequence};

use super::Driver;
use crate::{Counter, Recovery, bundle::Bundle, frame::Frame};

/// Time between two empty bundles, in milliseconds. A member without a state can't see when one is ordered.
pub(super) const FILLER_INTERVAL: u64 = 20;

/// The progress of a member whose operator has discarded its snapshot.
pub(super) struct Rollback {
    /// The batches that follow the discarded snapshot and may have receipts, in ascending order.
    signed: Vec<Sequence>,
    /// The sequence of the latest certified snapshot that another member has offered.
    offered: Sequence,
    /// The earliest time of the next empty bundle, in milliseconds since the start.
    next_filler: u64,
}

impl Rollback {
    /// Records a certified snapshot. Returns true if it includes every batch that may have a receipt.
    pub(super) fn consider(&mut self, snapshot: Sequence) -> bool {
        self.offered = self.offered.max(snapshot);
        self.signed.last().is_none_or(|last| *last <= snapshot)
    }

    /// Returns the first and the last batch that may have a receipt, and that no offered snapshot includes.
    pub(super) fn at_risk(&self) -> Option<RangeInclusive<u64>> {
        let first = self.signed.iter().find(|sequence| **sequence > self.offered)?;
        Some(first.0..=self.signed.last()?.0)
    }
}

impl Driver {
    /// Begins a rollback from the stored snapshot and the journal's records, if the operator has asked for one.
    pub(super) fn begin_rollback(&self, snapshot: Sequence, records: &[Record]) -> Option<Rollback> {
        if self.settings.recovery != Some(Recovery::Download) {
            return None;
        }
        let mut signed = Vec::new();
        // The journal does not say which outputs were signed, so every update counts.
        if self.settings.receipts.is_some() {
            for record in records {
                let Record::Decided(batch, proof) = record else { continue };
                let mut bundles = batch.requests.iter().filter_map(|digest| self.pool.get(digest));
                if proof.sequence > snapshot && bundles.any(Bundle::has_updates) {
                    signed.push(proof.sequence);
                }
            }
        }
        signed.sort_unstable();
        Some(Rollback { signed, offered: snapshot, next_filler: 0 })
    }

    /// Sends an empty bundle if one is due. Returns true while this member needs the others to order more batches.
    pub(super) fn send_filler(&mut self) -> bool {
        let now = self.elapsed();
        let may_download = self.may_download();
        let is_young = self.snapshots.stable.is_none();
        let Some(rollback) = self.snapshots.rollback_mut() else { return false };
        // Members without receipts may hold different states by now, and a needless checkpoint would stop them.
        if !is_young && rollback.at_risk().is_none() {
            return false;
        }
        let council = self.chain.last();
        let Some(own) = council.id_of(&self.settings.key.verifying_key()) else { return false };
        let links = || {
            let links = self.peers.linked.values().map(|peer| &peer.link);
            links.filter(|link| council.id_of(&link.key).is_some())
        };
        // Fewer members could order nothing, and would only change their views.
        if !may_download || links().count() < council.quorum() {
            return false;
        }
        if now >= rollback.next_filler {
            rollback.next_filler = now + FILLER_INTERVAL;
            let bundle =
                Bundle::sign(&self.settings.key, council.network(), own, self.calls.next_counter, &[]);
            self.calls.next_counter += 1;
            self.counters.add(Counter::FillerBundles);
            let frame = Frame::Bundle(bundle).encode();
            links().filter(|link| !link.is_congested()).for_each(|link| link.send(&frame));
        }
        true
    }
}
