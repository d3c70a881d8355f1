//! Appeals on the links. The messages of the replica are a closed set, so they travel as an extension.

use jurat_pbft::{Epoch, Recipient, ReplicaId, View, internal::Appeal};
use serde::{Deserialize, Serialize};

use super::Core;
use crate::{BulletinMessage, Frame, Ledger, internal::Extension};

/// The sender finds the primary of a view late with the lane of a member.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct LateLane(pub Epoch, pub View, pub ReplicaId);

impl Extension for LateLane {
    const KIND: u8 = 16;
}

impl<L: Ledger> Core<L> {
    pub(super) fn on_appeal(&mut self, from: ReplicaId, message: &BulletinMessage) {
        if let Some(LateLane(epoch, view, lane)) = LateLane::unwrap_from(message) {
            self.replica.hear_appeal(self.now, from, Appeal { epoch, view, lane });
            self.apply_output();
        }
    }

    pub(super) fn send_appeals(&mut self) {
        for Appeal { epoch, view, lane } in self.replica.take_appeals() {
            self.effects.frames.push((Recipient::All, Frame::Bulletins(LateLane(epoch, view, lane).wrap())));
        }
    }
}
