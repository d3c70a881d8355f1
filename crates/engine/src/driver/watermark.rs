//! The driver's part of [replication](crate::replication): it holds effects back, and releases them once the copy has
//! the batches that they reveal.

use std::{collections::VecDeque, mem::take, sync::Arc};

use jurat_council::CouncilHistory;
use jurat_crypto::{KeyUse, Seed, VerifyingKey};
use jurat_log::{LeafIndex, TreeSize};
use jurat_member::{Core, Effects, Frame, Ledger as _, MembershipState, RegistryStep, Sealed};
use jurat_pbft::{Message, Sequence};
use jurat_store::{LogError, LogReader};
use tokio::sync::oneshot;
use tracing::warn;

use super::renewal::Renewal;
use crate::{
    StoredLedger,
    replication::{Replication, ReplicationMode},
};

/// Maximum number of frames that wait. A joining node takes the loss of further ones like a partition.
const MAX_FRAMES: usize = 4096;

/// The effects that wait for a solo log's copy.
pub(crate) struct Watermark {
    replication: Arc<Replication>,
    link_key: VerifyingKey,
    /// The effects in their order, each with the size that the copy must reach first.
    held: VecDeque<(TreeSize, Held)>,
    frames: usize,
    dropped_frames: u64,
    renewal: Renewal,
}

#[expect(clippy::large_enum_variant, reason = "few are held at a time")]
enum Held {
    Frame(Sealed),
    Council(Arc<CouncilHistory>),
    Registry(RegistryStep),
}

impl Watermark {
    /// Takes charge of a recovered core. Returns `None` if its log has grown into a council.
    pub(crate) fn install(
        core: &mut Core<StoredLedger>,
        seed: &Seed,
        replication: Replication,
    ) -> Option<Self> {
        let stored = core.ledger().certified();
        replication.state().replicated = stored;
        let mut watermark = Self {
            replication: Arc::new(replication),
            link_key: seed.signing_key(KeyUse::Link).verifying_key(),
            held: VecDeque::new(),
            frames: 0,
            dropped_frames: 0,
            renewal: Renewal::new(seed),
        };
        let decided = watermark.observe(core);
        let history = core.history().clone();
        if history.council().size() > 1 && decided <= stored {
            return None;
        }

        if watermark.is_active() {
            core.ledger_mut().replicate(watermark.replication.clone());
            core.ledger().reader().set_watermark(watermark.replication.is_synchronous().then_some(stored));
            // The node may have stopped while the end of its epoch waited for the copy.
            if stored < decided && history.steps().last().is_some_and(|step| step.size == decided) {
                watermark.held.push_back((decided, Held::Council(history)));
            }
        }
        Some(watermark)
    }

    pub(crate) fn replication(&self) -> Arc<Replication> {
        self.replication.clone()
    }

    /// Returns the history that the node shows at its start, if that is shorter than the core's.
    pub(crate) fn replicated_history(&self) -> Option<Arc<CouncilHistory>> {
        let (_, Held::Council(whole)) = self.held.front()? else { return None };
        let mut history = CouncilHistory::new(whole.genesis().clone()).ok()?;
        for step in whole.steps().split_last()?.1 {
            history.push_executed(step.clone()).ok()?;
        }
        Some(Arc::new(history))
    }

    /// Returns false if the node may be an old snapshot, whose fresh date would hide later withdrawals from readers.
    pub(super) fn may_date(&self) -> bool {
        !self.replication.is_synchronous() || self.replication.state().is_confirmed
    }

    /// Keeps the served checkpoint fresh while later ones wait. Returns a sender to notify once the journal is durable.
    pub(super) fn renew(&mut self, core: &mut Core<StoredLedger>, now: u64) -> Option<oneshot::Sender<()>> {
        self.renewal.advance(core, &self.replication, now)
    }

    /// Replaces the effects of the core's last steps with those that may happen now.
    pub(super) fn filter(
        &mut self,
        core: &Core<StoredLedger>,
        effects: &mut Effects,
        has_peers: bool,
    ) -> Result<(), LogError> {
        let decided = self.observe(core);
        if !self.is_active() {
            return Ok(());
        }
        if !self.held.is_empty() || self.replication.state().replicated < decided {
            self.hold_results(decided, effects);
            self.hold_frames(decided, core.ledger().reader(), effects, has_peers || effects.learner_changed);
        }
        self.release(core.ledger().reader(), effects)
    }

    fn is_active(&self) -> bool {
        self.replication.mode() == ReplicationMode::Synchronous
    }

