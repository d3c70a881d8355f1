//! The notice that stops an old copy of a solo log, after the log has grown into a council.
//!
//! Such a copy knows none of the members, and would go on signing alone. So a member that calls the founder appends
//! the step of the growth to its hello. The founder's own key has signed it, so the caller needs no trust.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use jurat_council::{CouncilHistory, EpochStep};
use jurat_link::Session;
use jurat_log::MAX_COUNCIL_CHANGE_BYTES;
use jurat_member::{Hello, MembershipState};
use jurat_pbft::ReplicaId;
use tokio::{
    io::AsyncRead,
    sync::{mpsc, watch},
    time::timeout,
};

use crate::{Detail, Handle, driver::DiskReport};

/// Time for which a stranger is heard. A member sends the notice right behind its handshake.
const PATIENCE: Duration = Duration::from_secs(1);

/// The reason for which an old copy stops.
pub(crate) const OUTGROWN: &str = "a member has proven that this solo log grew into a council, so this data is an old copy, and \
    whatever it has logged since is a fork: run 'jurat council rejoin'; docs/growing.md";

/// Both ends of the notice.
pub(super) struct Outgrown {
    history: watch::Receiver<Arc<CouncilHistory>>,
    detail: watch::Receiver<Arc<Detail>>,
    proof: Arc<OnceLock<CouncilHistory>>,
    driver: mpsc::UnboundedSender<DiskReport>,
}

impl Outgrown {
    pub(super) fn new(member: &Handle) -> Self {
        Self {
            history: member.history.clone(),
            detail: member.detail.clone(),
            proof: member.outgrown.clone(),
            driver: member.back.clone(),
        }
    }

    /// Returns the notice for a member, if it is the one whose solo log grew.
    pub(super) fn notice_for(&self, member: ReplicaId) -> Option<Vec<u8>> {
        let history = self.history.borrow();
        let step = history.growth()?;
        (history.sole_operator(step.size)?.id == member).then(|| step.encode())
    }

    /// Reads a stranger's first frame if this node keeps a solo log, and stops the node if that has a valid notice.
    pub(super) async fn hear(&self, session: Session, stream: impl AsyncRead + Unpin) {
        let detail = self.detail.borrow().clone();
        if detail.standing != MembershipState::Member || detail.status.members.len() > 1 {
            return;
        }
        let mut receiver = session.receiver(stream, MAX_COUNCIL_CHANGE_BYTES);
        let Ok(Ok(frame)) = timeout(PATIENCE, receiver.receive()).await else { return };
        let notice = Hello::decode(&frame).and_then(|hello| frame.get(hello.encode().len()..));
        let Some(step) = notice.and_then(|notice| EpochStep::decode(notice).ok()) else { return };

        let mut history = CouncilHistory::clone(&self.history.borrow());
        if history.push(step).is_ok() && history.growth().is_some() && self.proof.set(history).is_ok() {
            // This fails only if the member has stopped already.
            let _ = self.driver.send(DiskReport::Failed(OUTGROWN.into()));
        }
    }
}
