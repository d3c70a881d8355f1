//! Gives subscribers pages of the history. A subscriber holds no batch back, so a slow one costs the node nothing.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use jurat_pbft::Sequence;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::Driver;
use crate::{Context, Error, Position, Role, subscription::Page};

/// Maximum number of batches in a page.
const PAGE_BATCHES: usize = 64;
/// Size of the bundles at which a page takes no further batch, in bytes.
const PAGE_BYTES: usize = 256 << 10;

/// A subscriber's request for the batches from a sequence on. It waits until there is one.
pub(crate) struct Pull {
    pub(crate) sequence: u64,
    pub(crate) reply: oneshot::Sender<Result<Page, Error>>,
    pub(crate) permit: OwnedSemaphorePermit,
}

#[derive(Default)]
pub(super) struct Pulls {
    pub(super) waiting: Vec<Pull>,
    /// A sequence up to which all batches are durable. Pages of those need no sync.
    durable: Arc<AtomicU64>,
}

impl Driver {
    pub(super) fn serve_pulls(&mut self) {
        let is_replaced = self.role() == Role::Replaced;
        let executed = self.state.executed.sequence.0;
        let due: Vec<_> = self
            .calls
            .pulls
            .waiting
            .extract_if(.., |pull| pull.sequence <= executed || is_replaced)
            .collect();
        for Pull { sequence, reply, permit } in due {
            let page =
                if sequence <= executed { self.page(Sequence(sequence)) } else { Err(Error::Replaced) };
            let durable = self.calls.pulls.durable.clone();
            if page.as_ref().is_ok_and(|page| page.end.sequence <= durable.load(Ordering::Relaxed) + 1) {
                let _ = reply.send(page);
                continue;
            }
            // A batch's quorum may depend on a vote that a crash would erase.
            self.writer.when_durable(move || {
                durable.store(executed, Ordering::Relaxed);
                let _ = reply.send(page);
                drop(permit);
            });
        }
    }

    fn page(&self, first: Sequence) -> Result<Page, Error> {
        if self.history.quiet.contains(&first.0) {
            return Ok(Page { bundles: Vec::new(), end: Position::new(self.history.quiet.end, 0, 0) });
        }
        if self.history.get(first).is_none() {
            let oldest = self.history.after(first).next().map(|decided| decided.proof.sequence);
            let oldest = oldest.unwrap_or(self.state.executed.sequence.next());
            return Err(Error::FellBehind(Position::new(oldest.0, 0, 0)));
        }
        let mut page = Page { bundles: Vec::new(), end: Position::FIRST };
        let mut bytes = 0;
        for decided in self.history.after(Sequence(first.0 - 1)).take(PAGE_BATCHES) {
            let sequence = decided.proof.sequence;
            for (index, bundle) in decided.applied() {
                if let Some(submitter) = self.state.roster.key(bundle.id.origin) {
                    let context = Context::new(sequence.0, decided.batch.time.0, *submitter);
                    page.bundles.push((context, index, bundle.clone()));
                    bytes += bundle.size();
                }
            }
            page.end = Position::new(sequence.next().0, 0, 0);
            if bytes >= PAGE_BYTES {
                break;
            }
        }
        Ok(page)
    }
}