    /// Records the node's standing. Returns the size of the log after the last batch that it decided alone.
    fn observe(&self, core: &Core<StoredLedger>) -> TreeSize {
        let history = core.history();
        let (size, _) = core.ledger().head();
        let mut signers = history.members_of(history.epoch_at(size));

        let mut state = self.replication.state();
        state.is_alone = core.membership() == MembershipState::Member && history.council().size() == 1;
        state.history = Some(history.clone());
        // A founder that rejoins its council is a newcomer while it copies its own solo days.
        if core.membership() != MembershipState::Newcomer
            && signers.all(|seat| *seat.member.link.key() == self.link_key)
        {
            state.decided = size;
        }
        state.decided
    }

    fn hold_results(&mut self, size: TreeSize, effects: &mut Effects) {
        self.held
            .extend(take(&mut effects.registry).into_iter().map(|step| (step.size, Held::Registry(step))));
        if let Some(history) = effects.council.take() {
            // The links follow the core at once, since it names the recipients of frames.
            effects.learner_changed = true;
            self.held.push_back((size, Held::Council(history)));
        }
    }

    fn hold_frames(&mut self, size: TreeSize, log: &LogReader, effects: &mut Effects, has_peers: bool) {
        if !has_peers {
            // A sealed frame could otherwise reach a node that joins before the journal is synced.
            effects.frames.clear();
            effects.sealed.retain(|sealed| matches!(sealed, Sealed::Back(_)));
            return;
        }
        let last = self
            .replication
            .state()
            .replicated
            .value()
            .checked_sub(1)
            .and_then(|last| LeafIndex::new(last).ok());
        let replicated =
            Sequence(last.and_then(|last| log.batch_of(last).ok()).map_or(0, |batch| batch.sequence));
        let must_wait = |frame: &Frame| !is_within(frame, replicated);

        let frames = effects.frames.extract_if(.., |(_, frame)| must_wait(frame));
        let mut frames: Vec<_> = frames.map(|(to, frame)| Sealed::Send(to, frame)).collect();
        frames.extend(
            effects
                .sealed
                .extract_if(.., |sealed| matches!(sealed, Sealed::Send(_, frame) if must_wait(frame))),
        );
        let is_down = self.replication.outage().is_some();
        for frame in frames {
            // A joining node repeats its requests throughout an outage, and these responses take megabytes each.
            let is_large = matches!(frame, Sealed::Send(_, Frame::Batches(_) | Frame::Entries(_)));
            if self.frames < MAX_FRAMES && !(is_down && is_large) {
                self.frames += 1;
                self.held.push_back((size, Held::Frame(frame)));
                continue;
            }
            self.dropped_frames += 1;
            if self.dropped_frames.is_power_of_two() {
                warn!(
                    frames = self.dropped_frames,
                    "dropped frames for other nodes while waiting for the copy"
                );
            }
        }
    }

    fn release(&mut self, log: &LogReader, effects: &mut Effects) -> Result<(), LogError> {
        // The lock is held to the end, so that the publisher finds each checkpoint either there or in the log.
        let mut state = self.replication.state();
        let replicated = state.replicated;

        effects.certified.take_if(|size| *size > replicated);
        for (size, (note, _)) in state.checkpoints.extract_if(..=replicated, |_, _| true) {
            log.put_checkpoint(size, &note)?;
            effects.certified = effects.certified.max(Some(size));
        }
        log.set_watermark(state.needs_copy().then(|| log.public_size().min(replicated)));
        if (state.is_confirmed || !state.needs_copy())
            && let Some((size, note)) = state.refreshed.take()
            && size == replicated
        {
            log.refresh_checkpoint(size, &note);
        }

        while let Some((_, held)) = self.held.pop_front_if(|(size, _)| *size <= replicated) {
            match held {
                Held::Frame(frame) => {
                    self.frames -= 1;
                    effects.sealed.push(frame);
                }
                Held::Council(history) => effects.council = Some(history),
                Held::Registry(step) => effects.registry.push(step),
            }
        }
        Ok(())
    }
}

/// Returns true if a frame is known to reveal no batch after this one. A joining node would never catch up with a busy log
/// if each response about old batches waited for the newest.
fn is_within(frame: &Frame, last: Sequence) -> bool {
    match frame {
        // This checkpoint comes from the stored log.
        Frame::Clock(_) | Frame::Checkpoint(_) => true,
        Frame::Batches(batches) => batches.iter().all(|batch| batch.proof.sequence <= last),
        Frame::Consensus(Message::Decided(_, proof)) => proof.sequence <= last,
        Frame::Consensus(Message::Epoch(link)) => link.sequence() <= last,
        _ => false,
    }
}
